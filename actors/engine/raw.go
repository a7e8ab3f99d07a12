package engine

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/open-autoglm/autoglm/actors/task"
)

// answered is the fault of an answer that is not what was asked for: another status than 200, or something else than a list of models.
type answered struct {
	status int
	err    error
}

func (a *answered) Error() string { return a.err.Error() }
func (a *answered) Unwrap() error { return a.err }

// doRaw posts a whole request and returns the whole answer. An HTTP error comes back as a *task.EngineError, with what
// the engine said, around the fault that policy reads.
func (h *HTTP) doRaw(ctx context.Context, r *Request) (*Response, error) {
	body := getBuffer()
	defer putBuffer(body)
	if err := h.endpoints.lacks(r.Endpoint, time.Now()); err != nil {
		return nil, err
	}
	err := h.post(ctx, strings.TrimPrefix(r.Endpoint, "/v1"), r, body)
	if a, ok := errors.AsType[*answered](err); ok {
		err = &task.EngineError{Status: a.status, Body: task.SaidBody(body.Bytes(), decodeError(body.Bytes()).message), Err: err}
		if _, lacks := errors.AsType[*noEndpoint](err); lacks {
			h.endpoints.learn(r.Endpoint, err, time.Now())
		}
	}
	if err != nil {
		return nil, err
	}
	return decodeRaw(h.o.Name, r, body.Bytes())
}

// rawResponse is what is read of an answer that is kept whole.
type rawResponse struct {
	Model   lenient[string]   `json:"model"`
	Choices []rawChoice       `json:"choices"`
	Data    []json.RawMessage `json:"data"`
	Output  []json.RawMessage `json:"output"`
	Usage   lenient[usage]    `json:"usage"`
	Error   json.RawMessage   `json:"error"`

	Status     lenient[string] `json:"status"` // of responses
	Incomplete lenient[struct {
		Reason reason `json:"reason"`
	}] `json:"incomplete_details"`
}

type rawChoice struct {
	FinishReason reason `json:"finish_reason"`
}

// brokenBy says what broke an answer off; "": it is whole, as far as its request let it.
func (a *rawResponse) brokenBy(endpoint string) string {
	for _, c := range a.Choices {
		switch {
		case finishOf(string(c.FinishReason)) == finishBroken:
			return "finish_reason " + string(c.FinishReason)
		case c.FinishReason == "" && saysError(a.Error):
			return decodeErrorField(a.Error).message
		}
	}
	if endpoint != task.EndpointResponses {
		return ""
	}
	switch why := string(a.Incomplete.V.Reason); a.Status.V {
	case "cancelled":
		return "status cancelled"
	case "incomplete":
		if finishOf(why) == finishBroken {
			return "status incomplete, " + why
		}
	case "failed":
		if e := decodeErrorField(a.Error); strings.TrimSpace(e.code) == "" || slices.ContainsFunc(strings.Fields(e.code), func(c string) bool { return finishOf(c) == finishBroken }) {
			return "status failed, " + e.message
		}
	}
	return ""
}

// decodeRaw checks that the body of a 200 is an answer of its endpoint, and keeps all of it.
func decodeRaw(name string, r *Request, body []byte) (*Response, error) {
	var a rawResponse
	if err := json.Unmarshal(body, &a); err != nil {
		return nil, notOurAPI(name, "answer of "+r.Endpoint, err)
	}
	if why := a.brokenBy(r.Endpoint); why != "" {
		return nil, brokenOff(name, why)
	}
	if saysError(a.Error) && len(a.Choices)+len(a.Data)+len(a.Output) == 0 && a.Status.V != "failed" {
		return nil, errorInAnswer(name, body)
	}
	lacks := ""
	switch r.Endpoint {
	case task.EndpointEmbeddings:
		if len(a.Data) == 0 {
			lacks = "data"
		}
	case task.EndpointResponses:
		if a.Output == nil {
			lacks = "output"
		}
	default:
		if len(a.Choices) == 0 {
			lacks = "choices"
		}
	}
	if lacks != "" {
		return nil, without(name, lacks, body)
	}
	res := a.Usage.V.into(&Response{Model: cmp.Or(a.Model.V, r.Model), Status: http.StatusOK, Raw: cleanEscapes(compact(body))})
	if len(a.Choices) > 0 {
		res.FinishReason = string(a.Choices[0].FinishReason)
	} else if a.Status.V == "incomplete" {
		res.FinishReason = string(a.Incomplete.V.Reason)
	}
	warn(r, res) // by what the engine counted
	boundUsage(r, res, len(body), len(a.Choices))
	return res, nil
}

// compact copies JSON onto one line: it was decoded, so it is valid.
func compact(body []byte) json.RawMessage {
	b := bytes.NewBuffer(make([]byte, 0, len(body)))
	_ = json.Compact(b, body)
	return b.Bytes()
}
