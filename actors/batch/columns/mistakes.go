package columns

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/open-autoglm/autoglm/actors/format/tablefile"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// wrongBraces finds a name in double or full-width braces.
var wrongBraces = regexp.MustCompile(`\{\{\s*([^{}"':]+?)\s*\}\}|｛\s*([^｛｝]+?)\s*｝`)

// CheckMistakes refuses questions that can be asked, but not as their author meant. Batches that
// exist are not checked again.
func (q *Questions) CheckMistakes() error {
	for i, a := range q.Asks {
		if err := checkPunctuation(a.Declared); err != nil {
			return q.Named(i, err)
		}
		if len(q.parsed[i].Names) > 0 || a.Computed {
			continue
		}
		remedy := "write a column in single braces, like {Name}"
		if m := wrongBraces.FindStringSubmatch(a.Question); m != nil {
			remedy = fmt.Sprintf("write {%s} with single ASCII braces, instead of %s", shownName(m[1]+m[2]), shownName(m[0]))
		}
		return q.Named(i, fault.New(fault.Invalid, "table.ask", fieldQuestion,
			"names no column, so all rows would get the same answer: %.100q", a.Question).WithRemedy("%s", remedy))
	}
	return nil
}

// wideColon finds a full-width colon after the name of a column, and wideItem one in a further
// column after a full-width semicolon.
var (
	wideColon = regexp.MustCompile(`(^|;)[^:;]*：[^:;]*($|;)`)
	wideItem  = regexp.MustCompile(`；[^:：;；]*[:：]`)
)

// checkPunctuation refuses typed columns whose separators are full-width. They would be one column
// of text.
func checkPunctuation(declared string) error {
	if !wideColon.MatchString(declared) && !wideItem.MatchString(declared) {
		return nil
	}
	return fault.New(fault.Invalid, "table.columns", fieldColumns, "has a full-width ： or ； as a separator").
		WithRemedy("write %.300q", strings.NewReplacer("：", ": ", "；", "; ", "｜", "|").Replace(declared))
}

// Notes returns what the user should know about the questions for a table with these columns.
func (q *Questions) Notes(columns []string) (notes []string) {
	names, inputs := q.added()
	var table, added tablefile.Index
	table.Extend(columns)
	added.Extend(names)
	for _, name := range names {
		if slices.Contains(columns, name) {
			notes = append(notes, fmt.Sprintf("the answers replace the column %.100q; name another column to keep it", name))
		}
	}
	for i, a := range q.Asks {
		for _, name := range q.parsed[i].inputs() {
			if at := added.Find(name); at >= 0 && inputs[at].Ask != i && table.Find(name) >= 0 {
				notes = append(notes, fmt.Sprintf("the question for %.100q reads {%s} from the input, not from the new answers; "+
					"to use those, remove that column from the input or give the new one another name", a.Columns[0].Name, shownName(name)))
			}
		}
		for _, m := range wrongBraces.FindAllStringSubmatch(a.Question, bracesMax) {
			if name := m[1] + m[2]; table.Find(name) >= 0 || added.Find(name) >= 0 {
				notes = append(notes, fmt.Sprintf("%s in the question for %.100q is plain text; write {%s} for the cell",
					shownName(m[0]), a.Columns[0].Name, shownName(name)))
			}
		}
	}
	notes = slices.Compact(notes)
	return notes[:min(len(notes), notesMax)]
}

const (
	bracesMax = 20 // that are examined in one question
	notesMax  = 20 // They are journaled, and sent in headers.
)
