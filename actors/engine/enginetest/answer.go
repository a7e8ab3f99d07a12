package enginetest

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"
)

var jsonHeader = map[string]string{"Content-Type": "application/json"}

// refuse words what the engine objects to.
func (e *Engine) refuse(s State, q request) reply {
	p := &e.profile
	f := p.failure(s)
	a := reply{status: f.Status, header: maps.Clone(jsonHeader)}
	if s.RetryAfter > 0 {
		a.header["Retry-After"] = strconv.Itoa(int(math.Ceil(s.RetryAfter.Seconds())))
	}
	// Z.ai names the end of a quota in China's time, without a zone.
	until := s.Until.In(time.FixedZone("", 8*60*60)).Format(time.DateTime)
	a.body = p.body(f, strings.NewReplacer("{model}", q.Model, "{tokens}", strconv.Itoa(q.tokens), "{max}", strconv.Itoa(q.Max),
		"{context}", strconv.Itoa(p.Context), "{batch}", strconv.Itoa(p.Embeddings.InputMax), "{until}", until))
	return a
}

// refusal says what a healthy engine objects to in a chat.
func (p *Profile) refusal(q *request) (Condition, *Refusal) {
	if !p.serves(q.Model) {
		return NoModel, nil
	}
	for i, r := range p.Refuses {
		if v, ok := q.fields[r.Param]; ok && (r.Value == "" || r.Value == string(v)) {
			return BadParameter, &p.Refuses[i]
		}
	}
	_, counts := p.Errors[MaxTokens]
	switch {
	case q.images > 0 && !p.Vision:
		return NoImages, nil
	case p.Context == 0 || p.Truncate:
	case counts && q.Max > p.Context:
		return MaxTokens, nil
	case q.tokens > p.Context, counts && q.tokens+q.Max > p.Context:
		return TooLong, nil
	}
	return Healthy, nil
}

// chat answers /chat/completions.
func (e *Engine) chat(r *http.Request, q *request, s State) reply {
	p := &e.profile
	switch s.Is {
	case Healthy, Filtered, Thinking, Interrupted:
	default:
		return e.refuse(s, *q)
	}
	switch c, refused := p.refusal(q); {
	case refused != nil:
		f := p.failure(State{Is: c})
		f.Message, f.Param = refused.Message, refused.Param
		return reply{status: f.Status, header: jsonHeader, body: p.body(f, strings.NewReplacer())}
	case c != Healthy:
		return e.refuse(State{Is: c}, *q)
	}
	e.mu.Lock()
	cut := e.cut
	e.mu.Unlock()
	if !wait(r, p.Latency, cut) {
		if s = e.State(); s.Is != Restarting || s.Finish == "" {
			return reply{}
		}
	}
	if s.Is == Interrupted && s.Finish == "" && p.Cut == "" {
		return reply{}
	}
	return e.complete(q, s)
}

// complete writes the answer, or as much of it as the state leaves.
func (e *Engine) complete(q *request, s State) reply {
	p := &e.profile
	text, finish := Answer(q.prompt), "stop"
	message := map[string]any{"role": "assistant"}
	prompt, output := q.tokens, Tokens(text)
	if p.Truncate && p.Context > 0 {
		prompt = min(prompt, p.Context)
	}
	switch s.Is {
	case Filtered:
		text, finish = text[:len(text)/2], p.Filter
	case Interrupted, Restarting:
		text, finish = text[:len(text)/2], p.Cut
	case Thinking:
		text, finish, output = "", "length", max(q.Max, output)
		message[p.Thought] = "Let me see. The user asks for " + q.prompt
	default:
		if q.Max > 0 && output > q.Max {
			text, finish, output = text[:min(len(text), 4*q.Max)], "length", q.Max
		}
	}
	if s.Finish != "" {
		finish = s.Finish
	}
	message["content"] = text
	if text == "" {
		message["content"] = p.NoText
	}
	a := map[string]any{"id": "chatcmpl-" + strconv.Itoa(prompt), "object": "chat.completion", "created": e.now().Unix(), "model": p.name(q.Model), "usage": p.usage(prompt, output)}
	maps.Copy(a, p.Extra)
	choice := map[string]any{"index": 0, "finish_reason": finish}
	if q.Stream != nil && *q.Stream || q.Stream == nil && p.Stream {
		return reply{status: http.StatusOK, header: map[string]string{"Content-Type": "text/event-stream"}, body: chunks(a, choice, message), finish: finish}
	}
	choice["message"] = message
	a["choices"] = []any{choice}
	return reply{status: http.StatusOK, header: jsonHeader, body: encode(a), finish: finish}
}

// chunks writes an answer as the events of a stream: the message, its end, and the mark after the last one.
func chunks(a, choice, message map[string]any) []byte {
	var b bytes.Buffer
	a["object"] = "chat.completion.chunk"
	for _, c := range []map[string]any{{"index": 0, "delta": message, "finish_reason": nil}, {"index": 0, "delta": struct{}{}, "finish_reason": choice["finish_reason"]}} {
		a["choices"] = []any{c}
		fmt.Fprintf(&b, "data: %s\n\n", encode(a))
	}
	b.WriteString("data: [DONE]\n\n")
	return b.Bytes()
}

// name is the model that an answer names.
func (p *Profile) name(asked string) string {
	if asked == "" && len(p.Models) > 0 {
		return p.Models[0].ID
	}
	return asked
}

func (p *Profile) usage(prompt, output int) map[string]any {
	count := p.Count
	if count == nil {
		count = func(n int) json.RawMessage { return strconv.AppendInt(nil, int64(n), 10) }
	}
	return map[string]any{"prompt_tokens": count(prompt), "completion_tokens": count(output), "total_tokens": count(prompt + output)}
}

// list is the body of /models.
func (p *Profile) list() []byte {
	models := slices.Clone(p.Models)
	slices.SortStableFunc(models, func(a, b Model) int { return b.Modified.Compare(a.Modified) })
	data := make([]any, 0, len(models))
	for _, m := range models {
		x := map[string]any{"id": m.ID, "object": "model", "created": m.Modified.Unix()}
		maps.Copy(x, p.Card)
		data = append(data, x)
	}
	return encode(map[string]any{"object": "list", "data": data})
}

// embed answers /embeddings.
func (e *Engine) embed(r *http.Request, q *request, s State) reply {
	p := &e.profile
	texts, err := q.inputs()
	total := 0
	for _, t := range texts {
		n := Tokens(t)
		total += n
		if p.Embeddings.InputMax > 0 && n > p.Embeddings.InputMax && s.Is == Healthy {
			q.tokens = n
			s = State{Is: BatchTooSmall}
		}
	}
	switch {
	case s.Is != Healthy && s.Is != BatchTooSmall:
	case !p.Embeddings.Served:
		s = State{Is: NoEmbeddings}
	case err != nil:
		s = State{Is: BadParameter}
	case !p.serves(q.Model):
		s = State{Is: NoModel}
	}
	if s.Is != Healthy {
		return e.refuse(s, *q)
	}
	if !wait(r, p.Latency, nil) {
		return reply{}
	}
	data := make([]any, len(texts))
	for i, t := range texts {
		data[i] = map[string]any{"object": "embedding", "index": i, "embedding": Embedding(t)}
	}
	usage := p.usage(total, 0)
	delete(usage, "completion_tokens")
	return reply{status: http.StatusOK, header: jsonHeader, body: encode(map[string]any{"object": "list", "data": data, "model": p.name(q.Model), "usage": usage})}
}

// tokenize answers /tokenize in the engine's dialect.
func (e *Engine) tokenize(body []byte) reply {
	q, err := parse(body)
	_, asked := q.fields["messages"]
	n := q.tokens
	switch e.profile.Tokenize {
	case NoTokenize:
		return e.refuse(State{Is: NotFound}, q)
	case TokenizeContent: // whatever else it is given is ignored
		asked, n = true, Tokens(q.Text)
	}
	if err != nil || !asked {
		return e.refuse(State{Is: BadParameter}, q)
	}
	a := map[string]any{"tokens": make([]int, n)}
	if e.profile.Tokenize == TokenizeMessages {
		a["count"], a["max_model_len"] = n, e.profile.Context
	}
	return reply{status: http.StatusOK, header: jsonHeader, body: encode(a)}
}
