package xlsx

import (
	"path/filepath"
	"strings"

	"github.com/open-autoglm/autoglm/persistence/fault"
)

// kind is a kind of workbook file. Excel refuses a file whose content type and extension disagree.
type kind struct {
	extension   string
	contentType string // of the workbook part
	macros      bool   // it can hold macros
}

var kinds = []kind{
	{"xlsx", "application/vnd.openxmlformats-officedocument.spreadsheetml.sheet.main+xml", false},
	{"xlsm", "application/vnd.ms-excel.sheet.macroEnabled.main+xml", true},
	{"xltx", "application/vnd.openxmlformats-officedocument.spreadsheetml.template.main+xml", false},
	{"xltm", "application/vnd.ms-excel.template.macroEnabled.main+xml", true},
	{"xlam", "application/vnd.ms-excel.addin.macroEnabled.main+xml", true},
}

// kindOfName returns the kind for the extension of a file name, or the first kind and false.
func kindOfName(name string) (kind, bool) {
	for _, k := range kinds {
		if strings.EqualFold(filepath.Ext(name), "."+k.extension) {
			return k, true
		}
	}
	return kinds[0], false
}

// Extension returns the extension that fits the workbook, such as "xlsm".
func (b *Book) Extension() string {
	for _, k := range kinds {
		if strings.EqualFold(k.contentType, b.contentType) && (k.macros || !b.macros) {
			return k.extension
		}
	}
	if b.macros {
		return "xlsm"
	}
	return kinds[0].extension
}

// MediaType returns the media type of a file with the extension of a workbook, or else "".
func MediaType(name string) string {
	k, ok := kindOfName(name)
	switch {
	case !ok:
		return ""
	case k.macros:
		return strings.TrimSuffix(k.contentType, ".main+xml") + ".12"
	}
	return strings.TrimSuffix(k.contentType, ".main+xml")
}

// contentTypeFor returns the content type of a copy of the workbook with that file name.
func (b *Book) contentTypeFor(name string) (string, error) {
	k, ok := kindOfName(name)
	if !ok {
		return b.contentType, nil
	}
	if b.macros && !k.macros {
		return "", fault.New(fault.Invalid, opWrite, name, "the workbook has macros, which an .%s file cannot hold", k.extension).
			WithRemedy("give the output the extension .%sm", strings.TrimSuffix(k.extension, "x"))
	}
	return k.contentType, nil
}
