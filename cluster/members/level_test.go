package members

import (
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// logLines is a log destination that drops lines when its reader is slow.
type logLines chan string

func (l logLines) Write(b []byte) (int, error) {
	select {
	case l <- string(b):
	default:
	}
	return len(b), nil
}

func TestANodeBelowTheLowestFeatureLevelIsRefused(t *testing.T) {
	lines := make(logLines, 100)
	o := options("a")
	o.Self.Knows, o.LevelMin, o.Log = 8, 7, slog.New(slog.NewTextHandler(lines, &slog.HandlerOptions{Level: slog.LevelWarn}))
	a := start(t, o)
	o = options("oldest", a.Addr())
	o.Self.Knows = 7
	start(t, o)
	sees(t, "a oldest", a)

	o = options("unsupported", a.Addr())
	o.Self.Knows, o.Self.Version = 6, "v0.1"
	start(t, o)
	var line string
	for late := time.After(patience); !strings.Contains(line, "is too old"); {
		select {
		case line = <-lines:
		case <-late:
			t.Fatal("the refusal was not logged")
		}
	}
	require.Regexp(t, `unsupported.*v0\.1.*feature level 6.*at least 7; upgrade that node`, line)
	require.NotContains(t, names(a), "unsupported")
}
