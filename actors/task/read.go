package task

import (
	"encoding/json"
	"fmt"
	"reflect"

	"github.com/open-autoglm/autoglm/actors/format/parse"
	"github.com/open-autoglm/autoglm/actors/format/textio"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// specForm and stepsForm are what a person gets to see who wrote something else.
var (
	specForm  = parse.Form{Name: "a task", Like: `{"prompt":"..."}`}
	stepsForm = parse.Form{Name: "a step", Like: `{"prompt":"..."}`}
)

// Limits of the JSON of one task, which are checked before it is decoded.
const (
	TextMax    = 8 << 20 // bytes: PromptMax with an escape for every character, or RequestMax, and the rest
	EntriesMax = 8192    // fields, and entries of lists and maps, without those of a request; all that the other limits allow are fewer
)

// ReadSpec reads a task that a person wrote, which Validate has yet to see. b is not kept.
func ReadSpec(b []byte) (*Spec, error) {
	if len(b) > TextMax {
		return nil, TooLong()
	}
	if err := parse.Entries(b, reflect.TypeFor[Spec](), EntriesMax); err != nil {
		return nil, err
	}
	s := new(Spec)
	if err := parse.Read(b, s, specForm); err != nil {
		return nil, batchLine(b, err)
	}
	return s, s.SpeltFormats("")
}

// TooLong is the error of a task with more than TextMax bytes.
func TooLong() error {
	return fault.New(fault.TooLarge, "task.read", "", "the task has more than %d bytes of JSON", TextMax).WithRemedy("use data_url for long input")
}

// batchLine is err, or another error where b is no task but a line of a file for OpenAI's Batch API.
func batchLine(b []byte, err error) error {
	var l struct {
		CustomID json.RawMessage `json:"custom_id"`
		Method   json.RawMessage `json:"method"`
		URL      json.RawMessage `json:"url"`
		Body     json.RawMessage `json:"body"`
	}
	if json.Unmarshal(textio.TrimMark(b), &l) != nil || l.URL == nil || l.Body == nil || l.Method == nil && l.CustomID == nil {
		return err
	}
	return fault.New(fault.Invalid, "task.read", "", "this is a line of a file for OpenAI's Batch API, not a task").
		WithRemedy("create a batch from the file: autoglm batch create FILE")
}

// ReadSteps reads the steps of a task from a text of their own.
func ReadSteps(b []byte) (s Steps, err error) {
	if err := parse.Entries(b, reflect.TypeFor[Steps](), EntriesMax); err != nil {
		return nil, err
	}
	if err := parse.Read(b, &s, stepsForm); err != nil {
		return nil, err
	}
	return s, (&Spec{Steps: s}).SpeltFormats("")
}

// SpeltFormats refuses names within a response_format that this program would understand, and an engine, which gets it as it is, would not.
// at is put before the name of a field.
func (s *Spec) SpeltFormats(at string) error {
	check := func(raw json.RawMessage, field string) error {
		if len(raw) == 0 {
			return nil
		}
		return checkFormatForm(raw, at+field)
	}
	err := check(s.Format, "response_format")
	for i := range s.Steps {
		step, field := &s.Steps[i], fmt.Sprintf("steps[%d]", i)
		if err == nil {
			err = check(step.Format, field+".response_format")
		}
		if err == nil && step.Map != nil {
			err = check(step.Map.Format, field+".map.response_format")
		}
	}
	return err
}
