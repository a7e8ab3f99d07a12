package jinja

import (
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"
)

type kind uint8

const (
	end kind = iota
	data
	blockBegin
	blockEnd
	printBegin
	printEnd
	name
	quoted
	whole
	fraction
	operator
)

type token struct {
	kind kind
	text string
	line int
}

// operators, the longer ones first.
var operators = []string{"//", "**", "==", "!=", ">=", "<=", "+", "-", "/", "*", "%", "~", "(", ")", "[", "]", "{", "}", ">", "<", "=", ".", ":", "|", ","}

// lexer cuts a template into tokens. White space is treated as in jinja2 with trim_blocks and lstrip_blocks: a newline
// after a block goes, and so do the blanks before a block that begins its line.
type lexer struct {
	src       string
	at        int
	line      int
	lineStart bool // what was read last ended in a newline
	out       []token
}

func lex(source string) []token {
	source = strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(source)
	l := &lexer{src: strings.TrimSuffix(source, "\n"), line: 1, lineStart: true}
	for l.at < len(l.src) {
		l.next()
	}
	l.emit(end, "")
	return l.out
}

func (l *lexer) emit(k kind, text string) { l.out = append(l.out, token{k, text, l.line}) }

func (l *lexer) fail(format string, args ...any) { fail(l.line, format, args...) }

// advance moves on by n bytes and counts their lines.
func (l *lexer) advance(n int) string {
	text := l.src[l.at : l.at+n]
	l.at += n
	l.line += strings.Count(text, "\n")
	return text
}

// next reads text and the tag after it.
func (l *lexer) next() {
	begin := l.at
	for begin < len(l.src) && !(l.src[begin] == '{' && begin+1 < len(l.src) && strings.IndexByte("{%#", l.src[begin+1]) >= 0) {
		begin++
	}
	text := l.src[l.at:begin]
	if begin == len(l.src) {
		l.emit(data, text)
		l.advance(len(text))
		return
	}
	tag, sign := l.src[begin+1], byte(0)
	if begin+2 < len(l.src) && (l.src[begin+2] == '-' || l.src[begin+2] == '+') {
		sign = l.src[begin+2]
	}
	keep := text
	switch {
	case sign == '-':
		keep = strings.TrimRightFunc(text, space)
	case sign == 0 && tag != '{':
		line := strings.LastIndexByte(text, '\n') + 1
		if (line > 0 || l.lineStart) && strings.TrimFunc(text[line:], space) == "" {
			keep = text[:line]
		}
	}
	if keep != "" {
		l.emit(data, keep)
	}
	l.advance(len(text) + 2)
	if sign != 0 && tag != '#' {
		l.advance(1)
	}
	switch tag {
	case '#':
		l.comment()
	case '{':
		l.emit(printBegin, "")
		l.code("}}", printEnd)
	default:
		if !l.raw() {
			l.emit(blockBegin, "")
			l.code("%}", blockEnd)
		}
	}
}

func (l *lexer) comment() {
	i := strings.Index(l.src[l.at:], "#}")
	if i < 0 {
		l.fail("a comment has no end")
	}
	sign := byte(0)
	if i > 0 {
		sign = l.src[l.at+i-1]
	}
	l.advance(i + 2)
	l.after(sign, true)
}

// after drops what follows a tag: all white space after "-", one newline after a block.
func (l *lexer) after(sign byte, block bool) {
	rest, n := l.src[l.at:], 0
	switch {
	case sign == '-':
		n = len(rest) - len(strings.TrimLeftFunc(rest, space))
	case sign != '+' && block && strings.HasPrefix(rest, "\n"):
		n = 1
	}
	l.lineStart = strings.HasSuffix(l.advance(n), "\n")
}

// raw reads a block whose text is no template.
func (l *lexer) raw() bool {
	rest := strings.TrimLeftFunc(l.src[l.at:], space)
	rest, ok := strings.CutPrefix(rest, "raw")
	if !ok {
		return false
	}
	rest = strings.TrimLeftFunc(rest, space)
	if !strings.HasPrefix(rest, "%}") && !strings.HasPrefix(rest, "-%}") {
		return false
	}
	sign := rest[0]
	l.advance(len(l.src) - l.at - len(rest) + strings.Index(rest, "%}") + 2)
	if sign == '-' {
		l.after('-', true)
	}
	for from := 0; ; {
		i := strings.Index(l.src[l.at+from:], "{%")
		if i < 0 {
			l.fail("{%% raw %%} has no {%% endraw %%}")
		}
		from += i
		inside := l.src[l.at+from+2:]
		end := strings.IndexByte(inside, '%') // not "%}", which would search the whole rest for each "{%"
		closed := end >= 0 && strings.HasPrefix(inside[end:], "%}")
		inside = inside[:max(0, end)]
		if !closed || strings.TrimFunc(strings.Trim(inside, "-+"), space) != "endraw" {
			from += 2
			continue
		}
		text := l.src[l.at : l.at+from]
		if strings.HasPrefix(inside, "-") {
			text = strings.TrimRightFunc(text, space)
		}
		l.emit(data, text)
		l.advance(from + 2 + len(inside) + 2)
		l.after(inside[len(inside)-1], true)
		return true
	}
}

// code reads the tokens of a tag up to its end. Inside brackets nothing is an end.
func (l *lexer) code(close string, k kind) {
	open := 0
	for {
		rest := l.src[l.at:]
		l.advance(len(rest) - len(strings.TrimLeftFunc(rest, space)))
		rest = l.src[l.at:]
		if rest == "" {
			l.fail("a tag has no end: %s is missing", close)
		}
		if open == 0 {
			sign := rest[0]
			if after := strings.TrimPrefix(rest, string(sign)); (sign == '-' || (sign == '+' && k == blockEnd)) && strings.HasPrefix(after, close) {
				l.emit(k, "")
				l.advance(3)
				l.after(sign, k == blockEnd)
				return
			}
			if strings.HasPrefix(rest, close) {
				l.emit(k, "")
				l.advance(2)
				l.after(0, k == blockEnd)
				return
			}
		}
		open = max(0, open+l.word(rest))
	}
}

// word reads one token of an expression, and returns how it changes the number of open brackets.
func (l *lexer) word(rest string) (open int) {
	first, _ := utf8.DecodeRuneInString(rest)
	switch {
	case first == '_' || unicode.IsLetter(first):
		n := strings.IndexFunc(rest, func(r rune) bool { return r != '_' && !unicode.IsLetter(r) && !unicode.IsDigit(r) })
		if n < 0 {
			n = len(rest)
		}
		l.emit(name, rest[:n])
		l.advance(n)
	case first >= '0' && first <= '9':
		l.number(rest)
	case first == '"' || first == '\'':
		l.quote(rest, byte(first))
	default:
		for _, op := range operators {
			if strings.HasPrefix(rest, op) {
				l.emit(operator, op)
				l.advance(len(op))
				switch op {
				case "(", "[", "{":
					return 1
				case ")", "]", "}":
					return -1
				}
				return 0
			}
		}
		l.fail("unexpected character %q", first)
	}
	return 0
}

func (l *lexer) number(rest string) {
	digits := func(from int) int {
		for from < len(rest) && (rest[from] >= '0' && rest[from] <= '9' || rest[from] == '_') {
			from++
		}
		return from
	}
	n, k := digits(0), whole
	if n+1 < len(rest) && rest[n] == '.' && rest[n+1] >= '0' && rest[n+1] <= '9' {
		n, k = digits(n+1), fraction
	}
	if n < len(rest) && (rest[n] == 'e' || rest[n] == 'E') {
		exp := n + 1
		if exp < len(rest) && (rest[exp] == '+' || rest[exp] == '-') {
			exp++
		}
		if to := digits(exp); to > exp {
			n, k = to, fraction
		}
	}
	l.emit(k, strings.ReplaceAll(rest[:n], "_", ""))
	l.advance(n)
}

// escapes of string literals; \x and \u are read apart, and any other backslash stays.
var escapes = map[byte]string{'n': "\n", 't': "\t", 'r': "\r", 'b': "\b", 'f': "\f", 'v': "\v", 'a': "\a", '0': "\x00", '\\': `\`, '\'': "'", '"': `"`, '\n': ""}

func (l *lexer) quote(rest string, mark byte) {
	var b strings.Builder
	for i := 1; i < len(rest); i++ {
		c := rest[i]
		switch {
		case c == mark:
			l.emit(quoted, b.String())
			l.advance(i + 1)
			return
		case c != '\\' || i+1 == len(rest):
			b.WriteByte(c)
			continue
		}
		i++
		hex := map[byte]int{'x': 2, 'u': 4, 'U': 8}[rest[i]]
		if text, ok := escapes[rest[i]]; ok {
			b.WriteString(text)
		} else if code, err := strconv.ParseUint(rest[i+1:min(len(rest), i+1+hex)], 16, 32); hex > 0 && err == nil {
			b.WriteRune(rune(code))
			i += hex
		} else {
			b.WriteByte('\\')
			b.WriteByte(rest[i])
		}
	}
	l.fail("a string has no end")
}
