package compat

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestComparison(t *testing.T) {
	for _, c := range []struct{ what, old, now, elsewhere, diff string }{
		{what: "nothing changed", old: "type T struct{ A int }; func F(T) error", now: "type T struct{ A int }; func F(T) error"},
		{what: "more of everything", old: "type T struct{ A int }", now: "type T struct{ B, A int }; func (T) M() {}; func G() {}"},
		{what: "moved behind an alias", old: "type T struct{ A int }; func F(*T) []T", now: `import "` + module + `elsewhere"; type T = elsewhere.U; func F(*T) []elsewhere.U`, elsewhere: "type U struct{ A int }"},
		{what: "moved, and changed", old: "type T struct{ A int }", now: `import "` + module + `elsewhere"; type T = elsewhere.U`, elsewhere: "type U struct{ A string }", diff: "cluster.T.A was int and is string"},
		{what: "generic", old: "type T[S any] struct{ F func(S) T[S] }; func (*T[S]) M(S) {}", now: "type T[R any] struct{ F func(R) T[R] }; func (*T[R]) M(R) {}"},
		{what: "removed function", old: "func F()", diff: "cluster.F is gone"},
		{what: "removed method", old: "type T int; func (T) M() {}", now: "type T int", diff: "cluster.T.M is gone"},
		{what: "method that needs a pointer", old: "type T int; func (T) M() {}", now: "type T int; func (*T) M() {}", diff: "cluster.T.M needs a pointer"},
		{what: "one more parameter", old: "func F(int)", now: "func F(int, ...int)", diff: "cluster.F was func(int) and is func(int, ...int)"},
		{what: "another type in a field", old: "type T struct{ A []int }", now: "type T struct{ A []string }", diff: "cluster.T.A was []int and is []string"},
		{what: "another value", old: "const C = 1", now: "const C = 2", diff: "cluster.C was 1 and is 2"},
		{what: "a longer interface", old: "type I interface{ M() }", now: "type I interface{ M(); N() }", diff: "cluster.I has new methods [N], which implementations elsewhere lack"},
		{what: "a longer interface that only its package implements", old: "type I interface{ M(); own() }", now: "type I interface{ M(); N(); own() }"},
		{what: "no longer a key of maps", old: "type T struct{ A int }", now: "type T struct{ A int; b []int }", diff: "cluster.T can no longer be compared with =="},
		{what: "two types for one", old: "type T int; func F(T)", now: "type T int; type U int; func F(U)", diff: "cluster.F was func(" + module + "cluster.T) and is func(" + module + "cluster.U)"},
	} {
		t.Run(c.what, func(t *testing.T) {
			var want []string
			if c.diff != "" {
				want = []string{strings.ReplaceAll(c.diff, module, "")}
			}
			require.Equal(t, want, compare(apiOf(checked(t, c.old, "")), checked(t, c.now, c.elsewhere)).diffs)
		})
	}
}

// TestComparisonFollowsFields checks the types of undocumented packages that documented ones
// expose.
func TestComparisonFollowsFields(t *testing.T) {
	const imports, was = `import "` + module + `elsewhere"; `, "type U struct{ A int }"
	for _, c := range []struct{ old, now, elsewhere, diff string }{
		{"type T = elsewhere.U", "type T = elsewhere.U", "type U struct{}", "elsewhere.U.A is gone"},
		{"type T struct{ F []*elsewhere.U }", "type T struct{ F []*elsewhere.U }", "type U struct{}", "elsewhere.U.A is gone"},
		{"type T struct{ F elsewhere.U }", "type T struct{ F elsewhere.V }", "type V struct{ A int }",
			"elsewhere.U has left its import path"},
		{"type T struct{ F elsewhere.U }", "type T struct{ F elsewhere.V }", "type V struct{ A int }; type U = V", ""},
	} {
		diffs := compare(apiOf(checked(t, imports+c.old, was)), checked(t, imports+c.now, c.elsewhere)).diffs
		require.Equal(t, c.diff, strings.Join(diffs, "\n"), "%+v", c)
	}
}

// checked are package cluster with this source, and another one that it may import.
func checked(t *testing.T, source, elsewhere string) map[string]*types.Package {
	pkgs := imports{}
	for _, p := range []struct{ path, source string }{{module + "elsewhere", elsewhere}, {module + "cluster", source}} {
		fset := token.NewFileSet()
		f, err := parser.ParseFile(fset, "source.go", "package "+p.path[len(module):]+"; "+p.source, 0)
		require.NoError(t, err)
		pkgs[p.path], err = (&types.Config{Importer: pkgs, IgnoreFuncBodies: true}).Check(p.path, fset, []*ast.File{f}, nil)
		require.NoError(t, err)
	}
	return pkgs
}

type imports map[string]*types.Package

func (i imports) Import(path string) (*types.Package, error) { return i[path], nil }
