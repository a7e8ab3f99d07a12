package node

import (
	"context"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/open-autoglm/autoglm/actors/batch"
	"github.com/open-autoglm/autoglm/actors/feed"
	"github.com/open-autoglm/autoglm/actors/pipeline/taskactor"
	"github.com/open-autoglm/autoglm/actors/sink"
	"github.com/open-autoglm/autoglm/actors/taskservice"
	"github.com/open-autoglm/autoglm/actors/tenant"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

const (
	workWithin  = 2 * time.Second // for all of it at a scrape; what was not looked at by then is left out
	unfinished  = 1000            // batches of a shard that are looked at
	behindShard = 1000            // results of a shard that are counted for one sink
)

// workCollector tells how the batches, sinks and sources are whose shards are owned here, at the moment of a scrape. What all nodes tell adds up to all.
type workCollector struct {
	n                                               *Node // nil: it only describes
	batches, running, written, lag, behind, failing *prometheus.Desc
	reading, messages, waiting, broken              *prometheus.Desc // of sources
}

// NewWorkMetrics describes the metrics of batches, sinks and sources; with a node it reads them.
func NewWorkMetrics(n *Node) prometheus.Collector {
	d := func(name, help string, labels ...string) *prometheus.Desc {
		return prometheus.NewDesc("autoglm_"+name, help, labels, nil)
	}
	return &workCollector{
		n:       n,
		batches: d("bulk_batches", "OpenAI batches that have not ended, by status, in the shards owned by this node.", "status"),
		running: d("sink_running", "1 while the sink is running, 0 while it is paused.", "tenant", "sink"),
		written: d("sink_rows_total", "Number of results written by the sink.", "tenant", "sink"),
		lag:     d("sink_lag_seconds", "Age of the oldest result that the sink has not written yet; 0: none.", "tenant", "sink"),
		behind:  d("sink_behind_rows", "Results that the sink has not processed yet, including those that its filters exclude. At most 1000 per shard are counted.", "tenant", "sink"),
		failing: d("sink_failing", "1 while writing to the sink's destination fails.", "tenant", "sink"),

		reading:  d("source_running", "1 while the source is running, 0 while it is paused or stopped.", "tenant", "source"),
		messages: d("source_messages_total", "Messages that the source has processed, by outcome: task, invalid or lost (deleted by the broker).", "tenant", "source", "outcome"),
		waiting:  d("source_behind_messages", "Messages that the source has not processed yet. Missing if the broker does not know.", "tenant", "source"),
		broken:   d("source_failing", "1 while the source cannot read its broker or cannot create tasks, or is stopped at an invalid message.", "tenant", "source"),
	}
}

// Describe is part of prometheus.Collector.
func (c *workCollector) Describe(ch chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{c.batches, c.running, c.written, c.lag, c.behind, c.failing, c.reading, c.messages, c.waiting, c.broken} {
		ch <- d
	}
}

// Collect is part of prometheus.Collector. What cannot be read is left out: no numbers are better than wrong ones.
func (c *workCollector) Collect(ch chan<- prometheus.Metric) {
	ctx, cancel := context.WithTimeout(context.Background(), workWithin)
	defer cancel()
	if by, err := c.n.unfinished(ctx); err == nil {
		for status, count := range by {
			ch <- prometheus.MustNewConstMetric(c.batches, prometheus.GaugeValue, float64(count), status)
		}
	}
	for _, o := range c.n.sys.Shards.Owners() {
		c.n.sinks.EachReadable(ctx, o, func(id string, s *sink.State) { c.sink(ctx, ch, id, s) })
		c.n.feeds.EachReadable(ctx, o, func(id string, s *feed.State) { c.source(ch, id, s) })
	}
}

// source tells of a source what its journal has.
func (c *workCollector) source(ch chan<- prometheus.Metric, id string, s *feed.State) {
	whose, name := tenant.Split(id)
	gauge := func(d *prometheus.Desc, v float64) {
		ch <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, v, whose, name)
	}
	gauge(c.reading, oneIf(s.Phase == feed.Running))
	gauge(c.broken, oneIf(s.Error != nil))
	if s.Behind >= 0 {
		gauge(c.waiting, float64(s.Behind))
	}
	for outcome, n := range map[string]uint64{"task": s.Tasks, "invalid": s.Invalid, "lost": s.Lost} {
		ch <- prometheus.MustNewConstMetric(c.messages, prometheus.CounterValue, float64(n), whose, name, outcome)
	}
}

func oneIf(on bool) float64 {
	if on {
		return 1
	}
	return 0
}

func (c *workCollector) sink(ctx context.Context, ch chan<- prometheus.Metric, id string, s *sink.State) {
	whose, name := tenant.Split(id)
	send := func(d *prometheus.Desc, kind prometheus.ValueType, v float64) {
		ch <- prometheus.MustNewConstMetric(d, kind, v, whose, name)
	}
	send(c.running, prometheus.GaugeValue, oneIf(s.Phase == sink.Running))
	send(c.failing, prometheus.GaugeValue, oneIf(s.Error != nil))
	send(c.written, prometheus.CounterValue, float64(s.Count))
	if rows, err := c.n.svc.behind(ctx, whose, s.Cursor); err == nil {
		send(c.behind, prometheus.GaugeValue, float64(rows))
	}
	if oldest, err := c.n.sinks.Waiting(tenant.With(ctx, whose), s); err == nil {
		lag := time.Duration(0)
		if !oldest.IsZero() {
			lag = max(0, c.n.now().Sub(oldest))
		}
		send(c.lag, prometheus.GaugeValue, lag.Seconds())
	}
}

// unfinished counts the batches that have not ended, by status.
func (n *Node) unfinished(ctx context.Context) (map[string]int, error) {
	by := map[string]int{}
	for _, p := range []batch.Phase{batch.Validating, batch.InProgress, batch.Finalizing, batch.Expiring, batch.Cancelling} {
		by[p.Status()] = 0
	}
	var bad error
	for _, o := range n.sys.Shards.Owners() {
		looked := 0
		err := batch.Unfinished(o.Scan, func(id string) bool {
			s, err := n.batches.Get(ctx, id)
			switch {
			case err != nil && fault.KindOf(err) != fault.NotFound:
				bad = err
				return false
			case err == nil && !s.Phase.Final():
				by[s.Phase.Status()]++
			}
			looked++
			return looked < unfinished
		})
		if err != nil {
			bad = err
		}
	}
	return by, bad
}

// behind counts the results of a tenant behind a cursor, as far as nothing can turn up before them any more.
func (s *service) behind(ctx context.Context, whose, text string) (rows int, err error) {
	cur, err := taskservice.ResultKeys(text)
	if err != nil {
		return 0, err
	}
	index := tenant.Index(taskactor.IndexEnded, whose)
	for shard := range s.store.Shards() {
		var from []byte
		if last, ok := cur[shard]; ok {
			from = append(append([]byte{}, last...), 0)
		}
		p, err := s.sys.Router.Scan(ctx, shard, index, from, nil, behindShard)
		if err != nil {
			return 0, err
		}
		rows += len(p.Rows)
	}
	return rows, nil
}
