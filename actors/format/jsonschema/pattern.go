package jsonschema

import (
	"fmt"
	"regexp"
	"regexp/syntax"

	"github.com/santhosh-tekuri/jsonschema/v6"

	"github.com/open-autoglm/autoglm/actors/format/jsonschema/ecma"
)

// Limits of regular expressions: x{1000} is written in seven bytes and takes a thousand instructions.
const (
	patternsMax   = 200_000 // instructions of all patterns of a schema; the library compiles each twice
	patternLenMax = 10_000  // bytes of one
)

// pattern is a regular expression that knows its size: matching takes up to size × length steps.
type pattern struct {
	*regexp.Regexp
	text string // as the schema has it
	size int
}

// String returns the schema's own words.
func (p *pattern) String() string { return p.text }

// patterns compiles those of one schema.
type patterns struct{ left int }

func (p *patterns) compile(text string) (jsonschema.Regexp, error) {
	if len(text) > patternLenMax {
		return nil, errPatternLong
	}
	goText, tree, err := ecma.Parse(text)
	if err != nil {
		return nil, err
	}
	n := instructions(tree)
	if p.left -= n; p.left < 0 {
		return nil, fmt.Errorf("the patterns of the schema are too large together: use smaller counts in {}, or minLength and maxLength")
	}
	re, err := regexp.Compile(goText)
	return &pattern{re, text, n}, err
}

var errPatternLong = fmt.Errorf("a pattern has more than %d bytes", patternLenMax)

// isPattern is the format "regex", for an answer: it need not be compiled.
func isPattern(v any) error {
	text, ok := v.(string)
	if !ok {
		return nil
	}
	if len(text) > patternLenMax {
		return errPatternLong
	}
	return ecma.Check(text)
}

// instructions is about how many re compiles to, up to a little over patternsMax.
func instructions(re *syntax.Regexp) int {
	n := 1
	if re.Op == syntax.OpLiteral {
		n = len(re.Rune)
	}
	for _, sub := range re.Sub {
		n += instructions(sub)
	}
	if re.Op == syntax.OpRepeat {
		n *= max(re.Min, re.Max, 1)
	}
	return min(n, patternsMax+1)
}
