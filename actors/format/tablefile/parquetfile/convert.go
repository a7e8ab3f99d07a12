package parquetfile

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"math"
	"math/big"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/google/uuid"
	"github.com/x448/float16"
)

// converter turns the stored values of a leaf into the text that a person means.
type converter struct {
	logicalType
	physical    int
	zone        *time.Location // in which timestamps are shown; nil: UTC
	categorical bool           // the dictionary of a chunk is the list of its categories, in their order
	frequency   string         // of a period of pandas
}

const (
	secondsPerDay  = 24 * 60 * 60
	julianDayEpoch = 2440588 // 1970-01-01
)

// appendText appends a value, which is given in the plain encoding. isJSON reports that the text is
// a JSON value as it is, and needs no quotes.
func (c *converter) appendText(out, v []byte) (result []byte, isJSON bool) {
	switch c.kind {
	case logicalString, logicalEnum, logicalJSON:
		if utf8.Valid(v) {
			return append(out, v...), c.kind == logicalJSON && json.Valid(v)
		}
	case logicalDecimal:
		if c.physical < typeByteArray {
			return appendDecimal(out, big.NewInt(signed(v)), c.scale), true
		}
		return appendDecimal(out, bigEndianSigned(v), c.scale), true
	case logicalInt128:
		if len(v) == 16 {
			bigEndian := append(slices.Clone(v), 0) // The last byte extends the sign.
			if !c.unsigned && v[15] >= 0x80 {
				bigEndian[16] = 0xff
			}
			slices.Reverse(bigEndian)
			return bigEndianSigned(bigEndian).Append(out, 10), true
		}
	case logicalDate:
		return appendTime(out, time.Unix(signed(v)*secondsPerDay, 0).UTC(), time.DateOnly), false
	case logicalTime:
		return c.appendTimeOfDay(out, signed(v)), false
	case logicalTimestamp:
		return c.appendTimestamp(out, time.Unix(splitSeconds(signed(v), c.unit))), false
	case logicalDuration:
		return appendDuration(out, signed(v), c.unit), false
	case logicalPeriod:
		if period := periods[c.frequency]; period != nil {
			return append(out, period(signed(v))...), false
		}
	case logicalInterval:
		millis := littleEndian(v[8:])
		return appendISODuration(out, littleEndian(v[:4]), littleEndian(v[4:8]), millis/1000, millis%1000*1e6), false
	case logicalUUID:
		return append(out, uuid.UUID(v).String()...), false
	case logicalFloat16:
		return appendFloat(out, shortestFloat16(float16.Frombits(uint16(littleEndian(v)))), 64)
	case logicalBSON:
		if result, ok := appendBSON(out, v); ok {
			return result, true
		}
	case logicalGeometry, logicalGeography:
		if result, ok := appendGeometry(out, v); ok {
			return result, false
		}
	}
	return c.appendPhysical(out, v)
}

func (c *converter) appendPhysical(out, v []byte) (result []byte, isJSON bool) {
	switch c.physical {
	case typeBoolean:
		return strconv.AppendBool(out, v[0] != 0), true
	case typeInt32, typeInt64:
		if c.unsigned {
			return strconv.AppendUint(out, littleEndian(v), 10), true
		}
		return strconv.AppendInt(out, signed(v), 10), true
	case typeInt96:
		// Spark lets the microseconds overflow in far years. The same overflow here restores them.
		nanos := signed(v[:8])
		micros := (signed(v[8:])-julianDayEpoch)*secondsPerDay*1e6 + nanos/1e3
		return c.appendTimestamp(out, time.UnixMicro(micros).Add(time.Duration(nanos%1e3))), false
	case typeFloat:
		return appendFloat(out, float64(math.Float32frombits(uint32(littleEndian(v)))), 32)
	case typeDouble:
		return appendFloat(out, math.Float64frombits(littleEndian(v)), 64)
	}
	return appendBinary(out, v), false
}

// appendBinary appends bytes as they are if they are a text, because some writers do not mark texts
// as such. Other bytes become Base64.
func appendBinary(out, v []byte) []byte {
	if utf8.Valid(v) && !slices.ContainsFunc(v, func(c byte) bool { return c < ' ' && c != '\t' && c != '\n' && c != '\r' }) {
		return append(out, v...)
	}
	return base64.StdEncoding.AppendEncode(out, v)
}

func appendFloat(out []byte, f float64, bits int) (result []byte, isJSON bool) {
	switch size := math.Abs(f); {
	case math.IsNaN(f):
		return append(out, "NaN"...), false
	case math.IsInf(f, 1):
		return append(out, "Infinity"...), false
	case math.IsInf(f, -1):
		return append(out, "-Infinity"...), false
	case size >= 1e21 || size != 0 && size < 1e-20:
		return strconv.AppendFloat(out, f, 'e', -1, bits), true
	}
	return strconv.AppendFloat(out, f, 'f', -1, bits), true
}

// shortestFloat16 returns the number with the fewest digits that is stored as h: 0.1 and not
// 0.0999755859375. Integers stay exact.
func shortestFloat16(h float16.Float16) float64 {
	exact := float64(h.Float32())
	for digits := 1; digits <= 5 && exact != math.Trunc(exact); digits++ {
		short, err := strconv.ParseFloat(strconv.FormatFloat(exact, 'g', digits, 64), 64)
		if err == nil && float16.Fromfloat32(float32(short)) == h {
			return short
		}
	}
	return exact
}

func bigEndianSigned(v []byte) *big.Int {
	n := new(big.Int).SetBytes(v)
	if len(v) > 0 && v[0] >= 0x80 {
		n.Sub(n, new(big.Int).Lsh(big.NewInt(1), uint(8*len(v))))
	}
	return n
}

// appendDecimal appends n / 10^scale with all its digits.
func appendDecimal(out []byte, n *big.Int, scale int64) []byte {
	digits, negative := strings.CutPrefix(n.String(), "-")
	if negative {
		out = append(out, '-')
	}
	if scale <= 0 {
		if n.Sign() != 0 {
			digits += strings.Repeat("0", int(-scale))
		}
		return append(out, digits...)
	}
	digits = strings.Repeat("0", max(0, int(scale)+1-len(digits))) + digits
	point := len(digits) - int(scale)
	return append(append(append(out, digits[:point]...), '.'), digits[point:]...)
}

// splitSeconds converts a count of units without overflow. Both results have the sign of n.
func splitSeconds(n int64, unit time.Duration) (seconds, nanos int64) {
	perSecond := int64(time.Second / unit)
	return n / perSecond, n % perSecond * int64(unit)
}

func appendTime(out []byte, t time.Time, layout string) []byte {
	if t.Year() > 9999 { // ISO 8601 gives such years a sign.
		out = append(out, '+')
	}
	return t.AppendFormat(out, layout)
}

func (c *converter) appendTimestamp(out []byte, t time.Time) []byte {
	if c.zone != nil {
		// ISO 8601 cannot show the offsets with seconds that zones had before standard time.
		if _, offset := t.In(c.zone).Zone(); offset%60 == 0 {
			return appendTime(out, t.In(c.zone), time.RFC3339Nano)
		}
	}
	out = appendTime(out, t.UTC(), time.RFC3339Nano)
	if !c.utc {
		return bytes.TrimSuffix(out, []byte("Z"))
	}
	return out
}

func (c *converter) appendTimeOfDay(out []byte, n int64) []byte {
	seconds, nanos := splitSeconds(n, c.unit)
	if n < 0 || seconds >= secondsPerDay { // fastparquet stores durations as times.
		return appendDuration(out, n, c.unit)
	}
	out = time.Unix(seconds, nanos).UTC().AppendFormat(out, "15:04:05.999999999")
	if c.utc {
		return append(out, 'Z')
	}
	return out
}

func appendDuration(out []byte, n int64, unit time.Duration) []byte {
	seconds, nanos := splitSeconds(n, unit)
	if n < 0 {
		out, seconds, nanos = append(out, '-'), -seconds, -nanos
	}
	return appendISODuration(out, 0, uint64(seconds)/secondsPerDay, uint64(seconds)%secondsPerDay, uint64(nanos))
}

// appendISODuration appends a duration of ISO 8601, such as P1Y2M3DT4H5M6.7S.
func appendISODuration(out []byte, months, days, seconds, nanos uint64) []byte {
	if months|days|seconds|nanos == 0 {
		return append(out, "PT0S"...)
	}
	part := func(n uint64, unit byte) {
		if n > 0 {
			out = append(strconv.AppendUint(out, n, 10), unit)
		}
	}
	out = append(out, 'P')
	part(months/12, 'Y')
	part(months%12, 'M')
	part(days, 'D')
	if seconds|nanos != 0 {
		out = append(out, 'T')
	}
	part(seconds/3600, 'H')
	part(seconds/60%60, 'M')
	if nanos > 0 {
		return append(bytes.TrimRight(fmt.Appendf(out, "%d.%09d", seconds%60, nanos), "0"), 'S')
	}
	part(seconds%60, 'S')
	return out
}

// periods shows the periods of pandas by their frequency. They are counted from the start of 1970.
var periods = map[string]func(n int64) string{
	"Y-DEC": yearPeriod,
	"A-DEC": yearPeriod,
	"Q-DEC": func(n int64) string { return fmt.Sprintf("%s-Q%d", yearPeriod(n>>2), n&3+1) },
	"M": func(n int64) string {
		return time.Date(1970, time.Month(n+1), 1, 0, 0, 0, 0, time.UTC).Format("2006-01")
	},
	"D": func(n int64) string { return time.Unix(n*secondsPerDay, 0).UTC().Format(time.DateOnly) },
}

func yearPeriod(n int64) string { return fmt.Sprintf("%04d", 1970+n) }

// appendJSON appends a value as JSON.
func (c *converter) appendJSON(out, v []byte) []byte {
	result, isJSON := c.appendText(out, v)
	if isJSON {
		return result
	}
	return quoteFrom(result, len(out))
}

func appendQuoted[T string | []byte](out []byte, s T) []byte {
	return quoteFrom(append(out, s...), len(out))
}

// quoteFrom turns the end of out into a JSON string. It escapes only what JSON requires.
func quoteFrom(out []byte, start int) []byte {
	if utf8.Valid(out[start:]) && !slices.ContainsFunc(out[start:], func(c byte) bool { return c < ' ' || c == '"' || c == '\\' }) {
		return append(slices.Insert(out, start, '"'), '"')
	}
	s := string(out[start:])
	out = append(out[:start], '"')
	for _, r := range s {
		switch at := strings.IndexRune("\"\\\n\r\t", r); {
		case at >= 0:
			out = append(out, '\\', `"\nrt`[at])
		case r < ' ':
			out = fmt.Appendf(out, `\u%04x`, r)
		default:
			out = utf8.AppendRune(out, r)
		}
	}
	return append(out, '"')
}

// separate appends a comma, unless out ends with the start of an object or an array.
func separate(out []byte) []byte {
	if last := out[len(out)-1]; last == '{' || last == '[' {
		return out
	}
	return append(out, ',')
}
