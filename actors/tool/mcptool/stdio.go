package mcptool

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"os"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/modelcontextprotocol/go-sdk/jsonrpc"
	"github.com/modelcontextprotocol/go-sdk/mcp"

	"github.com/open-autoglm/autoglm/actors/engine/process"
)

const (
	stderrLines = 20  // the last lines of standard error that are logged when a process fails
	edgeBytes   = 256 // at each end of a message that is too large, in which its id is searched
)

// inheritedEnv names the only variables of the node that a child process gets.
var inheritedEnv = []string{"PATH", "HOME", "USER", "LOGNAME", "SHELL", "TERM", "TMPDIR", "TZ", "LANG", "LC_ALL", "LC_CTYPE",
	"SSL_CERT_FILE", "SSL_CERT_DIR"}

// child is the process of a server with a command. The SDK reads from it and writes to it.
type child struct {
	server  *server
	process *process.Filter
	stdout  *bufio.Reader
	unread  []byte // the rest of the current message

	disconnected atomic.Bool   // A pipe to the process has failed.
	stop         func() string // ends the process once, and returns how it ended

	mu     sync.Mutex
	stderr []string // at most stderrLines, without secrets
}

func startChild(s *server) (*child, error) {
	var env []string
	for _, name := range inheritedEnv {
		if value, set := os.LookupEnv(name); set {
			env = append(env, name+"="+value)
		}
	}
	for name, value := range s.config.Env {
		env = append(env, name+"="+value) // The last value of a name is used.
	}
	c := &child{server: s}
	p, err := process.StartFilter(s.config.Command, s.config.Args, env, c.keepStderr)
	if err != nil {
		return nil, err
	}
	c.process, c.stdout, c.stop = p, bufio.NewReaderSize(p.Stdout, 64<<10), sync.OnceValue(c.stopAndLog)
	s.log.Info("MCP server started")
	return c, nil
}

func (c *child) transport() mcp.Transport {
	return &mcp.IOTransport{Reader: c, Writer: c, MaxLineLength: -1} // nextMessage has the limit.
}

func (c *child) keepStderr(line string) {
	line = c.server.secrets.message(line)
	c.server.log.Debug("MCP server output", "line", line)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.stderr = append(c.stderr[max(0, len(c.stderr)+1-stderrLines):], line)
}

func (c *child) stopAndLog() (exit string) {
	exit = c.process.Stop()
	if c.server.ctx.Err() == nil {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.server.log.Warn("MCP server ended", "exit", exit, "stderr", strings.Join(c.stderr, "\n"))
	}
	return exit
}

// Read returns the messages of the process.
func (c *child) Read(p []byte) (n int, err error) {
	if len(c.unread) == 0 {
		if c.unread, err = nextMessage(c.stdout, messageMax); err != nil {
			c.disconnected.Store(true)
			return 0, err
		}
	}
	n = copy(p, c.unread)
	c.unread = c.unread[n:]
	return n, nil
}

// Write sends a message to the process.
func (c *child) Write(p []byte) (int, error) {
	n, err := c.process.Stdin.Write(p)
	if err != nil {
		c.disconnected.Store(true)
	}
	return n, err
}

// Close does nothing, because stop closes the pipes.
func (*child) Close() error { return nil }

// The id of a response is before or after its result, depending on the SDK of the server.
var (
	leadingID  = regexp.MustCompile(`^\s*\{\s*(?:"jsonrpc"\s*:\s*"2\.0"\s*,\s*)?"id"\s*:\s*(\d+)\s*,.*?"(?:result|error)"`)
	trailingID = regexp.MustCompile(`"id"\s*:\s*(\d+)\s*(?:,\s*"jsonrpc"\s*:\s*"2\.0"\s*)?\}\s*$`)
)

// nextMessage returns the next line that is a JSON-RPC message. It skips other lines, because many
// servers print logs to their standard output. A response of more than limit bytes is replaced by
// an error response, so that only its own call fails.
func nextMessage(r *bufio.Reader, limit int) ([]byte, error) {
	for {
		line, tail, err := readLine(r, limit)
		if err != nil {
			return nil, err
		}
		if tail == nil {
			line = bytes.TrimSpace(line)
			if _, err := jsonrpc.DecodeMessage(line); err == nil {
				return append(line, '\n'), nil
			}
			continue
		}
		id := leadingID.FindSubmatch(line[:min(len(line), edgeBytes)])
		if id == nil {
			id = trailingID.FindSubmatch(tail)
		}
		if id != nil {
			const response = `{"jsonrpc":"2.0","id":%s,"error":{"code":%d,"message":%q}}` + "\n"
			return fmt.Appendf(nil, response, id[1], jsonrpc.CodeInternalError, errTooLarge), nil
		}
	}
}

// readLine returns a line. For a line of more than limit bytes, it returns only the first limit
// bytes, and the last edgeBytes as tail.
func readLine(r *bufio.Reader, limit int) (line, tail []byte, err error) {
	for size := 0; ; {
		part, err := r.ReadSlice('\n')
		size += len(part)
		line = append(line, part[:min(len(part), limit-len(line))]...)
		tail = append(tail, part[max(0, len(part)-edgeBytes):]...)
		tail = tail[max(0, len(tail)-edgeBytes):]
		switch {
		case errors.Is(err, bufio.ErrBufferFull):
		case size > limit:
			return line, tail, err
		default:
			return line, nil, err
		}
	}
}
