package jinja

import (
	"strconv"
	"strings"
)

// tuple is an expression, or several with commas between them.
func (p *parser) tuple() expression {
	first := p.expression()
	if t := p.peek(); t.kind != operator || t.text != "," {
		return first
	}
	items := []expression{first}
	for p.op(",") {
		if t := p.peek(); t.kind == printEnd || t.kind == blockEnd {
			break
		}
		items = append(items, p.expression())
	}
	return &listing{items: items, tuple: true}
}

// expression reads "a if b else c" and all that binds closer.
func (p *parser) expression() expression {
	defer p.deeper()()
	value := p.or()
	for p.word("if") {
		c := &choice{test: p.or(), then: value}
		if p.word("else") {
			c.otherwise = p.expression()
		}
		value = c
	}
	return value
}

// listed is what a loop goes over: an "if" after it belongs to the loop.
func (p *parser) listed() expression { return p.or() }

func (p *parser) or() expression {
	left := p.and()
	for p.word("or") {
		left = &logic{left: left, right: p.and(), or: true}
	}
	return left
}

func (p *parser) and() expression {
	left := p.not()
	for p.word("and") {
		left = &logic{left: left, right: p.not()}
	}
	return left
}

func (p *parser) not() expression {
	if p.word("not") {
		defer p.deeper()()
		return &negation{of: p.not()}
	}
	return p.compare()
}

func (p *parser) compare() expression {
	c := &comparison{first: p.sum()}
	for {
		t := p.peek()
		switch {
		case t.kind == operator && (t.text == "==" || t.text == "!=" || t.text == "<" || t.text == "<=" || t.text == ">" || t.text == ">="):
			p.take()
		case t.kind == name && t.text == "in":
			p.take()
		case t.kind == name && t.text == "not" && p.tokens[p.at+1].text == "in":
			p.at += 2
			t.text = "not in"
		case len(c.rest) == 0:
			return c.first
		default:
			return c
		}
		c.rest = append(c.rest, compared{op: t.text, with: p.sum()})
	}
}

func (p *parser) sum() expression {
	return p.binary(func() expression {
		return p.binary(func() expression {
			return p.binary(func() expression { return p.binary(p.unary, "**") }, "*", "/", "//", "%")
		}, "~")
	}, "+", "-")
}

// binary reads operands with one of the operators between them, from the left.
func (p *parser) binary(operand func() expression, ops ...string) expression {
	left := operand()
next:
	for _, op := range ops {
		if p.op(op) {
			left = &arithmetic{op: op, left: left, right: operand()}
			goto next
		}
	}
	return left
}

func (p *parser) unary() expression {
	defer p.deeper()()
	switch {
	case p.op("-"):
		return p.tested(&arithmetic{op: "-", left: &literal{value: int64(0)}, right: p.unaryAlone()})
	case p.op("+"):
		return p.tested(p.unaryAlone())
	}
	return p.tested(p.postfix(p.primary()))
}

// unaryAlone is an operand of a sign: filters after it belong to the signed value.
func (p *parser) unaryAlone() expression {
	defer p.deeper()()
	if p.op("-") {
		return &arithmetic{op: "-", left: &literal{value: int64(0)}, right: p.unaryAlone()}
	}
	return p.postfix(p.primary())
}

func (p *parser) primary() expression {
	t := p.take()
	switch t.kind {
	case name:
		switch t.text {
		case "true", "True":
			return &literal{value: true}
		case "false", "False":
			return &literal{value: false}
		case "none", "None":
			return &literal{value: nil}
		}
		return &variable{name: t.text}
	case quoted:
		parts := []string{t.text}
		for p.peek().kind == quoted { // as in Python, strings side by side are one
			parts = append(parts, p.take().text)
		}
		return &literal{value: Plain(strings.Join(parts, ""))}
	case whole:
		n, err := strconv.ParseInt(t.text, 10, 64)
		if err != nil {
			fail(t.line, "the number %s is too large", t.text)
		}
		return &literal{value: n}
	case fraction:
		f, err := strconv.ParseFloat(t.text, 64)
		if err != nil {
			fail(t.line, "the number %s is too large", t.text)
		}
		return &literal{value: f}
	case operator:
		switch t.text {
		case "(":
			return p.brackets()
		case "[":
			return &listing{items: p.items("]")}
		case "{":
			return p.table()
		}
	}
	if t.kind != end {
		p.at--
	}
	p.unexpected("a value")
	return nil
}

// brackets reads a tuple, or a value in brackets.
func (p *parser) brackets() expression {
	if p.op(")") {
		return &listing{tuple: true}
	}
	first := p.expression()
	if p.op(")") {
		return first
	}
	p.need(operator, ",")
	return &listing{items: append([]expression{first}, p.items(")")...), tuple: true}
}

func (p *parser) items(close string) (out []expression) {
	for !p.op(close) {
		out = append(out, p.expression())
		if !p.op(",") {
			p.need(operator, close)
			break
		}
	}
	return out
}

func (p *parser) table() expression {
	t := &table{}
	for !p.op("}") {
		key := p.expression()
		p.need(operator, ":")
		t.keys, t.values = append(t.keys, key), append(t.values, p.expression())
		if !p.op(",") {
			p.need(operator, "}")
			break
		}
	}
	return t
}

// postfix reads what follows a value directly: fields, items, calls.
func (p *parser) postfix(of expression) expression {
	for {
		switch {
		case p.op("."):
			if t := p.peek(); t.kind == whole {
				p.take()
				n, _ := strconv.ParseInt(t.text, 10, 64)
				of = &item{of: of, at: &literal{value: n}}
				continue
			}
			of = &field{of: of, name: p.name()}
		case p.op("["):
			of = p.subscript(of)
		case p.op("("):
			of = &call{of: of, arguments: p.arguments()}
		default:
			return of
		}
	}
}

func (p *parser) subscript(of expression) expression {
	var parts [3]expression
	n := 0
	for {
		if t := p.peek(); t.kind != operator || (t.text != ":" && t.text != "]") {
			parts[n] = p.expression()
		}
		if p.op("]") {
			break
		}
		p.need(operator, ":")
		if n++; n == len(parts) {
			p.unexpected("]")
		}
	}
	if n == 0 {
		if parts[0] == nil {
			p.unexpected("an index")
		}
		return &item{of: of, at: parts[0]}
	}
	return &slicing{of: of, from: parts[0], to: parts[1], step: parts[2]}
}

func (p *parser) arguments() (a arguments) {
	for !p.op(")") {
		if t := p.peek(); t.kind == name && p.tokens[p.at+1].kind == operator && p.tokens[p.at+1].text == "=" {
			p.at += 2
			a.names, a.named = append(a.names, t.text), append(a.named, p.expression())
		} else if p.op("*") {
			a.placed = append(a.placed, &spread{expression: p.expression()})
		} else {
			a.placed = append(a.placed, p.expression())
		}
		if !p.op(",") {
			p.need(operator, ")")
			break
		}
	}
	return a
}

// tested reads filters and tests, and calls of their results.
func (p *parser) tested(of expression) expression {
	for {
		switch {
		case p.op("|"):
			of = p.filter(of)
		case p.word("is"):
			of = p.test(of)
		default:
			return of
		}
	}
}

func (p *parser) filter(of expression) expression {
	f := &filtered{of: of, name: p.name()}
	if p.op("(") {
		f.arguments = p.arguments()
	}
	return f
}

func (p *parser) test(of expression) expression {
	not := p.word("not")
	s := &check{of: of, name: p.name()}
	switch next := p.peek(); {
	case p.op("("):
		s.arguments = p.arguments()
	case next.kind == quoted, next.kind == whole, next.kind == fraction, next.kind == operator && (next.text == "[" || next.text == "{"),
		next.kind == name && next.text != "and" && next.text != "or" && next.text != "else" && next.text != "if" && next.text != "is" && next.text != "not" && next.text != "in":
		s.arguments.placed = []expression{p.postfix(p.primary())}
	}
	if not {
		return &negation{of: s}
	}
	return s
}
