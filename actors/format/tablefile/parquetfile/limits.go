package parquetfile

import (
	"errors"

	"github.com/open-autoglm/autoglm/persistence/fault"
)

// Limits bound the memory that reading a table takes.
type Limits struct {
	Columns    int   // leaf columns, so each field of a struct counts
	RowBytes   int   // of the text of one row
	PagesBytes int64 // of the pages and dictionaries of all columns that are in memory at once
}

// Limits that are the same for all callers.
const (
	depthMax       = 100       // levels of a schema, or of one value; a list or a map takes two
	nodesPerColumn = 8         // groups and leaves of a schema, for each of Limits.Columns
	footerMax      = 128 << 20 // bytes
	pageMax        = 512 << 20 // bytes of one page, compressed or not
	pageHeaderMax  = 16 << 20  // bytes; statistics in a header may contain long values
	digitsMax      = 1000      // of a decimal
	partsMax       = 100_000   // files of a folder
)

const (
	opRead  = "parquet.read"
	opWrite = "parquet.write"
)

func damaged(format string, args ...any) error {
	return fault.New(fault.Invalid, opRead, "", "the Parquet file is damaged: "+format, args...).
		WithRemedy("copy or export it again")
}

func tooLarge(remedy, format string, args ...any) error {
	return fault.New(fault.TooLarge, opRead, "", format, args...).WithRemedy("%s", remedy)
}

func refused(remedy, format string, args ...any) error {
	return fault.New(fault.Invalid, opRead, "", format, args...).WithRemedy("%s", remedy)
}

// named adds the name of a file to an error of this package. Other errors stay as they are.
func named(err error, name string) error {
	if e, ok := errors.AsType[*fault.Error](err); ok && e.Op == opRead && e.Key == "" {
		withName := *e
		withName.Key = name
		return &withName
	}
	return err
}
