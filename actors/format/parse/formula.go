package parse

import (
	"errors"
	"fmt"
	"math/big"
	"regexp"
	"regexp/syntax"
	"strings"
)

const patternSizeMax = 2000 // instructions, each of which may run for each byte of a cell

// compilePattern returns a pattern that must match a whole cell.
func compilePattern(text string) (*regexp.Regexp, error) {
	tree, err := syntax.Parse(text, syntax.Perl)
	if err != nil {
		return nil, err
	}
	if program, err := syntax.Compile(tree.Simplify()); err != nil || len(program.Inst) > patternSizeMax {
		return nil, errors.New("the pattern is too large")
	}
	return regexp.Compile(fmt.Sprintf("^(?:%s)$", text))
}

// formula is the right side of a comparison with other cells, like "{net} + {tax}".
type formula []operand

// operand is a cell or a number, with the operator before it.
type operand struct {
	operator byte
	number   string // "": it is the next cell
}

const decimalForm = `[-+]?(?:\d{1,40}(?:\.\d{1,40})?|\.\d{1,40})`

var (
	plainDecimal = regexp.MustCompile(`^` + decimalForm + `$`)
	operandForm  = regexp.MustCompile(`^\s*([-+*/])\s*(?:\{([^{}]*)\}|(` + decimalForm + `))\s*`)
)

// parseFormula returns no formula for a text that is none, or that names no cell.
func parseFormula(text string) (f formula, names []string) {
	for rest := "+" + text; rest != ""; {
		m := operandForm.FindStringSubmatch(rest)
		if m == nil {
			return nil, nil
		}
		if f, rest = append(f, operand{m[1][0], m[3]}), rest[len(m[0]):]; m[3] == "" {
			names = append(names, m[2])
		}
	}
	if len(names) == 0 {
		return nil, nil
	}
	return f, names
}

// exact returns the value of a decimal number, or nil.
func exact(text string) *big.Rat {
	if text = strings.TrimSpace(text); !plainDecimal.MatchString(text) {
		return nil
	}
	n, _ := new(big.Rat).SetString(text)
	return n
}

// compute returns nil if a cell is no number, and for a division by zero.
func (f formula) compute(cells []string) *big.Rat {
	sum, term := new(big.Rat), new(big.Rat)
	for _, o := range f {
		text := o.number
		if text == "" {
			text, cells = cells[0], cells[1:]
		}
		switch n := exact(text); {
		case n == nil || o.operator == '/' && n.Sign() == 0:
			return nil
		case o.operator == '*':
			term.Mul(term, n)
		case o.operator == '/':
			term.Quo(term, n)
		case o.operator == '-':
			sum, term = sum.Add(sum, term), n.Neg(n)
		default:
			sum, term = sum.Add(sum, term), n
		}
	}
	return sum.Add(sum, term)
}
