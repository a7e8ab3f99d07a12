package typed

import (
	"cmp"
	"fmt"
	"iter"
	"maps"
	"math"
	"slices"
	"strings"
	"time"
)

const examplesMax = 3

// column holds the cells of a column, and what they mean.
type column struct {
	dictionary
	cells  []uint32 // the code of each row
	counts []int32  // for each code, its rows that are not left out
	hint   nameHint

	// The format follows from the cells of this column alone, in survey.
	isNumber, isDate bool
	decimal          byte   // 0: no cell tells it
	order            string // empty: no cell tells it
	orderGuess       string // what the cells suggest if none tells the order
	mixed            bool   // Cells tell different separators or orders.

	// The rest is set by read.
	info   ColumnInfo
	values []float64 // for each code of a column that is no text: a number, Unix milliseconds or NaN
	notes  []Note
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
	c.isNumber, c.isDate, c.decimal, c.order, c.orderGuess, c.mixed = false, false, 0, "", "", false
	if !c.hint.code {
		c.isDate = c.surveyDates()
		c.isNumber = !c.isDate && c.surveyNumbers()
	}
}

// hopeless tells whether a survey can stop early.
func (c *column) hopeless(unreadable int) bool { return !enough(len(c.cells)-unreadable, unreadable) }

func (c *column) surveyNumbers() bool {
	var readable, unreadable, points, commas, formatted, codeRows, codes int
	for x := range c.present() {
		n, ok := parseNumeral(x.text)
		if ok && (n.isCode() || x.text[0] == '+' && len(x.text) > 10 && allDigits(x.text[1:])) {
			return false
		}
		point, comma := n.separators()
		if !ok || !point && !comma && !n.fits('.') {
			if looksLikeCode(x.text) {
				codes, codeRows = codes+1, codeRows+x.rows
			}
			if unreadable += x.rows; c.hopeless(unreadable) {
				return false
			}
			continue
		}
		readable += x.rows
		switch {
		case point && !comma:
			points += x.rows
		case comma && !point:
			commas += x.rows
		}
		if point || comma || n.unit != "" {
			formatted++
		}
	}
	// Whole numbers beside cells like C536379 are identifiers.
	if formatted == 0 && (c.hint.id && unreadable > 0 || codes > 1 && 200*codeRows >= readable) || !enough(readable, unreadable) {
		return false
	}
	if c.mixed = points > 0 && commas > 0; commas > points {
		c.decimal = ','
	} else if points > 0 {
		c.decimal = '.'
	}
	return true
}

func looksLikeCode(text string) bool {
	return strings.ContainsFunc(text, isDigit) && strings.ContainsFunc(text, isLetter) &&
		!strings.ContainsFunc(text, func(r rune) bool { return !isDigit(r) && !isLetter(r) && r != '-' && r != '_' })
}

var orders = []string{mdy, dmy, ymd}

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
	var readable, unreadable, serials, compact, open int
	valid, firsts := map[string]int{}, map[string]int{} // rows without an order of their own, by order
	dotted := false
	for x := range c.present() {
		d, serial, ok := c.date(x.text)
		fits := false
		for _, order := range orders {
			if !ok || fits && d.order != "" {
				break
			}
			t, isValid := d.time(order)
			if fits = fits || isValid; isValid && d.order == "" {
				if valid[order] += x.rows; t.Day() == 1 {
					firsts[order] += x.rows
				}
			}
		}
		if !fits {
			if unreadable += x.rows; c.hopeless(unreadable) {
				return false
			}
			continue
		}
		switch readable += x.rows; {
		case serial:
			serials += x.rows
		case d.order == "":
			open, dotted = open+x.rows, dotted || d.dotted
		case allDigits(x.text):
			compact += x.rows
		}
	}
	// Without a hint, 45000 and 20250304 are more often numbers.
	if !enough(readable, unreadable) || !c.hint.date && 2*serials > readable ||
		!c.hint.period && compact == readable && (unreadable > 0 || c.hint.id) {
		return false
	}
	if open > 0 {
		c.chooseOrder(open, valid, firsts, dotted)
	}
	return true
}

// chooseOrder uses, for each order, the number of valid rows and of those on the first of a month.
func (c *column) chooseOrder(rows int, valid, firsts map[string]int, dotted bool) {
	most := max(valid[dmy], valid[mdy])
	c.mixed = max(most, valid[ymd]) < rows
	switch {
	case valid[ymd] > most:
		c.order = ymd
	case valid[ymd] == most && c.hint.chinese:
		c.orderGuess = ymd
	case valid[dmy] > valid[mdy]:
		c.order = dmy
	case valid[mdy] > valid[dmy]:
		c.order = mdy
	case dotted, firsts[dmy] == rows && firsts[mdy] < rows:
		c.orderGuess = dmy
	case firsts[mdy] == rows && firsts[dmy] < rows:
		c.orderGuess = mdy
	}
}

// read computes the values. The conventions decide what the cells of the column leave open.
func (c *column) read(v conventions) {
	c.info, c.values, c.notes = ColumnInfo{Name: c.info.Name, Type: Text}, nil, nil
	if !c.isNumber && !c.isDate {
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
	decimal := cmp.Or(v.givenDecimal, c.decimal, v.decimal)
	ambiguous := Note{Code: NoteAmbiguousNumbers, Assumed: string(decimal)}
	units := map[string]bool{}
	c.info.Type = Integer
	for x := range c.present() {
		n, ok := parseNumeral(x.text)
		if !ok {
			continue
		}
		point, comma := n.separators()
		stored := v.storedNumbers && c.decimal != ',' && isDecimal(n.digits)
		preferred := decimal
		if stored {
			preferred = '.'
		}
		value, places, ok := n.value(preferred)
		if !ok {
			continue
		}
		if point && comma && !stored && v.givenDecimal == 0 && (c.decimal == 0 || c.mixed) {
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
	order := cmp.Or(v.givenOrder, c.order, c.orderGuess, v.order)
	ambiguous, serials := Note{Code: NoteAmbiguousDates, Assumed: order}, Note{Code: NoteSerialDates}
	precisions := map[string]bool{}
	c.info.Type = Date
	for x := range c.present() {
		d, serial, ok := c.date(x.text)
		if !ok {
			continue
		}
		t, ok := d.time(order)
		if d.order == "" && v.givenOrder == "" && (c.order == "" || c.mixed) {
			var differs bool
			if t, ok, differs = withOtherOrders(d, order); differs {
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

// withOtherOrders returns the date in the preferred order, or else in another one. differs tells
// that another order gives another date.
func withOtherOrders(d writtenDate, preferred string) (t time.Time, ok, differs bool) {
	for _, order := range []string{preferred, dmy, mdy} {
		if other, valid := d.time(order); valid && !ok {
			t, ok = other, true
		} else if valid && !other.Equal(t) {
			differs = true
		}
	}
	return t, ok, differs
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
