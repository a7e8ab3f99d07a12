package sqltool

import (
	"fmt"
	"slices"
	"strings"
	"unicode"

	"github.com/open-autoglm/autoglm/actors/format/parse"
)

var errNotASelect = invalid("the query is not allowed, because it does more than read the tables").
	WithRemedy("write one SELECT statement; it may start with WITH")

// checkStatement refuses all but one SELECT statement. It gives clear errors early; the authorizer
// of the database is what prevents writing.
func checkStatement(query string) error {
	if strings.ContainsRune(query, 0) {
		return invalid("the query contains a NUL character").WithRemedy("remove it")
	}
	statement, rest, _ := strings.Cut(withoutLiterals(query), ";")
	words := strings.FieldsFunc(statement, func(r rune) bool { return !unicode.IsLetter(r) })
	switch {
	case strings.Trim(rest, "; \t\r\n") != "":
		return invalid("the query has more than one statement").WithRemedy("write one SELECT statement; combine results with UNION ALL")
	case strings.TrimSpace(statement) == "":
		return invalid("the query is empty").WithRemedy("write one SELECT statement")
	case len(words) == 0 || !slices.Contains([]string{"select", "with", "values"}, strings.ToLower(words[0])):
		return errNotASelect
	}
	return nil
}

// withoutLiterals replaces comments with a space, and strings and quoted names with a question
// mark.
func withoutLiterals(query string) string {
	var plain strings.Builder
	for query != "" {
		end, size, replacement := "", 1, byte('?')
		switch c := query[0]; {
		case c == '\'' || c == '"' || c == '`':
			end = query[:1]
		case c == '[':
			end = "]"
		case strings.HasPrefix(query, "--"):
			end, size, replacement = "\n", 2, ' '
		case strings.HasPrefix(query, "/*"):
			end, size, replacement = "*/", 2, ' '
		default:
			replacement = c
		}
		plain.WriteByte(replacement)
		_, query, _ = strings.Cut(query[size:], end)
	}
	return plain.String()
}

// schema names the columns of a table in SQL.
type schema struct {
	table   string
	columns []string
}

const schemaBytesMax = 1500 // of the columns that an error lists, for all tables

// remedyFor returns the remedy for a message of SQLite. A model reads it to correct its query.
func remedyFor(message string, tables []schema) string {
	var lists, columns []string
	for _, t := range tables {
		var list strings.Builder
		for i, name := range t.columns {
			if list.Len() > schemaBytesMax/len(tables) {
				fmt.Fprintf(&list, " and %d more", len(t.columns)-i)
				break
			}
			list.WriteString(", " + QuoteName(name))
		}
		lists = append(lists, fmt.Sprintf("the table %s has the columns%s", QuoteName(t.table), list.String()[1:]))
		columns = append(columns, t.columns...)
	}
	all := strings.Join(lists, "; ")
	switch kind, name, _ := strings.Cut(message, ": "); kind {
	case "no such column":
		name, _, _ = strings.Cut(name, " - should this be")
		if near := parse.Nearest(strings.Trim(name, `"`), columns); near != "" {
			return fmt.Sprintf("did you mean %s? In all, %s", QuoteName(near), all)
		}
		return "put texts in single quotes and names in double quotes; " + all
	case "no such table":
		return all
	case "no such function":
		return "use the functions of SQLite, such as strftime('%Y', x), substr() and round(); " + all
	case "ambiguous column name":
		return "write the name of the table and a dot before the column"
	}
	return "write one SELECT statement in the dialect of SQLite; " + all
}
