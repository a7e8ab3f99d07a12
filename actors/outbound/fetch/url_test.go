package fetch

import (
	"io"
	"net/http"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/persistence/fault"
)

// TestFetchFilesAsPeopleSaveThem reads each file by the path as it is pasted.
func TestFetchFilesAsPeopleSaveThem(t *testing.T) {
	dir := t.TempDir()
	f := newFetcher(t, Options{AllowedDirs: []string{dir}})
	for _, c := range []struct {
		name, option, bytes  string
		text, mediaType, err string
	}{
		{"plan.txt", "", "new 1\n", "new 1\n", "text/plain", ""},
		{"plan.txt#2", "", "new 2\n", "new 2\n", "text/plain", ""},
		{"percent 50%.csv", "", "a,b\n", "a,b\n", "text/csv", ""},
		{"gbk.csv", "#charset=gbk", "\xb1\xe0\xba\xc5,\xd0\xd5\xc3\xfb\n", "编号,姓名\n", "text/csv", ""},
		{"gbk.csv", "", "\xb1\xe0\xba\xc5,\xd0\xd5\xc3\xfb\n", "", "", `contains "编号" in gb18030`},
		{"cp1252.csv", "#charset=windows-1252", "Zo\xeb;12,50 \x80\r\n", "Zoë;12,50 €\r\n", "text/csv", ""},
		{"cp1252.csv", "", "Zo\xeb;12,50 \x80\r\n", "", "", `contains "Zoë" in windows-1252`},
		{"utf16.csv", "", "\xff\xfea\x00,\x00\xe5\x00", "a,å", "text/csv", ""},
		{"utf16nomark.csv", "", "a\x00,\x00b\x00", "a,b", "text/csv", ""},
		{"utf16chinese.csv", "", "\x16\x7f,\x00\xf7\x53", "", "", "like UTF-16 without a byte order mark"},
		{"rows.json", "", "{\"a\":1}\n{\"a\":2}\n", "{\"a\":1}\n{\"a\":2}\n", "application/x-ndjson", ""},
		{"doc.jsonl", "", "{\n\"a\": 1\n}\n", "{\n\"a\": 1\n}\n", "application/json", ""},
		{"cat.jsonl", "", "\ufeff{\"a\":1}\n\ufeff{\"a\":2}\n", "{\"a\":1}\n{\"a\":2}\n", "application/x-ndjson", ""},
		{"cr.jsonl", "", "{\"a\":1}\r{\"a\":2}\r", "{\"a\":1}\n{\"a\":2}\n", "application/x-ndjson", ""},
		{"cr.csv", "", "a,b\r1,2\r", "a,b\n1,2\n", "text/csv", ""},
		{"progress.log", "", "10%\r20%\n", "10%\r20%\n", "text/plain", ""},
		{"broken.json", "", "{\"a\":1}\n{\"a\":}\n", "", "", "line 2 is not valid JSON: at byte"},
		{"nan.json", "", "[\n{\"a\": 1},\n{\"a\": NaN}]", "", "", "in line 3: unexpected character 'N' (omit the field"},
		{"empty.csv", "", "", "", "", "the file is empty (check"},
		{"blank.json", "", "\ufeff\r\n", "", "", "the file is empty (check"},
		{"login.csv", "", "<!DOCTYPE html>\n<html>", "", "", "an HTML page in place of login.csv"},
		{"book.csv", "", "PK\x03\x04\xff\x00 xl/workbook.xml", "", "", "not text, but an Excel workbook"},
		{"page.html", "", "<html>", "<html>", "text/html", ""},
	} {
		require.NoError(t, os.WriteFile(filepath.Join(dir, c.name), []byte(c.bytes), 0o600))
		d, err := f.Fetch(t.Context(), "file://"+dir+"/"+c.name+c.option)
		if c.err != "" {
			require.ErrorContains(t, err, c.err)
			require.Equal(t, fault.Invalid, fault.KindOf(err))
			require.NotEmpty(t, fault.RemedyOf(err))
			continue
		}
		require.NoError(t, err, c.name)
		require.Equal(t, c.text, d.Text)
		require.Equal(t, c.mediaType, d.MediaType)
	}
	_, err := f.Fetch(t.Context(), "file://"+dir+"/plan.txt#3")
	require.Equal(t, fault.NotFound, fault.KindOf(err), "not plan.txt")
	require.ErrorContains(t, err, "# and ? belong to the name")
}

// TestFetchTypesThatServersGive: CSV is read whatever it is called, and a page for people is not.
func TestFetchTypesThatServersGive(t *testing.T) {
	for _, contentType := range []string{"application/vnd.ms-excel", "application/force-download", "application/x-csv", "application/octet-stream", "text/html; charset=iso-8859-1", "text/csv; charset=latin1"} {
		u := serve(t, func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Type", contentType)
			io.WriteString(w, "id,name\n1,Zoë\n")
		})
		d, err := fetch(t, Options{Egress: only127001}, u+"/orders.csv")
		require.NoError(t, err, contentType)
		require.Equal(t, "id,name\n1,Zoë\n", d.Text, contentType)
		require.Contains(t, Compose("", d), "```csv\n", contentType)
	}
	u := serve(t, func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/login" {
			http.Redirect(w, r, "/login", http.StatusFound)
			return
		}
		w.Header().Set("Content-Type", "text/html")
		io.WriteString(w, "\n<!doctype html><title>Sign in</title>")
	})
	for _, name := range []string{"orders.csv", "orders.json", "orders.txt"} {
		_, err := fetch(t, Options{Egress: only127001}, u+"/"+name)
		require.ErrorContains(t, err, "the data is an HTML page in place of "+name)
		require.Contains(t, fault.RemedyOf(err), "without a login")
	}
	d, err := fetch(t, Options{Egress: only127001}, u+"/about")
	require.NoError(t, err)
	require.Equal(t, "text/html", d.MediaType)
}
