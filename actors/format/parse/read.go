package parse

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"reflect"
	"strings"

	"github.com/open-autoglm/autoglm/actors/format/textio"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// Form is what a text should be, in words.
type Form struct {
	Name string // "a task"
	Like string // `{"prompt":"…"}`
}

// NoJSON is the error of a text that is no JSON of the form at all: there is no field to blame.
type NoJSON struct {
	Err  *fault.Error
	More bool // the text begins with a value of the form, and goes on after it
}

// Error returns the cause's text.
func (e *NoJSON) Error() string { return e.Err.Error() }

// Unwrap returns the cause.
func (e *NoJSON) Unwrap() error { return e.Err }

// Read reads one JSON value into a pointer, and refuses fields that its type does not have. A byte order mark is passed over, and a whole number or a
// time may be written in other usual ways: see Mend. Its errors are *NoJSON, or an Invalid fault whose Key is the field. b is not kept.
func Read(b []byte, into any, f Form) error {
	b = textio.TrimMark(b)
	t := reflect.TypeOf(into).Elem()
	if err := f.check(b, t); err != nil {
		return err
	}
	err := decode(b, into, f)
	if err == nil && spelt(b, t) {
		return nil
	}
	if _, no := errors.AsType[*NoJSON](err); no {
		return err
	}
	if broken := Broken(b, err); broken != nil {
		return broken
	}
	if mended := Mend(b, t); err != nil && mended != nil {
		reflect.ValueOf(into).Elem().SetZero() // the first try got as far as it could
		if b, err = mended, decode(mended, into, f); err == nil && spelt(b, t) {
			return nil
		}
	}
	if found := (why{f}).of(b, t, ""); found != nil {
		return found
	}
	if err != nil {
		return wrong("", "%s", strings.TrimPrefix(err.Error(), "json: "))
	}
	return nil // a name was written with escapes
}

// decode reads one value and nothing after it.
func decode(b []byte, into any, f Form) error {
	dec := json.NewDecoder(bytes.NewReader(b))
	dec.DisallowUnknownFields()
	if err := dec.Decode(into); err != nil {
		return err
	}
	if _, more := dec.Token(); more != io.EOF {
		said := noJSON("unexpected data after %s: put each on its own line", f.Name)
		if endsInCR(b) {
			said = said.withRemedy(lineFeeds)
		}
		said.More = true
		return said
	}
	return nil
}

// Explain says what of a JSON value is not of the type that v has; nil where all is. Fields that the type does not know are let pass, but for
// those that differ from one only in upper and lower case. field is where b stands.
func Explain(b []byte, v any, field string) error {
	if wrong := (why{}).of(b, reflect.TypeOf(v), field); wrong != nil {
		return wrong
	}
	return nil
}
