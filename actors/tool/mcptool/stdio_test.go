package mcptool

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/tool"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// processState returns the letter that Linux has for the state of a process, or "" if it has ended.
func processState(pid string) string {
	stat, _ := os.ReadFile("/proc/" + pid + "/stat")
	_, rest, _ := strings.Cut(string(stat), ") ")
	state, _, _ := strings.Cut(rest, " ")
	return strings.Trim(state, "ZX")
}

func requireProc(t *testing.T) {
	if _, err := os.Stat("/proc/self/stat"); err != nil {
		t.Skip("needs the /proc of Linux")
	}
}

func TestAChildStartsOnFirstUseAndAfterACrash(t *testing.T) {
	requireProc(t)
	t.Setenv("HF_TOKEN", "of the node")
	t.Setenv("AUTOGLM_CALLBACK_SECRET", "of the node")
	r, log := openRunner(t, stdioConfig("server"))
	require.Nil(t, r.servers["test"].current)

	env := mustDo(t, r, "env", "")
	require.Contains(t, env, "API_TOKEN=(hidden)")
	require.Contains(t, env, "PATH="+os.Getenv("PATH"))
	require.NotContains(t, env, "of the node")

	first := mustDo(t, r, "pid", "")
	_, err := do(t.Context(), r, "huge", "")
	requireFault(t, err, fault.TooLarge, "exceeds the limit")
	require.Equal(t, first, mustDo(t, r, "pid", ""))

	_, err = do(t.Context(), r, "crash", "")
	requireFault(t, err, fault.Unavailable, "the process of the MCP server ended: exit status 2")
	require.Contains(t, log.String(), "the tool has a bug")
	second := mustDo(t, r, "pid", "")
	require.NotEqual(t, first, second)

	require.NotEmpty(t, processState(second))
	r.Close()
	require.Empty(t, processState(second))
	_, err = do(t.Context(), r, "pid", "")
	requireFault(t, err, fault.Unavailable, "stopping")
}

func TestAChildThatCannotStart(t *testing.T) {
	r, log := openRunner(t, stdioConfig("broken"))
	_, err := do(t.Context(), r, "pid", "")
	requireFault(t, err, fault.Unavailable, "exit status 3")
	require.NotContains(t, err.Error(), "cannot log in", "standard error is only for the operator")
	require.Contains(t, log.String(), "cannot log in with (hidden)")
	require.NotContains(t, log.String(), testSecret)

	r, _ = openRunner(t, tool.MCPServer{Command: "no-such-mcp-server"})
	_, err = do(t.Context(), r, "pid", "")
	requireFault(t, err, fault.Unavailable, "tools.mcp_servers.test.command")
}

func TestAHungChildIsReplaced(t *testing.T) {
	requireProc(t)
	r, _ := openRunner(t, stdioConfig("server"))
	r.servers["test"].pingTimeout = time.Millisecond
	first := mustDo(t, r, "pid", "")
	hung := r.servers["test"].current
	pid, err := strconv.Atoi(first)
	require.NoError(t, err)
	require.NoError(t, syscall.Kill(pid, syscall.SIGSTOP))
	var status syscall.WaitStatus
	_, err = syscall.Wait4(pid, &status, syscall.WUNTRACED, nil) // It returns when all threads have stopped.
	require.NoError(t, err)

	ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	_, err = do(ctx, r, "pid", fmt.Sprintf(`{"more than a pipe holds": "%0200000d"}`, 0))
	requireFault(t, err, fault.Timeout, "did not respond in time")
	require.Eventually(t, func() bool { return hung.ctx.Err() != nil }, patience, time.Millisecond)
	require.NotEqual(t, first, mustDo(t, r, "pid", ""))
	r.Close()
	require.Empty(t, processState(first))
}

// The server is the child of a launcher, and ignores the end of its input.
func TestAServerEndsWithAKilledNode(t *testing.T) {
	requireProc(t)
	node := exec.CommandContext(t.Context(), stdioConfig("").Command)
	node.Env = append(os.Environ(), roleVariable+"=node")
	out, err := node.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, node.Start())
	line, err := bufio.NewReader(out).ReadString('\n')
	require.NoError(t, err)
	pid, _, _ := strings.Cut(line, " ")
	require.Regexp(t, `^\d+$`, pid, line)
	require.NotEmpty(t, processState(pid))

	require.NoError(t, node.Process.Kill())
	require.Error(t, node.Wait())
	require.Eventually(t, func() bool { return processState(pid) == "" }, patience, 10*time.Millisecond)
}

func TestNextMessage(t *testing.T) {
	const small = `{"jsonrpc":"2.0","id":1,"result":{}}` + "\n"
	large := `{"id":99,"text":"` + strings.Repeat("x", 1000) + `"}`
	tooLarge := fmt.Sprintf(`{"jsonrpc":"2.0","id":7,"error":{"code":-32603,"message":%q}}`+"\n", errTooLarge)
	for input, want := range map[string]string{
		"starting\n\n{\"level\":\"info\"}\n" + small:                      small,
		`{"jsonrpc":"2.0","id":7,"result":` + large + "}\n":               tooLarge,
		`{"result":` + large + `,"jsonrpc":"2.0","id":7}` + "\r\n":        tooLarge,
		`{"jsonrpc":"2.0","method":"m","params":` + large + "}\n" + small: small,
	} {
		r := bufio.NewReaderSize(strings.NewReader(input), 16)
		got, err := nextMessage(r, 500)
		require.NoError(t, err)
		require.Equal(t, want, string(got))
		_, err = nextMessage(r, 500)
		require.ErrorIs(t, err, io.EOF)
	}
}
