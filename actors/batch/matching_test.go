package batch_test

import (
	"context"
	"encoding/json"
	"fmt"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/batch"
	"github.com/open-autoglm/autoglm/actors/engine"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/actors/tenant"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

var pairInQuestion = regexp.MustCompile(`\nA: (.*)\nB: (.*)$`)

// pairEngine says that two values are the same if they end alike. Only Peking and 北京 have near
// embeddings, and they are the same too. It repeats other questions.
type pairEngine struct {
	asked  atomic.Int64
	broken atomic.Bool
}

func newPairPlant(t *testing.T) (*plant, *pairEngine) {
	p, e := newPlant(t, 100), &pairEngine{}
	p.echo.script.Store(new(e.do))
	return p, e
}

func (e *pairEngine) do(r *engine.Request) (*engine.Response, error) {
	answer := &engine.Response{FinishReason: "stop", PromptTokens: 1}
	if r.Endpoint == task.EndpointEmbeddings {
		var request struct{ Input []string }
		var data []any
		err := json.Unmarshal(r.Raw, &request)
		for i, text := range request.Input {
			vector := make([]float32, 8)
			vector[map[bool]int{false: i + 1}[text == "Peking" || text == "北京"]] = 1
			data = append(data, map[string]any{"index": i, "embedding": vector})
		}
		answer.Raw, _ = json.Marshal(map[string]any{"data": data})
		answer.Status = 200
		return answer, err
	}
	answer.Text = r.Messages[len(r.Messages)-1].Content
	if pair := pairInQuestion.FindStringSubmatch(answer.Text); pair != nil {
		if e.asked.Add(1); e.broken.Load() {
			return nil, fault.New(fault.Invalid, "test", "", "refused")
		}
		same := pair[1][len(pair[1])-1] == pair[2][len(pair[2])-1] || strings.Contains(answer.Text, "北京")
		answer.Text = fmt.Sprintf(`{"same": %q}`, map[bool]string{true: "yes", false: "no"}[same])
	}
	return answer, nil
}

func (p *plant) matchingOf(id string) batch.Matching {
	p.t.Helper()
	s := p.final(id)
	require.Equal(p.t, batch.Completed, s.Phase, "%+v", s.Errors)
	return s.Header.Job.Plan.Matchings[0]
}

func TestMergeSimilar(t *testing.T) {
	p, e := newPairPlant(t)
	const cities = "City,n\nBoston,1\nBostn,2\nBOSTON,3\n,4\nBostom,5\nPeking,6\n北京,7\n"
	table := recipe("text=To {City_merged}")
	table.MergeSimilar = []string{"City"}
	id := p.startJob(cities, table)
	report := p.matchingOf(id)
	require.Equal(t, "City,n,text,City_group,City_merged,City_decided_by\nBoston,1,To Boston,1,Boston,text\n"+
		"Bostn,2,To Boston,1,Boston,model\nBOSTON,3,To Boston,1,Boston,text\n,4,,,,\nBostom,5,To Bostom,2,Bostom,model\n"+
		"Peking,6,To Peking,3,Peking,text\n北京,7,To 北京,4,北京,text\n", strings.TrimPrefix(p.content(id, "csv"), "\ufeff"))
	require.Equal(t, []int{6, 4, 2}, []int{report.Values, report.Groups, report.Questions})
	require.Contains(t, p.final(id).Header.TableNotes[0], "no embedding model is served")

	p.embeds.Store(true)
	alone := &batch.Table{Reuse: true, MergeSimilar: []string{"City"}}
	id = p.startJob(cities, alone)
	require.Empty(t, p.matchingOf(id).Notes)
	require.Contains(t, p.content(id, "csv"), "\n北京,7,3,Peking,model\n")
	require.EqualValues(t, 3, e.asked.Load(), "the earlier pairs are in the cache")

	p.correct(id, batch.Correction{Row: 5, Column: "City_merged", Value: new("Boston")},
		batch.Correction{Row: 5, Column: "City_group", Value: new("1")})
	require.Contains(t, p.content(id, "csv"), "\nBostom,5,1,Boston,person\n")
	id = p.startJob("City\nOslo\nBostom\n", alone)
	p.matchingOf(id)
	require.Contains(t, p.content(id, "csv"), "\nBostom,2,Bostom,text\n", "the corrected group is one of another table")
}

func TestAFailedPairIsReportedAndAskedAgain(t *testing.T) {
	p, e := newPairPlant(t)
	e.broken.Store(true)
	id := p.startJob("a\nBoston\nBostn\n", &batch.Table{MergeSimilar: []string{"a"}})
	report := p.matchingOf(id)
	require.Equal(t, 1, report.Unanswered)
	require.Contains(t, report.Notes[1], "refused")
	require.Contains(t, p.content(id, "csv"), "\nBostn,2,Bostn,unanswered\n")

	e.broken.Store(false)
	run, err := p.batches.Retry(t.Context(), batch.NewID(), id, batch.Again{})
	require.NoError(t, err)
	require.Equal(t, 1, p.matchingOf(run.ID).Groups)
}

func TestMatchKeepsItsSecondTable(t *testing.T) {
	p := newPlant(t, 100) // Its engine waits.
	second := p.put("id,name,plan\n7,Store 13,a\n8,Boston Inn,b\n9,OSLO AS,c\n10,Oslo AS.,d\n11,OSLO AS,e\n")
	table := &batch.Table{Match: &batch.Match{FileID: second, Copy: []string{"id"}}}
	id := p.startJob("id,Name\n1,Bostn Inn\n2,Store 12\n3,Oslo AS\n4,\n", table)
	s := p.until(id, func(s batch.State) bool { return s.Total > 0 })
	require.Equal(t, []string{"Name"}, s.Header.Table.Match.Columns)
	reader := func() string {
		return again(p, func(ctx context.Context) (string, error) { return p.batches.Used(ctx, second) })
	}
	require.Equal(t, id, reader())
	unfinished := 0
	for _, owner := range p.sys.Shards.Owners() {
		require.NoError(t, batch.Unfinished(owner.Scan, func(string) bool { unfinished++; return true }))
	}
	require.Equal(t, 1, unfinished)
	_, err := p.batches.Say(t.Context(), id, batch.Cancel{})
	require.NoError(t, err)
	p.final(id)
	require.Empty(t, reader())

	p.echo.script.Store(new((&pairEngine{}).do))
	run, err := p.batches.Retry(t.Context(), batch.NewID(), id, batch.Again{})
	require.NoError(t, err)
	report := p.matchingOf(run.ID)
	require.Equal(t, "id,Name,match_row,match_value,match_id,match_decided_by\n1,Bostn Inn,2,Boston Inn,8,model\n2,Store 12,,,,text\n"+
		"3,Oslo AS,3,OSLO AS,9,text\n4,,,,,\n", p.content(id, "csv"))
	require.Equal(t, 2, report.Matched)
	require.Contains(t, report.Notes[1], "1 counterparts are in several rows")
}

func TestMatchingRefusesMistakes(t *testing.T) {
	p := newPlant(t, 100)
	first, second := p.put("Name,City\na,b\n"), p.put("Company\na\n")
	match := func(m batch.Match) *batch.Table { return &batch.Table{Match: &m} }
	name, company := []string{"Name"}, []string{"Company"}
	dependent := recipe("b={Name}")
	dependent.MergeSimilar = []string{"b"}
	taken := recipe("Name_group={City}")
	taken.MergeSimilar = name
	for want, table := range map[string]*batch.Table{
		`table.merge_similar: names the column "Nme"`: {MergeSimilar: []string{"Nme"}},
		"twice":                       {MergeSimilar: []string{"Name", "name"}},
		"cannot be the name":          {MergeSimilar: []string{"{Name}"}},
		"nobody serves it":            {MergeSimilar: name, Model: "unknown"},
		"answer to another question":  dependent,
		"filled already":              taken,
		"file_id: is missing":         match(batch.Match{}),
		"not an uploaded file":        match(batch.Match{FileID: "file-0"}),
		"0 columns in common":         match(batch.Match{FileID: second}),
		"but columns has 0":           match(batch.Match{FileID: second, OtherColumns: company}),
		`"Name", which the second`:    match(batch.Match{FileID: second, Columns: name}),
		`copy: names the column "id"`: match(batch.Match{FileID: second, Columns: name, OtherColumns: company, Copy: []string{"id"}}),
	} {
		h := &batch.Header{InputFile: first, Table: table}
		err := h.Validate()
		if err == nil {
			_, err = p.batches.Create(t.Context(), batch.NewID(), h)
		}
		require.ErrorContains(t, err, want)
		require.Equal(t, fault.Invalid, fault.KindOf(err), want)
	}
}

func TestTheSecondTableIsInTheTenantOfTheFirst(t *testing.T) {
	p := newPlant(t, 100)
	ctx := tenant.With(t.Context(), "acme")
	stored, err := p.files.PutInner(ctx, "table", strings.NewReader("a\nx\n"))
	require.NoError(t, err)
	plain := p.put("a\nx\n")
	for _, files := range [][2]string{{stored.ID, plain}, {plain, stored.ID}, {plain, tenant.Bare(stored.ID)}} {
		_, err := p.batches.Estimate(t.Context(), files[0], &batch.Table{Match: &batch.Match{FileID: files[1]}})
		require.ErrorContains(t, err, "not an uploaded file")
	}
}
