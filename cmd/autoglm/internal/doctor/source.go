package doctor

import (
	"cmp"
	"context"
	"fmt"

	"github.com/open-autoglm/autoglm/node"
	"github.com/open-autoglm/autoglm/node/api/wire"
	"github.com/open-autoglm/autoglm/node/registry"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

const sourceUnused = "The cluster keeps the settings that it has, and `autoglm config set` is refused."

// sourceFindings reads config.source once, and validates its values as a node would.
func sourceFindings(ctx context.Context, c *node.Config) []Finding {
	if c.Config.Source == "" || registry.CheckSource(c.Config.Source) != nil { // checkSettings reports an invalid address
		return nil
	}
	source, err := registry.OpenSource(c.Config.Source)
	if err != nil {
		return sourceProblems("config.source cannot be used: ", err, "The node does not start.")
	}
	values, err := source.Read(ctx)
	switch fault.KindOf(err) {
	case fault.NotFound:
		return []Finding{{Level: Warning, Text: "config.source " + fault.Plain(err), Fix: fault.RemedyOf(err)}}
	case fault.Invalid, fault.TooLarge:
		return sourceProblems("config.source is rejected: ", err, sourceUnused)
	}
	if err != nil {
		return sourceProblems("config.source cannot be read: ", err, sourceUnused)
	}
	_, err = c.With(values)
	return orOK(sourceProblems(fmt.Sprintf("config.source %s is rejected: ", source), err, sourceUnused),
		ok("config.source %s is valid and has %s", source, plural(len(values), "setting")))
}

func sourceProblems(prefix string, err error, meaning string) []Finding {
	found := faults(Problem, err)
	for i := range found {
		f := &found[i]
		f.Text, f.Meaning, f.Fix = prefix+f.Text, meaning, cmp.Or(f.Fix, "check the address, the server and the content of config.source")
	}
	return found
}

// checkSourceOf judges what a cluster reports about its config.source.
func checkSourceOf(servers []server) []Finding {
	for _, s := range servers {
		if s.Source != nil {
			return checkSourceStatus(s.Source)
		}
	}
	return nil
}

func checkSourceStatus(s *wire.ConfigSource) []Finding {
	if s.Error == "" {
		return []Finding{ok("the cluster uses the settings of config.source %s", s.Source)}
	}
	return []Finding{{Level: Problem, Text: fmt.Sprintf("the cluster does not use config.source %s: %s", s.Source, s.Error),
		Meaning: sourceUnused, Fix: "repair the source; `autoglm config list` shows when the cluster uses it again"}}
}
