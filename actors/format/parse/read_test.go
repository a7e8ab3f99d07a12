package parse

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/persistence/fault"
)

type order struct {
	ID       string            `json:"order_id"`
	Count    int               `json:"count"`
	Price    *float64          `json:"price"`
	Gift     bool              `json:"gift"`
	Due      *time.Time        `json:"due"`
	Tags     []string          `json:"tags"`
	Notes    map[string]string `json:"notes"`
	Free     json.RawMessage   `json:"free"`
	Lines    []line            `json:"lines"`
	Inner    map[string]line   `json:"inner"`
	internal int
}

type line struct {
	Of string `json:"of"`
}

var orders = Form{"an order", `{"order_id":"..."}`}

const notUTF8Said = "the text is not UTF-8 (convert the file from its character set, like windows-1252 in Western Europe or gb18030 in China: iconv -f windows-1252 -t utf-8 FILE)"

func TestRead(t *testing.T) {
	for _, in := range []string{
		`{"order_id":"a","count":1,"price":1.5,"gift":true,"due":"2026-01-31T12:00:00Z","tags":["A"],"notes":{"Of":"x"},"free":{"Order_ID":[{"OF":1}]},"lines":[{"of":"x"}]}`,
		"\n{ \"order_id\" : \"a \\\" } , \\\\\" , \"free\" : [ ] , \"lines\" : [ { } , { \"of\" : \"x\" } ] , \"inner\" : { \"Any\" : { \"of\" : \"\" } } }\r\n",
		`{"order_id":null,"lines":null,"due":null}`, `{"order\u005fid":"written with an escape"}`, `{}`,
	} {
		require.NoError(t, Read([]byte(in), new(order), orders), in)
	}
	for in, want := range map[string]string{
		`{"Order_ID":"a"}`:                            "Order_ID is not a valid field of an order (did you mean order_id?)",
		`{"order_id":"a","Order_Id":"b"}`:             "Order_Id is not a valid field of an order (did you mean order_id?)",
		`{"lines":[{"of":"x"},{"Of":"x"}]}`:           "lines[1].Of is not a valid field of an order (did you mean lines[1].of?)",
		`{"inner":{"Any":{"OF":"x"}}}`:                "inner.Any.OF is not a valid field of an order (did you mean inner.Any.of?)",
		`{"cuont":1}`:                                 "cuont is not a valid field of an order (did you mean count?)",
		`{"internal":1}`:                              "internal is not a valid field of an order (check its spelling; /openapi.json lists the fields)",
		`{"order_id":5}`:                              `order_id is 5: use text in quotes, "5"`,
		`{"order_id":{"a":1}}`:                        "order_id is an object: use text in quotes",
		`{"count":"5"}`:                               `count is "5": use a whole number, without the quotes`,
		`{"count":1.5}`:                               "count is 1.5: use a whole number",
		`{"price":"cheap"}`:                           `price is "cheap": use a number`,
		`{"gift":"yes"}`:                              `gift is "yes": use true or false`,
		`{"gift":"true"}`:                             `gift is "true": use true or false, without the quotes`,
		`{"due":"2026-12-24"}`:                        `due is "2026-12-24": use a time like "2026-12-24T00:00:00Z"`,
		`{"due":"soon"}`:                              `due is "soon": use a time like "2026-01-31T12:00:00Z"`,
		`{"tags":"red"}`:                              `tags is "red": use a list, ["red"]`,
		`{"tags":["red",7]}`:                          `tags[1] is 7: use text in quotes, "7"`,
		`{"tags":{}}`:                                 "tags is an object: use a list, [ ]",
		`{"notes":{"row":5}}`:                         `notes.row is 5: use text in quotes, "5"`,
		`{"notes":"x"}`:                               `notes is "x": use an object, { }`,
		`{"lines":["x"]}`:                             `lines[0] is "x": use an object, { }`,
		`{“order_id”:"a"}`:                            "invalid JSON at byte 2: unexpected character '“' (use straight quotes: \")",
		`{'order_id':"a"}`:                            "invalid JSON at byte 2: unexpected character '\\'' (use double quotes: \")",
		`{"count":1, }`:                               "invalid JSON at byte 13: unexpected character '}' (remove the comma before it)",
		`{"price":NaN}`:                               "invalid JSON at byte 10: unexpected character 'N' (omit the field, or use null: JSON has no NaN, Infinity or None)",
		`{"gift":True}`:                               "invalid JSON at byte 9: unexpected character 'T' (use true and false in lower case)",
		"{\n\"count\":1,\r\n}":                        "invalid JSON in line 3: unexpected character '}' (remove the comma before it)",
		"{\"count\":1 // pieces\n}":                   "invalid JSON at byte 12: unexpected character '/' (remove the comment: JSON has no comments)",
		"```json\n{\"count\":1}\n```":                 "this is not JSON: an order must be a JSON object like {\"order_id\":\"...\"} (remove the lines with ```)",
		"# orders\n{\"count\":1}":                     "this is not JSON: an order must be a JSON object like {\"order_id\":\"...\"} (remove the comment: JSON has no comments)",
		"\xff\xfe\x00\x00{\x00\x00\x00}\x00\x00\x00":  "the text is UTF-32, not UTF-8 (convert the file: iconv -f utf-32 -t utf-8 FILE)",
		"{\"order_id\":\"\xb1\xe0\xba\xc5\"}":         "the text is not UTF-8 (convert the file from its character set, like windows-1252 in Western Europe or gb18030 in China: iconv -f CHARSET -t utf-8 FILE)",
		`{"order_id":"a"`:                             "the JSON ends unexpectedly",
		"{}\r{}":                                      "unexpected data after an order: put each on its own line (end each line with a line feed, not only with a carriage return)",
		`{} {}`:                                       "unexpected data after an order: put each on its own line",
		``:                                            `it is empty: an order is JSON like {"order_id":"..."}`,
		`id,count`:                                    `this is not JSON: an order must be a JSON object like {"order_id":"..."} (convert lines of text to prompts: jq -cR '{prompt: .}' FILE; a table with a column named prompt: python3 -c 'import csv,json,sys; f=open(sys.argv[1],encoding="utf-8-sig",newline=""); d=";" if ";" in f.readline() else ","; f.seek(0); [print(json.dumps(r)) for r in csv.DictReader(f,delimiter=d)]' FILE)`,
		`[{"order_id":"a"},`:                          `this is part of a list: an order must be a JSON object like {"order_id":"..."} on its own line (convert a file with one list: jq -c '.[]' FILE)`,
		"\xff\xfe{\x00\"\x00a\x00\"\x00}\x00":         "the text is UTF-16, not UTF-8 (convert the file: iconv -f utf-16 -t utf-8 FILE)",
		"\x00{\x00\"\x00a\x00\"\x00}\x00\r\x00":       "the text is UTF-16, not UTF-8 (convert the file: iconv -f utf-16 -t utf-8 FILE)",
		"{\x00\"\x00a\x00\"\x00}\x00":                 "the text is UTF-16, not UTF-8 (convert the file: iconv -f utf-16 -t utf-8 FILE)",
		"{\"order_id\":\"\xe9\"}":                     notUTF8Said,
		"{\"order_id\":\"\u00e9\u00e9\xe9\"}":         "the text is UTF-8 except for some bytes (save it as UTF-8 again, or remove these bytes: iconv -c -f utf-8 -t utf-8 FILE)",
		"\x1f\x8b\b\x00x":                             "this is not text, but compressed by gzip (unpack it first: gunzip -c FILE)",
		`{"due":"01/02/2024"}`:                        `due is "01/02/2024": day and month cannot be distinguished: use "2024-02-01T00:00:00Z" or "2024-01-02T00:00:00Z"`,
		`{"count":200.5,"due":"2026-12-24 10:00:00"}`: "count is 200.5: use a whole number",
		`{"of":"x"}`:                                  "of is not a valid field of an order (check its spelling; /openapi.json lists the fields)",
	} {
		err := Read([]byte(in), new(order), orders)
		require.Error(t, err, in)
		require.Equal(t, want, fault.Shown(err), in)
	}
}

// Values that programs and people write in other usual ways than encoding/json reads them.
func TestReadMends(t *testing.T) {
	due := time.Date(2026, 12, 18, 10, 0, 0, 0, time.UTC)
	for in, want := range map[string]order{
		`{"count":200.0}`:               {Count: 200},
		`{"count":2e2,"tags":["a"]}`:    {Count: 200, Tags: []string{"a"}},
		`{"due":"2026-12-18 10:00:00"}`: {Due: &due},
		`{"due":"2026-12-18T10:00:00+0000","free":{"count":1.0},"notes":{"due":"2026-12-18 10:00:00"}}`: {Due: &due, Free: json.RawMessage(`{"count":1.0}`), Notes: map[string]string{"due": "2026-12-18 10:00:00"}},
		"\ufeff{\"order_id\":\"a\"}": {ID: "a"},
	} {
		var got order
		require.NoError(t, Read([]byte(in), &got, orders), in)
		if got.Due != nil {
			require.True(t, due.Equal(*got.Due))
			got.Due = &due
		}
		require.Equal(t, want, got, in)
	}
}

func asJSON(t *testing.T, v any) string {
	t.Helper()
	b, err := json.Marshal(v)
	require.NoError(t, err)
	return string(b)
}

// Explain lets pass what the type does not know, and finds what it would take for a field of its own.
func TestExplain(t *testing.T) {
	require.NoError(t, Explain([]byte(`{"count":1,"color":"red"}`), order{}, "order"))
	require.EqualError(t, Explain([]byte(`{"color":"red","Count":1}`), order{}, "order"), "input.read order.Count: is not a valid field (did you mean order.count?)")
	require.EqualError(t, Explain([]byte(`{"count":true}`), order{}, "order"), "input.read order.count: is true: use a whole number")
}

func TestNearest(t *testing.T) {
	names := []string{"prompt", "priority", "task_id", "steps"}
	for word, want := range map[string]string{"promt": "prompt", "Prompt": "prompt", "TASK-ID": "task_id", "step": "steps", "x": "", "color": ""} {
		require.Equal(t, want, Nearest(word, names), word)
	}
}

// TestBrokenByADecoder: a decoder's error has another position than the text.
func TestBrokenByADecoder(t *testing.T) {
	whole := []byte("{}\r{}")
	require.Equal(t, "invalid JSON in line 2: unexpected character '{' (end each line with a line feed, not only with a carriage return)", fault.Shown(Broken(whole, json.Unmarshal(whole, new(any)))))
	const text = "[\n{\"a\": 1},\n{\"a\": 2},\n]"
	dec := json.NewDecoder(strings.NewReader(text))
	_, err := dec.Token()
	require.NoError(t, err)
	for err == nil {
		err = dec.Decode(new(json.RawMessage))
	}
	require.Equal(t, "invalid JSON in line 4: unexpected character ']' (remove the comma before it)", fault.Shown(Broken([]byte(text), err)))
}

// What encoding/json takes and is named as the type says is read; the walk over the names ends, whatever the bytes.
func FuzzRead(f *testing.F) {
	for _, s := range []string{`{"order_id":"a","lines":[{"of":"x"}]}`, `{"Order_ID":"\\\""}`, `[`, "\x00", `{"inner":{"a":{"of":1}}}`} {
		f.Add([]byte(s))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		var o order
		if err := Read(b, &o, orders); err != nil {
			require.Equal(t, fault.Invalid, fault.KindOf(err))
			require.NotEmpty(t, fault.Shown(err))
			return
		}
		require.True(t, json.Valid(b))
	})
}

func BenchmarkSpelt(b *testing.B) {
	text := []byte(`{"order_id":"0198a1f2-aaaa","tags":["a","b"],"notes":{"k":"v"},"lines":[{"of":"The quick brown fox jumps over the lazy dog"}]}`)
	b.ReportAllocs()
	for b.Loop() {
		var o order
		if err := Read(text, &o, orders); err != nil {
			b.Fatal(err)
		}
	}
}
