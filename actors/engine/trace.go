package engine

import (
	"context"

	"go.opentelemetry.io/otel/attribute"
	oteltrace "go.opentelemetry.io/otel/trace"

	"github.com/open-autoglm/autoglm/actors/pipeline/dispatch"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/actors/tenant"
	"github.com/open-autoglm/autoglm/cluster/trace"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// A batch serves tasks of many traces, so its span has a trace of its own, with a link to each attempt in it, and the engine's calls for them link to it.

// batch is a Batch of which a trace is recorded.
type batch struct {
	span oteltrace.Span
	open int // works that have not left the engine
}

// began starts the span of a batch where one of its works has a trace that is recorded.
func (w *Worker) began(m *dispatch.Batch) {
	var links []oteltrace.Link
	for _, x := range m.Works {
		if p := trace.Parent(x.Record.Trace); w.Tracer.On(p) {
			links = append(links, oteltrace.Link{SpanContext: attemptOf(x).Context()})
		}
	}
	if links == nil {
		return
	}
	b := &batch{open: len(m.Works), span: w.Tracer.Alone("batch", oteltrace.WithLinks(links...), oteltrace.WithSpanKind(oteltrace.SpanKindConsumer), oteltrace.WithAttributes(
		attribute.String("autoglm.engine", w.Engine.Name()), attribute.Int("autoglm.batch.size", len(m.Works)), attribute.String("autoglm.batch.cause", string(m.Cause))))}
	if w.batches == nil {
		w.batches = map[*task.Work]*batch{}
	}
	for _, x := range m.Works {
		w.batches[x] = b
	}
}

// left ends the span of a work's batch with its last work.
func (w *Worker) left(x *task.Work) {
	b := w.batches[x]
	if b == nil {
		return
	}
	delete(w.batches, x)
	if b.open--; b.open == 0 {
		b.span.End()
	}
}

// attemptOf is the trace of a work, with the span of its attempt as the parent.
func attemptOf(x *task.Work) trace.Parent {
	p := trace.Parent(x.Record.Trace)
	return p.Under(trace.SpanOf(p, x.ID, x.Attempt))
}

// call starts the span of a call of the engine, or of a tool, and has the request carry it on. b is the work's batch, or nil.
func (w *Worker) call(q *Request, x *task.Work, b *batch) oteltrace.Span {
	if !w.Tracer.On(trace.Parent(x.Record.Trace)) {
		return nil
	}
	_, bare := tenant.Split(x.ID)
	operation := operationOf(q)
	attrs := []attribute.KeyValue{attribute.String("gen_ai.operation.name", operation), attribute.String("autoglm.engine", w.Engine.Name()),
		attribute.String("autoglm.task.id", bare), attribute.Int("autoglm.attempt", int(x.Attempt))}
	kind := oteltrace.SpanKindClient
	if q.Tool != nil {
		kind = oteltrace.SpanKindInternal // as the conventions for generative AI specify
		attrs = append(attrs, attribute.String("gen_ai.tool.name", q.Model))
	} else {
		attrs = append(attrs, attribute.String("gen_ai.provider.name", "openai"), attribute.String("gen_ai.request.model", q.Model))
	}
	opts := []oteltrace.SpanStartOption{oteltrace.WithSpanKind(kind), oteltrace.WithAttributes(attrs...)}
	if b != nil {
		opts = append(opts, oteltrace.WithLinks(oteltrace.Link{SpanContext: b.span.SpanContext()}))
	}
	ctx := trace.With(trace.WithState(context.Background(), trace.State(x.Record.TraceState)), attemptOf(x))
	ctx, span := w.Tracer.Start(ctx, operation+" "+q.Model, opts...)
	q.Trace = string(trace.From(ctx))
	return span
}

// called ends the span of a call. The texts of the request, the answer and the error stay out.
func called(span oteltrace.Span, a *task.Answer, err error) {
	if span == nil {
		return
	}
	if err != nil {
		trace.Fail(span, fault.KindOf(err).String())
	} else if a.Model != "" {
		span.SetAttributes(attribute.String("gen_ai.response.model", a.Model), attribute.StringSlice("gen_ai.response.finish_reasons", []string{a.FinishReason}),
			attribute.Int("gen_ai.usage.input_tokens", a.PromptTokens), attribute.Int("gen_ai.usage.output_tokens", a.OutputTokens))
	}
	span.End()
}

// operationOf names what is asked, in the words of OpenTelemetry's conventions for generative AI.
func operationOf(q *Request) string {
	switch {
	case q.Tool != nil:
		return "execute_tool"
	case q.Endpoint == task.EndpointEmbeddings:
		return "embeddings"
	case q.Endpoint == task.EndpointCompletions:
		return "text_completion"
	}
	return "chat"
}
