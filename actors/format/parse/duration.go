package parse

import (
	"errors"
	"math"
	"math/big"
	"regexp"
	"strings"
	"time"
	"unicode"
)

// Lengths of the units that time has no names for.
const (
	day  = 24 * time.Hour
	week = 7 * day
)

// durationUnits are the names of units, in small letters.
var durationUnits = map[string]time.Duration{
	"ns": time.Nanosecond, "nanosecond": time.Nanosecond, "nanoseconds": time.Nanosecond,
	"us": time.Microsecond, "µs": time.Microsecond, "μs": time.Microsecond, "microsecond": time.Microsecond, "microseconds": time.Microsecond,
	"ms": time.Millisecond, "msec": time.Millisecond, "millisecond": time.Millisecond, "milliseconds": time.Millisecond,
	"s": time.Second, "sec": time.Second, "secs": time.Second, "second": time.Second, "seconds": time.Second,
	"m": time.Minute, "min": time.Minute, "mins": time.Minute, "minute": time.Minute, "minutes": time.Minute,
	"h": time.Hour, "hr": time.Hour, "hrs": time.Hour, "hour": time.Hour, "hours": time.Hour,
	"d": day, "day": day, "days": day,
	"w": week, "week": week, "weeks": week,
}

// smaller is the unit of a last number without one: 1h30 is 1h30m.
var smaller = map[time.Duration]time.Duration{week: day, day: time.Hour, time.Hour: time.Minute, time.Minute: time.Second}

var (
	durationPart  = regexp.MustCompile(`^([0-9]{1,20}(?:\.[0-9]{0,20})?|\.[0-9]{1,20})(\pL*)`)
	calendarUnits = regexp.MustCompile(`(?i)^[0-9.]+(mo|mon|months?|y|yr|yrs|years?)$`)
)

var errDuration = errors.New("use a duration like 90s, 1h30m or 7d")

// Duration reads a length of time: numbers with units from ns to weeks, as in 90s, 30 s, 1h30, 2 hours or 7d. A number alone has no meaning but
// for 0. The error says what to write instead.
func Duration(text string) (time.Duration, error) {
	if d, err := time.ParseDuration(text); err == nil {
		return d, nil
	}
	rest := withoutBlanks(text)
	minus := strings.HasPrefix(rest, "-")
	rest = strings.TrimPrefix(rest, "-")
	if calendarUnits.MatchString(rest) {
		return 0, errors.New("months and years have no fixed length: use days, like 30d")
	}
	total, last := new(big.Rat), time.Duration(0)
	for first := true; first || rest != ""; first = false {
		m := durationPart.FindStringSubmatch(rest)
		if m == nil {
			return 0, errDuration
		}
		rest = rest[len(m[0]):]
		unit, known := durationUnits[strings.ToLower(m[2])]
		switch {
		case m[2] == "M":
			return 0, errors.New("M could mean minutes or months: use a duration like 5m or 150d")
		case m[2] == "" && rest == "" && smaller[last] > 0:
			unit = smaller[last]
		case m[2] == "" && first && rest == "":
			return 0, errors.New("the unit is missing: use " + m[1] + "s for seconds")
		case !known:
			return 0, errDuration
		}
		n, _ := new(big.Rat).SetString(m[1]) // the expression lets only numbers through
		total.Add(total, n.Mul(n, new(big.Rat).SetInt64(int64(unit))))
		last = unit
	}
	ns := new(big.Int).Quo(total.Num(), total.Denom())
	if !ns.IsInt64() || ns.Int64() == math.MaxInt64 {
		return 0, errors.New("it is too long: use at most 106751d")
	}
	if minus {
		return -time.Duration(ns.Int64()), nil
	}
	return time.Duration(ns.Int64()), nil
}

// withoutBlanks takes out all blanks, those that do not break a line too.
func withoutBlanks(text string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsSpace(r) {
			return -1
		}
		return r
	}, text)
}
