package jsonschema

import (
	"encoding/binary"
	"encoding/json"
	"math/big"
)

// twice finds two equal items of an array. The library's own search compares all with all where somebody chooses the texts well.
func (c *check) twice(array *value) (i, j int, found bool) {
	first := map[string]int{}
	for j, item := range array.subs {
		key := string(c.spell(nil, item))
		if i, found := first[key]; found {
			return i, j, true
		}
		first[key] = j
	}
	return 0, 0, false
}

// spell writes a value so that only equal ones are written alike: 1 and 1.0 are equal.
func (c *check) spell(b []byte, v *value) []byte {
	text := func(kind byte, s string) {
		c.spend(1 + len(s)/64)
		b = append(binary.AppendUvarint(append(b, kind), uint64(len(s))), s...)
	}
	switch x := v.v.(type) {
	case nil:
		text('0', "")
	case bool:
		text('b', map[bool]string{true: "t"}[x])
	case string:
		text('s', x)
	case json.Number:
		n, _ := new(big.Rat).SetString(string(x)) // numbers has seen it
		text('n', n.RatString())
	case []any:
		b = binary.AppendUvarint(append(b, '['), uint64(len(x)))
		for _, sub := range v.subs {
			b = c.spell(b, sub)
		}
	case map[string]any:
		b = binary.AppendUvarint(append(b, '{'), uint64(len(x)))
		for _, sub := range v.subs { // by name
			text('f', sub.name)
			b = c.spell(b, sub)
		}
	}
	return b
}
