package parse

import (
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"math/big"
	"regexp"
	"strings"
)

// sizeUnits are the names of units of bytes, in small letters. K, M, G and T are powers of 1000, with an i powers of 1024.
var sizeUnits = map[string]uint64{"b": 1,
	"k": 1e3, "m": 1e6, "g": 1e9, "t": 1e12, "kb": 1e3, "mb": 1e6, "gb": 1e9, "tb": 1e12,
	"ki": 1 << 10, "mi": 1 << 20, "gi": 1 << 30, "ti": 1 << 40, "kib": 1 << 10, "mib": 1 << 20, "gib": 1 << 30, "tib": 1 << 40}

var sizeForm = regexp.MustCompile(`^([0-9]{1,20}(?:\.[0-9]{1,20})?)([a-zA-Z]+)$`)

// Bytes is a number of bytes. In JSON it is a number; a person may write it as Size reads it, like "50GB".
type Bytes int

// UnmarshalJSON takes both forms.
func (n *Bytes) UnmarshalJSON(b []byte) error {
	if string(b) == "null" {
		return nil
	}
	var text string
	if json.Unmarshal(b, &text) != nil {
		v, whole := wholeNumber(string(b))
		if !whole {
			return errSize
		}
		*n = Bytes(v)
		return nil
	}
	v, err := Size(text)
	if err != nil {
		return err
	}
	*n = Bytes(min(v, math.MaxInt64))
	return nil
}

var errSize = errors.New("it is not a size: use 512MiB, 1.5GB or a number of bytes")

// Size reads a number of bytes, with a unit or without one: 512MiB, 512M, 50 GB, 1000. The error says what to write instead.
func Size(text string) (uint64, error) {
	text = withoutBlanks(text)
	m := sizeForm.FindStringSubmatch(text)
	if m == nil {
		n, err := Integer(text)
		if err != nil || n < 0 {
			return 0, errSize
		}
		return uint64(n), nil
	}
	unit, known := sizeUnits[strings.ToLower(m[2])]
	if !known {
		return 0, errSize
	}
	if thousands.MatchString(m[1]) && m[1][0] != '0' { // 1.500MB, which a program may write, too
		return 0, fmt.Errorf("the separator could mean thousands or decimals: use %s or %s", strings.ReplaceAll(m[1], ".", "")+m[2], strings.TrimRight(strings.TrimRight(m[1], "0"), ".")+m[2])
	}
	n, _ := new(big.Rat).SetString(m[1]) // the expression lets only numbers through
	n.Mul(n, new(big.Rat).SetInt(new(big.Int).SetUint64(unit)))
	bytes := new(big.Int).Quo(n.Num(), n.Denom())
	if !bytes.IsUint64() {
		return 0, errors.New("the size is too large")
	}
	return bytes.Uint64(), nil
}
