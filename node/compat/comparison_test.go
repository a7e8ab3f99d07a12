package compat

import (
	"fmt"
	"go/constant"
	"go/token"
	"go/types"
	"maps"
	"slices"
	"strings"
)

func compare(old *types.Package, now map[string]*types.Package) *comparison {
	c := &comparison{now: now, moved: map[*types.TypeName]types.Type{}, compared: map[*types.TypeName]bool{}}
	for _, name := range old.Scope().Names() {
		c.object(strings.TrimPrefix(name, exported), old.Scope().Lookup(name))
	}
	return c
}

// comparison finds what a program can no longer do with the packages of now. golang.org/x/exp/apidiff does so too, but takes a
// type that moved behind an alias for another one.
type comparison struct {
	now   map[string]*types.Package
	moved map[*types.TypeName]types.Type // each old type and what stands for it now
	diffs []string

	compared map[*types.TypeName]bool // old types whose declarations were compared
}

func (c *comparison) differ(format string, args ...any) {
	c.diffs = append(c.diffs, strings.ReplaceAll(fmt.Sprintf(format, args...), module, ""))
}

func (c *comparison) object(name string, a types.Object) {
	dot := strings.LastIndex(name, ".")
	pkg := c.now[module+name[:dot]]
	if pkg == nil {
		c.differ("%s is gone", name)
		return
	}
	b := pkg.Scope().Lookup(name[dot+1:])
	if b == nil {
		c.differ("%s is gone", name)
		return
	}
	if fmt.Sprintf("%T", a) != fmt.Sprintf("%T", b) {
		c.differ("%s was a %T and is a %T", name, a, b)
		return
	}
	if !c.same(a.Type(), b.Type()) {
		c.differ("%s was %s and is %s", name, a.Type(), b.Type())
	}
	if _, ok := a.(*types.TypeName); ok {
		c.exposed(a.Type(), false)
	}
	if a, ok := a.(*types.Const); ok && !constant.Compare(a.Val(), token.EQL, b.(*types.Const).Val()) {
		c.differ("%s was %s and is %s", name, a.Val(), b.(*types.Const).Val())
	}
}

// same says whether b is a where each old type is replaced by what stands for it now.
func (c *comparison) same(a, b types.Type) bool {
	a, b = types.Unalias(a), types.Unalias(b)
	switch a := a.(type) {
	case *types.Named:
		return c.named(a, b)
	case *types.TypeParam:
		b, ok := b.(*types.TypeParam)
		return ok && a.Index() == b.Index()
	case *types.Basic:
		b, ok := b.(*types.Basic)
		return ok && a.Kind() == b.Kind()
	case *types.Pointer:
		b, ok := b.(*types.Pointer)
		return ok && c.same(a.Elem(), b.Elem())
	case *types.Slice:
		b, ok := b.(*types.Slice)
		return ok && c.same(a.Elem(), b.Elem())
	case *types.Array:
		b, ok := b.(*types.Array)
		return ok && a.Len() == b.Len() && c.same(a.Elem(), b.Elem())
	case *types.Chan:
		b, ok := b.(*types.Chan)
		return ok && a.Dir() == b.Dir() && c.same(a.Elem(), b.Elem())
	case *types.Map:
		b, ok := b.(*types.Map)
		return ok && c.same(a.Key(), b.Key()) && c.same(a.Elem(), b.Elem())
	case *types.Signature:
		b, ok := b.(*types.Signature)
		return ok && a.Variadic() == b.Variadic() && c.params(a.TypeParams(), b.TypeParams()) && c.tuple(a.Params(), b.Params()) && c.tuple(a.Results(), b.Results())
	case *types.Struct:
		b, ok := b.(*types.Struct)
		if !ok || a.NumFields() != b.NumFields() {
			return false
		}
		for i := range a.NumFields() {
			if f, g := a.Field(i), b.Field(i); f.Name() != g.Name() || f.Embedded() != g.Embedded() || a.Tag(i) != b.Tag(i) || !c.same(f.Type(), g.Type()) {
				return false
			}
		}
		return true
	case *types.Interface:
		b, ok := b.(*types.Interface)
		if !ok || a.NumMethods() != b.NumMethods() || a.IsMethodSet() != b.IsMethodSet() || a.IsComparable() != b.IsComparable() {
			return false
		}
		for i := range a.NumMethods() { // in the order of their names
			if m, n := a.Method(i), b.Method(i); m.Name() != n.Name() || !c.same(m.Type(), n.Type()) {
				return false
			}
		}
		return a.IsMethodSet() || a.String() == b.String()
	}
	panic(fmt.Sprintf("%T in an API", a))
}

func (c *comparison) tuple(a, b *types.Tuple) bool {
	if a.Len() != b.Len() {
		return false
	}
	for i := range a.Len() {
		if !c.same(a.At(i).Type(), b.At(i).Type()) {
			return false
		}
	}
	return true
}

func (c *comparison) params(a, b *types.TypeParamList) bool {
	if a.Len() != b.Len() {
		return false
	}
	for i := range a.Len() {
		if !c.same(a.At(i).Constraint(), b.At(i).Constraint()) {
			return false
		}
	}
	return true
}

// named: an old type is now what its name means now; one whose name is gone, or was never exported, is what stands where it stood.
func (c *comparison) named(a *types.Named, b types.Type) bool {
	n, named := b.(*types.Named)
	if named {
		if a.TypeArgs().Len() != n.TypeArgs().Len() {
			return false
		}
		for i := range a.TypeArgs().Len() {
			if !c.same(a.TypeArgs().At(i), n.TypeArgs().At(i)) {
				return false
			}
		}
		b = n.Origin()
	}
	obj := a.Origin().Obj()
	if obj.Pkg() == nil || !strings.HasPrefix(obj.Pkg().Path()+"/", module) {
		return named && obj.Id() == n.Obj().Id() && (obj.Pkg() == nil) == (n.Obj().Pkg() == nil) && (obj.Pkg() == nil || obj.Pkg().Path() == n.Obj().Pkg().Path())
	}
	if now, known := c.moved[obj]; known {
		return types.Identical(now, b)
	}
	if pkg := c.now[obj.Pkg().Path()]; pkg != nil && obj.Exported() {
		if now, ok := pkg.Scope().Lookup(obj.Name()).(*types.TypeName); ok && !types.Identical(types.Unalias(now.Type()), b) {
			return false
		}
	}
	c.moved[obj] = b
	if names, public := documented[strings.TrimPrefix(obj.Pkg().Path(), module)]; public && (names == nil || slices.Contains(names, obj.Name())) {
		c.exposed(a, false)
	}
	return true
}

// exposed compares the declarations of the project's types in t, once each. It is called after
// same, for the types that a documented package names and for the types of their fields. A program
// that fills in a field needs the name of its type, so that name must keep its import path.
func (c *comparison) exposed(t types.Type, inField bool) {
	switch t := types.Unalias(t).(type) {
	case *types.Named:
		obj := t.Origin().Obj()
		now, known := c.moved[obj]
		if !known || c.compared[obj] {
			return
		}
		c.compared[obj] = true
		name := obj.Pkg().Path() + "." + obj.Name()
		if pkg := c.now[obj.Pkg().Path()]; inField && obj.Exported() && (pkg == nil || pkg.Scope().Lookup(obj.Name()) == nil) {
			c.differ("%s has left its import path", name)
		}
		c.declaration(name, t.Origin(), now)
	case interface{ Elem() types.Type }:
		c.exposed(t.Elem(), inField)
	}
}

func (c *comparison) declaration(name string, a *types.Named, b types.Type) {
	if n, ok := b.(*types.Named); ok && !c.params(a.TypeParams(), n.TypeParams()) {
		c.differ("%s has other type parameters", name)
		return
	}
	if types.Comparable(a) && !types.Comparable(b) {
		c.differ("%s can no longer be compared with ==", name)
	}
	switch u := a.Underlying().(type) {
	case *types.Struct:
		c.fields(name, u, b)
	case *types.Interface:
		c.methodsOf(name, u, b)
		return
	default:
		if !c.same(u, b.Underlying()) {
			c.differ("%s was %s and is %s", name, u, b.Underlying())
		}
		c.exposed(u, true)
	}
	values := types.NewMethodSet(b)
	for m := range types.NewMethodSet(types.NewPointer(a)).Methods() {
		if !m.Obj().Exported() {
			continue
		}
		now := types.NewMethodSet(types.NewPointer(b)).Lookup(nil, m.Obj().Name())
		switch {
		case now == nil:
			c.differ("%s.%s is gone", name, m.Obj().Name())
		case !c.same(m.Type(), now.Type()):
			c.differ("%s.%s was %s and is %s", name, m.Obj().Name(), m.Type(), now.Type())
		case types.NewMethodSet(a).Lookup(nil, m.Obj().Name()) != nil && values.Lookup(nil, m.Obj().Name()) == nil:
			c.differ("%s.%s needs a pointer", name, m.Obj().Name())
		}
	}
}

// fields: more of them break only literals without names of fields, which go vet refuses.
func (c *comparison) fields(name string, a *types.Struct, b types.Type) {
	now, ok := b.Underlying().(*types.Struct)
	if !ok {
		c.differ("%s is no longer a struct", name)
		return
	}
	at := map[string]*types.Var{}
	for f := range now.Fields() {
		at[f.Name()] = f
	}
	for f := range a.Fields() {
		switch g := at[f.Name()]; {
		case !f.Exported():
		case g == nil || f.Embedded() != g.Embedded():
			c.differ("%s.%s is gone", name, f.Name())
		case !c.same(f.Type(), g.Type()):
			c.differ("%s.%s was %s and is %s", name, f.Name(), f.Type(), g.Type())
		default:
			c.exposed(f.Type(), true)
		}
	}
}

// methodsOf: an interface that others may implement can get no new method.
func (c *comparison) methodsOf(name string, a *types.Interface, b types.Type) {
	now, ok := b.Underlying().(*types.Interface)
	if !ok {
		c.differ("%s is no longer an interface", name)
		return
	}
	at, open := map[string]*types.Func{}, true
	for m := range now.Methods() {
		at[m.Name()] = m
	}
	for m := range a.Methods() {
		open = open && m.Exported()
		switch n := at[m.Name()]; {
		case !m.Exported():
		case n == nil:
			c.differ("%s.%s is gone", name, m.Name())
		case !c.same(m.Type(), n.Type()):
			c.differ("%s.%s was %s and is %s", name, m.Name(), m.Type(), n.Type())
		}
		delete(at, m.Name())
	}
	if open && len(at) > 0 {
		c.differ("%s has new methods %v, which implementations elsewhere lack", name, slices.Sorted(maps.Keys(at)))
	}
}
