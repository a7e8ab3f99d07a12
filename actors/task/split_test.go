package task

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/persistence/fault"
)

// TestSplitOrdinaryFiles: tables and texts as spreadsheets and editors save them. What a table is, actors/format/textio tests.
func TestSplitOrdinaryFiles(t *testing.T) {
	for _, tc := range []struct {
		name, by, text string
		want           []string
	}{
		{"semicolons", "rows", "id;comment\n1;\"late,\nand broken\"\n2;fine\n", []string{"id;comment\n1;\"late,\nand broken\"\n", "id;comment\n2;fine\n"}},
		{"sep line", "rows", "sep=;\nid;name\n1;Anna\n2;Ben\n", []string{"id;name\n1;Anna\n", "id;name\n2;Ben\n"}},
		{"titles, CRLF, empty rows", "rows", "Sales;\r\n;\r\nid;name\r\n1;Anna\r\n;\r\n2;Ben\r\n;\r\n", []string{"id;name\n1;Anna\n", "id;name\n2;Ben\n"}},
		{"stray quotes in TSV", "rows", "id\ttitle\n1\t\"Hi there\n2\tyou\" too\n", []string{"id\ttitle\n1\t\"Hi there\n", "id\ttitle\n2\tyou\" too\n"}},
		{"JSON Lines", "rows", "{\"a\":1}\n{\"a\":2}\n", []string{"{\"a\":1}\n", "{\"a\":2}\n"}},
		{"JSON list", "rows", "[\n {\"a\": 1},\n {\"a\": 2}\n]", []string{"{\"a\":1}\n", "{\"a\":2}\n"}},
		{"CR", "lines", "one\rtwo\rthree\r", []string{"one\n", "two\n", "three\n"}},
		{"blank lines", "lines", "one\n\ntwo\n \n\n", []string{"one\n", "two\n"}},
		{"CRLF", "lines", "one\r\ntwo", []string{"one\n", "two"}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			got, err := (&Split{By: tc.by, Size: 1}).Of(tc.text)
			require.NoError(t, err)
			require.Equal(t, tc.want, got)
		})
	}
	for text, want := range map[string]string{"id,name\n": "no rows below the header", "id,name": "no rows below the header", "id,name\n,\n": "no rows below the header",
		"{\n\"a\": 1\n}": "the data is a single JSON object, which has no rows"} {
		_, err := (&Split{By: "rows", Size: 1}).Of(text)
		require.ErrorContains(t, err, want)
		require.Equal(t, fault.Invalid, fault.KindOf(err))
	}
}

func mapped(by string, size int, answers ...Answer) *Record {
	return &Record{Answers: answers, Spec: &Spec{DataURL: "file:///x", Steps: Steps{{Name: "m", Map: &Map{Over: "data", Split: Split{By: by, Size: size}, Prompt: "{{ .part }}"}, Reduce: &Reduce{Prompt: "all"}}}}}
}

// TestAMapGoesOnAsItBegan: programs before wrote no way, and split these files into other parts.
func TestAMapGoesOnAsItBegan(t *testing.T) {
	const semicolons = "id;comment\n1;\"late,\nand broken\"\n2;fine\n"
	asked := func(r *Record, data string) (string, *Part) {
		t.Helper()
		a, err := r.Ask(&data)
		require.NoError(t, err)
		return a.Messages[0].Content, a.Part
	}
	text, part := asked(mapped("rows", 1), semicolons)
	require.Equal(t, "id;comment\n1;\"late,\nand broken\"\n", text)
	require.Equal(t, &Part{Of: 2, Way: wayTables}, part)
	text, part = asked(mapped("rows", 1, Answer{Part: part}), semicolons)
	require.Equal(t, "id;comment\n2;fine\n", text)
	require.Equal(t, &Part{Index: 1, Of: 2, Way: wayTables}, part)

	const titled = "Sales\nid,name\n1,Anna\n2,Ben\n"
	text, part = asked(mapped("rows", 1, Answer{Part: &Part{Of: 3}}), titled)
	require.Equal(t, "Sales\n1,Anna\n", text, "as the first part was made")
	require.Equal(t, &Part{Index: 1, Of: 3}, part)
	text, part = asked(mapped("lines", 1, Answer{Part: &Part{Of: 2}}), "a\rb\nc\r\n")
	require.Equal(t, "c\n", text)
	require.Equal(t, &Part{Index: 1, Of: 2}, part, "a way that changes nothing is none")

	// A node of the version before asked the second part.
	mixed := mapped("rows", 1, Answer{Part: &Part{Of: 2, Way: wayTables}}, Answer{Part: &Part{Index: 1, Of: 2}})
	_, err := mixed.Ask(nil)
	require.ErrorContains(t, err, "nodes of different versions")
	data := titled
	_, err = mapped("rows", 1, Answer{Part: &Part{Of: 4}}).Ask(&data)
	require.ErrorContains(t, err, "the data now has 3 parts instead")
}

// FuzzParts: a map that one version began ends with parts of the same way.
func FuzzParts(f *testing.F) {
	f.Add("a;b\n1;\"x\ny\"\n", 1, 0)
	f.Fuzz(func(t *testing.T, text string, size, by int) {
		s := Split{By: []string{"lines", "bytes", "rows"}[uint(by)%3], Size: size}
		if s.validate("") != nil || strings.TrimSpace(text) == "" {
			return
		}
		first, way, err := s.parts(text, Part{})
		if err != nil || len(first) < 2 {
			return
		}
		second, again, err := s.parts(text, Part{Index: 1, Of: len(first), Way: way})
		require.NoError(t, err)
		require.Equal(t, way, again)
		require.Equal(t, first, second)
	})
}
