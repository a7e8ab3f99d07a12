package tablefile

import "github.com/open-autoglm/autoglm/persistence/fault"

// Output describes a table that is going to be written.
type Output struct {
	Name    string   // of the file; "" for a stream
	Format  string   // one of Formats
	Columns []string // all columns that the rows of the source have
	Added   []Added
	Rows    int // without the header; 0 if the number is not known
}

// outputChecks has the check of each format that has one. A check may also leave notes.
var outputChecks = map[string]func(s *Source, o Output, l layout) error{
	XLSX:    checkWorkbookOutput,
	Parquet: checkParquetOutput,
}

// CheckOutput refuses an output that Create or its Writer would refuse. Callers use it before they
// ask any question.
func (s *Source) CheckOutput(o Output) error {
	if r, ok := s.Reader.(Remote); ok {
		return r.CheckOutput(o)
	}
	if err := CheckName(o.Name, o.Format); err != nil {
		return err
	}
	l := layoutOf(o.Columns, o.Added)
	if len(l.names) > ColumnsMax {
		return fault.New(fault.TooLarge, "sheet.write", o.Name, "the output would have %d columns; the limit is %d",
			len(l.names), ColumnsMax).
			WithRemedy("remove the columns that the questions do not need")
	}
	if err := s.checkOutsideFolder(o.Name); err != nil {
		return err
	}
	if check := outputChecks[o.Format]; check != nil {
		return whole(func() error { return check(s, o, l) })
	}
	return nil
}
