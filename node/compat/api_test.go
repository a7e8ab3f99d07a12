package compat

import (
	"compress/gzip"
	"flag"
	"fmt"
	"go/token"
	"go/types"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/tools/go/gcexportdata"
)

const module = "github.com/open-autoglm/autoglm/"

// documented are the packages that programs may import (docs/actors.md), and of a package that has a list, these names only.
var documented = map[string][]string{
	"actors/entity":                   nil,
	"actors/entity/entitytest":        nil,
	"actors/gate":                     nil,
	"actors/supervise":                nil,
	"actors/task":                     {"Spec", "State", "Pending", "Running", "Completed", "Failed", "Cancelled"},
	"actors/feed":                     {"SourceDefinition"},
	"actors/quota":                    {"Terms"},
	"actors/schedule":                 {"Plan"},
	"actors/sink":                     {"Definition"},
	"actors/tenant":                   nil,
	"cluster":                         nil,
	"cluster/clustertest":             nil,
	"node":                            nil,
	"node/api/actorclient":            nil,
	"node/api/actorv1":                nil,
	"node/api/actorv1/actorv1connect": nil,
	"node/api/apitest":                nil,
	"node/api/client":                 nil,
	"node/api/wire":                   nil,
	"persistence":                     nil,
	"persistence/fault":               nil,
	"persistence/persisttest":         nil,
}

// accepted are differences that break no program in practice, each with its reason.
var accepted = map[string]string{
	"node/api/wire.QuotaUse can no longer be compared with ==":                                                                 "it is an answer to print or read",
	"node/api/actorv1/actorv1connect.ActorServiceClient has new methods [History List], which implementations elsewhere lack":  "generated; a program calls it",
	"node/api/actorv1/actorv1connect.ActorServiceHandler has new methods [History List], which implementations elsewhere lack": "generated; implementations embed UnimplementedActorServiceHandler",

	"actors/quota.Limits.Bytes was int and is actors/quota.Bytes": "f3a007b was released with this type; constants fit both",
	"actors/explain.Why has left its import path":                 "programs only read it; its name is wire.ExplanationWhy",
	"actors/explain.Step has left its import path":                "programs only read it; its name is wire.ExplanationEvent",
	"actors/result.Response has left its import path":             "its documented name has always been wire.Response",
	"actors/result.Usage has left its import path":                "its documented name has always been wire.Usage",
}

// releases are the commits whose API is in testdata.
var releases = []string{"0d7d581", "f3a007b"}

var export = flag.String("export", "", "write the API of the module in this folder to testdata; the folder's name is the commit")

// TestAPI checks that a program that was written against a released version compiles with this one.
// A type may move to another package if an alias stays. To add a version, unpack it, add it to
// releases and run: go test ./node/compat -run TestAPI -export FOLDER/COMMIT.
func TestAPI(t *testing.T) {
	if *export != "" {
		require.NoError(t, writeAPI(*export))
	}
	now, err := load(filepath.Join("..", ".."), "persistence/...", "cluster/...", "actors/...", "node/...")
	require.NoError(t, err)
	var diffs []string
	for _, commit := range releases {
		old, err := readAPI(commit)
		require.NoError(t, err)
		c := compare(old, now)
		require.Greater(t, len(c.moved), 100, "few types were compared")
		for _, d := range c.diffs {
			if accepted[d] == "" {
				t.Errorf("%s: programs for %s no longer compile. Keep it, or leave an alias or a function that forwards.", d, commit)
			}
		}
		diffs = append(diffs, c.diffs...)
	}
	for d := range accepted {
		require.Contains(t, diffs, d, "the list of accepted differences has one that is gone")
	}
}

func apiFile(commit string) string { return filepath.Join("testdata", commit+"-api.gz") }

// load reads the types of packages from Go's build cache.
func load(root string, patterns ...string) (map[string]*types.Package, error) {
	args := []string{"list", "-export", "-f", "{{.ImportPath}} {{.Export}}"}
	for _, p := range patterns {
		args = append(args, module+p)
	}
	cmd := exec.Command("go", args...)
	cmd.Dir, cmd.Stderr = root, os.Stderr
	out, err := cmd.Output()
	if err != nil {
		return nil, err
	}
	pkgs, fset := map[string]*types.Package{}, token.NewFileSet()
	for line := range strings.Lines(string(out)) {
		path, file, _ := strings.Cut(strings.TrimSpace(line), " ")
		if file == "" { // only tests
			continue
		}
		f, err := os.Open(file)
		if err != nil {
			return nil, err
		}
		r, err := gcexportdata.NewReader(f)
		if err == nil {
			_, err = gcexportdata.Read(r, fset, pkgs, path)
		}
		_ = f.Close()
		if err != nil {
			return nil, fmt.Errorf("%s: %w", path, err)
		}
	}
	return pkgs, nil
}

// writeAPI writes as gcexportdata does: a format that every later version of x/tools reads.
func writeAPI(root string) error {
	var paths []string
	for path := range documented {
		if _, err := os.Stat(filepath.Join(root, path)); err == nil {
			paths = append(paths, path)
		}
	}
	pkgs, err := load(root, paths...)
	if err != nil {
		return err
	}
	f, err := os.Create(apiFile(filepath.Base(root)))
	if err != nil {
		return err
	}
	defer f.Close()
	z, _ := gzip.NewWriterLevel(f, gzip.BestCompression)
	if err := gcexportdata.Write(z, token.NewFileSet(), apiOf(pkgs)); err != nil { // without positions, which are in another set
		return err
	}
	return z.Close()
}

// apiOf puts what is documented into one package.
func apiOf(pkgs map[string]*types.Package) *types.Package {
	api := types.NewPackage("api", "api")
	for path, names := range documented {
		pkg := pkgs[module+path]
		if pkg == nil {
			continue
		}
		if names == nil {
			names = pkg.Scope().Names()
		}
		for _, name := range names {
			if !token.IsExported(name) {
				continue
			}
			switch o, as := pkg.Scope().Lookup(name), exported+path+"."+name; o := o.(type) {
			case *types.Const:
				api.Scope().Insert(types.NewConst(0, api, as, o.Type(), o.Val()))
			case *types.Var:
				api.Scope().Insert(types.NewVar(0, api, as, o.Type()))
			case *types.Func:
				api.Scope().Insert(types.NewFunc(0, api, as, o.Signature()))
			case *types.TypeName:
				name := types.NewTypeName(0, api, as, nil)
				types.NewAlias(name, o.Type())
				api.Scope().Insert(name)
			}
		}
	}
	return api
}

const exported = "API:" // begins the names in that package: names in upper case are written

func readAPI(commit string) (*types.Package, error) {
	f, err := os.Open(apiFile(commit))
	if err != nil {
		return nil, err
	}
	defer f.Close()
	z, err := gzip.NewReader(f)
	if err != nil {
		return nil, err
	}
	return gcexportdata.Read(z, token.NewFileSet(), map[string]*types.Package{}, "api")
}
