package parse

import (
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"
)

var (
	// momentForm is a date that begins with the year, a time of day and perhaps a zone. A blank before an offset was a + that a URL had not escaped.
	momentForm = regexp.MustCompile(`^([0-9]{4}[-/.][0-9]{1,2}[-/.][0-9]{1,2})(?:[Tt]|\s+)([0-9]{1,2}:[0-9]{2})(:[0-9]{2}(?:[.,][0-9]{1,9})?)?(?:\s*([Zz]|UTC|GMT)|\s*([+-])([0-9]{2}):?([0-9]{2})?| ([0-9]{2}):?([0-9]{2}))?$`)
	otherDate  = regexp.MustCompile(`^([0-9]{1,2})[./-]([0-9]{1,2})[./-]([0-9]{4})\b`)
	dateAlone  = regexp.MustCompile(`^[0-9]{4}[-/.][0-9]{1,2}[-/.][0-9]{1,2}$`)
	oneDigit   = regexp.MustCompile(`\b[0-9]\b`)
)

// momentLike is the example for whoever wrote no time at all.
const momentLike = "2026-01-31T12:00:00Z"

// Moment reads a point in time: as in RFC 3339, or as Python's str, isoformat and strftime write it. One without a zone is in UTC. The error says what
// to write instead.
func Moment(text string) (time.Time, error) {
	text = strings.TrimSpace(text)
	if m := momentForm.FindStringSubmatch(text); m != nil {
		seconds, zone := strings.Replace(m[3], ",", ".", 1), "Z"
		if seconds == "" {
			seconds = ":00"
		}
		switch {
		case m[5] != "":
			zone = m[5] + m[6] + ":" + (m[7] + "00")[:2]
		case m[8] != "":
			zone = "+" + m[8] + ":" + m[9]
		}
		if t, err := time.Parse(time.RFC3339, yearFirst(m[1])+"T"+twoDigits(m[2])+seconds+zone); err == nil {
			return t, nil
		}
	}
	return time.Time{}, errMoment(text)
}

// yearFirst writes 2026/1/5 as 2026-01-05.
func yearFirst(date string) string {
	return twoDigits(strings.NewReplacer("/", "-", ".", "-").Replace(date))
}

func twoDigits(text string) string { return oneDigit.ReplaceAllString(text, "0$0") }

// errMoment says what to write instead of a text that is no time, with the date in it where that is clear.
func errMoment(text string) error {
	use := func(example string) error { return fmt.Errorf("use a time like %q", example) }
	if dateAlone.MatchString(text) {
		if date, err := time.Parse(time.DateOnly, yearFirst(text)); err == nil {
			return use(date.Format(time.RFC3339))
		}
	}
	if m := otherDate.FindStringSubmatch(text); m != nil {
		a, _ := strconv.Atoi(m[1])
		b, _ := strconv.Atoi(m[2])
		one, other := fmt.Sprintf("%s-%02d-%02dT00:00:00Z", m[3], b, a), fmt.Sprintf("%s-%02d-%02dT00:00:00Z", m[3], a, b) // day first, month first
		_, errOne := time.Parse(time.RFC3339, one)
		_, errOther := time.Parse(time.RFC3339, other)
		switch {
		case errOne == nil && errOther == nil && a != b:
			return fmt.Errorf("day and month cannot be distinguished: use %q or %q", one, other)
		case errOne == nil:
			return use(one)
		case errOther == nil:
			return use(other)
		}
	}
	if sec, err := strconv.ParseInt(text, 10, 64); err == nil && sec >= 1e9 && sec < 1e10 {
		return use(time.Unix(sec, 0).UTC().Format(time.RFC3339))
	}
	if text == "" {
		return errors.New("it is empty: use a time like " + strconv.Quote(momentLike))
	}
	return use(momentLike)
}
