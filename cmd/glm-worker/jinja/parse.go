package jinja

import (
	"fmt"
	"slices"
	"strconv"
)

// nestingMax is how deep expressions and blocks may lie in each other, and how deep macros may call each other.
const nestingMax = 100

// Limits of a template's text. Public templates have up to 20 KB.
const (
	sourceMax  = 1 << 20 // bytes
	targetsMax = 100     // names that one assignment sets
)

// Template is a parsed template. It does not change, so any goroutine may render it.
type Template struct{ body []statement }

// Parse reads a template.
func Parse(source string) (t *Template, err error) {
	p := &parser{}
	defer rescue(&err, func() int { return p.line() })
	if len(source) > sourceMax {
		return nil, fmt.Errorf("%w: it has more than %d MiB", ErrLimit, sourceMax>>20)
	}
	p.tokens = lex(source)
	body, _ := p.block("")
	return &Template{body: body}, nil
}

type parser struct {
	tokens []token
	at     int
	depth  int
}

// line is where parsing stands.
func (p *parser) line() int {
	if p.at < len(p.tokens) {
		return p.tokens[p.at].line
	}
	return 1
}

func (p *parser) peek() token { return p.tokens[p.at] }

func (p *parser) take() token {
	t := p.tokens[p.at]
	if t.kind != end {
		p.at++
	}
	return t
}

// skip takes the next token if it is this one.
func (p *parser) skip(k kind, text string) bool {
	if t := p.peek(); t.kind == k && t.text == text {
		p.at++
		return true
	}
	return false
}

func (p *parser) op(text string) bool   { return p.skip(operator, text) }
func (p *parser) word(text string) bool { return p.skip(name, text) }

func (p *parser) need(k kind, text string) {
	if !p.skip(k, text) {
		p.unexpected(text)
	}
}

func (p *parser) name() string {
	t := p.take()
	if t.kind != name {
		p.at--
		p.unexpected("a name")
	}
	return t.text
}

func (p *parser) unexpected(want string) {
	t := p.peek()
	got := strconv.Quote(t.text)
	switch t.kind {
	case end:
		got = "the end of the template"
	case blockEnd, printEnd:
		got = "the end of the tag"
	}
	fail(t.line, "unexpected %s: %s is expected", got, want)
}

// deeper guards the stack; call what it returns at the end.
func (p *parser) deeper() func() {
	if p.depth++; p.depth > nestingMax {
		fail(p.peek().line, "nested deeper than %d levels", nestingMax)
	}
	return func() { p.depth-- }
}

// block reads statements up to one of the tags that end it, and returns that tag. The tag's name is taken, not its end.
func (p *parser) block(of string, ends ...string) (body []statement, by string) {
	defer p.deeper()()
	for {
		t := p.take()
		switch t.kind {
		case end:
			if of != "" {
				fail(t.line, "{%% %s %%} has no {%% %s %%}", of, ends[len(ends)-1])
			}
			return body, ""
		case data:
			body = append(body, &textStatement{text: Plain(t.text)})
		case printBegin:
			body = append(body, &printStatement{line: t.line, value: p.tuple()})
			p.need(printEnd, "")
		case blockBegin:
			tag := p.name()
			if slices.Contains(ends, tag) {
				return body, tag
			}
			body = append(body, p.statement(t.line, tag)...)
		}
	}
}

// close ends a tag.
func (p *parser) close() { p.need(blockEnd, "") }

func (p *parser) statement(line int, tag string) []statement {
	switch tag {
	case "if":
		return []statement{p.condition(line)}
	case "for":
		return []statement{p.loop(line)}
	case "set":
		return []statement{p.assign(line)}
	case "macro":
		m := p.macro(line, p.name())
		m.body, _ = p.block("macro", "endmacro")
		p.close()
		return []statement{m}
	case "call":
		m := &macroStatement{line: line, called: "caller"}
		if p.op("(") {
			p.params(m)
		}
		called := p.expression()
		p.close()
		m.body, _ = p.block("call", "endcall")
		p.close()
		return []statement{&callStatement{line: line, called: called, caller: m}}
	case "filter":
		hole := &literal{}
		s := &filterStatement{line: line, hole: hole, value: p.filter(hole)}
		for p.op("|") {
			s.value = p.filter(s.value)
		}
		p.close()
		s.body, _ = p.block("filter", "endfilter")
		p.close()
		return []statement{s}
	case "generation": // marks answers for training, and prints what is in it
		p.close()
		body, _ := p.block("generation", "endgeneration")
		p.close()
		return body
	case "break", "continue":
		p.close()
		return []statement{&jump{signal: map[string]signal{"break": breaks, "continue": continues}[tag]}}
	}
	fail(line, "unknown tag %q", tag)
	return nil
}

func (p *parser) condition(line int) statement {
	s := &ifStatement{line: line, test: p.tuple()}
	p.close()
	var by string
	s.then, by = p.block("if", "elif", "else", "endif")
	switch by {
	case "elif":
		defer p.deeper()()
		s.otherwise = []statement{p.condition(p.peek().line)}
		return s
	case "else":
		p.close()
		s.otherwise, _ = p.block("if", "endif")
	}
	p.close()
	return s
}

func (p *parser) loop(line int) statement {
	s := &forStatement{line: line, targets: p.targets()}
	p.need(name, "in")
	s.over = p.listed()
	if p.word("if") {
		s.only = p.expression()
	}
	s.recursive = p.word("recursive")
	p.close()
	var by string
	if s.body, by = p.block("for", "else", "endfor"); by == "else" {
		p.close()
		s.otherwise, _ = p.block("for", "endfor")
	}
	p.close()
	return s
}

// targets are the names before "in" or "=".
func (p *parser) targets() (names []string) {
	bracket := p.op("(")
	for names = []string{p.name()}; p.op(","); names = append(names, p.name()) {
		if len(names) == targetsMax {
			fail(p.line(), "more than %d names are set at once", targetsMax)
		}
	}
	if bracket {
		p.need(operator, ")")
	}
	return names
}

func (p *parser) assign(line int) statement {
	s := &setStatement{line: line, targets: p.targets()}
	if p.op(".") {
		s.field = p.name()
	}
	if p.op("=") {
		s.value = p.tuple()
		p.close()
		return s
	}
	s.hole = &literal{}
	s.value = s.hole
	for p.op("|") {
		s.value = p.filter(s.value)
	}
	p.close()
	s.body, _ = p.block("set", "endset")
	p.close()
	return s
}

func (p *parser) macro(line int, called string) *macroStatement {
	m := &macroStatement{line: line, called: called}
	p.need(operator, "(")
	p.params(m)
	p.close()
	return m
}

// params reads a macro's parameters after the opening bracket.
func (p *parser) params(m *macroStatement) {
	for !p.op(")") {
		if len(m.params) > 0 {
			p.need(operator, ",")
		}
		param := param{name: p.name()}
		if p.op("=") {
			param.value = p.expression()
		}
		m.params = append(m.params, param)
	}
}
