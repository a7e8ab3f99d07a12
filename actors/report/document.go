package report

// Document is a complete report. Its JSON is stored with the task, and is the format json.
type Document struct {
	Title       string      `json:"title"`
	Request     string      `json:"request"`
	Language    string      `json:"language"` // like en or zh
	Sources     []Source    `json:"sources"`
	Figures     []Figure    `json:"figures,omitempty"` // the few key figures above the summary
	Summary     []Paragraph `json:"summary"`
	Sections    []Section   `json:"sections"`
	Assumptions []Paragraph `json:"assumptions,omitempty"`
	Notes       []Paragraph `json:"notes,omitempty"` // on the data, and on text that was repaired or removed
	Facts       []Fact      `json:"facts"`
	Model       string      `json:"model,omitempty"` // empty if no text of a model is in the report
	Parts       []Part      `json:"parts,omitempty"` // the reports for the values of the column "by"
}

// Source describes a table that the report has read.
type Source struct {
	Table  string `json:"table"` // its name in the queries
	Name   string `json:"name"`  // of the file
	SHA256 string `json:"sha256"`
}

// Fact is a query with its result. Every number of the report is a value of a fact.
type Fact struct {
	ID      string   `json:"id"` // letters and digits, like F3
	Title   string   `json:"title"`
	Query   string   `json:"query"`
	Columns []string `json:"columns"`
	Rows    [][]any  `json:"rows"` // numbers, texts and null
}

// Paragraph is a text whose numbers name their facts.
type Paragraph []Span

// Span is a piece of text. If it shows a value of a fact, Value says which.
type Span struct {
	Text  string `json:"text"`
	Value *Value `json:"value,omitempty"`
}

// Value is the position of a value among the facts. Row and Column count from 0.
type Value struct {
	Fact   string `json:"fact"`
	Row    int    `json:"row"`
	Column int    `json:"column"`
}

// Figure is a key figure.
type Figure struct {
	Label  string `json:"label"`
	Number Span   `json:"number"`
}

// Section is one topic. Its parts are shown in the order of the fields.
type Section struct {
	Heading    string      `json:"heading"`
	Paragraphs []Paragraph `json:"paragraphs,omitempty"`
	Chart      *Chart      `json:"chart,omitempty"`
	Table      *Table      `json:"table,omitempty"`
	Quotes     []Quote     `json:"quotes,omitempty"`
}

// Table shows values of one fact.
type Table struct {
	Fact    string     `json:"fact"`
	Header  []string   `json:"header"`
	Numeric []bool     `json:"numeric"` // for each column: it is aligned to the right
	Rows    [][]string `json:"rows"`
}

// Kinds of charts.
const (
	Columns = "columns" // vertical bars, for a few periods
	Line    = "line"    // for many periods
	Bars    = "bars"    // horizontal bars, for a ranking
)

// Chart shows one series of values of one fact.
type Chart struct {
	Kind   string  `json:"kind"`
	Title  string  `json:"title"`
	Fact   string  `json:"fact"`
	Points []Point `json:"points"`
}

// Point is one value of a chart.
type Point struct {
	Label   string  `json:"label"`
	Value   float64 `json:"value"`
	Text    string  `json:"text"`              // Value as the reader sees it
	Partial bool    `json:"partial,omitempty"` // The period is incomplete.
}

// Quote is the unchanged text of a cell.
type Quote struct {
	Label string `json:"label"` // says where it is from, like "Delivery, row 17"
	Text  string `json:"text"`
}

// Part names the report for one value of the column "by". It is the answer of a subtask.
type Part struct {
	Value  string `json:"value"`
	TaskID string `json:"task_id"`
	Error  string `json:"error,omitempty"` // why there is no report
}
