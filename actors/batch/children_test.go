package batch_test

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/batch"
	"github.com/open-autoglm/autoglm/actors/format/tablefile"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/actors/tenant"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// parquetOfCities returns a Parquet file with the column City.
func parquetOfCities(t testing.TB) string {
	var b strings.Builder
	w, err := tablefile.Create(&b, tablefile.Parquet, &tablefile.Source{}, []string{"City"}, nil, tablefile.WriterOptions{})
	require.NoError(t, err)
	require.NoError(t, w.Write(tablefile.Row{Cells: []string{"Rome"}}, nil))
	require.NoError(t, w.Close())
	return b.String()
}

// expanding returns a batch whose expansion has begun, and waits for a child until release.
func (p *plant) expanding() (id string, release func()) {
	p.letGo()
	release = p.batches.TakeChildren(tenant.Default, true)
	id = p.create(parquetOfCities(p.t), ask("{City}"))
	p.until(id, func(s batch.State) bool { return len(s.Expanders) == 1 })
	return id, release
}

// crash journals that another process began to expand a batch, and never stopped.
func (p *plant) crash(id, process string) batch.State {
	for _, owner := range p.sys.Shards.Owners() {
		if owner.Shard() == p.sys.Router.ShardOf(batch.Key(id)) {
			began := batch.Fact{Event: batch.Prioritized, Expander: &batch.Expander{Process: process, Step: "began"}}
			s, err := p.batches.Say(p.t.Context(), id, batch.Report{Epoch: owner.Epoch(), Fact: began})
			require.NoError(p.t, err)
			return s
		}
	}
	panic("the shard has no owner")
}

func TestABatchFailsAfterThreeCrashes(t *testing.T) {
	for crashes, want := range map[int]batch.Phase{2: batch.Completed, 3: batch.Failed} {
		p := newPlant(t, 100)
		id, release := p.expanding()
		for i := range crashes {
			p.crash(id, fmt.Sprint("process ", i))
		}
		p.moved()
		release()
		s := p.final(id)
		require.Equal(t, want, s.Phase)
		require.Empty(t, s.Expanders)
		if want == batch.Failed {
			require.Contains(t, s.Errors[0].Message, "failed 3 times")
		}
	}
}

func TestAnOrderlyStopIsNoCrash(t *testing.T) {
	p := newPlant(t, 100)
	id, _ := p.expanding()
	p.batches.Stop()
	s, err := p.batches.Get(t.Context(), id)
	require.NoError(t, err)
	require.Equal(t, batch.Expanding, s.Phase)
	require.Empty(t, s.Expanders)

	p.crash(id, "former owner")
	stopped := batch.Fact{Event: batch.Prioritized, Expander: &batch.Expander{Process: "former owner", Step: "stopped"}}
	s, err = p.batches.Say(t.Context(), id, batch.Report{Epoch: 0, Fact: stopped})
	require.NoError(t, err)
	require.Empty(t, s.Expanders, "a driver reports its stop also after the shard has moved")
}

func TestAChildThatHangsCountsAsACrash(t *testing.T) {
	p := newPlant(t, 100)
	id, release := p.expanding()
	p.batches.ChildLimits().Silence = 0
	release()
	s := p.final(id)
	require.Equal(t, batch.Failed, s.Phase)
	require.Contains(t, s.Errors[0].Message, "failed 3 times")
}

func TestEarlierVersionsReadTheStepsOfAnExpansion(t *testing.T) {
	p := newPlant(t, 100)
	id, _ := p.expanding()
	_, err := p.batches.Say(t.Context(), id, batch.Prioritize{Priority: 7})
	require.NoError(t, err)
	s := p.crash(id, "other")
	require.Equal(t, task.Priority(7), *s.Priority, "a step keeps the priority")
	step, err := json.Marshal(batch.Fact{Event: batch.Prioritized, Expander: &batch.Expander{}})
	require.NoError(t, err)
	require.Contains(t, string(step), `"event":"prioritized"`, "they know this event")
}

func TestOneTenantCannotTakeAllChildren(t *testing.T) {
	p := newPlant(t, 100)
	p.letGo()
	p.batches.TakeChildren("other", false)
	p.batches.TakeChildren("other", true)
	id := p.create(parquetOfCities(t), ask("{City}"))
	require.Equal(t, batch.Completed, p.final(id).Phase)
	require.Equal(t, "City,c0\nRome,Rome\n", p.content(id, "csv"))

	release := p.batches.TakeChildren(tenant.Default, false)
	table := p.put(parquetOfCities(t))
	_, err := p.batches.Preview(t.Context(), p.put("City\nRome\n"), 1, tablefile.Options{})
	require.NoError(t, err, "a text needs no child")
	gone, cancel := context.WithCancel(t.Context())
	ended := make(chan error)
	go func() {
		_, err := p.batches.Preview(gone, table, 1, tablefile.Options{})
		ended <- err
	}()
	cancel()
	require.Error(t, <-ended)
	release()
	for range 3 { // A refusal frees the slot, of which this tenant gets only one now.
		_, err = p.batches.Preview(t.Context(), p.put("PK\x03\x04 is no workbook"), 1, tablefile.Options{})
		require.Equal(t, fault.Invalid, fault.KindOf(err))
	}
	preview, err := p.batches.Preview(t.Context(), table, 1, tablefile.Options{})
	require.NoError(t, err)
	require.Equal(t, [][]string{{"Rome"}}, preview.Rows)
}
