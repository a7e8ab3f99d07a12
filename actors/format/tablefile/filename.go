package tablefile

import (
	"path/filepath"
	"slices"
	"strings"

	"github.com/open-autoglm/autoglm/persistence/fault"
)

// extensions has the formats that fit each extension. The first one is the default.
var extensions = map[string][]string{
	".csv": {CSV, TSV}, ".tsv": {TSV}, ".tab": {TSV}, ".txt": {CSV, TSV, JSONL, JSON},
	".json": {JSON, JSONL}, ".jsonl": {JSONL}, ".ndjson": {JSONL},
	".xlsx": {XLSX}, ".xlsm": {XLSX}, ".xltx": {XLSX}, ".xltm": {XLSX}, ".xlam": {XLSX},
	".parquet": {Parquet}, ".pq": {Parquet},
}

// Extensions of files that are never written.
var (
	compressedExtensions = []string{".gz", ".bz2", ".zst", ".xz", ".zip"}
	otherExtensions      = []string{".xls", ".xlsb", ".ods", ".numbers"}
)

func extensionOf(name string) string { return strings.ToLower(filepath.Ext(name)) }

// FormatOf returns the format that the name of a file stands for, or "".
func FormatOf(name string) string {
	if formats := extensions[extensionOf(name)]; formats != nil {
		return formats[0]
	}
	return ""
}

// Stem returns the name of a file without its extension: "data" for "data.csv" and "data.csv.gz".
func Stem(name string) string {
	stem := strings.TrimSuffix(name, filepath.Ext(name))
	if slices.Contains(compressedExtensions, extensionOf(name)) && FormatOf(stem) != "" {
		return Stem(stem)
	}
	return stem
}

// CheckName refuses the name of an output whose extension promises another content than format.
func CheckName(name, format string) error {
	ext := extensionOf(name)
	switch formats := extensions[ext]; {
	case slices.Contains(compressedExtensions, ext):
		return fault.New(fault.Invalid, "sheet.write", name, "compressed files are not written").
			WithRemedy("leave out %s, and compress the file afterwards", ext)
	case slices.Contains(otherExtensions, ext):
		return fault.New(fault.Invalid, "sheet.write", name, "%s files are not written", ext).WithRemedy("use the extension .xlsx or .csv")
	case format != "" && formats != nil && !slices.Contains(formats, format):
		return fault.New(fault.Invalid, "sheet.write", name, "the extension %s does not fit the format %s", ext, format).
			WithRemedy("use the extension .%s, or the format %s", format, formats[0])
	}
	return nil
}
