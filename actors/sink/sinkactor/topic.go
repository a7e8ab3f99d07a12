package sinkactor

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/open-autoglm/autoglm/actors/broker"
	"github.com/open-autoglm/autoglm/actors/sink"
)

// writer is the name of this creation of the sink at a broker.
func (d *delivery) writer(def *sink.Definition) string { return "autoglm-" + def.Name + "-" + d.life }

// publish writes a batch to a broker. Results that are too large for it are replaced with references to their tasks.
func (d *delivery) publish(ctx context.Context, def *sink.Definition, b *batch) (err error) {
	out := batchOf(b.seq, b.items)
	for { // each round truncates at least one more record
		if d.producer == nil {
			if d.producer, err = d.Produce(ctx, def, d.writer(def), d.Epoch); err != nil {
				return err
			}
		}
		err = d.send(ctx, out)
		large, ok := errors.AsType[*broker.TooLargeError](err)
		if !ok {
			return err
		}
		truncated := 0
		for i := range out.Records {
			if sink.Truncate(&out.Records[i], large.Size) {
				truncated++
			}
		}
		if truncated == 0 {
			return err
		}
		d.Log.Warn("results are too large for the broker: the sink writes only their task ids", "sink", d.ID, "count", truncated, "bytes", large.Size)
		d.shut()
	}
}

// send leaves out the records that earlier tries of this node have stored, so that one refused record does not repeat the others at each try.
func (d *delivery) send(ctx context.Context, b broker.Batch) error {
	known, _ := d.stored.LoadAndDelete(d.ID)
	stored, _ := known.([]string)
	b.Records = slices.DeleteFunc(slices.Clone(b.Records), func(r broker.Record) bool {
		_, found := slices.BinarySearch(stored, r.ID)
		return found
	})
	err := d.producer.Send(ctx, b)
	if partial, ok := errors.AsType[*broker.PartialError](err); ok {
		stored = append(stored, partial.Stored...)
		slices.Sort(stored)
		d.stored.Store(d.ID, stored)
	}
	return err
}

// batchOf gives a batch an id that does not depend on the order of its results.
func batchOf(seq uint64, items []Item) broker.Batch {
	records, ids := make([]broker.Record, len(items)), make([]string, len(items))
	for i := range items {
		records[i], ids[i] = *items[i].Message, items[i].Message.ID
	}
	slices.Sort(ids)
	return broker.Batch{Seq: seq, ID: fmt.Sprint(seq, "-", broker.Digest(ids...)), Records: records}
}
