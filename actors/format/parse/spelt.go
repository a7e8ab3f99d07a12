package parse

import (
	"bytes"
	"encoding/json"
	"reflect"
	"strings"
	"sync"

	"github.com/open-autoglm/autoglm/persistence/fault"
)

// shape is where in a type's JSON names count. nil: nowhere in it.
type shape struct {
	fields map[string]*shape // of an object whose names the type gives
	each   *shape            // of the items of a list, or the values under free names
}

var (
	shapes  sync.Map // reflect.Type to *shape
	rawType = reflect.TypeFor[json.RawMessage]()
)

// depthMax is that of encoding/json.
const depthMax = 10_000

// spelt tells whether every field in b, which is valid JSON, is named exactly as in the type. It runs for every task that is submitted: it walks
// the bytes and allocates nothing.
func spelt(b []byte, t reflect.Type) bool { return !walkOf(b, t).unknown }

// Entries refuses JSON that has more than max fields and entries where the type has objects, lists and maps. Such a text would need many times its size
// to be decoded. What the type keeps as raw JSON does not count. b need not be valid.
func Entries(b []byte, t reflect.Type, max int) error {
	if len(b) <= 2*max { // each has two bytes at least
		return nil
	}
	if walkOf(b, t).entries <= max {
		return nil
	}
	return fault.New(fault.TooLarge, "input.read", "", "the JSON has more than %d fields and entries", max).WithRemedy("check the limits of the lists in /openapi.json")
}

func walkOf(b []byte, t reflect.Type) walk {
	of, ok := shapes.Load(t)
	if !ok {
		of, _ = shapes.LoadOrStore(t, shapeOf(t))
	}
	w := walk{b: b}
	w.value(of.(*shape))
	return w
}

// shapeOf is for types that do not hold themselves.
func shapeOf(t reflect.Type) *shape {
	switch t.Kind() {
	case reflect.Pointer:
		return shapeOf(t.Elem())
	case reflect.Slice, reflect.Map:
		if t != rawType && t.Elem().Kind() != reflect.Uint8 {
			return &shape{each: shapeOf(t.Elem())}
		}
	case reflect.Struct:
		if fs := fieldsOf(t); len(fs) > 0 {
			s := &shape{fields: make(map[string]*shape, len(fs))}
			for _, f := range fs {
				s.fields[f.name] = shapeOf(f.of)
			}
			return s
		}
	}
	return nil
}

type field struct {
	name string
	of   reflect.Type
}

// fieldsOf are the named fields of a struct, those of embedded ones too. A type without any, like time.Time, reads itself.
func fieldsOf(t reflect.Type) (all []field) {
	for f := range t.Fields() {
		name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
		switch {
		case f.Anonymous && name == "":
			all = append(all, fieldsOf(f.Type)...)
		case f.IsExported() && name != "" && name != "-":
			all = append(all, field{name, f.Type})
		}
	}
	return append(all, addedFields[t]...)
}

var addedFields = map[reflect.Type][]field{}

// AddField declares a JSON field that the UnmarshalJSON method of the struct t reads, although t
// has no such field. It is then checked like the others. Call AddField from an init function.
func AddField(t reflect.Type, name string, of reflect.Type) {
	addedFields[t] = append(addedFields[t], field{name, of})
	shapes.Clear()
}

// walk goes through JSON, also through what is none: a text that is not valid ends somewhere.
type walk struct {
	b       []byte
	at      int
	depth   int
	entries int  // fields, and entries of lists and maps, where there is a shape
	unknown bool // there is a field that the type does not have
}

func (w *walk) value(s *shape) {
	switch c := w.next(); c {
	case '{', '[':
		if w.depth++; w.depth > depthMax {
			w.at = len(w.b)
			return
		}
		w.at++
		for {
			switch w.next() {
			case '}', ']':
				w.at++
				w.depth--
				return
			case ',':
				w.at++
				continue
			}
			var inner *shape
			if s != nil && (c == '{' || s.fields == nil) {
				inner = s.each
				w.entries++
			}
			if c == '{' {
				name := w.text()
				w.next()
				w.at++ // the colon
				if s != nil && s.fields != nil {
					var known bool
					if inner, known = s.fields[string(name)]; !known {
						w.unknown = true
					}
				}
			}
			w.value(inner)
		}
	case '"':
		w.text()
	default:
		for w.at < len(w.b) && bytes.IndexByte([]byte(",]} \t\r\n"), w.b[w.at]) < 0 {
			w.at++
		}
	}
}

// next is the first byte that is no blank.
func (w *walk) next() byte {
	for w.at < len(w.b) {
		switch c := w.b[w.at]; c {
		case ' ', '\t', '\r', '\n':
			w.at++
		default:
			return c
		}
	}
	return '}'
}

// text passes a string and returns what is between its quotes, as written.
func (w *walk) text() []byte {
	w.at++
	from := w.at
	for w.at < len(w.b) {
		i := bytes.IndexByte(w.b[w.at:], '"')
		if i < 0 {
			w.at = len(w.b)
			break
		}
		w.at += i
		text := w.b[from:w.at]
		if backslashes := len(text) - len(bytes.TrimRight(text, `\`)); backslashes%2 == 0 {
			break
		}
		w.at++ // this quote is escaped
	}
	end := min(w.at, len(w.b)) // there may be no quote
	w.at = end + 1
	return w.b[min(from, end):end]
}
