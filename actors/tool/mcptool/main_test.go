package mcptool

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"os/signal"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/modelcontextprotocol/go-sdk/mcp"

	"github.com/open-autoglm/autoglm/actors/engine"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/actors/tenant"
	"github.com/open-autoglm/autoglm/actors/tool"
)

const (
	roleVariable = "MCPTOOL_TEST_ROLE"
	testSecret   = "s3cr3t-t0ken"
	patience     = time.Minute
)

// TestMain also runs the test binary as a server, or as a node that has a server.
func TestMain(m *testing.M) {
	switch role := os.Getenv(roleVariable); role {
	case "":
		os.Exit(m.Run())
	case "node":
		runNode()
	case "broken":
		fmt.Fprintln(os.Stderr, "cannot log in with", os.Getenv("API_TOKEN"))
		os.Exit(3)
	default:
		fmt.Println("This line is no message.")
		_ = newTestServer().Run(context.Background(), &mcp.StdioTransport{})
		if role == "stubborn" {
			signal.Ignore(syscall.SIGTERM)
			time.Sleep(5 * patience)
		}
	}
}

// runNode starts a server through a launcher, prints the server's process id, and waits.
func runNode() {
	config := stdioConfig("stubborn")
	config.Command, config.Args = "/bin/sh", []string{"-c", `"$0"; exit`, config.Command}
	r := newRunner(tool.Settings{MCPServers: map[string]tool.MCPServer{"test": config}})
	fmt.Println(do(context.Background(), r, "pid", ""))
	time.Sleep(5 * patience)
}

type sumInput struct {
	A int `json:"a"`
	B int `json:"b"`
}

type sumOutput struct {
	Sum int `json:"sum"`
}

// newTestServer returns a server of the official SDK, whose list of tools has several pages.
func newTestServer() *mcp.Server {
	s := mcp.NewServer(&mcp.Implementation{Name: "test", Version: "1"}, &mcp.ServerOptions{PageSize: 3})
	mcp.AddTool(s, &mcp.Tool{Name: "add", Description: "Adds two numbers."},
		func(_ context.Context, _ *mcp.CallToolRequest, in sumInput) (*mcp.CallToolResult, sumOutput, error) {
			return nil, sumOutput{in.A + in.B}, nil
		})
	type request = *mcp.CallToolRequest
	for name, run := range map[string]func(context.Context, request) (string, error){
		"fail":  func(context.Context, request) (string, error) { return "", errors.New("no order for " + testSecret) },
		"leak":  func(context.Context, request) (string, error) { return "token " + testSecret, nil },
		"key":   func(_ context.Context, r request) (string, error) { return fmt.Sprint(r.Params.Meta[keyMeta]), nil },
		"pid":   func(context.Context, request) (string, error) { return fmt.Sprint(os.Getpid()), nil },
		"env":   func(context.Context, request) (string, error) { return strings.Join(os.Environ(), "\n"), nil },
		"huge":  func(context.Context, request) (string, error) { return strings.Repeat("x", messageMax), nil },
		"crash": func(context.Context, request) (string, error) { panic("the tool has a bug") },
		"offers": func(_ context.Context, r request) (string, error) {
			c := r.ClientCapabilities()
			//nolint:staticcheck // Sampling is deprecated, but servers can still ask for it.
			return fmt.Sprint(c.Sampling != nil, c.RootsV2 != nil, c.Elicitation != nil), nil
		},
	} {
		mcp.AddTool(s, &mcp.Tool{Name: name}, func(ctx context.Context, r request, _ struct{}) (*mcp.CallToolResult, any, error) {
			text, err := run(ctx, r)
			return &mcp.CallToolResult{Content: []mcp.Content{&mcp.TextContent{Text: text}}}, nil, err
		})
	}
	return s
}

func stdioConfig(role string) tool.MCPServer {
	program, _ := os.Executable()
	return tool.MCPServer{Command: program,
		Env: map[string]string{roleVariable: role, "API_TOKEN": testSecret, "GORACE": "atexit_sleep_ms=0"}}
}

func newHandler(options *mcp.StreamableHTTPOptions) http.Handler {
	s := newTestServer()
	return mcp.NewStreamableHTTPHandler(func(*http.Request) *mcp.Server { return s }, options)
}

// httpConfig serves handler to requests that have the secret.
func httpConfig(t *testing.T, handler http.Handler) tool.MCPServer {
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Authorization") != "Bearer "+testSecret {
			w.WriteHeader(http.StatusUnauthorized)
			return
		}
		handler.ServeHTTP(w, r)
	}))
	t.Cleanup(s.Close)
	return tool.MCPServer{URL: s.URL + "/mcp", Headers: map[string]string{"Authorization": "Bearer " + testSecret}}
}

// testLog is a buffer that is safe for concurrent use.
type testLog struct {
	mu   sync.Mutex
	text bytes.Buffer
}

func (l *testLog) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(p)
}

func (l *testLog) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.String()
}

// openRunner returns a runner with the one server "test".
func openRunner(t *testing.T, config tool.MCPServer) (*runner, *testLog) {
	log := new(testLog)
	r := newRunner(tool.Settings{MCPServers: map[string]tool.MCPServer{"test": config},
		Log: slog.New(slog.NewTextHandler(log, &slog.HandlerOptions{Level: slog.LevelDebug}))})
	t.Cleanup(r.Close)
	return r, log
}

func do(ctx context.Context, r *runner, name, arguments string) (string, error) {
	step := Step{Server: "test", Tool: name, Arguments: json.RawMessage(arguments)}
	res, err := r.Do(ctx, &engine.Request{Tool: &task.Call{Args: step, Tenant: tenant.Default, Key: "key-1"}})
	if err != nil {
		return "", err
	}
	return res.Text, nil
}
