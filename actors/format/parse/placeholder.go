package parse

import (
	"strings"

	"github.com/open-autoglm/autoglm/persistence/fault"
)

// Placeholders is a text like "Greet {Name}". {{ and }} stand for braces.
type Placeholders struct {
	Texts []string // before, between and after the names: one more than Names
	Names []string
}

// ReadPlaceholders splits a text at its names. An error has the op and the field.
func ReadPlaceholders(text, op, field string) (p Placeholders, err error) {
	var before strings.Builder
	for rest := text; ; {
		at := strings.IndexAny(rest, "{}")
		if at < 0 {
			p.Texts = append(p.Texts, before.String()+rest)
			return p, nil
		}
		before.WriteString(rest[:at])
		switch brace := rest[at]; {
		case at+1 < len(rest) && rest[at+1] == brace:
			before.WriteByte(brace)
			rest = rest[at+2:]
			continue
		case brace == '}':
			return p, fault.New(fault.Invalid, op, field, "has a } without a {: %.100q", text).WithRemedy("write }} for a brace")
		}
		name, after, ok := strings.Cut(rest[at+1:], "}")
		if !ok {
			return p, fault.New(fault.Invalid, op, field, "has a { without a }: %.100q", text).WithRemedy("put a name in braces, or write {{ for a brace")
		}
		p.Texts, p.Names = append(p.Texts, before.String()), append(p.Names, name)
		before.Reset()
		rest = after
	}
}

// Fill returns the text with values, which are in the order of the names; "" if there are names and all values are empty.
func (p Placeholders) Fill(value func(i int) string) string {
	var b strings.Builder
	something := len(p.Names) == 0
	for i, text := range p.Texts {
		b.WriteString(text)
		if i < len(p.Names) {
			v := value(i)
			something = something || strings.TrimSpace(v) != ""
			b.WriteString(v)
		}
	}
	if !something {
		return ""
	}
	return b.String()
}
