package parse

import (
	"cmp"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/open-autoglm/autoglm/persistence/fault"
)

// Condition is true if all comparisons of one of its alternatives are, or if it has no
// alternatives.
type Condition struct {
	Names []string // of the cells, in the order of the text

	// Extended is set if the text has a form that nodes before member.LevelFlows cannot read.
	Extended bool

	alternatives [][]comparison
}

// comparison tests one cell.
type comparison struct {
	operator string
	values   []string // in lower case; one of them must match, except for "between"
	pattern  *regexp.Regexp
	formula  formula // instead of values
	cells    int     // that it reads, with the tested one
}

// conditionMax bounds the text of a Condition, in bytes.
const conditionMax = 4096

var (
	conjunction    = regexp.MustCompile(`(?i)\s+(and|or)\s+\{`)
	rangeSeparator = regexp.MustCompile(`(?i)\s+and\s+`)
	comparisonForm = regexp.MustCompile(
		`(?is)^\s*\{([^{}]*)\}\s*(is\s+not\s+empty|is\s+empty|contains\s|matches\s|between\s|!=|>=|<=|==|=|>|<)(.*)$`)
)

// ReadCondition reads a text like "{topic} = billing|refund and {amount} > 100".
// An error names field.
func ReadCondition(text, field string) (c Condition, err error) {
	const op = "table.when"
	if strings.TrimSpace(text) == "" {
		return c, nil
	}
	if len(text) > conditionMax {
		return c, fault.New(fault.Invalid, op, field, "has %d bytes; the limit is %d", len(text), conditionMax)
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
		names, test, ok := parseComparison(part)
		if !ok {
			return c, fault.New(fault.Invalid, op, field, "has the comparison %.100q, which cannot be read", part).
				WithRemedy("write it like '{topic} = billing|refund', '{amount} > 100', '{note} contains late' or '{city} is empty'")
		}
		if test.operator == "matches" {
			if test.pattern, err = compilePattern(test.values[0]); err != nil {
				return c, fault.New(fault.Invalid, op, field, "has an invalid pattern: %.200s", err).
					WithRemedy(`use the syntax of RE2, like '{zip} matches \d{5}'`)
			}
		}
		c.Extended = c.Extended || test.pattern != nil || test.formula != nil || test.operator == "between"
		last := &c.alternatives[len(c.alternatives)-1]
		test.cells = len(names)
		*last, c.Names = append(*last, test), append(c.Names, names...)
	}
	return c, nil
}

func parseComparison(text string) (names []string, c comparison, ok bool) {
	m := comparisonForm.FindStringSubmatch(text)
	if m == nil {
		return nil, c, false
	}
	c.operator = strings.Join(strings.Fields(strings.ToLower(m[2])), " ")
	if c.operator == "==" {
		c.operator = "="
	}
	names = []string{m[1]}
	switch value := strings.TrimSpace(m[3]); c.operator {
	case "is empty", "is not empty":
		return names, c, value == ""
	case "matches":
		pattern, _ := unquoted(value)
		c.values = []string{pattern}
		return names, c, value != ""
	case "between":
		c.values = literals(rangeSeparator.Split(value, -1))
		return names, c, len(c.values) == 2 && !strings.Contains(value, "|")
	default:
		if c.values = literals(SplitChoices(value)); c.values != nil {
			return names, c, len(c.values) == 1 || !strings.ContainsAny(c.operator, "<>")
		}
		formula, others := parseFormula(value)
		c.formula = formula
		return append(names, others...), c, len(formula) == 1 || len(formula) > 1 && c.operator != "contains"
	}
}

// SplitChoices splits at bars, also at the full-width ones that Chinese keyboards write.
func SplitChoices(text string) []string {
	return strings.Split(strings.ReplaceAll(text, "｜", "|"), "|")
}

func unquoted(text string) (bare string, quoted bool) {
	if len(text) >= 2 && (text[0] == '"' || text[0] == '\'') && text[len(text)-1] == text[0] {
		return text[1 : len(text)-1], true
	}
	return text, false
}

// literals returns values in lower case, or nil if one of them is none.
func literals(texts []string) (values []string) {
	for _, text := range texts {
		v, quoted := unquoted(strings.TrimSpace(text))
		if !quoted && (v == "" || strings.ContainsAny(v, "{}") || strings.ContainsAny(v[:1], "=<>")) {
			return nil
		}
		values = append(values, strings.ToLower(v))
	}
	return values
}

func number(text string) (float64, bool) {
	if !strings.ContainsAny(text, "0123456789") { // "inf" and "nan" are words.
		return 0, false
	}
	n, err := strconv.ParseFloat(text, 64)
	return n, err == nil
}

// Holds evaluates the condition with one cell for each of its Names.
func (c *Condition) Holds(cells []string) bool {
	for _, all := range c.alternatives {
		ok := true
		for i := range all {
			ok = ok && all[i].holds(strings.TrimSpace(cells[0]), cells[1:all[i].cells])
			cells = cells[all[i].cells:]
		}
		if ok {
			return true
		}
	}
	return len(c.alternatives) == 0
}

func (c *comparison) holds(cell string, others []string) bool {
	values := c.values
	switch {
	case c.pattern != nil:
		return c.pattern.MatchString(cell)
	case len(c.formula) > 1:
		left, right := exact(cell), c.formula.compute(others)
		return left != nil && right != nil && fits(left.Cmp(right), c.operator)
	case len(c.formula) == 1:
		if values = []string{strings.ToLower(strings.TrimSpace(others[0]))}; values[0] == "" && c.operator != "=" && c.operator != "!=" {
			return false
		}
	}
	switch cell = strings.ToLower(cell); c.operator {
	case "is empty":
		return cell == ""
	case "is not empty":
		return cell != ""
	case "contains":
		return slices.ContainsFunc(values, func(v string) bool { return strings.Contains(cell, v) })
	case "=", "!=":
		return slices.ContainsFunc(values, func(v string) bool { return equal(cell, v) }) == (c.operator == "=")
	case "between":
		return inOrder(cell, ">=", values[0]) && inOrder(cell, "<=", values[1])
	}
	return inOrder(cell, c.operator, values[0])
}

// inOrder compares as numbers if the value is one, and else as texts.
func inOrder(cell, operator, value string) bool {
	limit, numeric := number(value)
	n, ok := number(cell)
	if cell == "" || numeric && !ok {
		return false
	}
	if numeric {
		return fits(cmp.Compare(n, limit), operator)
	}
	return fits(strings.Compare(cell, value), operator) // This orders dates in ISO 8601.
}

// fits reports whether an operator allows the result of a three-way comparison.
func fits(order int, operator string) bool {
	if operator == "!=" {
		return order != 0
	}
	return order == 0 && strings.HasSuffix(operator, "=") || order < 0 && operator[0] == '<' || order > 0 && operator[0] == '>'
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
