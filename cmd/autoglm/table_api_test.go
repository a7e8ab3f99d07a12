package main

import (
	"bytes"
	"encoding/json"
	"io"
	"mime"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/parquet-go/parquet-go"
	"github.com/stretchr/testify/require"
	"github.com/xuri/excelize/v2"

	"github.com/open-autoglm/autoglm/actors/format/tablefile"
	"github.com/open-autoglm/autoglm/node/api/client"
)

// get reads a route of the node.
func (x *tables) get(path string) (body []byte, header http.Header, status int) {
	x.t.Helper()
	resp, err := http.Get("http://" + x.node.HTTPAddr() + path)
	require.NoError(x.t, err)
	defer resp.Body.Close()
	body, err = io.ReadAll(resp.Body)
	require.NoError(x.t, err)
	return body, resp.Header, resp.StatusCode
}

// post sends JSON.
func (x *tables) post(path, body string, into any) (status int) {
	x.t.Helper()
	resp, err := http.Post("http://"+x.node.HTTPAddr()+path, "application/json", strings.NewReader(body))
	require.NoError(x.t, err)
	defer resp.Body.Close()
	require.NoError(x.t, json.NewDecoder(resp.Body).Decode(into))
	return resp.StatusCode
}

// upload stores a file.
func (x *tables) upload(path string) string {
	x.t.Helper()
	c, err := client.New("http://" + x.node.HTTPAddr())
	require.NoError(x.t, err)
	f, err := os.Open(path)
	require.NoError(x.t, err)
	defer f.Close()
	id, err := c.UploadFile(x.t.Context(), filepath.Base(path), f, nil)
	require.NoError(x.t, err)
	return id
}

// ended waits for the end of a batch.
func (x *tables) ended(id string) (b client.Batch) {
	x.t.Helper()
	for {
		body, _, status := x.get("/v1/batches/" + id)
		require.Equal(x.t, 200, status, "%s", body)
		require.NoError(x.t, json.Unmarshal(body, &b))
		if b.Final() {
			return b
		}
		time.Sleep(20 * time.Millisecond)
	}
}

// samples are the same rows in each format.
func (x *tables) samples() map[string]string {
	book := excelize.NewFile()
	for i, row := range [][]any{{"Our customers"}, {}, {"Name", "City", "Born"}, {"José", "Zürich", 1980}, {"Anna", "", 1981.5}, {"Bob", "Zürich", "=1"}} {
		cell, err := excelize.CoordinatesToCellName(1, i+1)
		require.NoError(x.t, err)
		require.NoError(x.t, book.SetSheetRow("Sheet1", cell, &row))
	}
	require.NoError(x.t, book.SetCellFormula("Sheet1", "C6", "C4+1"))
	var xlsx, pq bytes.Buffer
	require.NoError(x.t, book.Write(&xlsx))
	type person struct {
		Name string  `parquet:"Name"`
		City *string `parquet:"City,optional"`
		Born int64   `parquet:"Born"`
	}
	city := "Zürich"
	require.NoError(x.t, parquet.Write(&pq, []person{{"José", &city, 1980}, {"Anna", nil, 1981}, {"Bob", &city, 1982}}))
	return map[string]string{
		tablefile.CSV: x.file("Kunden Übersicht.csv", "Name;City;Born\nJosé;Zürich;1980\nAnna;;1981\nBob;Zürich;1982\n"), tablefile.TSV: x.file("c.tsv", "Name\tCity\nJosé\tZürich\nAnna\t\nBob\tZürich\n"),
		tablefile.JSONL: x.file("c.jsonl", `{"Name":"José","City":"Zürich","tags":[1,2.50]}`+"\n"+`{"Name":"Anna"}`+"\n"+`{"Name":"Bob","City":"Zürich"}`+"\n"),
		tablefile.XLSX:  x.file("c.xlsx", xlsx.String()), tablefile.Parquet: x.file("c.parquet", pq.String()),
	}
}

// TestTablesOfTheAPI: a batch gives for each format what `autoglm table` writes.
func TestTablesOfTheAPI(t *testing.T) {
	x := newTables(t)
	for format, path := range x.samples() {
		t.Run(format, func(t *testing.T) {
			file := x.upload(path)
			body, _, status := x.get("/v1/files/" + file + "/table?rows=1")
			require.Equal(t, 200, status, "%s", body)
			var p struct {
				Format  string
				Columns []string
				Rows    [][]string
			}
			require.NoError(t, json.Unmarshal(body, &p))
			require.Equal(t, format, p.Format)
			require.Equal(t, []string{"Name", "City"}, p.Columns[:2])
			require.Len(t, p.Rows, 1)
			require.Equal(t, []string{"José", "Zürich"}, p.Rows[0][:2])

			var b struct {
				ID     string `json:"id"`
				Window string `json:"completion_window"`
				File   string `json:"input_file_id"`
				Table  struct{ Questions []struct{ Column string } }
			}
			status = x.post("/v1/batches", `{"input_file_id":"`+file+`","table":{"questions":[{"column":"country","question":"Country of {City}"},{"column":"Name","question":"Mr {Name}"}]}}`, &b)
			require.Equal(t, 200, status)
			require.Equal(t, "7d", b.Window)
			require.Equal(t, "Name", b.Table.Questions[1].Column)
			done := x.ended(b.ID)
			require.Equal(t, "completed", done.Status)
			require.EqualValues(t, 4, done.Counts.Total, "an empty cell is not asked, and equal questions once")
			require.Equal(t, file, done.InputFileID)
			for _, to := range tablefile.Formats() {
				out := filepath.Join(t.TempDir(), "out."+to)
				x.must(path, "--ask", "country=Country of {City}", "--ask", "Name=Mr {Name}", "--out", out)
				want, err := os.ReadFile(out)
				require.NoError(t, err)
				got, header, status := x.get("/v1/batches/" + b.ID + "/content?format=" + to)
				require.Equal(t, 200, status, "%s", got)
				if to == tablefile.XLSX { // a zip file has the time
					want, got = cellsOf(t, want), cellsOf(t, got)
				}
				require.Equal(t, string(want), string(got), to)
				_, params, err := mime.ParseMediaType(strings.Replace(header.Get("Content-Disposition"), "filename=", "plain=", 1))
				require.NoError(t, err)
				name := strings.TrimSuffix(filepath.Base(path), filepath.Ext(path)) + "." + to
				if params["filename"] == "" {
					params["filename"] = params["plain"]
				}
				require.Equal(t, name, params["filename"])
			}
			same, _, _ := x.get("/v1/batches/" + b.ID + "/content")
			again, _, _ := x.get("/v1/batches/" + b.ID + "/content?format=" + url.QueryEscape(format))
			if format != tablefile.XLSX {
				require.Equal(t, string(again), string(same), "the default is the format of the input")
			}
		})
	}
}

// cellsOf returns the cells and formulas of a workbook.
func cellsOf(t *testing.T, b []byte) []byte {
	book, err := excelize.OpenReader(bytes.NewReader(b))
	require.NoError(t, err)
	defer book.Close()
	var all []string
	name := book.GetSheetName(0)
	rows, err := book.GetRows(name)
	require.NoError(t, err)
	for i, row := range rows {
		for j, v := range row {
			cell, err := excelize.CoordinatesToCellName(j+1, i+1)
			require.NoError(t, err)
			formula, err := book.GetCellFormula(name, cell)
			require.NoError(t, err)
			kind, err := book.GetCellType(name, cell)
			require.NoError(t, err)
			all = append(all, cell+" "+v+" "+formula+" "+string('0'+rune(kind)))
		}
	}
	return []byte(strings.Join(all, "\n"))
}
