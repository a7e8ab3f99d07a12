package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/cmd/autoglm/internal/cli"
	"github.com/open-autoglm/autoglm/node"
)

// The examples of README.md and docs/*.md, by the language of their block:
//
//	console  is run, each block on a node of its own: see session
//	yaml     is a file of settings, which a node loads
//	json     is valid; a task is also submitted
//	pycon    is run by Python's doctest, with the package of node/api/python
//
// Blocks without a language show commands that are not run; TestDocsNameWhatExists checks their names and flags.
func TestDocsExamples(t *testing.T) {
	ran := map[string]int{}
	for _, page := range docPages(t) {
		text, err := os.ReadFile(page)
		require.NoError(t, err)
		for _, at := range exampleForm.FindAllSubmatchIndex(text, -1) {
			language, body := string(text[at[2]:at[3]]), string(text[at[4]:at[5]])
			check := map[string]func(*session, *testing.T, string){"console": (*session).console, "yaml": (*session).yaml, "json": (*session).json, "pycon": (*session).pycon}
			if check[language] == nil || language == "console" && filepath.Base(page) == "actors.md" { // its commands are for the program of node/guide
				continue
			}
			ran[language]++
			t.Run(filepath.Base(page)+":"+strconv.Itoa(1+bytes.Count(text[:at[0]], []byte("\n"))), func(t *testing.T) {
				t.Parallel()
				s := newSession(t)
				// These pages show the answers of the shipped model.
				s.embedded = slices.Contains([]string{"README.md", "README.zh-CN.md", "python.md"}, filepath.Base(page))
				check[language](s, t, s.local(body))
			})
		}
	}
	for _, language := range []string{"console", "yaml", "json", "pycon"} {
		require.Positive(t, ran[language], language)
	}
}

var exampleForm = regexp.MustCompile("(?ms)^```([a-z]+)\n(.*?)^```$")

func docPages(t *testing.T) []string {
	pages, err := filepath.Glob("../../docs/*.md")
	require.NoError(t, err)
	require.NotEmpty(t, pages)
	return append(pages, "../../README.md", "../../README.zh-CN.md")
}

// A session is a shell in a folder of its own. The first command that needs a node starts one, with the echo engine.
type session struct {
	dir      string
	env      []string
	service  string // URL of the folder
	node     string // address of the node
	embedded bool
	defaults bool   // The node has default settings, but for its address.
	pid      int    // of the node
	stop     func() // the node, nil where there is none
}

// exampleFolders are folders at the root that examples use.
var exampleFolders = regexp.MustCompile(`(^|[^\w./-]|//)/(data|srv|models)\b`)

func newSession(t *testing.T) *session {
	s := &session{dir: t.TempDir()}
	for _, d := range []string{"data", "srv/modules", "srv/results", "models"} {
		require.NoError(t, os.MkdirAll(filepath.Join(s.dir, d), 0o700))
	}
	bin := filepath.Dir(built(t, "autoglm"))
	require.NoError(t, os.Symlink(bin, filepath.Join(s.dir, "bin")))
	files := httptest.NewServer(http.FileServer(http.Dir(s.dir)))
	t.Cleanup(files.Close)
	s.service = files.URL
	s.node = ownPort(t)
	s.env = append(os.Environ(), "PATH="+bin+string(filepath.ListSeparator)+os.Getenv("PATH"), "GOFLAGS=", "XDG_CACHE_HOME="+s.dir, cli.ServerEnv+"=http://"+s.node)
	return s
}

// local has an example use the session's folder for those at the root, its node, and its server for the one that the page has a reader start.
func (s *session) local(text string) string {
	text = exampleFolders.ReplaceAllString(text, "${1}"+s.dir+"/$2")
	return strings.NewReplacer("http://127.0.0.1:18331", s.service, "localhost:8080", s.node).Replace(text)
}

func (s *session) write(t *testing.T, name, text string) {
	if !filepath.IsAbs(name) {
		name = filepath.Join(s.dir, name)
	}
	require.NoError(t, os.MkdirAll(filepath.Dir(name), 0o700))
	require.NoError(t, os.WriteFile(name, []byte(text), 0o600))
}

// console runs what follows "$ ", and compares its output with the lines below: "…" stands for anything, and spaces for any spaces.
// `cat FILE` makes the file where there is none. A command that ends in " &" is a node. A last line "[exit code 1]" is that of a command
// that fails, whose errors are compared.
func (s *session) console(t *testing.T, text string) {
	require.True(t, strings.HasPrefix(text, "$ "), "a console example begins with a command")
	for _, part := range strings.Split("\n"+text, "\n$ ")[1:] {
		command, want, _ := strings.Cut(part, "\n")
		if name, ok := strings.CutPrefix(command, "cat "); ok && !s.has(name) {
			s.write(t, name, strings.TrimSuffix(want, "\n")+"\n")
			continue
		}
		if node, ok := strings.CutSuffix(command, " &"); ok {
			s.serve(t, node)
			continue
		}
		if s.stop == nil && (strings.Contains(command, s.node) || strings.Contains(command, "autoglm ")) && !withoutNode.MatchString(command) {
			s.serve(t, "autoglm serve")
		}
		exit := 0
		if m := regexp.MustCompile(`(?m)^\[exit code (\d+)\]\n?`).FindStringSubmatch(want); m != nil {
			exit, _ = strconv.Atoi(m[1])
			want = strings.Replace(want, m[0], "", 1)
		}
		var out, errs bytes.Buffer
		cmd := s.command(t, command)
		cmd.Stdout, cmd.Stderr = &out, &errs
		err := cmd.Run()
		var failed *exec.ExitError
		require.True(t, err == nil || errors.As(err, &failed), "%v", err)
		require.Equal(t, exit, cmd.ProcessState.ExitCode(), "%s\n%s%s", command, out.String(), errs.String())
		got := out.String()
		if exit != 0 {
			got = errs.String()
		}
		if strings.TrimSpace(want) != "" {
			require.Regexp(t, outputForm(want), got, "%s", command)
		}
	}
}

var withoutNode = regexp.MustCompile(`autoglm (encryption-key|restore|init)`)

func (s *session) has(name string) bool {
	if !filepath.IsAbs(name) {
		name = filepath.Join(s.dir, name)
	}
	_, err := os.Stat(name)
	return err == nil
}

func outputForm(want string) *regexp.Regexp {
	form := regexp.QuoteMeta(strings.Join(strings.Fields(want), " "))
	form = strings.ReplaceAll(form, " ", `\s+`)
	return regexp.MustCompile(`(?s)^\s*` + strings.ReplaceAll(form, "…", ".*") + `\s*$`)
}

func (s *session) command(t *testing.T, line string) *exec.Cmd {
	cmd := exec.CommandContext(t.Context(), "bash", "-c", line)
	cmd.Dir, cmd.Env = s.dir, s.env
	return cmd
}

// serve starts a node, in place of the one before, and waits until it is ready. What the command does not say is as small as a test needs it.
func (s *session) serve(t *testing.T, command string) {
	if s.stop != nil {
		s.stop()
	}
	cmd := s.command(t, "exec "+command)
	cmd.Env = append(cmd.Env, "AUTOGLM_HTTP_LISTEN="+s.node, "AUTOGLM_TOOLS_ALLOWED_NETS=127.0.0.1",
		"AUTOGLM_TOOLS_WASM_DIR="+s.dir+"/srv/modules",
		"AUTOGLM_SOURCE_ALLOWED_DIRS="+s.dir+"/data", "AUTOGLM_SINK_ALLOWED_DIRS="+s.dir+"/srv/results")
	switch {
	case s.defaults:
	case s.embedded:
		cmd.Env = append(cmd.Env, "AUTOGLM_SHARDS=2", "AUTOGLM_MODEL_WORKERS=1")
	default:
		cmd.Env = append(cmd.Env, "AUTOGLM_SHARDS=2", "AUTOGLM_ENGINES=echo")
	}
	var log bytes.Buffer
	cmd.Stdout, cmd.Stderr = &log, &log
	require.NoError(t, cmd.Start())
	s.pid = cmd.Process.Pid
	ended := make(chan struct{})
	go func() { defer close(ended); _ = cmd.Wait() }()
	s.stop = func() {
		_ = cmd.Process.Kill()
		<-ended
	}
	t.Cleanup(func() {
		s.stop()
		if t.Failed() {
			t.Log(log.String())
		}
	})
	for s.command(t, "autoglm status --ready --retry-for 0s").Run() != nil {
		select {
		case <-ended:
			t.Fatal("the node ended: ", command)
		case <-t.Context().Done():
			t.Fatal("the node is not ready")
		case <-time.After(deployPoll):
		}
	}
}

// yaml loads settings as a node does. The files that they name are there.
func (s *session) yaml(t *testing.T, text string) {
	for _, m := range regexp.MustCompile(`\bpath: ([^\s,}]+)`).FindAllStringSubmatch(text, -1) {
		s.write(t, m[1], "")
	}
	s.write(t, "node.yaml", regexp.MustCompile(`\$\{\w+\}`).ReplaceAllString(text, "value")) // of a variable
	_, unknown, err := node.Load(filepath.Join(s.dir, "node.yaml"), nil, nil)
	require.NoError(t, err)
	require.Empty(t, unknown)
}

func (s *session) json(t *testing.T, text string) {
	var v map[string]any
	require.NoError(t, json.Unmarshal([]byte(text), &v))
	if v["steps"] == nil && v["prompt"] == nil {
		return
	}
	if strings.Contains(text, `"mcp"`) { // The node has no MCP server.
		spec, err := task.ReadSpec([]byte(text))
		require.NoError(t, err)
		require.NoError(t, spec.Validate())
		return
	}
	var commands string
	if m := regexp.MustCompile(`"collection": "(\w+)"`).FindStringSubmatch(text); m != nil {
		s.write(t, "page.txt", "A document.")
		commands = "$ autoglm collection add " + m[1] + " page.txt\n"
	}
	s.write(t, "task.json", text)
	s.console(t, commands+"$ autoglm submit task.json")
}

func (s *session) pycon(t *testing.T, text string) {
	python := pythonWith(t, "pandas")
	s.serve(t, "autoglm serve")
	s.write(t, "example.txt", text)
	cmd := s.command(t, python+" -m doctest -o ELLIPSIS -o NORMALIZE_WHITESPACE example.txt")
	cmd.Env = append(cmd.Env, "PYTHONPATH="+pythonPackage(t)+string(filepath.ListSeparator)+os.Getenv("PYTHONPATH"), "PYTHONDONTWRITEBYTECODE=1")
	out, err := cmd.CombinedOutput()
	require.NoError(t, err, "%s", out)
}

// TestDocsNameWhatExists: commands, flags, settings, pages and headings.
func TestDocsNameWhatExists(t *testing.T) {
	for _, page := range append(docPages(t), "../../CHANGELOG.md", "../../CONTRIBUTING.md", "../../SECURITY.md") {
		t.Run(filepath.Base(page), func(t *testing.T) { checkPage(t, page) })
	}
}

// TestGuaranteesNameTheirTests: each stands behind the name of its package, and is there.
func TestGuaranteesNameTheirTests(t *testing.T) {
	text, err := os.ReadFile("../../docs/guarantees.md")
	require.NoError(t, err)
	dir, found := "", 0
	for _, m := range regexp.MustCompile("`([^`\n]+)`|\\b(Test[A-Z]\\w+)").FindAllStringSubmatch(string(text), -1) {
		if m[2] == "" {
			dir = filepath.Join("../..", m[1])
			continue
		}
		if st, err := os.Stat(dir); err != nil || !st.IsDir() {
			dir = "internal/mutant" // make mutation
		}
		files, err := filepath.Glob(filepath.Join(dir, "*_test.go"))
		require.NoError(t, err)
		there := false
		for _, f := range files {
			code, err := os.ReadFile(f)
			require.NoError(t, err)
			there = there || bytes.Contains(code, []byte("\nfunc "+m[2]+"("))
		}
		require.True(t, there, "%s is not in %s", m[2], dir)
		found++
	}
	require.Greater(t, found, 40)
}
