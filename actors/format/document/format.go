package document

import (
	"bytes"
	"path/filepath"
	"slices"
	"strings"

	"github.com/open-autoglm/autoglm/actors/format/textio"
)

// extensions are those of the supported formats.
var extensions = map[string]func(*reading) error{
	".txt": readText, ".text": readText, ".rst": readText, ".md": readMarkdown, ".markdown": readMarkdown, ".mdx": readMarkdown,
	".html": readHTML, ".htm": readHTML, ".xhtml": readHTML, ".docx": readDOCX, ".docm": readDOCX, ".pdf": readPDF,
	".png": readImage, ".jpg": readImage, ".jpeg": readImage, ".gif": readImage, ".bmp": readImage, ".webp": readImage,
	".tif": readImage, ".tiff": readImage,
}

// conversions say how to convert the documents of other formats.
var conversions = []struct{ extensions, remedy string }{
	{".doc .dot .rtf .odt .wps .wpd", "save it as DOCX, for example with: soffice --convert-to docx FILE"},
	{".ppt .pptx .odp .odg", "save it as PDF, for example with: soffice --convert-to pdf FILE"},
	{".pages .xps .ofd .djvu .epub .mobi .msg .eml .mht .mhtml", "open it and export or print it as PDF"},
	{".heic .heif .avif .jp2 .svg", "save it as JPEG or PNG"},
}

const otherConversion = "convert it to PDF, DOCX, HTML, Markdown, text, JPEG or PNG"

func extensionOf(name string) string { return strings.ToLower(filepath.Ext(name)) }

// Supported reports whether a file name has the extension of a format that Read reads.
func Supported(name string) bool { return extensions[extensionOf(name)] != nil }

// Convertible reports whether a file name has the extension of a document that must be converted
// first, such as .doc. Read returns an error that says how.
func Convertible(name string) bool { return conversionOf(extensionOf(name)) != "" }

func conversionOf(extension string) string {
	for _, c := range conversions {
		if slices.Contains(strings.Fields(c.extensions), extension) {
			return c.remedy
		}
	}
	return ""
}

// readerFor chooses the format. The content counts before the name, because downloads and scans
// often have a wrong extension.
func readerFor(name string, data []byte) (func(*reading) error, error) {
	extension := extensionOf(name)
	begins := func(prefix string) bool { return bytes.HasPrefix(data, []byte(prefix)) }
	switch read := extensions[extension]; {
	case begins("%PDF-"):
		return readPDF, nil
	case begins("\x89PNG"), begins("\xff\xd8\xff"), isTIFF(data):
		return readImage, nil
	case begins("PK\x03\x04") && (read != nil || extension == ".doc" || extension == ""):
		return readDOCX, nil
	case begins("\xd0\xcf\x11\xe0") && bytes.Contains(data, []byte("E\x00n\x00c\x00r\x00y\x00p\x00t\x00e\x00d\x00P\x00a\x00c\x00k")):
		return nil, protected()
	case Convertible(name):
		return nil, unsupported("a "+extension+" file", conversionOf(extension))
	case read != nil && (begins("\xd0\xcf\x11\xe0") || begins(`{\rtf`)):
		return nil, unsupported("a file in an old format of Word", conversionOf(".doc"))
	case textio.PackedAs(data).Name != "":
		return nil, unsupported("a file that is "+textio.PackedAs(data).Name, otherConversion)
	case read != nil:
		return read, nil
	case extension == "":
		return readText, nil
	}
	return nil, unsupported("a "+titleOf(extension)+" file", otherConversion+"; if it is plain text, add .txt to its name")
}
