package api

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"

	"github.com/danielgtaylor/huma/v2"

	"github.com/open-autoglm/autoglm/actors/format/parse"
	"github.com/open-autoglm/autoglm/actors/format/textio"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/node/api/wire"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// decodeSpec reads one task. The error is a *wire.Problem: 400 for what is no JSON object,
// 422 naming the field for one that is unknown or has a wrong type. Values are checked
// later, by Spec.Validate. b is not kept.
func decodeSpec(b []byte) (*task.Spec, error) {
	spec, err := task.ReadSpec(b)
	if err != nil {
		return nil, inputProblem(err)
	}
	return spec, nil
}

// inputProblem is what a client is told of parse.Read's errors.
func inputProblem(err error) *wire.Problem {
	if _, ok := errors.AsType[*parse.NoJSON](err); ok {
		return malformed("", "%s", fault.Plain(err)).With("", fault.RemedyOf(err))
	}
	return wire.ProblemOf(err)
}

// strictJSON reads the bodies of huma's routes as decodeSpec reads tasks: a field that a route does not know would be left out silently.
var strictJSON = huma.Format{Marshal: huma.DefaultJSONFormat.Marshal, Unmarshal: decodeBody}

var bodyForm = parse.Form{Name: "this request's body", Like: `{"...":...}`}

// decodeBody is called twice by huma: with an *any to hold the body against its schema, and with what the route takes.
func decodeBody(b []byte, into any) error {
	b = textio.TrimMark(b)
	_, any := into.(*any)
	if any || string(bytes.TrimSpace(b)) == "null" {
		err := json.Unmarshal(b, into)
		if broken := parse.Broken(b, err); broken != nil {
			return bodyError{inputProblem(broken)}
		}
		return err
	}
	if err := parse.Read(b, into, bodyForm); err != nil {
		return bodyError{inputProblem(err)}
	}
	return nil
}

// bodyError has the whole problem in its text, as huma keeps nothing else of an error: see humaError.
type bodyError struct{ problem *wire.Problem }

func (e bodyError) Error() string {
	b, _ := json.Marshal(e.problem) // it has been read from text
	return string(b)
}

// decodeArray splits a JSON array of at most max tasks; each is decoded apart, so that one
// bad entry spares the others.
func decodeArray(b []byte, max int) ([]json.RawMessage, error) {
	if err := parse.NotUTF8(b); err != nil {
		return nil, inputProblem(err)
	}
	broken := func(err error) error { return inputProblem(parse.Broken(b, err)) }
	dec := json.NewDecoder(bytes.NewReader(b))
	if _, err := dec.Token(); err != nil { // the '['
		return nil, broken(err)
	}
	var entries []json.RawMessage
	for dec.More() {
		if len(entries) == max {
			return nil, tooLarge("http.array_max", int64(max), "the array").With("http.array_max",
				"send a stream instead: one task per line with Content-Type application/x-ndjson")
		}
		var e json.RawMessage
		if err := dec.Decode(&e); err != nil {
			return nil, broken(err)
		}
		entries = append(entries, e)
	}
	if _, err := dec.Token(); err != nil { // the ']'
		return nil, broken(err)
	}
	if _, err := dec.Token(); err != io.EOF {
		return nil, malformed("", "unexpected data after the JSON array")
	}
	return entries, nil
}
