package child

import (
	"errors"

	"github.com/open-autoglm/autoglm/persistence/fault"
)

// Failure is an error with its chain of causes, from which the functions of fault get the same
// texts as from the original.
type Failure struct {
	Fault *fault.Error // without Err; nil for an error of another type
	Text  string
	Cause *Failure
}

// FailureOf returns err in a form that gob can send, or nil.
func FailureOf(err error) *Failure {
	if err == nil {
		return nil
	}
	f, cause := &Failure{Text: err.Error()}, errors.Unwrap(err)
	switch e, ok := errors.AsType[*fault.Error](err); {
	case ok && any(e) == any(err):
		f.Fault = &fault.Error{Op: e.Op, Key: e.Key, Kind: e.Kind, Remedy: e.Remedy}
	case ok && cause == nil: // The errors were joined.
		cause = e
	}
	f.Cause = FailureOf(cause)
	return f
}

// Err returns the error, or nil for a nil Failure.
func (f *Failure) Err() error {
	switch {
	case f == nil:
		return nil
	case f.Fault == nil:
		return &childError{f.Text, f.Cause.Err()}
	}
	e := *f.Fault
	e.Err = f.Cause.Err()
	return &e
}

type childError struct {
	text  string
	cause error
}

func (e *childError) Error() string { return e.text }
func (e *childError) Unwrap() error { return e.cause }
