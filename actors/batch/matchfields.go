package batch

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/open-autoglm/autoglm/actors/batch/columns"
	"github.com/open-autoglm/autoglm/actors/format/tablefile"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// Match finds the counterpart of each row in a second table.
type Match struct {
	FileID       string   `json:"file_id,omitempty" required:"false" doc:"Id of the uploaded second table. A recipe may leave it out."`
	Columns      []string `json:"columns,omitempty" required:"false" doc:"Columns to compare. Default: those of both tables, except ids."`
	OtherColumns []string `json:"other_columns,omitempty" required:"false" doc:"Their names in the second table, if those differ."`
	Copy         []string `json:"copy,omitempty" required:"false" doc:"Columns of the second table that are added as match_NAME."`

	Sheet     string `json:"sheet,omitempty" required:"false" doc:"Sheet of the second table."`
	Encoding  string `json:"encoding,omitempty" required:"false" doc:"Character set of the second table."`
	HeaderRow int    `json:"header_row,omitempty" required:"false" minimum:"0" doc:"Row with the column names of the second table."`
	NoHeader  bool   `json:"no_header,omitempty" required:"false" doc:"The first row of the second table is data."`
}

// Limits of merge_similar and match.
const (
	mergedMax   = 10
	comparedMax = 10
	copiedMax   = 100
	fileIDMax   = 255
)

// Fields of a request, as errors name them.
const (
	keyMerge        = "table.merge_similar"
	keyMatchFile    = "table.match.file_id"
	keyMatchColumns = "table.match.columns"
	keyMatchOther   = "table.match.other_columns"
	keyMatchCopy    = "table.match.copy"
)

// decidedBySuffix ends the name of the last column of a merge or a match.
const decidedBySuffix = "_decided_by"

func badMatching(key, format string, args ...any) *fault.Error {
	return fault.New(fault.Invalid, "bulk.table", key, format, args...)
}

// asks returns how many answers a row has: one for each question, then one for each merged column,
// and last one for the match.
func (t *Table) asks() int {
	if t.Match != nil {
		return len(t.Questions) + len(t.MergeSimilar) + 1
	}
	return len(t.Questions) + len(t.MergeSimilar)
}

// isMatch reports whether the match fills the columns of an Ask.
func (t *Table) isMatch(ask int) bool { return ask == len(t.Questions)+len(t.MergeSimilar) }

// addMatching appends the Asks of merge_similar and match to those of the questions.
func (t *Table) addMatching(q *columns.Questions) error {
	if t.asks() == len(t.Questions) {
		return nil
	}
	if err := pairQuestions(t).Spec(0, "x").Validate(); err != nil {
		return err
	}
	questionKey := q.Key
	q.Key = func(ask int, field string) string {
		switch {
		case ask < len(t.Questions):
			return questionKey(ask, field)
		case t.isMatch(ask):
			return keyMatchColumns
		}
		return keyMerge
	}
	if err := checkColumnNames(keyMerge, t.MergeSimilar, mergedMax); err != nil {
		return err
	}
	for _, name := range t.MergeSimilar {
		if err := addComputed(q, keyMerge, []string{name}, name+"_group", name+"_merged", name+decidedBySuffix); err != nil {
			return err
		}
	}
	if t.Match == nil {
		return nil
	}
	if err := t.Match.check(); err != nil {
		return err
	}
	filled := []string{"match_row", "match_value"}
	for _, name := range t.Match.Copy {
		filled = append(filled, "match_"+name)
	}
	return addComputed(q, "table.match", t.Match.Columns, append(filled, "match"+decidedBySuffix)...)
}

func (m *Match) check() error {
	switch {
	case len(m.FileID) > fileIDMax:
		return badMatching(keyMatchFile, "has %d bytes, so it is not the id of a file", len(m.FileID))
	case len(m.OtherColumns) > 0 && len(m.OtherColumns) != len(m.Columns):
		return badMatching(keyMatchOther, "has %d names, but columns has %d", len(m.OtherColumns), len(m.Columns)).
			WithRemedy("name one column of the second table for each of columns")
	case m.HeaderRow < 0:
		return badMatching("table.match.header_row", "is %d: use a row number from 1", m.HeaderRow)
	}
	if err := checkColumnNames(keyMatchColumns, m.Columns, comparedMax); err != nil {
		return err
	}
	if err := checkColumnNames(keyMatchOther, m.OtherColumns, comparedMax); err != nil {
		return err
	}
	return checkColumnNames(keyMatchCopy, m.Copy, copiedMax)
}

func checkColumnNames(key string, names []string, limit int) error {
	if len(names) > limit {
		return badMatching(key, "names %d columns; the limit is %d", len(names), limit)
	}
	for i, name := range names {
		switch {
		case !canName(name):
			return badMatching(key, "is %.40q, which cannot be the name of a column", name).
				WithRemedy("write a name of 1 to %d bytes, without braces", columnNameMax)
		case tablefile.Find(names[:i], name) >= 0:
			return badMatching(key, "names the column %q twice", name).WithRemedy("name it once")
		}
	}
	return nil
}

// canName reports whether a question can name a column.
func canName(column string) bool {
	return column != "" && len(column) <= columnNameMax && !strings.ContainsAny(column, "{}")
}

// naming returns the text of a question that only names columns. Different cells give different
// prompts, unless they contain the control character that separates them.
func naming(names []string) string {
	if len(names) == 0 {
		return ""
	}
	return "{" + strings.Join(names, "}\x1f{") + "}"
}

// addComputed appends an Ask that reads some columns and fills others. The first filled column has
// a number, and the others have texts.
func addComputed(q *columns.Questions, key string, read []string, filled ...string) error {
	var taken []string
	for _, c := range q.Added() {
		taken = append(taken, c.Name)
	}
	types := slices.Repeat([]any{map[string]any{"type": []string{"string", "null"}}}, len(filled))
	types[0] = map[string]any{"type": []string{"integer", "null"}}
	for _, name := range filled {
		if slices.Contains(taken, name) {
			return badMatching(key, "would fill the column %q, which is filled already", name).WithRemedy("rename one of the columns")
		}
		taken = append(taken, name)
	}
	a := columns.Ask{Question: naming(read), Computed: true}
	a.Schema = fmt.Appendf(nil, `{"type":"object","properties":%s}`, orderedObject(filled, types))
	var err error
	a.Columns, err = columns.ReadSchema(a.Schema)
	q.Asks = append(q.Asks, a)
	return err
}

// orderedObject returns a JSON object whose members keep their order.
func orderedObject(names []string, values []any) string {
	members := make([]string, len(names))
	for i, name := range names {
		member, _ := json.Marshal(map[string]any{name: values[i]}) // The values are plain data.
		members[i] = string(member[1 : len(member)-1])
	}
	return "{" + strings.Join(members, ",") + "}"
}
