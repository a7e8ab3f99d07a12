package task

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"unicode"

	"github.com/open-autoglm/autoglm/actors/tenant"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// TablesMax is the number of tables of one report or one query.
const TablesMax = 8

const tableNameMax = 200 // bytes

// Table names a table that a report or a query reads. Without URL, FileID and BatchID, it is the
// table at the data_url of the task.
type Table struct {
	Name    string `json:"name,omitempty" doc:"Name of the table in SQL. Default: data for the first table, then data2 and so on."`
	URL     string `json:"url,omitempty" doc:"http(s) or file URL of the table."`
	FileID  string `json:"file_id,omitempty" doc:"Id of an uploaded file."`
	BatchID string `json:"batch_id,omitempty" doc:"Id of a table job. The table includes its answers."`
	SHA256  string `json:"sha256,omitempty" doc:"The step fails if the table has another hash."`

	Sheet     string `json:"sheet,omitempty" doc:"Sheet of a workbook."`
	Encoding  string `json:"encoding,omitempty" doc:"Character set of a text file. Default: it is detected."`
	HeaderRow int    `json:"header_row,omitempty" doc:"Row with the names of the columns, from 1. Default: it is guessed." minimum:"0"`
	DateOrder string `json:"date_order,omitempty" doc:"Order in dates like 03/04/2025. Default: it is guessed." enum:"dmy,mdy"`
	Decimal   string `json:"decimal,omitempty" doc:"Decimal separator in numbers like 1,234. Default: it is guessed." enum:"point,comma"`
}

// TablesSize returns the bytes of all texts in tables.
func TablesSize(tables []Table) (n int) {
	for _, t := range tables {
		n += len(t.Name) + len(t.URL) + len(t.FileID) + len(t.BatchID) + len(t.SHA256)
		n += len(t.Sheet) + len(t.Encoding) + len(t.DateOrder) + len(t.Decimal)
	}
	return n
}

// ValidateTables checks a list of tables. field is its path, like report.tables.
func ValidateTables(tables []Table, field string) error {
	if len(tables) > TablesMax {
		return InvalidField(field, "has %d entries, the limit is %d", len(tables), TablesMax)
	}
	names := map[string]bool{}
	for i := range tables {
		entry := fmt.Sprintf("%s[%d]", field, i)
		if err := tables[i].validate(entry); err != nil {
			return err
		}
		name := strings.ToLower(cmp.Or(tables[i].Name, DefaultTableName(i)))
		if names[name] {
			return InvalidField(entry+".name", "is %q, like that of an earlier table: give each table its own name", name)
		}
		names[name] = true
	}
	return nil
}

// DefaultTableName returns the name of a table without one. Positions count from 0.
func DefaultTableName(position int) string {
	if position == 0 {
		return "data"
	}
	return fmt.Sprint("data", position+1)
}

func (t *Table) validate(field string) error {
	switch {
	case t.URL != "" && t.FileID+t.BatchID != "" || t.FileID != "" && t.BatchID != "":
		return InvalidField(field, "has more than one of url, file_id and batch_id: use only one of them")
	case len(t.Name) > tableNameMax || strings.ContainsFunc(t.Name, unicode.IsControl):
		return InvalidField(field+".name", "is not valid: use up to %d bytes, without control characters", tableNameMax)
	case strings.HasPrefix(strings.ToLower(t.Name), "sqlite_"):
		return InvalidField(field+".name", "starts with sqlite_, which SQLite reserves: use another name")
	case t.SHA256 != "" && (len(t.SHA256) != 64 || strings.Trim(t.SHA256, "0123456789abcdefABCDEF") != ""):
		return InvalidField(field+".sha256", "is not valid: use 64 hexadecimal digits")
	case t.HeaderRow < 0:
		return InvalidField(field+".header_row", "is %d: use 1 or more", t.HeaderRow)
	case t.DateOrder != "" && t.DateOrder != "dmy" && t.DateOrder != "mdy":
		return InvalidField(field+".date_order", "is %.20q: use dmy or mdy", t.DateOrder)
	case t.Decimal != "" && t.Decimal != "point" && t.Decimal != "comma":
		return InvalidField(field+".decimal", "is %.20q: use point or comma", t.Decimal)
	}
	return checkURL(t.URL, field+".url", "http", "https", "file")
}

// IsData tells whether the table is the one at the data_url of its task.
func (t *Table) IsData() bool { return t.URL == "" && t.FileID == "" && t.BatchID == "" }

// NeedData tells whether a list of tables includes the one at data_url. An empty list does.
func NeedData(tables []Table) bool {
	return len(tables) == 0 || slices.ContainsFunc(tables, func(t Table) bool { return t.IsData() })
}

// DataTool is a Tool that can read the table at the data_url of its task.
type DataTool interface {
	ReadsData() bool
}

// validateDataTools refuses a step that reads data_url in a task without one.
func (s *Spec) validateDataTools() error {
	for field, t := range s.Tools() {
		if reader, ok := t.(DataTool); ok && s.DataURL == "" && reader.ReadsData() {
			return InvalidField(field, "has no table: set data_url, or give each of its tables a url, a file_id or a batch_id")
		}
	}
	return nil
}

// MayReadURL refuses a file URL for every tenant except the operator's. field names the URL.
func MayReadURL(url, field, tenantName string) error {
	if tenantName == tenant.Default || !isFileURL(url) {
		return nil
	}
	return fault.New(fault.Refused, "task.validate", field, "is a file on the node, which only the operator can use").
		WithRemedy("use an http(s) URL")
}

func isFileURL(url string) bool {
	scheme, _, _ := strings.Cut(url, ":")
	return strings.EqualFold(scheme, "file")
}
