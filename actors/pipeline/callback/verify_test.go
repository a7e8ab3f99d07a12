package callback

import (
	"bufio"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// receiverScript is a server in Python that acknowledges what the example in docs/callbacks.md
// verifies.
const receiverScript = `
import http.server

class Receiver(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        body = self.rfile.read(int(self.headers["content-length"]))
        try:
            verify(%q, self.headers, body)
            self.send_response(204)
        except ValueError:
            self.send_response(400)
        self.end_headers()

    def log_message(self, *args):
        pass

server = http.server.HTTPServer(("127.0.0.1", 0), Receiver)
print(server.server_port, flush=True)
server.serve_forever()
`

// TestTheExampleVerifies what is really sent, and refuses another secret and an old callback.
func TestTheExampleVerifies(t *testing.T) {
	python, err := exec.LookPath("python3")
	if err != nil {
		const missing = "python3 is not installed"
		if os.Getenv("CI") != "" {
			t.Fatal(missing)
		}
		t.Skip(missing)
	}
	page, err := os.ReadFile("../../../docs/callbacks.md")
	require.NoError(t, err)
	before, after, there := strings.Cut(string(page), "def verify(")
	require.True(t, there)
	before = before[strings.LastIndex(before, "```python\n")+len("```python\n"):]
	after, _, _ = strings.Cut(after, "```")
	example := before + "def verify(" + after
	script := filepath.Join(t.TempDir(), "receiver.py")
	require.NoError(t, os.WriteFile(script, []byte(example+fmt.Sprintf(receiverScript, secret)), 0o600))
	cmd := exec.Command(python, script)
	cmd.Stderr = os.Stderr
	out, err := cmd.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, cmd.Start())
	defer func() {
		require.NoError(t, cmd.Process.Kill())
		_ = cmd.Wait() // it was killed
	}()
	port, err := bufio.NewReader(out).ReadString('\n')
	require.NoError(t, err)

	r := &task.Record{State: task.Completed, Version: 3, Spec: &task.Spec{Prompt: "p", CallbackURL: "http://127.0.0.1:" + strings.TrimSpace(port) + "/hook"}, Dated: true, CreatedAt: time.Now(), EndedAt: time.Now(),
		Answers: []task.Answer{{Text: "雪 <&> \u2028", Body: []byte("{\"text\":\"caf\xe9\"}")}}}
	d, err := Of("t1", r, time.Now())
	require.NoError(t, err)
	p := newPoster(t, nil)
	require.NoError(t, p.Post(t.Context(), d))

	old := d
	old.Timestamp = time.Now().Add(-time.Hour)
	require.Equal(t, fault.Invalid, fault.KindOf(p.Post(t.Context(), old)))
	d.Tenant = "acme"
	require.Equal(t, fault.Invalid, fault.KindOf(p.Post(t.Context(), d)), "another tenant's secret")
}
