package batch_test

import (
	"archive/zip"
	"bytes"
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/xuri/excelize/v2"

	"github.com/open-autoglm/autoglm/actors/batch"
	"github.com/open-autoglm/autoglm/actors/file"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// ask is a table with questions, each of which fills a column: c0, c1 and so on.
func ask(questions ...string) func(*batch.Header) {
	return func(h *batch.Header) {
		h.Table = &batch.Table{}
		for i, q := range questions {
			h.Table.Questions = append(h.Table.Questions, batch.Question{Column: fmt.Sprint("c", i), Question: q})
		}
	}
}

// content is what a batch gives in a format.
func (p *plant) content(id, format string) string {
	p.t.Helper()
	return again(p, func(ctx context.Context) (string, error) {
		c, err := p.batches.Content(ctx, id, format)
		if err != nil {
			return "", err
		}
		defer c.Close()
		var b bytes.Buffer
		err = c.WriteAll(&b)
		return b.String(), err
	})
}

// TestATableWhileItRuns: cells without an answer are empty until the batch has ended. Then a column says why, and a retry asks only what has no answer.
func TestATableWhileItRuns(t *testing.T) {
	p := newPlant(t, 100)
	p.letGo()
	long := "#echo latency=1h\\nlate"
	table := "word,n\nred,1\n\"" + strings.ReplaceAll(long, `\n`, "\n") + "\",2\nred,3\n,4\n\"#echo fail=always kind=invalid\nx\",\n"
	id := p.create(table, ask("{word}", "n {n}"))
	s := p.until(id, func(s batch.State) bool { return s.Ended() == 6 })
	require.EqualValues(t, 7, s.Total, "two of ten cells are the same as another, or empty; one question is asked twice")
	rows := strings.Split(p.content(id, "csv"), "\n")
	require.Equal(t, "word,n,c0,c1,errors", rows[0])
	require.Equal(t, "red,1,red,n 1,", rows[1])
	require.Equal(t, `late",2,,n 2,`, rows[3], "it is being asked")
	require.Equal(t, "red,3,red,n 3,", rows[4])
	require.Equal(t, ",4,,n 4,", rows[5])
	require.Contains(t, rows[7], `x",,,,c0: `)

	_, err := p.batches.Say(t.Context(), id, batch.Cancel{})
	require.NoError(t, err)
	p.final(id)
	require.Contains(t, p.content(id, "csv"), `late",2,,n 2,c0: cancelled`)

	again := batch.NewID()
	_, err = p.batches.Retry(t.Context(), again, id, batch.Again{})
	require.NoError(t, err)
	s = p.until(again, func(s batch.State) bool { return s.Ended() == 1 })
	require.EqualValues(t, 2, s.Total)
	rows = strings.Split(p.content(again, "csv"), "\n")
	require.Equal(t, "red,1,red,n 1,", rows[1], "an answer of the batch before")
	require.Equal(t, `late",2,,n 2,`, rows[3])
	_, err = p.batches.Say(t.Context(), again, batch.Cancel{})
	require.NoError(t, err)
	p.final(again)
	third := batch.NewID()
	_, err = p.batches.Retry(t.Context(), third, again, batch.Again{})
	require.NoError(t, err)
	p.until(third, func(s batch.State) bool { return s.Ended() == 1 })
	require.Equal(t, "red,3,red,n 3,", strings.Split(p.content(third, "csv"), "\n")[4])
}

func TestTablesThatAreRefused(t *testing.T) {
	p := newPlant(t, 100)
	p.letGo()
	refused := func(in, why string, change func(*batch.Header)) {
		t.Helper()
		h := &batch.Header{InputFile: p.put(in)}
		change(h)
		err := h.Validate()
		if err == nil {
			_, err = p.batches.Create(t.Context(), batch.NewID(), h)
		}
		require.ErrorContains(t, err, why)
		require.False(t, fault.KindOf(err).Retryable())
	}
	refused("City\nRome\n", `the column "Cty"`, ask("{Cty}"))
	refused("", "is empty", ask("{City}"))
	refused("%PDF-1.4", "a PDF document", ask("{City}"))
	refused("City\nRome\n", "has a { without a }", ask("{City"))
	refused("City\nRome\n", "is empty", ask())
	refused("City\nRome\n", "several of", func(h *batch.Header) {
		h.Table = &batch.Table{Questions: []batch.Question{{Question: "q", Column: "a", Columns: "b"}}}
	})
	refused("City\nRome\n", "another question fills", func(h *batch.Header) {
		h.Table = &batch.Table{Questions: []batch.Question{{Question: "q", Column: "a"}, {Question: "q", Column: "a"}}}
	})
	refused("City\nRome\n", "leave it out", func(h *batch.Header) { ask("{City}")(h); h.Endpoint = "/v1/chat/completions" })

	refused("City,n\nRome,1\nOslo,2,3\n", "ine 3 has 3 cells", ask("{City}"))
	refused(`{"City":"Rome"}`, `the column "Cty"`, ask("{Cty}"))

	// Only the expansion reads beyond the first 1,000 rows.
	for in, why := range map[string]string{
		"City,n\n" + strings.Repeat("Rome,1\n", 1000) + "Oslo,2,3\n": "ine 1002 has 3 cells",
		strings.Repeat(`{"City":"Rome"}`+"\n", 1001):                 `the column "Cty"`,
	} {
		question := "{City}"
		if in[0] == '{' {
			question = "{Cty}"
		}
		s := p.final(p.create(in, ask(question)))
		require.Equal(t, batch.Failed, s.Phase)
		require.Contains(t, s.Errors[0].Message, why)
	}
	id := p.create("City\n", ask("{City}"))
	s := p.final(id)
	require.Equal(t, batch.Completed, s.Phase, "there is nothing to ask: %+v", s.Errors)
	require.Equal(t, "City,c0\n", p.content(id, ""))
	id = p.create("City\nRome\n\nOslo\nParis\n", func(h *batch.Header) { ask("{City}")(h); h.Table.Rows = 2 })
	require.EqualValues(t, 2, p.final(id).Total)
	require.Equal(t, "City,c0\nRome,Rome\n\nOslo,Oslo\n", p.content(id, ""))
}

// TestAnyWriteOfATable lets each write fail in its turn, or be applied without an answer, or move all shards: the table is made lines again where that was
// not finished, and each cell has its answer.
func TestAnyWriteOfATable(t *testing.T) {
	var in, want strings.Builder
	in.WriteString("n,word\n")
	want.WriteString("n,word,c0\n")
	for i := range 12 { // their questions are more than a chunk of a file
		word := strings.Repeat(fmt.Sprint("w", i%10), 16_000)
		fmt.Fprintf(&in, "%d,%s\n", i, word)
		fmt.Fprintf(&want, "%d,%s,%s\n", i, word, word)
	}
	story := func(t *testing.T, p *plant) {
		p.t = t
		id := p.create(in.String(), ask("{word}"))
		s := p.final(id)
		require.Equal(t, batch.Completed, s.Phase, "%+v", s.Errors)
		require.EqualValues(t, 10, s.Total)
		require.Equal(t, want.String(), p.content(id, "csv"))
		list := again(p, func(ctx context.Context) ([]file.Info, error) {
			all, _, err := p.files.List(ctx, file.Query{Limit: 10})
			return all, err
		})
		require.Len(t, list, 2, "the table and the output")
	}
	calm := newPlant(t, 1000)
	calm.letGo()
	calm.every(false, func(int64) error { return nil })
	story(t, calm)
	n := calm.appends.Load()
	t.Logf("%d appends", n)
	step := int64(6)
	if testing.Short() {
		step = 18
	}
	for first, how := range []string{"fails", "applied", "moved"} {
		for i := int64(first) + 1; i <= n; i += step {
			t.Run(fmt.Sprint(how, i), func(t *testing.T) {
				t.Parallel()
				p := newPlant(t, 1000)
				p.letGo()
				p.every(how != "fails", func(now int64) error {
					if now != i {
						return nil
					}
					if how == "moved" {
						p.moved()
					}
					return fault.New(fault.Unavailable, "test", "", "append %d", i)
				})
				story(t, p)
			})
		}
	}
}

func TestIncompleteAnswersOfAnEarlierVersionGetAReason(t *testing.T) {
	p := newPlant(t, 100)
	p.letGo()
	for text, empty := range map[string]bool{"#echo latency=1ms": true, "hello": false} {
		id := p.create("text\n"+text+"\n", ask("{text}"))
		s := p.final(id)
		require.EqualValues(t, 1, s.Completed)
		require.Equal(t, empty, strings.HasPrefix(p.content(id, "csv"), "text,c0,errors\n"))
		notes, err := p.batches.NotesOfEarlierVersion(t.Context(), id, s)
		require.NoError(t, err)
		require.Equal(t, empty, notes.Errors)
	}
}

func TestATableIsForgottenWithItsBatch(t *testing.T) {
	p := newPlant(t, 100)
	p.letGo()
	id := p.create("City\nRome\n", ask("{City}"))
	s := p.until(id, func(s batch.State) bool { return s.Phase.Final() && s.Hooks[0].Done })
	made := []string{s.Header.InputFile, s.Header.Cells}
	for _, f := range made {
		_, err := p.files.Get(t.Context(), f)
		require.NoError(t, err)
	}
	again(p, func(ctx context.Context) (any, error) { return nil, p.batches.Forget(ctx, id, p.now().Add(time.Hour)) })
	for _, f := range made {
		_, err := p.files.Get(t.Context(), f)
		require.Equal(t, fault.NotFound, fault.KindOf(err))
	}
	_, err := p.files.Get(t.Context(), s.Header.Input())
	require.NoError(t, err, "the table is the client's")
}

func TestALargeWorkbookGetsItsAnswers(t *testing.T) {
	p := newPlant(t, 100)
	p.letGo()
	book := excelize.NewFile()
	require.NoError(t, book.SetSheetRow("Sheet1", "A1", &[]any{"City", "n"}))
	require.NoError(t, book.SetSheetRow("Sheet1", "A2", &[]any{"Rome", 1}))
	var b, padded bytes.Buffer
	require.NoError(t, book.Write(&b))
	in, err := zip.NewReader(bytes.NewReader(b.Bytes()), int64(b.Len()))
	require.NoError(t, err)
	out := zip.NewWriter(&padded)
	for _, f := range in.File {
		require.NoError(t, out.Copy(f))
	}
	w, err := out.Create("xl/media/image1.png")
	require.NoError(t, err)
	_, err = w.Write(make([]byte, 31e6))
	require.NoError(t, errors.Join(err, out.Close()))

	id := p.create(padded.String(), ask("{City}"))
	require.Equal(t, batch.Completed, p.final(id).Phase)
	require.Equal(t, "City,n,c0\nRome,1,Rome\n", p.content(id, "csv"))
	answered, err := excelize.OpenReader(strings.NewReader(p.content(id, "")))
	require.NoError(t, err)
	defer answered.Close()
	rows, err := answered.GetRows("Sheet1")
	require.NoError(t, err)
	require.Equal(t, [][]string{{"City", "n", "c0"}, {"Rome", "1", "Rome"}}, rows)
}
