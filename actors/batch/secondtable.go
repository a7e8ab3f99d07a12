package batch

import (
	"context"
	"errors"
	"io"
	"regexp"
	"slices"
	"strings"

	"github.com/open-autoglm/autoglm/actors/batch/columns"
	"github.com/open-autoglm/autoglm/actors/file"
	"github.com/open-autoglm/autoglm/actors/format/tablefile"
	"github.com/open-autoglm/autoglm/actors/tenant"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// secondFile returns the qualified id of the table that a match reads, or "". The file is in the
// tenant of the first table, whatever its id looks like.
func (h *Header) secondFile() string {
	if h.Table == nil || h.Table.Match == nil {
		return ""
	}
	return tenant.Beside(h.Input(), h.Table.Match.FileID)
}

func (m *Match) options() tablefile.Options {
	return tablefile.Options{Sheet: m.Sheet, Encoding: m.Encoding, HeaderRow: m.HeaderRow, NoHeader: m.NoHeader}
}

// prepareMatch refuses a second table that cannot be matched. If the match names no columns, h gets
// a table with the default ones, so that all runs compare the same columns.
func (o *Options) prepareMatch(ctx context.Context, h *Header) error {
	if h.Table.Match == nil {
		return nil
	}
	table, match := *h.Table, *h.Table.Match
	if match.FileID == "" {
		return badMatching(keyMatchFile, "is missing").WithRemedy("upload the second table, or name it with --match")
	}
	in, err := o.Files.Get(ctx, h.secondFile())
	if err != nil {
		return secondTableError(&match, err)
	}
	if in.Purpose != file.PurposeBatch {
		return badMatching(keyMatchFile, "has the purpose %q: upload the file with the purpose %q", in.Purpose, file.PurposeBatch)
	}
	if len(match.Columns) == 0 {
		if match.Columns, err = o.sharedColumns(ctx, h); err != nil {
			return err
		}
		table.Match, h.Table = &match, &table
	}
	t, err := o.bindSecond(ctx, h, purpose{}, checkRows)
	if errors.Is(err, errUndecided) {
		return nil
	}
	if err != nil {
		return err
	}
	return t.Close()
}

// idColumn matches the names of columns whose values are usually not the same in two tables.
var idColumn = regexp.MustCompile(`(?i:(^|[ _.-])id)$|[a-z]I[dD]$|^(序号|编号)$`)

// sharedColumns returns the columns that both tables have, except ids.
func (o *Options) sharedColumns(ctx context.Context, h *Header) ([]string, error) {
	t := h.Table
	read := tablefile.Options{Sheet: t.Sheet, Encoding: t.Encoding, HeaderRow: t.HeaderRow, NoHeader: t.NoHeader}
	first, err := o.firstColumns(ctx, h.Input(), read)
	if err != nil {
		return nil, err
	}
	second, err := o.firstColumns(ctx, h.secondFile(), t.Match.options())
	if err != nil {
		return nil, secondTableError(t.Match, err)
	}
	var other, taken tablefile.Index
	other.Extend(second)
	var shared []string
	for _, name := range first {
		if other.Find(name) >= 0 && taken.Find(name) < 0 && canName(name) && !idColumn.MatchString(name) {
			shared = append(shared, name)
			taken.Extend(shared)
		}
	}
	if len(shared) == 0 || len(shared) > comparedMax {
		return nil, badMatching(keyMatchColumns, "is missing, and the tables have %d columns in common apart from ids", len(shared)).
			WithRemedy("name 1 to %d columns to compare; the second table has: %.300q", comparedMax, strings.Join(second, ", "))
	}
	return shared, nil
}

// firstColumns returns the columns that a table has after its first row.
func (o *Options) firstColumns(ctx context.Context, id string, read tablefile.Options) ([]string, error) {
	t, _, err := o.openTable(ctx, id, read, purpose{})
	if err != nil {
		return nil, err
	}
	defer t.Close()
	if _, err := t.Next(); err != nil && !errors.Is(err, io.EOF) {
		return nil, t.cause(err)
	}
	return t.Columns(), nil
}

// bindSecond opens the second table. Its first Ask names the compared columns, and its second one
// the copied columns.
func (o *Options) bindSecond(ctx context.Context, h *Header, p purpose, lookRows int) (*boundTable, error) {
	m := h.Table.Match
	compared, keys := m.Columns, []string{keyMatchColumns, keyMatchCopy}
	if len(m.OtherColumns) > 0 {
		compared, keys[0] = m.OtherColumns, keyMatchOther
	}
	q := &columns.Questions{Asks: []columns.Ask{{Question: naming(compared)}, {Question: naming(m.Copy)}},
		Key: func(ask int, _ string) string { return keys[ask] }}
	if err := q.Parse(); err != nil {
		return nil, err
	}
	read := m.options()
	read.Wanted = q.Wanted()
	t, err := o.bind(ctx, h.secondFile(), read, q, p, lookRows)
	return t, secondTableError(m, err)
}

// secondTableError makes an error about a table say that it concerns the second one.
func secondTableError(m *Match, err error) error {
	e, ok := errors.AsType[*fault.Error](err)
	switch {
	case !ok:
		return err
	case e.Kind == fault.NotFound:
		return badMatching(keyMatchFile, "is %.80q, which is not an uploaded file", m.FileID).WithRemedy("upload the second table")
	case e.Kind != fault.Invalid && e.Kind != fault.TooLarge:
		return err
	case slices.Contains([]string{keyMatchColumns, keyMatchOther, keyMatchCopy}, e.Key):
		return badMatching(e.Key, "%s", strings.Replace(e.Err.Error(), "which the table", "which the second table", 1)).
			WithRemedy("%s", fault.RemedyOf(err))
	}
	return fault.New(e.Kind, "bulk.table", keyMatchFile, "is a table that cannot be read: %s", fault.Plain(err)).
		WithRemedy("%s", fault.RemedyOf(err))
}

// eachSecondRow calls f with the compared and the copied cells of each row of the second table.
func (r *rounds) eachSecondRow(ctx context.Context, f func(number int, compared, copied []string) error) error {
	t, err := r.bindSecond(ctx, r.header, purpose{expansion: true}, 0)
	if err != nil {
		return err
	}
	defer t.Close()
	for number := 1; ; number++ {
		row, err := t.next()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return secondTableError(r.header.Table.Match, err)
		}
		var cells [2][]string
		for ask := range cells {
			for _, in := range t.graph.Inputs[ask] {
				cells[ask] = append(cells[ask], (&plannedRow{cells: row.Cells}).value(t.q, in).Text)
			}
		}
		if err := r.goOn(); err != nil {
			return err
		}
		if err := f(number, cells[0], cells[1]); err != nil {
			return err
		}
	}
}
