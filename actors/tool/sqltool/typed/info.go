package typed

// Type is the type of a column.
type Type string

// The types of columns. Dates are texts in SQL, so they sort correctly and work with its functions.
const (
	Integer   Type = "integer"
	Number    Type = "number"
	Date      Type = "date"      // 2025-03-04; a month, a quarter or a year is its first day
	Timestamp Type = "timestamp" // 2025-03-04 13:05:00, as written, without the time zone
	Text      Type = "text"
)

// Percent is the Unit of a column in which 12 stands for 12%.
const Percent = "%"

// The values of ColumnInfo.Precision.
const (
	Month   = "month"
	Quarter = "quarter"
	Year    = "year"
)

// ColumnInfo describes a column.
type ColumnInfo struct {
	Name string `json:"name"`
	Type Type   `json:"type"`

	// Unit is Percent, or the currency of the cells: a symbol like $, € or ¥, or a code like
	// CHF. It is empty if the cells have none, or different ones.
	Unit     string `json:"unit,omitempty"`
	Decimals int    `json:"decimals,omitempty"` // the most that a number has

	// Precision is Month, Quarter or Year for dates without a day, like 2025-03.
	Precision string   `json:"precision,omitempty"`
	Periods   *Periods `json:"periods,omitempty"` // of a date or a timestamp

	Missing    int          `json:"missing"` // NULL values, including unreadable cells
	Distinct   int          `json:"distinct"`
	Min        any          `json:"min,omitempty"` // a number or a date; not for text
	Max        any          `json:"max,omitempty"`
	Frequent   []ValueCount `json:"frequent,omitempty"`    // the most frequent first; long texts are cut
	MeanLength float64      `json:"mean_length,omitempty"` // of a text, in characters
}

// Periods names the columns that are derived from a date. They hold texts. A period that is
// shorter than the Precision of the date has no column.
type Periods struct {
	Year    string `json:"year"`              // 2025
	Quarter string `json:"quarter,omitempty"` // 2025-Q3
	Month   string `json:"month,omitempty"`   // 2025-07
	Week    string `json:"week,omitempty"`    // 2025-W27, as in ISO 8601
}

// ValueCount is a value and the number of its rows.
type ValueCount struct {
	Value any `json:"value"`
	Count int `json:"count"`
}

// Note is a guess or a finding about a table.
type Note struct {
	Code     string   `json:"code"`
	Column   string   `json:"column,omitempty"`
	Count    int      `json:"count,omitempty"`
	Examples []string `json:"examples,omitempty"` // cells as written
	Assumed  string   `json:"assumed,omitempty"`
	Text     string   `json:"text"` // the whole note as an English sentence
}

// The values of Note.Code.
const (
	// NoteFile is a guess of the reader, like the character set or the header row.
	// It has only Text.
	NoteFile = "file"
	// NoteAmbiguousDates: Count dates of Column can be read in two ways.
	// Assumed is dmy, mdy or ymd.
	NoteAmbiguousDates = "ambiguous_dates"
	// NoteAmbiguousNumbers: Count numbers like 1,234 can be read in two ways. Assumed is the
	// decimal separator, "." or ",".
	NoteAmbiguousNumbers = "ambiguous_numbers"
	// NoteUnreadable: Count cells do not have the type of Column, and are NULL.
	// Assumed is the type.
	NoteUnreadable = "unreadable_cells"
	// NoteMixedUnits: Column has Count different currencies or units, which are the Examples.
	NoteMixedUnits = "mixed_currencies"
	// NoteTotals: Count rows of totals are left out. Examples are their labels, if they have any.
	NoteTotals = "total_rows"
	// NoteKeptTotals: Count rows have a label like that of totals, but are kept as data.
	// Examples are the labels.
	NoteKeptTotals = "kept_total_rows"
	// NoteMixedTypes: Column is a text, although most cells have the type Assumed, number or date.
	// Count cells do not have it.
	NoteMixedTypes = "mixed_types"
	// NoteRepeatedHeaders: Count rows that repeat the header are left out.
	NoteRepeatedHeaders = "repeated_headers"
	// NoteUnits: the first row has no values, but at most units, and is left out.
	NoteUnits = "units_row"
	// NoteFooters: Count remarks below the table, like "Source: ERP", are left out.
	NoteFooters = "footer_rows"
	// NoteSerialDates: Count numbers like 45720 in Column are read as dates of Excel.
	NoteSerialDates = "serial_dates"
	// NoteDuplicates: Count rows are equal to an earlier row. They are kept.
	NoteDuplicates = "duplicate_rows"
)
