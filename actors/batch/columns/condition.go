package columns

import (
	"cmp"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/open-autoglm/autoglm/persistence/fault"
)

// condition selects the rows that a question is asked about. It is true if all comparisons of one
// of its alternatives are, or if it has no alternatives.
type condition struct {
	alternatives [][]comparison
	names        []string // of the columns, one for each comparison
}

// comparison tests one cell.
type comparison struct {
	operator string
	values   []string // in lower case; one of them must match
	number   float64  // of the first value
	numeric  bool
}

const conditionMax = 4096 // bytes

var (
	conjunction    = regexp.MustCompile(`(?i)\s+(and|or)\s+\{`)
	comparisonForm = regexp.MustCompile(`(?is)^\s*\{([^{}]*)\}\s*(is\s+not\s+empty|is\s+empty|contains\s|!=|>=|<=|==|=|>|<)(.*)$`)
)

// parseCondition reads a text like "{topic} = billing|refund and {amount} > 100".
func parseCondition(text string) (c condition, err error) {
	if strings.TrimSpace(text) == "" {
		return c, nil
	}
	if len(text) > conditionMax {
		return c, fault.New(fault.Invalid, "table.when", fieldWhen, "has %d bytes; the limit is %d", len(text), conditionMax)
	}
	c.alternatives = make([][]comparison, 1)
	for rest, word := text, "and"; rest != ""; {
		if strings.EqualFold(word, "or") {
			c.alternatives = append(c.alternatives, nil)
		}
		part := rest
		if at := conjunction.FindStringSubmatchIndex(rest); at != nil {
			part, word, rest = rest[:at[0]], rest[at[2]:at[3]], rest[at[1]-1:]
		} else {
			rest = ""
		}
		name, test, ok := parseComparison(part)
		if !ok {
			return c, fault.New(fault.Invalid, "table.when", fieldWhen, "has the comparison %.100q, which cannot be read", part).
				WithRemedy("write it like '{topic} = billing|refund', '{amount} > 100', '{note} contains late' or '{city} is empty'")
		}
		last := &c.alternatives[len(c.alternatives)-1]
		*last, c.names = append(*last, test), append(c.names, name)
	}
	return c, nil
}

func parseComparison(text string) (name string, c comparison, ok bool) {
	m := comparisonForm.FindStringSubmatch(text)
	if m == nil {
		return "", c, false
	}
	c.operator = strings.Join(strings.Fields(strings.ToLower(m[2])), " ")
	if c.operator == "==" {
		c.operator = "="
	}
	value := strings.TrimSpace(m[3])
	if strings.HasPrefix(c.operator, "is ") {
		return m[1], c, value == ""
	}
	for _, v := range splitChoices(value) {
		if v = strings.TrimSpace(v); len(v) >= 2 && (v[0] == '"' || v[0] == '\'') && v[len(v)-1] == v[0] {
			v = v[1 : len(v)-1]
		} else if v == "" || strings.ContainsAny(v, "{}") || strings.ContainsAny(v[:1], "=<>") {
			return "", c, false
		}
		c.values = append(c.values, strings.ToLower(v))
	}
	c.number, c.numeric = number(c.values[0])
	return m[1], c, len(c.values) == 1 || !strings.ContainsAny(c.operator, "<>")
}

func number(text string) (float64, bool) {
	if !strings.ContainsAny(text, "0123456789") { // "inf" and "nan" are words.
		return 0, false
	}
	n, err := strconv.ParseFloat(text, 64)
	return n, err == nil
}

// holds evaluates the condition with one cell for each of its names.
func (c *condition) holds(cells []string) bool {
	for _, all := range c.alternatives {
		ok := true
		for i := range all {
			ok = ok && all[i].holds(strings.ToLower(strings.TrimSpace(cells[i])))
		}
		if ok {
			return true
		}
		cells = cells[len(all):]
	}
	return len(c.alternatives) == 0
}

func (c *comparison) holds(cell string) bool {
	switch c.operator {
	case "is empty":
		return cell == ""
	case "is not empty":
		return cell != ""
	case "contains":
		return slices.ContainsFunc(c.values, func(v string) bool { return strings.Contains(cell, v) })
	case "=", "!=":
		return slices.ContainsFunc(c.values, func(v string) bool { return equal(cell, v) }) == (c.operator == "=")
	}
	n, numeric := number(cell)
	if cell == "" || c.numeric && !numeric {
		return false
	}
	order := strings.Compare(cell, c.values[0]) // This orders dates in ISO 8601.
	if c.numeric {
		order = cmp.Compare(n, c.number)
	}
	return order == 0 && strings.HasSuffix(c.operator, "=") || order < 0 && c.operator[0] == '<' || order > 0 && c.operator[0] == '>'
}

// equal compares texts, but takes 2.50 for 2.5. Integers are compared as texts, because they may be
// codes with leading zeros or with more digits than a float64 has.
func equal(a, b string) bool {
	if a == b || !strings.Contains(a+b, ".") {
		return a == b
	}
	x, okX := number(a)
	y, okY := number(b)
	return okX && okY && x == y
}
