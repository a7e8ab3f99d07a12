package batch_test

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/xuri/excelize/v2"

	"github.com/open-autoglm/autoglm/actors/batch"
)

// workbookOf returns a workbook with rows of comma-separated cells, after change.
func workbookOf(t *testing.T, change func(*excelize.File) error, rows ...string) string {
	book := excelize.NewFile()
	for i, row := range rows {
		cells := strings.Split(row, ",")
		require.NoError(t, book.SetSheetRow("Sheet1", fmt.Sprint("A", i+1), &cells))
	}
	if change != nil {
		require.NoError(t, change(book))
	}
	b, err := book.WriteToBuffer()
	require.NoError(t, err)
	return b.String()
}

func hideFirstSheet(book *excelize.File) error {
	at, err := book.NewSheet("Visible")
	book.SetActiveSheet(at)
	return errors.Join(err, book.SetSheetCol("Visible", "A1", &[]string{"Name", "X", "Y"}), book.SetSheetVisible("Sheet1", false))
}

func hideThirdRow(book *excelize.File) error {
	style, err := book.NewStyle(&excelize.Style{CustomNumFmt: new(";;;")})
	return errors.Join(err, book.SetCellStyle("Sheet1", "A3", "A3", style))
}

func addTotals(book *excelize.File) error {
	err := book.AddTable("Sheet1", &excelize.Table{Range: "A1:A3"})
	const part = "xl/tables/table1.xml"
	xml, _ := book.Pkg.Load(part)
	book.Pkg.Store(part, bytes.Replace(xml.([]byte), []byte("<table "), []byte(`<table totalsRowCount="1" `), 1))
	return err
}

// createAsEarlier runs a batch of an earlier version whose rows get the answers a1, a2 and so on.
func (p *plant) createAsEarlier(table string, rows, limit int) string {
	var lines strings.Builder
	for row := range rows {
		lines.WriteString(line(fmt.Sprint(row+1, ":c0"), fmt.Sprint("a", row+1)))
	}
	h := &batch.Header{InputFile: p.put(lines.String()), TableFile: p.put(table)}
	ask("{a name that only the earlier version had}")(h)
	h.Table.Rows = limit
	require.NoError(p.t, h.Validate())
	id := batch.NewID()
	again(p, func(ctx context.Context) (batch.State, error) { return p.batches.CreateAsEarlier(ctx, id, h, rows) })
	require.Equal(p.t, batch.Completed, p.final(id).Phase)
	return id
}

func TestTablesThatEarlierVersionsReadDifferently(t *testing.T) {
	p := newPlant(t, 100)
	p.letGo()
	for name, c := range map[string]struct {
		table   string
		rows    int // that the earlier version read
		earlier string
		guarded bool
	}{
		"hidden sheet": {workbookOf(t, hideFirstSheet, "Name", "Ann", "Bo"), 2, "Name,c0\nAnn,a1\nBo,a2\n", true},
		"totals":       {workbookOf(t, addTotals, "Name", "Ann", "Sum"), 2, "Name,c0\nAnn,a1\nSum,a2\n", true},
		"hidden value": {workbookOf(t, hideThirdRow, "Name", "Ann", "Bo", "Cy"), 2, "Name,c0\nAnn,a1\nCy,a2\n", true},
		"header":       {workbookOf(t, nil, "Name", "Ann,note", "Bo", "Cy"), 2, "Ann,note,c0\nBo,,a1\nCy,,a2\n", true},
		"title":        {"Name\nx;y\n1;2\n", 1, "Name\nx;y;c0\n1;2;a1\n", true},
		"pandas":       {`{"Name":{"0":1,"1":2}}`, 1, "Name,c0\n" + `"{""0"":1,""1"":2}",a1` + "\n", true},
		"same sheet":   {workbookOf(t, nil, "Name", "Ann"), 1, "Name,c0\nAnn,a1\n", false},
		"same text":    {"Name,,Name\n1,2,3\n", 1, "Name,,Name,c0\n1,2,3,a1\n", false},
	} {
		require.Equal(t, c.earlier, p.content(p.createAsEarlier(c.table, c.rows, 0), "csv"), name)

		s := p.final(p.create(c.table, ask("{Name}")))
		head := again(p, func(ctx context.Context) ([]byte, error) { return p.batches.CellsHead(ctx, s) })
		require.Equal(t, c.guarded, !json.Valid(head), "%s: an earlier version must fail only if it reads other rows", name)
	}
}

func TestARetryKeepsTheRulesOfItsTable(t *testing.T) {
	p := newPlant(t, 100)
	p.letGo()
	id := p.create(`{"Name":{"0":"Ann","1":"#echo fail=always kind=invalid\nx"}}`, ask("{Name}"))
	p.final(id)
	retry := batch.NewID()
	_, err := p.batches.Retry(t.Context(), retry, id, batch.Again{})
	require.NoError(t, err)
	s := p.final(retry)
	require.False(t, json.Valid(again(p, func(ctx context.Context) ([]byte, error) { return p.batches.CellsHead(ctx, s) })))
	require.Contains(t, p.content(retry, "csv"), "\nAnn,Ann,\n")
}

func TestAnswersOfAnEarlierVersionThatFitNoRows(t *testing.T) {
	p := newPlant(t, 100)
	p.letGo()
	require.Equal(t, "a,c0\n1,a1\n2,a2\n", p.content(p.createAsEarlier("a\n1\n2\n3\n", 2, 2), "csv"), "only the first rows were asked")
	for name, table := range map[string]string{"more rows": "a\n1\n2\n3\n", "fewer rows": "a\n1\n", "refused now": "[1,2]"} {
		c, err := p.batches.Content(t.Context(), p.createAsEarlier(table, 2, 0), "jsonl")
		require.NoError(t, err, name)
		var out strings.Builder
		require.NoError(t, errors.Join(c.WriteAll(&out), c.Close()))
		require.Contains(t, c.Notes()[0], "result rows", name)
		require.Equal(t, 2, strings.Count(out.String(), "\n"), name)
		require.Contains(t, out.String(), `"prompt":"a2"`, name)
		require.Contains(t, out.String(), `"answer":"a2"`, name)
	}
}
