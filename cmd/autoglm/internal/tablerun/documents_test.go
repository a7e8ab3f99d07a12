package tablerun

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/batch/columns"
	"github.com/open-autoglm/autoglm/actors/format/document"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/cmd/autoglm/internal/ocr"
)

func TestRowsOfPages(t *testing.T) {
	rows := func(perPage bool, pages ...document.Page) []documentRow {
		for i := range pages {
			pages[i].Number = i + 1
		}
		return rowsOf(ocr.Result{Document: document.Document{Pages: pages}}, perPage)
	}
	text, blank, scan := document.Page{Text: "a"}, document.Page{}, document.Page{Unread: "scan"}
	require.Equal(t, []documentRow{{text: "a\n\na", RowNotes: columns.RowNotes{Warning: "each of the pages 2-3, 6 is unread: scan"}}},
		rows(false, text, scan, scan, blank, text, scan))
	require.Equal(t, []documentRow{{text: "stamp", RowNotes: columns.RowNotes{Error: "page 2 is unread: scan"}}},
		rows(false, blank, document.Page{Text: "stamp", Unread: "scan"}))
	require.Equal(t, []documentRow{{page: 1, text: "a"}, {page: 2}, {page: 3, RowNotes: columns.RowNotes{Error: "page 3 is unread: scan"}}},
		rows(true, text, blank, scan))
	require.Contains(t, rows(false, text, document.Page{Text: strings.Repeat("a", task.PromptMax)})[0].Error, "use --per-page")
}
