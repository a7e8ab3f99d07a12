package task

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"reflect"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"text/template"
	"text/template/parse"

	"github.com/open-autoglm/autoglm/actors/format/textio"
)

// Limits of a rendering. None is of time, so that a retry renders the same.
const (
	RenderMax  = PromptMax // bytes
	RenderWork = 32 << 20  // bytes that functions read and write, and renderNode for each node that a loop meets
	renderNode = 64
)

var (
	errWork  = fmt.Errorf("the template is too complex, alone or together with the previous ones: the limit is %d bytes of work", RenderWork)
	errLong  = fmt.Errorf("the resulting text has more than %d bytes", RenderMax)
	errRange = errors.New("there is no such item") // at the index that a template asks for: answers decide
)

// builtin are text/template's own functions that stay: the others can format without end, or are for HTML.
var builtin = map[string]bool{"and": true, "or": true, "not": true, "eq": true, "ne": true, "lt": true, "le": true, "gt": true, "ge": true, "len": true}

// expense is what renderings have used so far, of RenderWork and RenderMax: those of one tool's call share it, or many small ones would be a large one.
type expense struct{ work, bytes int }

// A form is a parsed template, good for one rendering.
type form struct {
	t    *template.Template
	used *expense
	refs []ref
	data bool // it wants .data
	any  bool // it looks at .steps as a whole: what of it, only a rendering tells
}

// ref is a name of a step, as in .steps.NAME.json.
type ref struct{ name, what string }

// parseForm reads a template whose root has these fields.
func parseForm(text string, root ...string) (*form, error) {
	if len(text) > StepPromptMax {
		return nil, fmt.Errorf("it has %d bytes, the limit is %d", len(text), StepPromptMax)
	}
	f := &form{used: &expense{}}
	funcs := f.functions()
	t, err := template.New("prompt").Option("missingkey=error").Funcs(funcs).Funcs(f.calls()).Parse(text)
	if err != nil {
		return nil, plainError(noDot(err, root))
	}
	f.t = t
	if len(t.Templates()) > 1 {
		return nil, errors.New("it defines templates: use only if, with and range")
	}
	if t.Tree == nil || t.Root == nil {
		return f, nil
	}
	c := &checker{f: f, root: root, known: func(name string) bool { _, ours := funcs[name]; return ours || builtin[name] }}
	c.list(t.Root, true)
	return f, c.err
}

// checker walks a parsed template: it finds what is named, and puts a tick into each loop.
type checker struct {
	f     *form
	root  []string
	known func(string) bool
	nodes int
	err   error
}

func (c *checker) fail(format string, args ...any) {
	if c.err == nil {
		c.err = fmt.Errorf(format, args...)
	}
}

// list walks the nodes of a block; atRoot tells whether the dot is the root there.
func (c *checker) list(l *parse.ListNode, atRoot bool) {
	if l == nil {
		return
	}
	for _, n := range l.Nodes {
		c.nodes++
		switch n := n.(type) {
		case *parse.ActionNode:
			said := n.Pipe.String()
			c.pipe(n.Pipe, atRoot)
			if len(n.Pipe.Decl) == 0 {
				n.Pipe.Cmds = append(n.Pipe.Cmds, shownCall(n.Line, said))
			}
		case *parse.IfNode:
			c.branch(&n.BranchNode, atRoot, atRoot)
			n.Pipe.Cmds = append(n.Pipe.Cmds, calls().truth.Copy().(*parse.CommandNode))
		case *parse.WithNode:
			c.branch(&n.BranchNode, atRoot, false)
			n.Pipe.Cmds = append(n.Pipe.Cmds, calls().truth.Copy().(*parse.CommandNode))
		case *parse.RangeNode:
			before := c.nodes
			c.branch(&n.BranchNode, atRoot, false)
			tick := calls().tick.Copy().(*parse.ActionNode)
			setNumber(tick.Pipe.Cmds[0].Args[1], 1+c.nodes-before)
			n.List.Nodes = append([]parse.Node{tick}, n.List.Nodes...)
		case *parse.TextNode, *parse.BreakNode, *parse.ContinueNode, *parse.CommentNode:
		default:
			c.fail("%.40q is not allowed: use only if, with, range and functions", n.String())
		}
	}
}

func (c *checker) branch(b *parse.BranchNode, atRoot, inside bool) {
	c.pipe(b.Pipe, atRoot)
	c.list(b.List, inside)
	c.list(b.ElseList, atRoot)
}

func (c *checker) pipe(p *parse.PipeNode, atRoot bool) {
	if p == nil {
		return
	}
	var cmds []*parse.CommandNode
	for i, cmd := range p.Cmds {
		for _, arg := range cmd.Args {
			c.arg(arg, atRoot)
		}
		if fn, ok := cmd.Args[0].(*parse.IdentifierNode); ok && logic[fn.Ident] {
			for i, arg := range cmd.Args[1:] {
				cmd.Args[1+i] = c.truth(arg)
			}
			if i > 0 {
				cmds = append(cmds, calls().truth.Copy().(*parse.CommandNode))
			}
		}
		cmds = append(cmds, cmd)
	}
	p.Cmds = cmds
}

// logic are builtin functions that ask whether a value is true.
var logic = map[string]bool{"and": true, "or": true, "not": true}

// truth puts a call of truth around an argument.
func (c *checker) truth(arg parse.Node) parse.Node {
	switch arg.(type) {
	case *parse.StringNode, *parse.NumberNode, *parse.BoolNode, *parse.NilNode:
		return arg
	}
	call := calls().truthOf.Copy().(*parse.PipeNode)
	call.Cmds[0].Args[1] = arg
	return call
}

// parsedCalls are calls of the checker's functions, to be copied: a template may need thousands.
type parsedCalls struct {
	truth, shown *parse.CommandNode // of the value of the pipeline before them
	truthOf      *parse.PipeNode
	tick         *parse.ActionNode
}

var calls = sync.OnceValue(func() parsedCalls {
	t := template.Must(template.New("").Funcs((&form{}).calls()).Parse(`{{ 0 | truth }}{{ 0 | shown 1 "" }}{{ print (truth 0) }}{{ tick 1 }}`))
	pipe := func(i int) *parse.PipeNode { return t.Root.Nodes[i].(*parse.ActionNode).Pipe }
	return parsedCalls{truth: pipe(0).Cmds[1], shown: pipe(1).Cmds[1], truthOf: pipe(2).Cmds[0].Args[1].(*parse.PipeNode), tick: t.Root.Nodes[3].(*parse.ActionNode)}
})

// shownCall puts the value of the pipeline before it into the text.
func shownCall(line int, expression string) *parse.CommandNode {
	call := calls().shown.Copy().(*parse.CommandNode)
	setNumber(call.Args[1], line)
	text := call.Args[2].(*parse.StringNode)
	text.Quoted, text.Text = strconv.Quote(expression), expression
	return call
}

func setNumber(n parse.Node, v int) {
	number := n.(*parse.NumberNode)
	number.Int64, number.Uint64, number.Float64, number.Text = int64(v), uint64(v), float64(v), strconv.Itoa(v)
}

func (c *checker) arg(n parse.Node, atRoot bool) {
	c.nodes++
	switch n := n.(type) {
	case *parse.IdentifierNode:
		if !c.known(n.Ident) {
			c.fail("function %q is not allowed: see docs/steps.md", n.Ident)
		}
	case *parse.FieldNode:
		if atRoot {
			c.field(n.Ident)
		}
	case *parse.VariableNode:
		if n.Ident[0] == "$" {
			if len(n.Ident) == 1 {
				c.f.any = true
				return
			}
			c.field(n.Ident[1:])
		}
	case *parse.DotNode:
		c.f.any = c.f.any || atRoot
	case *parse.ChainNode:
		c.arg(n.Node, atRoot)
	case *parse.PipeNode:
		c.pipe(n, atRoot)
	}
}

// field notes what is named of the root.
func (c *checker) field(path []string) {
	known := false
	for _, r := range c.root {
		known = known || r == path[0]
	}
	switch {
	case !known:
		c.fail("it refers to .%s, which does not exist: use %s", path[0], "."+strings.Join(c.root, ", ."))
	case path[0] == "data":
		c.f.data = true
	case path[0] == "steps" && len(path) == 1:
		c.f.any = true
	case path[0] == "steps" && len(path) == 2:
		c.f.refs = append(c.f.refs, ref{name: path[1]})
	case path[0] == "steps":
		c.f.refs = append(c.f.refs, ref{path[1], path[2]})
	}
}

// render runs the template. Equal values give equal texts: maps are walked in the order of their keys.
func (f *form) render(root map[string]any) (string, error) {
	b := limited{before: f.used.bytes}
	if err := f.t.Execute(&b, root); err != nil {
		return "", plainError(err)
	}
	f.used.bytes += b.Len()
	return b.String(), nil
}

// limited is a buffer with an end.
type limited struct {
	bytes.Buffer
	before int // bytes of others, that count too
}

func (l *limited) Write(p []byte) (int, error) {
	if l.before+l.Len()+len(p) > RenderMax {
		return 0, errLong
	}
	return l.Buffer.Write(p)
}

var (
	executing = regexp.MustCompile(`^(\d+):\d+: executing "prompt" at <(.*?)>: `)
	noEntry   = regexp.MustCompile(`map has no entry for key ("(?:[^"\\]|\\.)*")$`)
	undefined = regexp.MustCompile(`function "(\w+)" not defined$`)
)

// noDot says what is wrong with a name that is written as other template languages have it.
func noDot(err error, root []string) error {
	m := undefined.FindStringSubmatchIndex(err.Error())
	if m == nil {
		return err
	}
	name := err.Error()[m[2]:m[3]]
	value := ".metadata." + name
	if slices.Contains(root, name) {
		value = "." + name
	}
	return fmt.Errorf("%sthere is no function %q; values start with a dot: %s", err.Error()[:m[0]], name, value)
}

// plainError says where in a template something went wrong, and not how text/template came to it.
func plainError(err error) error {
	if e, ok := errors.AsType[*shownError](err); ok {
		return &formError{e.Error(), err}
	}
	text := strings.TrimPrefix(strings.TrimPrefix(err.Error(), "template: "), "prompt:")
	text = executing.ReplaceAllString(text, "$1: {{ $2 }}: ")
	text = noEntry.ReplaceAllString(text, "there is no $1; where it may be missing, write get")
	return &formError{text, err}
}

type formError struct {
	text  string
	cause error
}

func (e *formError) Error() string { return "line " + e.text }
func (e *formError) Unwrap() error { return e.cause }

// yieldWork is the work between two yields, about 0.15 ms.
const yieldWork = 32 << 10

// spend takes from what is left.
func (f *form) spend(n int) error {
	before := f.used.work
	if f.used.work += n; f.used.work > RenderWork {
		return errWork
	}
	if f.used.work/yieldWork > before/yieldWork {
		runtime.Gosched() // short requests go first: each of their steps would wait for a processor
	}
	return nil
}

// tick is called once a turn of a loop.
func (f *form) tick(nodes int) (string, error) { return "", f.spend(nodes * renderNode) }

// calls are functions that only the checker puts into templates.
func (f *form) calls() template.FuncMap {
	return template.FuncMap{"tick": f.tick, "truth": truth, "shown": func(line int, expression string, v any) (string, error) {
		text, err := f.text(v)
		if err != nil {
			err = &shownError{line, expression, err}
		}
		return text, err
	}}
}

// shownError is the error of a value that cannot be put into a text.
type shownError struct {
	line       int
	expression string
	cause      error
}

func (e *shownError) Error() string {
	return fmt.Sprintf("%d: {{ %s }}: %v", e.line, e.expression, e.cause)
}
func (e *shownError) Unwrap() error { return e.cause }

// errNull is the error of a null that is to be a text.
var errNull = errors.New("it is null: if this is expected, use get, if or with; or json for the word null")

// text is a value as it stands in a prompt: JSON as in the answer it is from.
func (f *form) text(v any) (string, error) {
	switch x := v.(type) {
	case nil:
		return "", errNull
	case string:
		return x, nil
	case map[string]any, []any:
		return f.json(x)
	}
	return fmt.Sprint(v), nil
}

func (f *form) json(v any) (string, error) {
	var b limited
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false)
	if err := e.Encode(v); err != nil {
		return "", err
	}
	return f.bounded(strings.TrimSuffix(b.String(), "\n"))
}

// bounded counts a text that a function made.
func (f *form) bounded(s string) (string, error) {
	if len(s) > RenderMax {
		return "", errLong
	}
	return s, f.spend(len(s))
}

// functions are ours, see docs/steps.md.
func (f *form) functions() template.FuncMap {
	each := func(change func(string) string) func(any) (string, error) {
		return func(v any) (string, error) {
			s, err := f.text(v)
			if err == nil {
				err = f.spend(len(s))
			}
			if err != nil {
				return "", err
			}
			return f.bounded(change(s))
		}
	}
	return template.FuncMap{
		"trim":     each(strings.TrimSpace),
		"lower":    each(strings.ToLower),
		"upper":    each(strings.ToUpper),
		"urlquery": each(EscapeURL),
		"eq":       f.equal,
		"ne": func(a, b any) (bool, error) {
			same, err := f.equal(a, b)
			return !same, err
		},
		"lt": f.ordered(func(c int) bool { return c < 0 }),
		"le": f.ordered(func(c int) bool { return c <= 0 }),
		"gt": f.ordered(func(c int) bool { return c > 0 }),
		"ge": f.ordered(func(c int) bool { return c >= 0 }),
		"truncate": func(n int, v any) (string, error) {
			s, err := f.text(v)
			if err != nil {
				return "", err
			}
			for i := range s {
				if n--; n < 0 {
					return f.bounded(s[:i])
				}
			}
			return f.bounded(s)
		},
		"lines": func(v any) ([]string, error) {
			s, err := f.text(v)
			if err == nil {
				err = f.spend(len(s) + 16*strings.Count(s, "\n") + 16*strings.Count(s, "\r"))
			}
			if err != nil {
				return nil, err
			}
			lines := textio.SplitLines(s)
			for i, l := range lines {
				lines[i] = strings.TrimSuffix(l, "\n")
			}
			return lines, nil
		},
		"join": func(list any, sep string) (string, error) {
			var b limited
			v := reflect.ValueOf(list)
			if !v.IsValid() || v.Kind() != reflect.Slice {
				return "", fmt.Errorf("join needs a list, not %T", list)
			}
			for i := range v.Len() {
				if err := f.spend(renderNode); err != nil { // empty items and separators are work, too
					return "", err
				}
				if i > 0 {
					if _, err := b.WriteString(sep); err != nil || b.Len() > RenderMax {
						return "", errLong
					}
				}
				item, err := f.text(v.Index(i).Interface())
				if err != nil {
					return "", fmt.Errorf("item %d: %w", i, err)
				}
				if _, err := b.Write([]byte(item)); err != nil {
					return "", err
				}
			}
			return f.bounded(b.String())
		},
		"json": f.json,
		"index": func(v any, keys ...any) (any, error) {
			for _, k := range keys {
				var ok bool
				if v, ok = item(v, k); !ok {
					return nil, fmt.Errorf("%v: %w", k, errRange)
				}
			}
			return v, f.spend(renderNode)
		},
		"get": func(v, key, otherwise any) (any, error) {
			if found, ok := item(v, key); ok && found != nil {
				return found, f.spend(renderNode)
			}
			return otherwise, f.spend(renderNode)
		},
	}
}

// EscapeURL makes a text safe as one part of a URL's path, or as a value in its query.
func EscapeURL(s string) string {
	if strings.Trim(s, ".") == "" {
		return strings.ReplaceAll(s, ".", "%2E") // as it is, it would climb in a path
	}
	return strings.ReplaceAll(url.QueryEscape(s), "+", "%20")
}

// item is what an object has under a name, or a list at a place.
func item(v, key any) (any, bool) {
	switch at := key.(type) {
	case string:
		switch m := v.(type) {
		case map[string]any:
			found, ok := m[at]
			return found, ok
		case map[string]string:
			found, ok := m[at]
			return found, ok
		}
	case int:
		switch l := v.(type) {
		case []any:
			if at >= 0 && at < len(l) {
				return l[at], true
			}
		case []string:
			if at >= 0 && at < len(l) {
				return l[at], true
			}
		}
	}
	return nil, false
}

// jsonValue parses an answer for templates. Whole numbers are int64, all others json.Number: as written.
func jsonValue(text string) (any, error) {
	d := json.NewDecoder(strings.NewReader(text))
	d.UseNumber()
	var v any
	if err := d.Decode(&v); err != nil {
		return nil, err
	}
	return numbers(v), nil
}

func numbers(v any) any {
	switch x := v.(type) {
	case json.Number:
		if n, err := x.Int64(); err == nil && strconv.FormatInt(n, 10) == x.String() {
			return n
		}
	case map[string]any:
		for k := range x {
			x[k] = numbers(x[k])
		}
	case []any:
		for i := range x {
			x[i] = numbers(x[i])
		}
	}
	return v
}

// sampleText stands for a text that is not known yet.
const sampleText = "text"

// sample makes a value that keeps to a schema; ok is false where the schema leaves too much open to say what it would look like.
func sample(root, schema any, depth int) (v any, ok bool) {
	s, is := schema.(map[string]any)
	if !is || depth > 32 {
		return nil, false
	}
	if r, is := s["$ref"].(string); is {
		at, found := pointed(root, r)
		if !found {
			return nil, false
		}
		return sample(root, at, depth+1)
	}
	if e, is := s["enum"].([]any); is && len(e) > 0 {
		return numbers(e[0]), true
	}
	switch s["type"] {
	case "string":
		return sampleText, true
	case "integer":
		return int64(1), true
	case "number":
		return 1.5, true
	case "boolean":
		return true, true
	case "array":
		one, ok := sample(root, s["items"], depth+1)
		return []any{one}, ok
	case "object":
		fields, _ := s["properties"].(map[string]any)
		m := map[string]any{}
		for k, f := range fields {
			if m[k], ok = sample(root, f, depth+1); !ok {
				return nil, false
			}
		}
		return m, len(m) > 0
	}
	return nil, false
}
