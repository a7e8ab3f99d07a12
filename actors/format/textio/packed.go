package textio

import "bytes"

// Packed is a format of files that are no text. The zero value stands for text.
type Packed struct {
	Name   string // "compressed by gzip"
	Unpack string // a command that writes the text in the file, and is followed by its name; "" where there is none
	Sheet  bool   // a spreadsheet program saves it as CSV
}

// packed are the formats by the first bytes of their files. No text begins with them.
var packed = []struct {
	begin string
	Packed
}{
	{"\x1f\x8b", Packed{Name: "compressed by gzip", Unpack: "gunzip -c"}},
	{"BZh91AY&SY", Packed{Name: "compressed by bzip2", Unpack: "bunzip2 -c"}},
	{"\xfd7zXZ\x00", Packed{Name: "compressed by xz", Unpack: "xz -dc"}},
	{"\x28\xb5\x2f\xfd", Packed{Name: "compressed by zstd", Unpack: "zstd -dc"}},
	{"PAR1\x15", Packed{Name: "a Parquet file"}},
	{"\xd0\xcf\x11\xe0", Packed{Name: "an Excel or Word file of the old format", Sheet: true}},
	{"%PDF-", Packed{Name: "a PDF document"}},
	{"\x89PNG", Packed{Name: "a PNG image"}},
	{"\xff\xd8\xff", Packed{Name: "a JPEG image"}},
	{"PK\x03\x04", Packed{Name: "a zip archive", Unpack: "unzip -p"}},
}

// PackedAs tells the format of a file by its start.
func PackedAs(b []byte) Packed {
	for _, p := range packed {
		switch {
		case !bytes.HasPrefix(b, []byte(p.begin)):
		case p.Unpack == "unzip -p" && bytes.Contains(b, []byte("xl/")):
			return Packed{Name: "an Excel workbook", Sheet: true}
		case p.Unpack == "unzip -p" && bytes.Contains(b, []byte("opendocument.spreadsheet")):
			return Packed{Name: "an OpenDocument spreadsheet", Sheet: true}
		default:
			return p.Packed
		}
	}
	return Packed{}
}
