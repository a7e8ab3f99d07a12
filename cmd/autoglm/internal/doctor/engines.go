package doctor

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/open-autoglm/autoglm/actors/tool"
	"github.com/open-autoglm/autoglm/node/api/wire"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// probedEngine is a configured engine, and what it answered.
type probedEngine struct {
	Name   string
	KeyEnv string   // api_key_env
	Models []string // configured; empty: those that it lists
	Listed []string // by its list of models
	Err    error    // why there is no list, or why the node could not start the engine
}

func checkEngines(all []probedEngine) (found []Finding) {
	for _, e := range all {
		var lacking []string
		for _, m := range e.Models {
			if len(e.Listed) > 0 && !slices.Contains(e.Listed, m) {
				lacking = append(lacking, m)
			}
		}
		switch {
		case e.Err != nil && len(e.Models) > 0 && statusOf(e.Err.Error()) == "404": // many gateways have no list
			continue
		case e.Err != nil:
			f := Finding{Level: Problem, Text: fmt.Sprintf("engine %s: %s", e.Name, strings.TrimPrefix(fault.Plain(e.Err), e.Name+": ")), Fix: fault.RemedyOf(e.Err)}
			f.Meaning, f.Fix = advise(e.Err.Error(), e.KeyEnv, f.Fix)
			found = append(found, f)
		case len(lacking) > 0:
			found = append(found, Finding{Level: Warning, Text: fmt.Sprintf("engine %s does not list the configured model %s", e.Name, strings.Join(lacking, ", ")),
				Meaning: "It may refuse tasks for this model.", Fix: "use one of the models that it lists: " + strings.Join(e.Listed[:min(len(e.Listed), 10)], ", ")})
		}
	}
	if len(all) == 0 {
		return []Finding{ok("this node runs no engine")}
	}
	names := make([]string, len(all))
	for i, e := range all {
		names[i] = e.Name
	}
	return orOK(found, ok("usable: %s", strings.Join(names, ", ")))
}

var statusForm = regexp.MustCompile(`the engine answered (\d{3})\b`)

// statusOf reads the HTTP status from the text that nodes and this command have for an engine's refusal; "" if there is none.
func statusOf(text string) string {
	if m := statusForm.FindStringSubmatch(text); m != nil {
		return m[1]
	}
	return ""
}

// advise explains the refusal of an engine. otherwise is the fix for what it does not know.
func advise(text, keyEnv, otherwise string) (meaning, fix string) {
	switch status := statusOf(text); {
	case status == "402" || strings.Contains(text, "has no credit"):
		return "The account has no credit. Tasks wait and lose no attempts.", "add credit to the account of the engine"
	case status == "401" || status == "403":
		fix = "set api_key_env of the engine to the name of an environment variable with its API key"
		if keyEnv != "" {
			fix = "set the environment variable " + keyEnv + " of the node to a valid API key, and restart the node"
		}
		return "The engine does not accept the API key.", fix
	case status == "404":
		return "Nothing at this URL has a list of models.", "correct the URL of the engine, which usually ends with /v1, or set its models"
	case status == "429":
		return "The engine is overloaded, or the quota of the account is used up. Tasks wait and lose no attempts.", "wait, raise the quota of the account, or reduce the engine's concurrency"
	}
	return "", cmp.Or(otherwise, "start the engine, or correct its URL")
}

// checkEnginesOf judges the engines that the nodes report.
func checkEnginesOf(v *wire.Cluster) (found []Finding) {
	count, healthy := 0, 0
	var plans []Finding
	for _, n := range v.Members {
		for _, e := range n.Engines {
			if tool.IsEngine(e.Name) { // they run steps in the node itself
				continue
			}
			if name, first := strings.CutSuffix(e.Name, "-0"); first && e.Plan != "" { // all workers of an engine have its plan
				plans = append(plans, ok("engine %s of node %s: %s", name, n.Name, e.Plan))
			}
			if count++; e.Healthy {
				healthy++
				continue
			}
			state := "is down"
			if e.Refuses {
				state = "refuses requests"
			}
			f := Finding{Level: Warning, Text: strings.TrimSuffix(fmt.Sprintf("engine %s of node %s %s: %s", e.Name, n.Name, state, e.Reason), ": ")}
			f.Meaning, f.Fix = advise(e.Reason, "", "")
			found = append(found, f)
		}
	}
	if count == 0 {
		return []Finding{{Level: Problem, Text: "no node has an engine", Meaning: "Tasks are stored, but none runs.", Fix: "add one with `autoglm model load`, or with --engine when you start a node"}}
	}
	if healthy == 0 {
		for i := range found {
			found[i].Level = Problem
		}
	}
	return append(orOK(found, ok("healthy: %s", plural(count, "engine"))), plans...)
}
