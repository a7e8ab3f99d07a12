package tablefile

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/wlynxg/chardet"

	"github.com/open-autoglm/autoglm/actors/format/textio"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// sampleMax is the number of bytes from which the character set of a text is guessed.
const sampleMax = 256 << 10

// chooseCharset returns the character set for textio.Text, and states a guess in a note. It returns
// "" for UTF-8 and UTF-16, which need no guess, and if no guess fits: the reader then refuses.
func (s *Source) chooseCharset(o Options) (string, error) {
	stream, err := s.openText()
	if err != nil {
		return "", err
	}
	defer stream.Close() //nolint:errcheck // It was only read.
	sample, err := sampleBeyondASCII(stream, o.DetectMax)
	if err != nil || sample == nil {
		return o.Encoding, err
	}
	_, err = textio.Decode(sample, "")
	switch {
	case o.Encoding != "":
		if name := strings.ToLower(o.Encoding); err == nil && !strings.HasPrefix(name, "utf") {
			s.Note("%s %.40s is not used, because the file is valid UTF-8", o.option("encoding"), o.Encoding)
		}
		return o.Encoding, nil
	case !errors.Is(err, textio.ErrCharset):
		return "", nil
	}
	guess := chardet.Detect(sample).Encoding
	if zeros := bytes.Count(sample, []byte{0}); 100*zeros > len(sample) && !strings.HasPrefix(strings.ToLower(guess), "utf") {
		return "", fault.New(fault.Invalid, "sheet.open", "", "the file is not a text, because it has many zero bytes").
			WithRemedy("use CSV, TSV, JSON, XLSX or Parquet; for UTF-16 without a byte order mark, use %s utf-16le", o.option("encoding"))
	}
	text, err := textio.Decode(sample, guess)
	if err != nil {
		return "", nil //nolint:nilerr // The reader names the line and the possible character sets.
	}
	s.Note("the character set is guessed as %s, in which the file contains %s; if that is wrong, use %s NAME",
		strings.ToLower(guess), exampleWords(string(text)), o.option("encoding"))
	return guess, nil
}

// sampleBeyondASCII returns text around the first byte that is not ASCII. It returns nil for UTF-16
// and UTF-32, and if the first searchMax bytes are ASCII. A searchMax of 0 searches the whole text.
func sampleBeyondASCII(r io.Reader, searchMax int64) ([]byte, error) {
	buf := make([]byte, sampleMax)
	for read := int64(0); searchMax == 0 || read < searchMax; read += sampleMax / 2 {
		n, end, err := readUpTo(r, buf[:sampleMax/2])
		switch {
		case err != nil || read == 0 && textio.Wide(buf[:n]) != "":
			return nil, err
		case !bytes.ContainsFunc(buf[:n], beyondASCII) && end:
			return nil, nil
		case !bytes.ContainsFunc(buf[:n], beyondASCII):
			continue
		case end:
			return buf[:n], nil
		}
		more, end, err := readUpTo(r, buf[n:])
		if end || err != nil {
			return buf[:n+more], err
		}
		// The sample must not end within a character. No character set uses these bytes within one.
		cut := bytes.LastIndexAny(buf[n:], "\r\n\t ,\"")
		for cut < 0 && more > sampleMax/2-utf8.UTFMax && !utf8.Valid(buf[:n+more]) {
			more--
		}
		if cut >= 0 {
			more = cut
		}
		return buf[:n+more], nil
	}
	return nil, nil
}

func readUpTo(r io.Reader, buf []byte) (n int, end bool, err error) {
	n, err = io.ReadFull(r, buf)
	if err == io.EOF || err == io.ErrUnexpectedEOF { //nolint:errorlint // A wrapped one is an error of the file.
		return n, true, nil
	}
	return n, false, err
}

func beyondASCII(r rune) bool { return r >= utf8.RuneSelf }

// exampleWords quotes the first words beyond ASCII, which show whether a guess is right.
func exampleWords(text string) string {
	const wordsMax, runesMax = 3, 20
	var words []string
	for word := range strings.FieldsFuncSeq(text, func(r rune) bool { return r < utf8.RuneSelf && !unicode.IsLetter(r) }) {
		if !strings.ContainsFunc(word, beyondASCII) {
			continue
		}
		if quoted := fmt.Sprintf("%.*q", runesMax, word); !slices.Contains(words, quoted) {
			words = append(words, quoted)
		}
		if len(words) == wordsMax {
			break
		}
	}
	return strings.Join(words, ", ")
}
