package members

import (
	"bytes"
	"errors"
	"log/slog"
	"testing"
	"time"

	"github.com/hashicorp/memberlist"
	"github.com/stretchr/testify/require"
)

func TestGossipLogWarnsOfTroubleOnly(t *testing.T) {
	for _, v := range []struct {
		line  string
		warns bool
	}{
		{"[WARN] memberlist: Refuting a suspect message (from: node-2)", false},
		{"[WARN] memberlist: Refuting a dead message (from: node-2)", false},
		{"[WARN] memberlist: Got ping for unexpected node", true},
		{"[ERR] memberlist: Push/Pull with node-2 failed: timeout", true},
		{"[ERR] memberlist: Failed to send gossip to 10.0.0.2:7946: write udp: use of closed network connection", false},
		{"[ERR] memberlist: Push/Pull with node-2 failed: connect: connection refused", true},
		{`[ERR] memberlist: discarding stream with unacceptable label "": from=10.0.0.2:48720`, false},
		{`[ERR] memberlist: discarding stream with unacceptable label "c2": from=10.0.0.2:48720`, true},
		{"[DEBUG] memberlist: Stream connection from=127.0.0.1", false},
	} {
		var out bytes.Buffer
		g := newGossipLog(slog.New(slog.NewTextHandler(&out, nil)), func() bool { return false })
		n, err := g.Write([]byte(v.line + "\n"))
		require.NoError(t, err)
		require.Equal(t, len(v.line)+1, n)
		require.Equal(t, v.warns, bytes.Contains(out.Bytes(), []byte("level=WARN")), v.line)
		require.Equal(t, v.warns, out.Len() > 0, v.line)
	}
}

// TestOnlyAFailedMemberIsAWarning compares a member that announces its stop with one that does not.
func TestOnlyAFailedMemberIsAWarning(t *testing.T) {
	for stopping, want := range map[bool]string{true: `level=INFO msg="member left"`, false: `level=WARN msg="member is down"`} {
		var out bytes.Buffer
		l := &List{log: slog.New(slog.NewTextHandler(&out, nil)), table: newTable(Member{Name: "a"}, nil)}
		l.table.put(Member{Name: "b", Stopping: stopping})
		_, err := newGossipLog(l.log, l.table.anyStopping).Write([]byte("[ERR] memberlist: Push/Pull with b failed: connection refused"))
		require.NoError(t, err)
		require.Equal(t, stopping, out.Len() == 0)
		delegate{l}.NotifyLeave(&memberlist.Node{Name: "b"})
		require.Contains(t, out.String(), want)
	}
}

// TestSeedsGetTimeToStart checks that only a seed that does not answer is tolerated for a while.
func TestSeedsGetTimeToStart(t *testing.T) {
	for _, c := range []struct {
		err   string
		alone time.Duration
		warns bool
	}{
		{"connect: connection refused", 0, false},
		{"lookup b: no such host", 0, false},
		{"connect: connection refused", time.Hour, true},
		{"no installed keys could decrypt the message", 0, true},
	} {
		var out bytes.Buffer
		log := slog.New(slog.NewTextHandler(&out, nil))
		s := newSeeker(&List{log: log, table: newTable(Member{Name: "a"}, nil), opt: Options{Patience: time.Hour}})
		s.wait, s.aloneSince = seekMax, time.Now().Add(-c.alone)
		s.failed("b:7946", "", errors.New(c.err))
		require.Equal(t, c.warns, out.Len() > 0, "%+v", c)
	}
}

func TestOnlyRepeatedProbeFailuresAreAWarning(t *testing.T) {
	for interval, warns := range map[time.Duration]bool{time.Second: true, 5 * time.Second: false} {
		var out bytes.Buffer
		g := newGossipLog(slog.New(slog.NewTextHandler(&out, nil)), func() bool { return false })
		now := time.Unix(1, 0)
		g.now = func() time.Time { return now }
		for range 20 {
			_, err := g.Write([]byte("[WARN] memberlist: Was able to connect to b over TCP but UDP probes failed"))
			require.NoError(t, err)
			now = now.Add(interval)
		}
		require.Equal(t, warns, out.Len() > 0, interval)
	}
}
