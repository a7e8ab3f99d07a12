package document

import (
	"errors"
	"time"

	"github.com/open-autoglm/autoglm/persistence/fault"
)

// Limits of one document.
const (
	FileBytesMax = 100_000_000
	TextBytesMax = 32_000_000 // of all pages
	PagesMax     = 10_000

	unpackedBytesMax = 200_000_000 // of the XML in a DOCX file
	tokenBytesMax    = 4_000_000   // of one tag or one run of text in that XML
	pixelsMax        = 64_000_000  // of an image file
	pdfMemoryMax     = 512 << 20

	// defaultTimeout bounds the time for the text of a document, and for each image of a page.
	defaultTimeout = 2 * time.Minute

	// readersMax bounds the documents that a process reads at once, and so their memory.
	readersMax = 4
)

const op = "document.read"

var errTimeout = errors.New("the time limit is reached")

func tooLarge(format string, args ...any) error {
	return fault.New(fault.TooLarge, op, "", format, args...).WithRemedy("split it into smaller files")
}

func tooMuchText() error {
	return tooLarge("the document has more than %d MB of text, which is the limit", TextBytesMax/1_000_000)
}

func tooManyPages() error {
	return tooLarge("the document has more than %d pages, which is the limit", PagesMax)
}

func damaged(format string, cause error) error {
	return fault.New(fault.Invalid, op, "", "the %s is damaged: %w", format, cause).
		WithRemedy("get a new copy, or open it and save it again")
}

func protected() error {
	return fault.New(fault.Invalid, op, "", "the document is protected by a password").WithRemedy("save a copy without the password")
}
