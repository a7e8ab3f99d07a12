package jsonschema

import (
	"errors"
	"fmt"
	"strings"

	"github.com/santhosh-tekuri/jsonschema/v6"
	"github.com/santhosh-tekuri/jsonschema/v6/kind"
)

// saidMax is how many of the places where a value breaks its schema are told.
const saidMax = 3

// Words says on one line where and how a value breaks a schema, or a schema the rules for schemas: the validator tells the whole way to it.
func Words(err error) error {
	if s, ok := errors.AsType[*jsonschema.SchemaValidationError](err); ok { // it does not unwrap
		err = s.Err
	}
	v, ok := errors.AsType[*jsonschema.ValidationError](err)
	if !ok {
		return err
	}
	var all []string
	for _, leaf := range leavesOf(v) {
		all = append(all, strings.Join(strings.Fields(leaf.Error()), " "))
	}
	if n := len(all) - saidMax; n > 0 {
		all = append(all[:saidMax], fmt.Sprintf("and %d more", n))
	}
	return errors.New(strings.Join(all, "; "))
}

// leavesOf are the errors that have no other cause. Of the alternatives of an anyOf one is told, the one that came furthest: with a value that is wrong and
// not of another type.
func leavesOf(e *jsonschema.ValidationError) []*jsonschema.ValidationError {
	if len(e.Causes) == 0 {
		return []*jsonschema.ValidationError{e}
	}
	var all []*jsonschema.ValidationError
	_, any := kindOf(e).(*kind.AnyOf)
	_, one := kindOf(e).(*kind.OneOf)
	for _, c := range e.Causes {
		found := leavesOf(c)
		if !any && !one {
			all = append(all, found...)
			continue
		}
		if _, otherType := kindOf(found[0]).(*kind.Type); all == nil || !otherType {
			all = found
		}
	}
	return all
}

// kindOf is what a check of ours, or of the library, found.
func kindOf(e *jsonschema.ValidationError) jsonschema.ErrorKind {
	if b, ok := e.ErrorKind.(brief); ok {
		return b.ErrorKind
	}
	return e.ErrorKind
}
