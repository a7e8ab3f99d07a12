package collection

import (
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/open-autoglm/autoglm/persistence/fault"
)

// Limits of collections.
const (
	CountMax    = 200       // collections of one tenant
	FilesMax    = 100_000   // of one collection
	PassagesMax = 500_000   // of one collection
	TextMax     = 256 << 20 // bytes of the text of one collection
	FileTextMax = 64 << 20  // bytes of the text of one file
	UploadMax   = 256 << 20 // bytes of one file, if http.body_max allows them
	SourceMax   = 1024      // bytes of the name of a file
	TitleMax    = 300       // bytes; a longer title is cut
)

// NoEmbeddings is the name of the embedding model that switches embeddings off.
const NoEmbeddings = "none"

// Columns names the columns of tables. An empty name selects a column with a usual name.
type Columns struct {
	Text  string `json:"text_column,omitempty"`
	Title string `json:"title_column,omitempty"`
}

// File describes a file of a collection. The bytes of the file are not stored.
type File struct {
	Source   string  `json:"source"`
	SHA256   string  `json:"sha256"`
	Bytes    int64   `json:"bytes"`
	Columns  Columns `json:"columns,omitzero"` // as given when the table was added
	Passages int     `json:"passages"`
	Unread   []int   `json:"unread,omitempty"` // pages without text
}

// Chunk is a stored passage. Consecutive chunks of a file with the same title are one document.
type Chunk struct {
	Title  string `json:"title,omitempty"`
	Text   string `json:"text"`
	Page   int    `json:"page,omitempty"`
	Vector []byte `json:"vector,omitempty"` // the embedding, with one signed byte for each dimension
}

// Size returns the bytes that count against TextMax.
func (c *Chunk) Size() int { return len(c.Title) + len(c.Text) }

// Part is a file with some consecutive chunks of it.
type Part struct {
	File   File    `json:"file"`
	First  int     `json:"first,omitempty"` // position of Chunks[0] in the file
	Chunks []Chunk `json:"chunks,omitempty"`
}

// CheckSource refuses a name that a file of a collection cannot have.
func CheckSource(source string) error {
	if source == "" || len(source) > SourceMax || !utf8.ValidString(source) || strings.ContainsFunc(source, unicode.IsControl) {
		return fault.New(fault.Invalid, "collection.add", "", "the name of a file needs 1 to %d bytes of UTF-8 without control characters",
			SourceMax).WithRemedy("rename the file")
	}
	return nil
}

// Cut returns the longest start of a text that has at most size bytes and only whole characters.
func Cut(text string, size int) string {
	if len(text) <= size {
		return text
	}
	for size > 0 && !utf8.RuneStart(text[size]) {
		size--
	}
	return text[:size]
}
