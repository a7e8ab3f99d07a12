package callback

import (
	"context"

	"go.opentelemetry.io/otel/attribute"
	oteltrace "go.opentelemetry.io/otel/trace"

	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/cluster/trace"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// traced posts a callback, under a span of its task where that has some. Of the URL only the host is recorded: the rest may be a secret.
func (d *Sender) traced(id string, r task.Record, try int) error {
	p := trace.Parent(r.Trace)
	if !d.tracer.On(p) {
		return d.post(d.ctx, id, &r)
	}
	ctx := trace.With(trace.WithState(context.Background(), trace.State(r.TraceState)), p.Under(trace.SpanOf(p, id, 0)))
	ctx, span := d.tracer.Start(ctx, "callback", oteltrace.WithSpanKind(oteltrace.SpanKindClient), oteltrace.WithAttributes(attribute.String("http.request.method", "POST"),
		attribute.String("server.address", HostOf(r.Spec.CallbackURL)), attribute.Int("autoglm.callback.try", try)))
	defer span.End()
	r.Trace = string(trace.From(ctx))
	err := d.post(d.ctx, id, &r)
	if err != nil {
		trace.Fail(span, fault.KindOf(err).String())
	}
	return err
}
