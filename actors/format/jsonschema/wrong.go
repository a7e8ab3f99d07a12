package jsonschema

import (
	"strings"

	"github.com/santhosh-tekuri/jsonschema/v6"
	"github.com/santhosh-tekuri/jsonschema/v6/kind"
	"golang.org/x/text/message"
)

const (
	wrongMax = 10  // things that are kept of what is wrong with a value, and told in all
	wordsMax = 300 // bytes of each
)

// wrong is one thing that is wrong with a value. Others may point to it, too: only report writes it out.
type wrong struct {
	at     *value
	kind   jsonschema.ErrorKind
	causes []*wrong
}

// report tells it in the library's words, of which engines that are shown their answer again make something.
func (s *Schema) report(all []*wrong) error {
	if len(all) == 0 {
		return nil
	}
	left := wrongMax
	return &jsonschema.ValidationError{SchemaURL: s.root.Location, ErrorKind: &kind.Schema{Location: s.root.Location}, Causes: told(all, &left)}
}

func told(all []*wrong, left *int) (errs []*jsonschema.ValidationError) {
	for _, w := range all {
		if *left--; *left < 0 {
			break
		}
		path := w.at.path()
		for i := range path {
			path[i] = short(path[i])
		}
		errs = append(errs, &jsonschema.ValidationError{InstanceLocation: path[:min(len(path), 100)], ErrorKind: brief{w.kind}, Causes: told(w.causes, left)})
	}
	return errs
}

// brief cuts what a kind of error has to say: some repeat the whole answer, or the whole schema.
type brief struct{ jsonschema.ErrorKind }

func (b brief) LocalizedString(p *message.Printer) string {
	return short(b.ErrorKind.LocalizedString(p))
}

func short(text string) string {
	if len(text) <= wordsMax {
		return text
	}
	return strings.ToValidUTF8(text[:wordsMax], "") + "…"
}

// words is a kind of error that the library does not have.
type words string

func (words) KeywordPath() []string                     { return nil }
func (w words) LocalizedString(*message.Printer) string { return string(w) }
