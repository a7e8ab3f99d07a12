package jsonschema

import (
	"encoding/json"
	"errors"
	"maps"
	"runtime"
	"slices"

	"github.com/santhosh-tekuri/jsonschema/v6"
	"github.com/santhosh-tekuri/jsonschema/v6/kind"
)

// Limits of one check. None is of time, so that an answer is judged alike on every node.
const (
	stepsMax   = 500_000 // one is a subschema at a value, some bytes of a text, an item of an enum: under a microsecond, and at most some hundred bytes
	numberCost = 3       // more for each thing that a number is compared with
	nestedMax  = 5_000   // subschemas that are being looked at, each within the one before: the stack of a goroutine
)

// ErrTooMuch says that an answer cannot be checked within the limits: neither right nor wrong.
var ErrTooMuch = errors.New("checking the answer against its schema takes too long")

// turns has one place for each processor: more checks at once would only take more memory.
var turns = make(chan struct{}, runtime.GOMAXPROCS(0))

// Mismatch is a text that does not keep to its schema, or is no JSON.
type Mismatch struct {
	Text string
	Err  error
}

func (m *Mismatch) Error() string { return m.Err.Error() }
func (m *Mismatch) Unwrap() error { return m.Err }

// Check holds the texts of one answer against the schema, within one set of limits. The error is a Mismatch of the first that is wrong, or ErrTooMuch.
func (s *Schema) Check(texts ...string) (err error) {
	turns <- struct{}{}
	defer func() { <-turns }()
	c := &check{schema: s, left: stepsMax}
	defer func() {
		switch r := recover().(type) {
		case nil:
		case tooMuch:
			err = ErrTooMuch
		default:
			panic(r)
		}
	}()
	for _, text := range texts {
		v, err := read(text)
		if errors.Is(err, ErrTooMuch) {
			return err
		}
		if err != nil {
			return &Mismatch{text, err}
		}
		c.known, c.under = map[visit]outcome{}, map[visit]bool{}
		if err := s.report(c.look(s.root, v, nil).wrong); err != nil {
			return &Mismatch{text, err}
		}
	}
	return nil
}

// check is one walk over an answer.
type check struct {
	schema *Schema
	left   int // steps
	nested int
	known  map[visit]outcome
	under  map[visit]bool // being looked at
	loops  int            // so many times a subschema led to itself at the same value
}

type visit struct {
	schema *jsonschema.Schema
	value  *value
	scope  *scope
}

// scope is what $dynamicRef and $recursiveRef look for: the outermost schema on the way that has an anchor.
type scope struct {
	up     *scope
	anchor string
	schema *jsonschema.Schema
}

const recursive = "\x00" // stands for $recursiveAnchor, which has no name

func (o *scope) find(anchor string) *jsonschema.Schema {
	for ; o != nil; o = o.up {
		if o.anchor == anchor {
			return o.schema
		}
	}
	return nil
}

func (o *scope) enter(s *jsonschema.Schema) *scope {
	if s.DynamicAnchor != "" && o.find(s.DynamicAnchor) == nil {
		o = &scope{o, s.DynamicAnchor, s}
	}
	if s.RecursiveAnchor && o.find(recursive) == nil {
		o = &scope{o, recursive, s}
	}
	return o
}

// outcome is what a subschema says of a value: what is wrong, or else which fields and items it has judged.
type outcome struct {
	wrong []*wrong
	seen  map[*value]bool // only where the schema has an unevaluatedProperties or unevaluatedItems
}

func (o *outcome) fail(w ...*wrong) {
	o.wrong = append(o.wrong, w[:min(len(w), max(0, wrongMax-len(o.wrong)))]...)
}

// tooMuch is thrown where a limit is met, and caught by Check.
type tooMuch struct{}

// spend pays for n steps. It ends the walk from any depth.
func (c *check) spend(n int) {
	if c.left -= n; c.left < 0 {
		panic(tooMuch{})
	}
}

// look holds a value against a subschema, once.
func (c *check) look(s *jsonschema.Schema, v *value, in *scope) (o outcome) {
	r := c.schema.rules[s]
	c.spend(1)
	if r.leaf {
		o.wrong, _ = c.alone(r, v)
		return o
	}
	at, here := visit{s, v, in}, visit{s, v, nil}
	if o, ok := c.known[at]; ok {
		return o
	}
	if c.under[here] {
		c.loops++
		o.fail(&wrong{at: v, kind: words("the schema refers to itself here")})
		return o
	}
	if c.nested++; c.nested > nestedMax {
		panic(tooMuch{})
	}
	c.under[here] = true
	loops := c.loops
	o = c.apply(s, r, v, in.enter(s))
	c.nested--
	delete(c.under, here)
	if c.loops == loops { // else it depends on the way here
		c.known[at] = o
	}
	return o
}

// alone asks the library about v itself. over: nothing else of the schema is worth a look.
func (c *check) alone(r *rule, v *value) (all []*wrong, over bool) {
	c.spend(r.cost)
	if text, ok := v.v.(string); ok {
		c.spend(len(text)/64 + len(text)*r.pattern/32)
	}
	if _, ok := v.v.(json.Number); ok {
		c.spend(r.cost * numberCost)
	}
	c.spend(len(v.subs) / 16) // it goes over them, whatever the schema says
	err, _ := r.own.Validate(v.v).(*jsonschema.ValidationError)
	if err == nil {
		return nil, false
	}
	for _, cause := range err.Causes {
		switch cause.ErrorKind.(type) {
		case *kind.Type, *kind.Const, *kind.Enum, *kind.Format, *kind.FalseSchema, *kind.InvalidJsonValue:
			over = true
		}
		all = append(all, &wrong{at: v, kind: cause.ErrorKind})
	}
	return all, over
}

// apply goes on to the subschemas of s, and to the values in v.
func (c *check) apply(s *jsonschema.Schema, r *rule, v *value, in *scope) (o outcome) {
	all, over := c.alone(r, v)
	if o.fail(all...); over {
		return o
	}
	if c.schema.marks {
		o.seen = map[*value]bool{}
	}
	for _, ref := range c.refs(s, in) {
		c.also(&o, c.look(ref, v, in))
	}
	switch x := v.v.(type) {
	case map[string]any:
		c.object(&o, s, r, v, x, in)
	case []any:
		c.array(&o, s, v, in)
	}
	c.combined(&o, s, v, in)
	if len(o.wrong) > 0 {
		return outcome{wrong: o.wrong}
	}
	rest := s.UnevaluatedItems
	if _, ok := v.v.(map[string]any); ok {
		rest = s.UnevaluatedProperties
	}
	if rest != nil {
		for _, sub := range v.subs {
			if !o.seen[sub] {
				c.into(&o, rest, sub, in)
			}
		}
	}
	return o
}

// also adds what another subschema says of the same value.
func (c *check) also(o *outcome, more outcome) bool {
	if len(more.wrong) > 0 {
		o.fail(more.wrong...)
		return false
	}
	c.spend(len(more.seen))
	maps.Copy(o.seen, more.seen)
	return true
}

// into judges a field or an item.
func (c *check) into(o *outcome, s *jsonschema.Schema, sub *value, in *scope) {
	o.fail(c.look(s, sub, in).wrong...)
	c.mark(o, sub)
}

func (c *check) mark(o *outcome, sub *value) {
	if o.seen != nil {
		o.seen[sub] = true
	}
}

func (c *check) refs(s *jsonschema.Schema, in *scope) (to []*jsonschema.Schema) {
	if s.Ref != nil {
		to = append(to, s.Ref)
	}
	if ref := s.RecursiveRef; ref != nil {
		if outer := in.find(recursive); ref.RecursiveAnchor && outer != nil {
			ref = outer
		}
		to = append(to, ref)
	}
	if d := s.DynamicRef; d != nil {
		ref := d.Ref
		if outer := in.find(d.Anchor); d.Anchor != "" && ref.DynamicAnchor == d.Anchor && outer != nil {
			ref = outer
		}
		to = append(to, ref)
	}
	return to
}

func (c *check) object(o *outcome, s *jsonschema.Schema, r *rule, v *value, fields map[string]any, in *scope) {
	var extra []string
	for _, sub := range v.subs {
		c.spend(1)
		judged := false
		if p := s.Properties[sub.name]; p != nil {
			judged = true
			c.into(o, p, sub, in)
		}
		for _, p := range r.patterns {
			c.spend(1 + len(sub.name)*p.name.size/32)
			if p.name.MatchString(sub.name) {
				judged = true
				c.into(o, p.sub, sub, in)
			}
		}
		if !judged {
			switch more := s.AdditionalProperties.(type) {
			case bool:
				c.mark(o, sub)
				if !more {
					extra = append(extra, sub.name)
				}
			case *jsonschema.Schema:
				c.into(o, more, sub, in)
			}
		}
		if s.PropertyNames != nil {
			if bad := c.look(s.PropertyNames, &value{v: sub.name, up: v, name: sub.name}, nil).wrong; len(bad) > 0 {
				o.fail(&wrong{at: v, kind: &kind.PropertyNames{Property: sub.name}, causes: bad})
			}
		}
	}
	if len(extra) > 0 {
		o.fail(&wrong{at: v, kind: &kind.AdditionalProperties{Properties: extra}})
	}
	for field, d := range s.Dependencies {
		if d, ok := d.(*jsonschema.Schema); ok && has(fields, field) {
			c.also(o, c.look(d, v, in))
		}
	}
	for field, d := range s.DependentSchemas {
		if has(fields, field) {
			c.also(o, c.look(d, v, in))
		}
	}
}

func has(fields map[string]any, name string) bool { _, ok := fields[name]; return ok }

func (c *check) array(o *outcome, s *jsonschema.Schema, v *value, in *scope) {
	first, rest := s.PrefixItems, any(s.Items2020)
	if s.DraftVersion < 2020 {
		if first, rest = nil, s.Items; s.Items != nil {
			if list, ok := s.Items.([]*jsonschema.Schema); ok {
				first, rest = list, s.AdditionalItems
			}
		}
	}
	for i, sub := range v.subs {
		c.spend(1)
		if i < len(first) {
			c.into(o, first[i], sub, in)
			continue
		}
		switch rest := rest.(type) {
		case bool:
			c.mark(o, sub)
			if !rest {
				o.fail(&wrong{at: v, kind: &kind.AdditionalItems{Count: len(v.subs) - i}})
				return
			}
		case *jsonschema.Schema:
			if rest != nil {
				c.into(o, rest, sub, in)
			}
		}
	}
	if s.UniqueItems {
		if i, j, twice := c.twice(v); twice {
			o.fail(&wrong{at: v, kind: &kind.UniqueItems{Duplicates: [2]int{i, j}}})
		}
	}
	if s.Contains != nil {
		c.contains(o, s, v, in)
	}
}

func (c *check) contains(o *outcome, s *jsonschema.Schema, v *value, in *scope) {
	var found []int
	for i, sub := range v.subs {
		if len(c.look(s.Contains, sub, in).wrong) == 0 {
			found = append(found, i)
			if s.DraftVersion >= 2020 {
				c.mark(o, sub)
			}
		}
	}
	switch {
	case s.MinContains != nil && len(found) < *s.MinContains:
		o.fail(&wrong{at: v, kind: &kind.MinContains{Got: found, Want: *s.MinContains}})
	case s.MinContains == nil && len(found) == 0:
		o.fail(&wrong{at: v, kind: &kind.Contains{}})
	}
	if s.MaxContains != nil && len(found) > *s.MaxContains {
		o.fail(&wrong{at: v, kind: &kind.MaxContains{Got: found, Want: *s.MaxContains}})
	}
}

// combined is not, allOf, anyOf, oneOf and if.
func (c *check) combined(o *outcome, s *jsonschema.Schema, v *value, in *scope) {
	if s.Not != nil && len(c.look(s.Not, v, in).wrong) == 0 {
		o.fail(&wrong{at: v, kind: &kind.Not{}})
	}
	every := outcome{}
	for _, sub := range s.AllOf {
		if one := c.look(sub, v, in); len(one.wrong) > 0 {
			every.fail(one.wrong...)
		} else {
			c.also(o, one)
		}
	}
	if len(every.wrong) > 0 {
		o.fail(&wrong{at: v, kind: &kind.AllOf{}, causes: every.wrong})
	}
	if len(s.AnyOf) > 0 {
		if matched, bad := c.matching(o, s.AnyOf, v, in, !c.schema.marks); len(matched) == 0 {
			o.fail(&wrong{at: v, kind: &kind.AnyOf{}, causes: bad})
		}
	}
	if len(s.OneOf) > 0 {
		switch matched, bad := c.matching(o, s.OneOf, v, in, false); len(matched) {
		case 0:
			o.fail(&wrong{at: v, kind: &kind.OneOf{}, causes: bad})
		case 1:
		default:
			o.fail(&wrong{at: v, kind: &kind.OneOf{Subschemas: matched[:2]}})
		}
	}
	if s.If != nil {
		then := s.Else
		if test := c.look(s.If, v, in); len(test.wrong) == 0 {
			c.also(o, test)
			then = s.Then
		}
		if then != nil {
			c.also(o, c.look(then, v, in))
		}
	}
}

// matching returns which subschemas v keeps to, and what is wrong with the others. one: the first is enough.
func (c *check) matching(o *outcome, subs []*jsonschema.Schema, v *value, in *scope, one bool) (matched []int, bad []*wrong) {
	for i, sub := range subs {
		at := c.look(sub, v, in)
		if len(at.wrong) > 0 {
			bad = append(bad, at.wrong[0])
			continue
		}
		c.also(o, at)
		if matched = append(matched, i); one {
			break
		}
	}
	return matched, slices.Clip(bad[:min(len(bad), wrongMax)])
}
