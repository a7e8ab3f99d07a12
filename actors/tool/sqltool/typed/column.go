package typed

import (
	"cmp"
	"fmt"
	"iter"
	"maps"
	"math"
	"slices"
	"strings"
)

const examplesMax = 3

// column holds the cells of a column, and what they mean.
type column struct {
	dictionary
	cells   []uint32 // the code of each row
	counts  []int32  // for each code, its rows that are not left out
	origins []origin // for each code
	hint    nameHint

	format

	// The rest is set by read.
	info   ColumnInfo
	values []float64 // for each code of a column that is no text: a number, Unix milliseconds or NaN
	notes  []Note
}

// format is what survey concludes from the cells of one column alone.
type format struct {
	isNumber, isDate bool
	mixedTypes       Note // of a text whose cells are mostly numbers or dates

	decimal      byte // 0: the cells do not tell it
	decimalGuess byte // what the cells suggest if they do not tell it
	doubtful     bool // Cells tell different separators, or very few tell one.

	order      string   // dmy or mdy; empty: the cells do not tell it
	orderGuess string   // what the cells suggest; it takes precedence over order
	rivals     []string // the orders that remain possible
}

// origin tells how the file stores a text. Different rows can store it in different ways.
type origin uint8

const (
	asText origin = 1 << iota
	asNumber
)

func (c *column) add(code uint32, isNumber bool) {
	for c.cells = append(c.cells, code); len(c.origins) <= int(code); {
		c.origins = append(c.origins, 0)
	}
	if isNumber {
		c.origins[code] |= asNumber
	} else {
		c.origins[code] |= asText
	}
}

// cell is a distinct text of a column.
type cell struct {
	code uint32
	text string // folded; empty if it is too long for a number or a date
	rows int
}

// present returns the cells that can hold a number or a date.
func (c *column) present() iter.Seq[cell] {
	return func(yield func(cell) bool) {
		for code := uint32(1); int(code) < c.size(); code++ {
			if c.counts[code] == 0 {
				continue
			}
			x := cell{code: code, rows: int(c.counts[code])}
			if text := c.text(code); len(text) <= shortMax {
				if x.text = fold(text); missingWords[x.text] || missingValues[x.text] {
					continue
				}
			}
			if !yield(x) {
				return
			}
		}
	}
}

// enough tells whether so many readable rows give a column their type.
func enough(readable, unreadable int) bool {
	return readable > 0 && (readable >= 4*unreadable || unreadable == 1 && readable >= 3)
}

// survey decides the type and the format of the column.
func (c *column) survey() {
	c.format = format{}
	if !c.hint.code {
		c.isDate = c.surveyDates()
		c.isNumber = !c.isDate && c.surveyNumbers()
	}
}

// nearlyAll tells whether a part is nine tenths of the whole.
func nearlyAll(part, whole int) bool { return 10*part >= 9*whole }

// hopeless tells whether a survey can stop early, because most rows cannot be readable.
func (c *column) hopeless(unreadable int) bool { return 2*unreadable >= len(c.cells) }

func (c *column) surveyNumbers() bool {
	var readable, formatted, codeRows, codes int
	var votes separatorVotes
	others, hasCode := Note{Code: NoteMixedTypes, Assumed: string(Number)}, false
	for x := range c.present() {
		n, ok := parseNumeral(x.text)
		if ok && (n.isCode() || x.text[0] == '+' && len(x.text) > 10 && allDigits(x.text[1:])) {
			ok, hasCode = false, true
		}
		point, comma := n.separators()
		if !ok || !point && !comma && !n.fits('.') {
			if looksLikeCode(x.text) {
				codes, codeRows = codes+1, codeRows+x.rows
			}
			if c.count(&others, x); c.hopeless(others.Count) {
				return false
			}
			continue
		}
		if readable += x.rows; c.origins[x.code] == asText {
			votes.add(n.digits, point, comma, x.rows)
		}
		if point || comma || n.unit != "" {
			formatted++
		}
	}
	// Whole numbers beside cells like 007 or C536379 are identifiers.
	if formatted == 0 && (hasCode || c.hint.id && others.Count > 0 || codes > 1 && 200*codeRows >= readable) {
		return false
	}
	if hasCode || !enough(readable, others.Count) {
		if readable > others.Count {
			c.mixedTypes = others
		}
		return false
	}
	c.decimal, c.decimalGuess, c.doubtful = votes.decide()
	return true
}

func looksLikeCode(text string) bool {
	return strings.ContainsFunc(text, isDigit) && strings.ContainsFunc(text, isLetter) &&
		!strings.ContainsFunc(text, func(r rune) bool { return !isDigit(r) && !isLetter(r) && r != '-' && r != '_' })
}

// date reads a cell. serial tells that it is a serial number of Excel.
func (c *column) date(text string) (d writtenDate, serial, ok bool) {
	if d, ok = parseDate(text, c.hint); ok && (c.hint.period || d.precision != Month || !isDecimal(text)) {
		return d, false, true
	}
	d, ok = parseSerial(text)
	return d, true, ok
}

func isDecimal(text string) bool { return allDigits(strings.Replace(text, ".", "", 1)) }

func (c *column) surveyDates() bool {
	var readable, serials, compact int
	var votes orderVotes
	others := Note{Code: NoteMixedTypes, Assumed: string(Date)}
	for x := range c.present() {
		d, serial, ok := c.date(x.text)
		if !ok || !votes.add(d, x.rows) {
			if c.count(&others, x); c.hopeless(others.Count) {
				return false
			}
			continue
		}
		switch readable += x.rows; {
		case serial:
			serials += x.rows
		case allDigits(x.text):
			compact += x.rows
		}
	}
	if !enough(readable, others.Count) {
		if readable-serials-compact > others.Count {
			c.mixedTypes = others
		}
		return false
	}
	// Without a hint, 45000 and 20250304 are more often numbers.
	if !c.hint.date && 2*serials > readable || !c.hint.period && compact == readable && (others.Count > 0 || c.hint.id) {
		return false
	}
	c.order, c.orderGuess, c.rivals = votes.decide(c.hint.chinese)
	return true
}

// read computes the values. The conventions decide what the cells of the column leave open.
func (c *column) read(v conventions) {
	c.info, c.values, c.notes = ColumnInfo{Name: c.info.Name, Type: Text}, nil, nil
	if !c.isNumber && !c.isDate {
		c.note(c.mixedTypes, "all values are read as text, because some are not of the type %s", c.mixedTypes.Assumed)
		return
	}
	c.values = slices.Repeat([]float64{math.NaN()}, c.size())
	if c.isDate {
		c.readDates(v)
	} else {
		c.readNumbers(v)
	}
	unreadable := Note{Code: NoteUnreadable, Assumed: string(c.info.Type)}
	for x := range c.present() {
		if math.IsNaN(c.values[x.code]) {
			c.count(&unreadable, x)
		}
	}
	c.note(unreadable, "values that are not of the type %s count as missing", c.info.Type)
}

func (c *column) readNumbers(v conventions) {
	decimal := cmp.Or(v.givenDecimal, c.decimal, v.decimal, c.decimalGuess, '.')
	ambiguous := Note{Code: NoteAmbiguousNumbers, Assumed: string(decimal)}
	units := map[string]bool{}
	c.info.Type = Integer
	for x := range c.present() {
		n, ok := parseNumeral(x.text)
		if !ok {
			continue
		}
		point, comma := n.separators()
		preferred, origin := decimal, c.origins[x.code]
		if origin&asNumber != 0 {
			preferred = '.'
		}
		value, places, ok := n.value(preferred)
		if !ok {
			continue
		}
		guessed := v.givenDecimal == 0 && (c.decimal == 0 || c.doubtful)
		if point && comma && origin&asText != 0 && (guessed || preferred != decimal) {
			c.count(&ambiguous, x)
		}
		c.values[x.code], c.info.Decimals = value, min(max(c.info.Decimals, places), digitsMax)
		if places > 0 || n.unit != "" || math.Abs(value) >= 1e15 {
			c.info.Type = Number
		}
		if n.unit != "" || value != 0 {
			units[n.unit] = true
		}
	}
	c.note(ambiguous, "numbers can be read in two ways, and %q is taken as the decimal separator", ambiguous.Assumed)
	if units[""] && units[Percent] {
		units["no unit"] = true
	}
	delete(units, "")
	switch names := slices.Sorted(maps.Keys(units)); {
	case len(names) > 1:
		c.note(Note{Code: NoteMixedUnits, Count: len(names), Examples: names}, "different currencies or units are not converted")
	case len(names) == 1 && (names[0] == Percent || currencies[strings.ToLower(names[0])] != ""):
		c.info.Unit = names[0]
	}
}

func (c *column) readDates(v conventions) {
	order := cmp.Or(v.givenOrder, c.orderGuess, c.order, v.order)
	ambiguous, serials := Note{Code: NoteAmbiguousDates, Assumed: order}, Note{Code: NoteSerialDates}
	precisions := map[string]bool{}
	c.info.Type = Date
	for x := range c.present() {
		d, serial, ok := c.date(x.text)
		if !ok {
			continue
		}
		t, ok := d.time(order)
		if d.order == "" && v.givenOrder == "" {
			var differs bool
			if t, ok, differs = withRivals(d, order, c.rivals); differs {
				c.count(&ambiguous, x)
			}
		}
		if !ok {
			continue
		}
		if c.values[x.code], precisions[d.precision] = float64(t.UnixMilli()), true; d.clock != 0 {
			c.info.Type = Timestamp
		}
		if serial {
			c.count(&serials, x)
		}
	}
	for _, precision := range []string{Year, Quarter, Month, ""} {
		if precisions[precision] {
			c.info.Precision = precision
		}
	}
	c.note(ambiguous, "dates can be read in two ways, and are read as %s",
		map[string]string{dmy: "day, month, year", mdy: "month, day, year", ymd: "year, month, day"}[order])
	c.note(serials, "numbers are read as dates of Excel")
}

// count adds a cell to a note.
func (c *column) count(n *Note, x cell) { n.add(c.text(x.code), x.rows) }

// note adds a note that has a count.
func (c *column) note(n Note, format string, args ...any) {
	n.Column = c.info.Name
	c.notes = appendNote(c.notes, n, fmt.Sprintf("In the column %q, ", n.Column)+fmt.Sprintf(format, args...))
}

func (n *Note) add(example string, count int) {
	if n.Count += count; example != "" && len(n.Examples) < examplesMax && !slices.Contains(n.Examples, shortened(example)) {
		n.Examples = append(n.Examples, shortened(example))
	}
}

// appendNote completes the text of a note with its count and examples. It drops a note whose count
// is 0.
func appendNote(notes []Note, n Note, sentence string) []Note {
	if n.Count == 0 {
		return notes
	}
	n.Text = fmt.Sprintf("%s (%d in all", sentence, n.Count)
	if len(n.Examples) > 0 {
		n.Text += `, such as "` + strings.Join(n.Examples, `", "`) + `"`
	}
	n.Text += ")."
	return append(notes, n)
}

// shortened cuts a text for a description, and returns a copy.
func shortened(text string) string {
	if cut := fmt.Sprintf("%.100s", text); len(cut) < len(text) {
		return cut + "…"
	}
	return strings.Clone(text)
}
