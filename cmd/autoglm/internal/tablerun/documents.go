package tablerun

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"

	"github.com/open-autoglm/autoglm/actors/batch/columns"
	"github.com/open-autoglm/autoglm/actors/format/document"
	"github.com/open-autoglm/autoglm/actors/format/tablefile"
	"github.com/open-autoglm/autoglm/actors/format/tablefile/xlsx"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/cmd/autoglm/internal/ocr"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// Columns of a table of documents.
const (
	fileColumn = "file"
	pageColumn = "page"
	textColumn = "text"
)

// DocumentCount is what became of the documents. A file without pages counts as one page.
type DocumentCount struct {
	Files       int `json:"files"`
	FailedFiles int `json:"failed_files"` // that cannot be read
	Pages       int `json:"pages"`
	Unread      int `json:"unread_pages"`
	Scans       int `json:"-"`                   // of Unread: there is no model for them
	Failed      int `json:"failed_recognitions"` // of Unread
	Recognized  int `json:"recognized_pages"`
	Reused      int `json:"reused_pages"` // of Recognized

	InputTokens  int     `json:"prompt_tokens"`
	OutputTokens int     `json:"completion_tokens"`
	Cost         float64 `json:"cost"`

	FailedRows int `json:"-"` // that are not asked about
	WarnedRows int `json:"-"`
}

// documentTable has the rows of documents as JSON Lines.
type documentTable struct {
	*spool
	size  int64
	rows  int
	notes map[int]columns.RowNotes // by the number of the row, from 1
	wide  bool                     // A row or a note has characters beyond ASCII.
	count DocumentCount
}

// documentRow is a file or a page.
type documentRow struct {
	page int // 0: none
	text string
	columns.RowNotes
}

// ReadDocuments makes documents the table of the job. Call it between CheckDocumentColumns and
// Run. It calls read after each file, with the errors and warnings of its rows.
func (j *Job) ReadDocuments(ctx context.Context, d *Documents, perPage bool, r *ocr.Reader, read func(problems []string)) (
	DocumentCount, error,
) {
	file, err := newSpool()
	if err != nil {
		return DocumentCount{}, err
	}
	t := &documentTable{spool: file, notes: map[int]columns.RowNotes{}}
	j.documents = t
	j.note(d.Notes...)
	paths := make([]string, len(d.Files))
	for i, name := range d.Files {
		paths[i] = filepath.Join(d.Folder, filepath.FromSlash(name))
	}
	err = r.ReadAll(ctx, paths, func(index int, result ocr.Result) error {
		var problems []string
		for _, row := range rowsOf(result, perPage) {
			if err := t.add(d.Files[index], row, perPage); err != nil {
				return err
			}
			if problem := cmp.Or(row.Error, row.Warning); problem != "" {
				problems = append(problems, d.Files[index]+": "+problem)
			}
		}
		t.count.add(result)
		read(problems)
		return nil
	})
	return t.count, cmp.Or(err, t.Flush())
}

// CheckDocumentColumns checks the questions and the output against the columns of documents.
func (j *Job) CheckDocumentColumns(perPage bool) error {
	names, hint := []string{fileColumn, textColumn}, "--per-page adds the column page"
	if perPage {
		names, hint = slices.Insert(names, 1, pageColumn), ""
	}
	if _, err := j.Questions.Bind(names, hint); err != nil || j.Output == nil {
		return err
	}
	output := *j.Output
	output.Format, output.Columns = cmp.Or(output.Format, tablefile.CSV), names
	return j.Questions.CheckOutput(&tablefile.Source{}, output, columns.Notes{Errors: true, Warnings: true})
}

// rowsOf returns the rows of a file.
func rowsOf(result ocr.Result, perPage bool) []documentRow {
	if result.Err != nil {
		return []documentRow{{RowNotes: columns.RowNotes{Error: fault.Shown(result.Err)}}}
	}
	if !perPage {
		return []documentRow{rowOf(result.Pages, result.Notes)}
	}
	rows := make([]documentRow, len(result.Pages))
	for i, page := range result.Pages {
		rows[i] = rowOf(result.Pages[i:i+1], result.Notes)
		rows[i].page = page.Number
	}
	return rows
}

// rowOf joins pages. Unread pages are a warning if another page has text, and else an error.
func rowOf(pages []document.Page, notes []string) documentRow {
	var texts []string
	hasRead := false
	for _, page := range pages {
		if page.Text != "" {
			texts, hasRead = append(texts, page.Text), hasRead || page.Unread == ""
		}
	}
	row, unread := documentRow{text: strings.Join(texts, "\n\n")}, describeUnread(pages)
	switch {
	case len(row.text) > task.PromptMax:
		remedy := "split the file"
		if len(pages) > 1 {
			remedy = "use --per-page"
		}
		row.Error = fmt.Sprintf("the text has %d bytes, and the limit of a question is %d (%s)", len(row.text), task.PromptMax, remedy)
		row.text = ""
	case len(unread) > 0 && !hasRead:
		row.Error = strings.Join(unread, "; ")
	default:
		row.Warning = strings.Join(append(unread, notes...), "; ")
	}
	return row
}

// describeUnread names the unread pages, with one text for each reason.
func describeUnread(pages []document.Page) (texts []string) {
	var reasons []string
	numbers := map[string][]int{}
	for _, page := range pages {
		if page.Unread != "" && numbers[page.Unread] == nil {
			reasons = append(reasons, page.Unread)
		}
		numbers[page.Unread] = append(numbers[page.Unread], page.Number)
	}
	for _, reason := range reasons {
		switch n := numbers[reason]; {
		case n[0] == 0:
			texts = append(texts, "the file is unread: "+reason)
		case len(n) == 1:
			texts = append(texts, fmt.Sprintf("page %d is unread: %s", n[0], reason))
		default:
			texts = append(texts, fmt.Sprintf("each of the pages %s is unread: %s", ocr.PageRanges(n), reason))
		}
	}
	return texts
}

func (c *DocumentCount) add(r ocr.Result) {
	if c.Files++; r.Err != nil {
		c.FailedFiles++
	}
	for _, page := range r.Pages {
		if c.Pages++; page.Unread != "" {
			c.Unread++
		}
	}
	c.Scans, c.Failed, c.Recognized, c.Reused = c.Scans+r.Scans, c.Failed+len(r.Failed), c.Recognized+len(r.Recognized), c.Reused+r.Reused
	c.InputTokens, c.OutputTokens, c.Cost = c.InputTokens+r.Usage.InputTokens, c.OutputTokens+r.Usage.OutputTokens, c.Cost+r.Usage.Cost
}

func (t *documentTable) add(file string, row documentRow, perPage bool) error {
	line := appendQuoted([]byte(`{"`+fileColumn+`":`), file)
	if perPage && row.page > 0 {
		line = fmt.Appendf(line, `,%q:%d`, pageColumn, row.page)
	} else if perPage {
		line = fmt.Appendf(line, `,%q:null`, pageColumn)
	}
	line = append(appendQuoted(fmt.Appendf(line, `,%q:`, textColumn), row.text), "}\n"...)
	t.rows, t.size = t.rows+1, t.size+int64(len(line))
	t.wide = t.wide || slices.ContainsFunc([]string{file, row.text, row.Error, row.Warning}, columns.Wide)
	if row.Error != "" {
		t.notes[t.rows], t.count.FailedRows = row.RowNotes, t.count.FailedRows+1
	} else if row.Warning != "" {
		t.notes[t.rows], t.count.WarnedRows = row.RowNotes, t.count.WarnedRows+1
	}
	_, err := t.Write(line)
	return err
}

// notesOf returns the notes of a row. t is nil for a table file, whose rows have none.
func (t *documentTable) notesOf(number int) columns.RowNotes {
	if t == nil {
		return columns.RowNotes{}
	}
	return t.notes[number]
}

func (t *documentTable) open() (*tablefile.Source, error) {
	return tablefile.OpenFile(sharedFile{io.NewSectionReader(t.file, 0, t.size)}, "documents.jsonl", tablefile.Options{})
}

// sharedFile is a file that its reader does not close.
type sharedFile struct{ *io.SectionReader }

// Close implements io.Closer.
func (sharedFile) Close() error { return nil }

// cutForWorkbook cuts the text of a document to what a cell of a workbook holds. Many documents are
// longer, and the user has the whole text in the file.
func (j *Job) cutForWorkbook(row tablefile.Row) tablefile.Row {
	const ellipsis = "…"
	last := len(row.Cells) - 1
	text := row.Cells[last]
	if xlsx.Length(text) <= xlsx.TextMax {
		return row
	}
	j.note(fmt.Sprintf("a cell of a workbook holds %d characters, so longer texts end with %s there; the questions had all of the text",
		xlsx.TextMax, ellipsis))
	length := 0
	for at, c := range text {
		if length += xlsx.Length(string(c)); length >= xlsx.TextMax {
			row.Cells = append(slices.Clone(row.Cells[:last]), text[:at]+ellipsis)
			break
		}
	}
	return row
}
