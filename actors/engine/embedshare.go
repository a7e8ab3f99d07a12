package engine

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"strconv"
	"sync"
	"sync/atomic"

	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// sharedRequest is the request of an embeddingGroup. Each run of the group calls its own view of
// the engine, and gets the response that its own request would have got:
//
//	run ─┐                            ┌─► its vectors from index 0, and its part of the usage
//	run ─┼─► one request ─► engine ───┼─► …
//	run ─┘       ▲            │ refused
//	             └── halves ◄─┘ until each run has its vectors or its own error
type sharedRequest struct {
	engine Engine
	inputs []*embeddingInput
	ctx    context.Context // ends when no run waits any more
	cancel context.CancelFunc

	once     sync.Once
	done     chan struct{} // closed when outcomes and textsMax are set
	outcomes []outcome
	textsMax int          // The engine refused more texts than this in one request; 0: it did not.
	waiting  atomic.Int32 // runs that have not left
}

type outcome struct {
	res *Response
	err error
}

func newSharedRequest(ctx context.Context, e Engine, inputs []*embeddingInput) *sharedRequest {
	s := &sharedRequest{engine: e, inputs: inputs, done: make(chan struct{}), outcomes: make([]outcome, len(inputs))}
	s.ctx, s.cancel = context.WithCancel(ctx)
	s.waiting.Store(int32(len(inputs)))
	return s
}

// sharedView is the engine as one run of a sharedRequest sees it.
type sharedView struct {
	Engine
	shared *sharedRequest
	index  int
}

// Do sends the shared request if no other run has done so, and returns this run's outcome.
func (v sharedView) Do(ctx context.Context, q *Request) (*Response, error) {
	s := v.shared
	s.once.Do(func() {
		template := *q
		go func() {
			defer close(s.done)
			s.send(template, 0, len(s.inputs))
		}()
	})
	select {
	case <-s.done:
		return s.outcomes[v.index].res, s.outcomes[v.index].err
	case <-ctx.Done():
		return nil, ctxFault(ctx.Err(), "infer.embed", v.Name())
	}
}

// leave is called once by each run. The last run ends the request, and gets the limit of texts that
// the engine has shown, or 0.
func (s *sharedRequest) leave() (last bool, textsMax int) {
	if s.waiting.Add(-1) > 0 {
		return false, 0
	}
	s.cancel()
	select {
	case <-s.done:
		return true, s.textsMax
	default:
		return true, 0
	}
}

// send sets the outcomes of inputs[from:to], and reports whether all of them are answers.
func (s *sharedRequest) send(q Request, from, to int) (answered bool) {
	parts, err := s.ask(q, s.inputs[from:to])
	if err == nil || to-from == 1 || !mayBeCausedByInput(err) {
		for i := from; i < to; i++ {
			if s.outcomes[i].err = err; err == nil {
				s.outcomes[i].res = parts[i-from]
			}
		}
		return err == nil
	}
	middle := (from + to) / 2
	first, second := s.send(q, from, middle), s.send(q, middle, to)
	if first && second && s.textsMax == 0 && fault.KindOf(err) != fault.Unavailable { // Only the size was refused.
		s.textsMax = max(len(textsOf(s.inputs[from:middle])), len(textsOf(s.inputs[middle:to])))
	}
	return first && second
}

// ask sends one request, and returns a response for each input.
func (s *sharedRequest) ask(q Request, inputs []*embeddingInput) (parts []*Response, err error) {
	defer crashed(&err)
	input := inputs[0].raw
	if len(inputs) > 1 {
		if input, err = json.Marshal(textsOf(inputs)); err != nil {
			return nil, err
		}
	}
	if q.Raw, err = task.WithField(q.Raw, "input", input); err != nil {
		return nil, err
	}
	res, err := s.engine.Do(s.ctx, &q)
	if err != nil || len(inputs) == 1 {
		return []*Response{res}, err
	}
	return splitEmbeddings(res, inputs)
}

func textsOf(inputs []*embeddingInput) (texts []json.RawMessage) {
	for _, in := range inputs {
		texts = append(texts, in.texts...)
	}
	return texts
}

// mayBeCausedByInput reports whether a request with fewer texts may succeed where this one failed.
// llama-server reports a text that is too long with status 500.
func mayBeCausedByInput(err error) bool {
	if _, lacks := errors.AsType[*noEndpoint](err); lacks {
		return false
	}
	if e, ok := errors.AsType[*task.EngineError](err); ok && e.Status == http.StatusInternalServerError {
		return true
	}
	kind := fault.KindOf(err)
	return kind == fault.Invalid || kind == fault.TooLarge || kind == fault.Malformed
}

// splitEmbeddings makes a response for each input from the response to all of them. The engine
// counts only the sum of the tokens, which is divided by the lengths of the inputs.
func splitEmbeddings(res *Response, inputs []*embeddingInput) ([]*Response, error) {
	var body map[string]json.RawMessage
	var items []map[string]json.RawMessage
	mismatch := fault.New(fault.Malformed, "infer.embed", "", "the response does not have one embedding for each text")
	if json.Unmarshal(res.Raw, &body) != nil || json.Unmarshal(body["data"], &items) != nil || len(items) != len(textsOf(inputs)) {
		return nil, mismatch
	}
	ordered := make([]map[string]json.RawMessage, len(items))
	for i, item := range items {
		if index, ok := item["index"]; ok && json.Unmarshal(index, &i) != nil || item == nil || i < 0 || i >= len(items) ||
			ordered[i] != nil {
			return nil, mismatch
		}
		ordered[i] = item
	}
	tokensLeft, bytesLeft := res.PromptTokens, 0
	for _, in := range inputs {
		bytesLeft += len(in.raw)
	}
	parts := make([]*Response, len(inputs))
	for n, in := range inputs {
		part := Response{Model: res.Model, Status: res.Status, PromptTokens: (tokensLeft*len(in.raw) + bytesLeft/2) / bytesLeft}
		tokensLeft, bytesLeft = tokensLeft-part.PromptTokens, bytesLeft-len(in.raw)
		own := ordered[:len(in.texts)]
		ordered = ordered[len(own):]
		for i, item := range own {
			item["index"] = json.RawMessage(strconv.Itoa(i))
		}
		body["data"], _ = json.Marshal(own) // Decoded JSON and numbers can always be encoded.
		if _, ok := body["usage"]; ok {
			body["usage"], _ = json.Marshal(map[string]int{"prompt_tokens": part.PromptTokens, "total_tokens": part.PromptTokens})
		}
		part.Raw, _ = json.Marshal(body)
		parts[n] = &part
	}
	return parts, nil
}
