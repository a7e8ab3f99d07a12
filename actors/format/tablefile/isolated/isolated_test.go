package isolated

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/format/child"
	"github.com/open-autoglm/autoglm/actors/format/tablefile"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

var hoard [][]byte

// faults are run by the child for a file with that name.
var faults = map[string]func(){
	"grows": func() {
		for {
			hoard = append(hoard, bytes.Repeat([]byte{1}, 1<<20))
		}
	},
	"allocates at once": func() { hoard = append(hoard, make([]byte, 4<<30)); time.Sleep(time.Hour) },
	"recurses":          func() { os.Exit(recurse(0)) },
	"computes": func() {
		for {
			runtime.Gosched()
		}
	},
	"hangs":     func() { time.Sleep(time.Hour) },
	"is killed": func() { _ = syscall.Kill(os.Getpid(), syscall.SIGKILL); time.Sleep(time.Hour) },
	"panics":    func() { panic("injected") },
}

func recurse(depth int) int {
	if depth < 0 {
		return 0
	}
	return recurse(depth+1) + 1
}

// Variables are initialized before init takes over the child.
var _ = func() bool {
	openFile = func(f tablefile.File, name string, o tablefile.Options) (*tablefile.Source, error) {
		if inject := faults[name]; inject != nil {
			inject()
		}
		s, err := tablefile.OpenFile(f, name, o)
		switch name {
		case "environment":
			s.Notes = os.Environ()
		case "long names":
			s.Sheets = []string{strings.Repeat("x", replyMax)}
		}
		return s, err
	}
	return true
}()

func fileOf(b []byte) tablefile.File {
	return parentFile{io.NewSectionReader(bytes.NewReader(b), 0, int64(len(b)))}
}

// tableOf returns a table with two columns in a format.
func tableOf(t testing.TB, format string, rows int) []byte {
	var b bytes.Buffer
	w, err := tablefile.Create(&b, format, &tablefile.Source{}, []string{"name", "city"}, nil, tablefile.WriterOptions{})
	require.NoError(t, err)
	for i := range rows {
		if err := w.Write(tablefile.Row{Cells: []string{fmt.Sprint("name ", i*7919), strings.Repeat("é", i%40)}}, nil); err != nil {
			t.Fatal(err)
		}
	}
	require.NoError(t, w.Close())
	return b.Bytes()
}

func mustOpen(ctx context.Context, t testing.TB, in []byte, name string, limits Limits) *tablefile.Source {
	s, err := Open(ctx, fileOf(in), name, tablefile.Options{}, limits)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, s.Close()) })
	return s
}

// rewrite writes s with one more column. Like a batch, it reads several rows before it writes them.
func rewrite(s *tablefile.Source, format string, out io.Writer) error {
	w, err := tablefile.Create(out, format, s, s.Columns(), []tablefile.Added{{Name: "answer"}}, tablefile.WriterOptions{})
	var rows []tablefile.Row
	for err == nil {
		var row tablefile.Row
		if row, err = s.Next(); err == nil {
			if rows = append(rows, row); len(rows) < 256 {
				continue
			}
		}
		for _, row := range rows {
			if err := w.Write(row, []string{"about " + row.Cells[0]}); err != nil {
				return err
			}
		}
		rows = rows[:0]
	}
	if errors.Is(err, io.EOF) {
		return w.Close()
	}
	return err
}

func TestAChildGivesWhatTheSameProcessGives(t *testing.T) {
	for _, formats := range [][2]string{{"xlsx", "xlsx"}, {"xlsx", "csv"}, {"parquet", "parquet"}, {"csv", "parquet"}, {"csv", "csv"}} {
		t.Run(fmt.Sprint(formats), func(t *testing.T) {
			in := tableOf(t, formats[0], 20_000) // several frames
			local, err := tablefile.OpenFile(fileOf(in), "table", tablefile.Options{})
			require.NoError(t, err)
			s := mustOpen(t.Context(), t, in, "table", DefaultLimits())
			var want, got bytes.Buffer
			require.NoError(t, rewrite(local, formats[1], &want))
			require.NoError(t, rewrite(s, formats[1], &got))
			require.True(t, bytes.Equal(want.Bytes(), got.Bytes()))
			facts := func(s *tablefile.Source) []any {
				return []any{s.Format, s.Sheet, s.Sheets, s.Header, s.Notes, s.Hint, s.Columns(), s.Extension(formats[1]),
					fault.Sentence(s.CheckOutput(tablefile.Output{Name: "out.xls", Format: tablefile.XLSX}))}
			}
			require.Equal(t, facts(local), facts(s))
			_, err = tablefile.Create(io.Discard, formats[1], s, nil, nil, tablefile.WriterOptions{})
			require.ErrorContains(t, err, "one writer")
		})
	}
}

func TestRowsPrecedeTheErrorOfALaterRow(t *testing.T) {
	s := mustOpen(t.Context(), t, []byte(`{"a":1}`+"\n"+`{"b":2}`+"\n[]\n"), "table", DefaultLimits())
	for range 2 {
		_, err := s.Next()
		require.NoError(t, err)
	}
	require.Equal(t, []string{"a", "b"}, s.Columns())
	_, err := s.Next()
	require.Equal(t, fault.Invalid, fault.KindOf(err))
}

func TestErrorsKeepTheirWords(t *testing.T) {
	inner := fault.New(fault.TooLarge, "op", "key", "is large").WithRemedy("shorten it")
	for _, want := range []error{inner, io.ErrShortWrite, fmt.Errorf("row 1: %w", inner), errors.Join(inner, io.ErrShortWrite),
		fault.New(fault.Invalid, "outer", "file", "cannot be read: %w", inner)} {
		words := func(err error) []any {
			return []any{err.Error(), fault.KindOf(err), fault.Sentence(err), fault.Plain(err)}
		}
		require.Equal(t, words(want), words(child.FailureOf(want).Err()))
	}
}

func TestAFaultEndsOnlyTheChild(t *testing.T) {
	for name, want := range map[string]struct {
		kind fault.Kind
		text string
	}{
		"grows":             {fault.TooLarge, "more than 256 MiB of memory"},
		"allocates at once": {fault.TooLarge, "more than 256 MiB of memory"},
		"recurses":          {fault.TooLarge, "25 MiB of stack"},
		"computes":          {fault.TooLarge, "more processor time than the limit, which is 0.2 s"},
		"long names":        {fault.TooLarge, "names of the columns and sheets"},
		"hangs":             {fault.Unavailable, "no answer for 1s"},
		"is killed":         {fault.Unavailable, "signal: killed"},
		"panics":            {fault.Unavailable, "panic: injected"},
	} {
		t.Run(name, func(t *testing.T) {
			limits := DefaultLimits()
			limits.Memory = 256 << 20
			switch name {
			case "computes":
				limits.Time = 200 * time.Millisecond
			case "hangs":
				limits.Silence = time.Second
			case "long names":
				limits = DefaultLimits()
			}
			_, err := Open(t.Context(), fileOf([]byte("a\n1\n")), name, tablefile.Options{}, limits)
			require.ErrorContains(t, err, want.text)
			require.Equal(t, want.kind, fault.KindOf(err))
			require.Equal(t, want.kind == fault.Unavailable, errors.Is(err, ErrEnded))
			require.NotEmpty(t, fault.RemedyOf(err))
		})
	}
}

type writerFunc func([]byte) (int, error)

func (f writerFunc) Write(b []byte) (int, error) { return f(b) }

func TestAFailureWhileWritingIsNeverTakenForTheEnd(t *testing.T) {
	in := tableOf(t, tablefile.CSV, 100_000)
	gone := errors.New("the client has gone")
	for want, fail := range map[error]func(*process, context.CancelCauseFunc) error{
		ErrEnded:         func(p *process, _ context.CancelCauseFunc) error { return syscall.Kill(p.Pid(), syscall.SIGKILL) },
		gone:             func(_ *process, cancel context.CancelCauseFunc) error { cancel(gone); return nil },
		io.ErrShortWrite: func(*process, context.CancelCauseFunc) error { return io.ErrShortWrite },
	} {
		ctx, cancel := context.WithCancelCause(t.Context())
		s := mustOpen(ctx, t, in, "table", DefaultLimits())
		p := s.Reader.(*remote).process
		err := rewrite(s, tablefile.CSV, writerFunc(func(b []byte) (int, error) {
			err := fail(p, cancel)
			if !errors.Is(want, io.ErrShortWrite) {
				for p.Receive(new(reply), replyMax) == nil { // until the child has ended
				}
			}
			return len(b), err
		}))
		require.ErrorIs(t, err, want)
		require.ErrorIs(t, syscall.Kill(p.Pid(), 0), syscall.ESRCH, "the child has ended")
		cancel(nil)
	}
}

type brokenFile struct{ tablefile.File }

func (brokenFile) ReadAt([]byte, int64) (int, error) { return 0, syscall.EIO }

func TestAnErrorOfTheStorageIsNotBlamedOnTheFile(t *testing.T) {
	_, err := Open(t.Context(), brokenFile{fileOf([]byte("a\n1\n"))}, "table", tablefile.Options{}, DefaultLimits())
	require.Equal(t, syscall.EIO, err)
}

func TestAChildGetsNoSecrets(t *testing.T) {
	t.Setenv("AUTOGLM_ENCRYPTION_KEY", "secret")
	s := mustOpen(t.Context(), t, []byte("a\n1\n"), "environment", DefaultLimits())
	require.Contains(t, s.Notes, "GOMAXPROCS=2")
	require.NotContains(t, strings.Join(s.Notes, " "), "secret")
}

// BenchmarkRewrite adds a column to a Parquet file of 1,000,000 rows, here and in a child.
func BenchmarkRewrite(b *testing.B) {
	in := tableOf(b, tablefile.Parquet, 1_000_000)
	b.Run("local", func(b *testing.B) {
		for b.Loop() {
			s, err := tablefile.OpenFile(fileOf(in), "table", tablefile.Options{})
			require.NoError(b, err)
			require.NoError(b, rewrite(s, tablefile.Parquet, io.Discard))
		}
	})
	b.Run("child", func(b *testing.B) {
		for b.Loop() {
			require.NoError(b, rewrite(mustOpen(b.Context(), b, in, "table", DefaultLimits()), tablefile.Parquet, io.Discard))
		}
	})
}
