package parquetfile

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// edit describes how an output differs from its source.
type edit struct {
	fields  int // top-level fields of the source
	changes []change
	rows    int64 // of the output

	sourceRows int64
	merged     bool // the output joins several parts, and has the metadata of the first one
}

// change is a column of an output that the source's files lack, or that replaces one of theirs.
type change struct {
	position int
	name     string
	typ      Type
}

// Keys of the metadata of pandas and of GeoParquet.
const (
	pandasKey = "pandas"
	geoKey    = "geo"
)

// jsonEditors has the keys under which programs store a schema as JSON. These programs would hide
// a new column, or fail, if their schema did not have it. An editor returns the new value, or nil
// to remove the key. It leaves a value that it does not understand as it is.
var jsonEditors = map[string]func(e *edit, stored []byte) []byte{
	pandasKey: (*edit).pandas,
	"org.apache.spark.sql.parquet.row.metadata": (*edit).spark,
	"parquet.avro.schema":                       (*edit).avro,
	"avro.schema":                               (*edit).avro,
	"huggingface":                               (*edit).huggingFace,
	geoKey:                                      (*edit).geo,
}

// storedSchemaMax is the largest schema that is decoded, in bytes. It allows 1 KiB for a column.
const storedSchemaMax = 16 << 20

// keyValues returns the key-value metadata of the output.
func (e *edit) keyValues(stored value) value {
	var pairs list
	for item := range stored.items() {
		pair := item.record()
		key, v := string(pair.get(pairKey).bytes()), pair.get(pairValue).bytes()
		switch editor := jsonEditors[key]; {
		case len(v) == 0 || editor == nil && key != arrowKey:
			pairs.push(item)
			continue
		case editor == nil:
			v = editArrowSchema(v, e)
		default:
			v = editor(e, v)
		}
		if v != nil {
			pairs.push(pair.with(field{pairValue, text(string(v))}).encode())
		}
	}
	if pairs.size == 0 {
		return value{}
	}
	return pairs.encode()
}

// textLabels has the types of column labels that can hold any name. fastparquet calls all labels
// "mixed-integer".
var textLabels = []string{"unicode", "string", "object", "bytes", "mixed", "mixed-integer"}

// pandasLabels returns the metadata with the type that the column labels of the output need, and
// their number of levels. The labels of a DataFrame may be numbers or dates. pandas converts all
// names to that type, and fails on the name of a new column.
func (e *edit) pandasLabels(stored []byte) (result []byte, levels int, changed bool) {
	adds := slices.ContainsFunc(e.changes, func(c change) bool { return c.position >= e.fields })
	result = editItems(stored, "column_indexes", func(items [][]byte) [][]byte {
		levels = len(items)
		for i, item := range items {
			if adds && !slices.Contains(textLabels, stringMember(item, "pandas_type")) {
				items[i] = setMember(setMember(setMember(item, "pandas_type", `"unicode"`), "numpy_type", `"object"`), "metadata", "null")
				changed = true
			}
		}
		return items
	})
	return result, levels, changed
}

func (e *edit) pandas(stored []byte) []byte {
	stored, levels, _ := e.pandasLabels(stored)
	stored = editItems(stored, "index_columns", func(items [][]byte) [][]byte {
		// An index that is a range must have the length of the table. Readers ignore one that has
		// another length, so that one must not become valid.
		for i, item := range items {
			var r struct{ Start, Stop, Step int64 }
			if stringMember(item, "kind") == "range" && json.Unmarshal(item, &r) == nil &&
				math.Ceil(float64(r.Stop-r.Start)/float64(r.Step)) == float64(e.sourceRows) {
				items[i] = setMember(item, "stop", strconv.FormatInt(r.Start+e.rows*r.Step, 10))
			}
		}
		return items
	})
	return e.editFields(stored, "columns", "field_name", func(c change, old []byte) []byte {
		name := appendQuoted(nil, c.name)
		label := member(old, "name")
		if label == nil {
			if label = name; levels > 1 {
				label = appendQuoted(nil, "("+string(name)+strings.Repeat(", ''", levels-1)+")")
			}
		}
		return fmt.Appendf(nil, `{"name":%s,"field_name":%s,"pandas_type":%q,"numpy_type":%q,"metadata":null}`,
			label, name, typeNames[c.typ].pandas, typeNames[c.typ].numpy)
	})
}

// applyPandasTypes marks the categorical columns. fastparquet stores no Arrow schema that has them.
func applyPandasTypes(stored []byte, fields []*node, converters []converter) {
	categorical := map[string]bool{}
	editItems(stored, "columns", func(items [][]byte) [][]byte {
		for _, item := range items {
			categorical[stringMember(item, "field_name")] = stringMember(item, "pandas_type") == "categorical"
		}
		return nil
	})
	for _, n := range fields {
		if categorical[n.name] {
			converters[n.firstLeaf].categorical = true
		}
	}
}

func (e *edit) spark(stored []byte) []byte {
	return e.editFields(stored, "fields", "name", func(c change, _ []byte) []byte {
		return fmt.Appendf(nil, `{"name":%s,"type":%q,"nullable":true,"metadata":{}}`, appendQuoted(nil, c.name), typeNames[c.typ].spark)
	})
}

var avroName = regexp.MustCompile(`^[A-Za-z_][A-Za-z0-9_]*$`)

// avro removes the schema if Avro does not allow a new name. Readers then use that of Parquet.
func (e *edit) avro(stored []byte) []byte {
	if slices.ContainsFunc(e.changes, func(c change) bool { return !avroName.MatchString(c.name) }) {
		return nil
	}
	return e.editFields(stored, "fields", "name", func(c change, _ []byte) []byte {
		return fmt.Appendf(nil, `{"name":%q,"type":["null",%s],"default":null}`, c.name, typeNames[c.typ].avro)
	})
}

func (e *edit) huggingFace(stored []byte) []byte {
	info := member(stored, "info")
	features := member(info, "features")
	if features == nil {
		return stored
	}
	for _, c := range e.changes {
		features = setMember(features, c.name, fmt.Sprintf(`{"dtype":%q,"_type":"Value"}`, typeNames[c.typ].arrow))
	}
	return setMember(stored, "info", string(setMember(info, "features", string(features))))
}

// geo removes the metadata of GeoParquet if a text replaces a geometry. The extent and the types of
// the geometries in one part are not those of all parts, and readers filter by them.
func (e *edit) geo(stored []byte) []byte {
	columns := geoColumns(stored)
	if slices.ContainsFunc(e.changes, func(c change) bool { return columns[c.name].Encoding != "" }) {
		return nil
	}
	var all map[string]map[string]json.RawMessage
	if !e.merged || json.Unmarshal(member(stored, "columns"), &all) != nil {
		return stored
	}
	for _, column := range all {
		if delete(column, "bbox"); column["geometry_types"] != nil {
			column["geometry_types"] = json.RawMessage("[]") // They are not known.
		}
	}
	edited, _ := json.Marshal(all) // It was decoded from JSON.
	return setMember(stored, "columns", string(edited))
}

func geoColumns(stored []byte) map[string]struct{ Encoding string } {
	var geo struct {
		Columns map[string]struct{ Encoding string }
	}
	if len(stored) > storedSchemaMax || json.Unmarshal(stored, &geo) != nil {
		return nil
	}
	return geo.Columns
}

// applyGeoTypes marks the binary columns that GeoParquet declares as geometries.
func applyGeoTypes(stored []byte, fields []*node, converters []converter) {
	columns := geoColumns(stored)
	for _, n := range fields {
		if columns[n.name].Encoding == "WKB" && n.isBytes() {
			converters[n.firstLeaf].kind = logicalGeometry
		}
	}
}

// editFields describes each changed column in the array under key. The items of the array have
// their name under nameKey, or else under "name". describe gets the old item, or nil.
func (e *edit) editFields(stored []byte, key, nameKey string, describe func(c change, old []byte) []byte) []byte {
	return editItems(stored, key, func(items [][]byte) [][]byte {
		positions := make(map[string]int, len(items))
		for i, item := range slices.Backward(items) {
			if member(item, nameKey) != nil {
				positions[stringMember(item, nameKey)] = i
			} else {
				positions[stringMember(item, "name")] = i
			}
		}
		for _, c := range e.changes {
			if at, ok := positions[c.name]; ok {
				items[at] = describe(c, items[at])
			} else {
				items = append(items, describe(c, nil))
			}
		}
		return items
	})
}

// editItems changes the array under a key of a JSON object, if there is one.
func editItems(object []byte, key string, f func(items [][]byte) [][]byte) []byte {
	d := json.NewDecoder(bytes.NewReader(member(object, key)))
	if token, err := d.Token(); err != nil || token != json.Delim('[') {
		return object
	}
	var items [][]byte
	for d.More() {
		var item json.RawMessage
		if d.Decode(&item) != nil || len(items) > storedSchemaMax/64 {
			return object
		}
		items = append(items, item)
	}
	return setMember(object, key, "["+string(bytes.Join(f(items), []byte(", ")))+"]")
}

// findMember returns the range of the value under a key of a JSON object. If the key is absent,
// the range is empty and at the closing brace. ok is false if object is no JSON object.
func findMember(object []byte, key string) (start, end int, ok bool) {
	d := json.NewDecoder(bytes.NewReader(object))
	if token, err := d.Token(); err != nil || token != json.Delim('{') || len(object) > storedSchemaMax {
		return 0, 0, false
	}
	for d.More() {
		name, err := d.Token()
		var v json.RawMessage
		if err != nil || d.Decode(&v) != nil {
			return 0, 0, false
		}
		if end = int(d.InputOffset()); name == key {
			return end - len(v), end, true
		}
	}
	if _, err := d.Token(); err != nil {
		return 0, 0, false
	}
	end = int(d.InputOffset()) - 1
	return end, end, true
}

// member returns the value under a key of a JSON object, or nil.
func member(object []byte, key string) []byte {
	if start, end, _ := findMember(object, key); start < end {
		return object[start:end]
	}
	return nil
}

func stringMember(object []byte, key string) (s string) {
	_ = json.Unmarshal(member(object, key), &s) // Anything but a string gives "".
	return s
}

// setMember returns a JSON object with a new value under a key. All its other bytes stay.
func setMember(object []byte, key, v string) []byte {
	start, end, ok := findMember(object, key)
	if !ok {
		return object
	}
	out := slices.Clone(object[:start])
	if start == end {
		out = append(appendQuoted(separate(bytes.TrimSpace(out)), key), ':')
	}
	return append(append(out, v...), object[end:]...)
}
