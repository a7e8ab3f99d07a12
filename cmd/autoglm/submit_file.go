package main

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"unicode/utf8"

	"github.com/open-autoglm/autoglm/actors/format/parse"
	"github.com/open-autoglm/autoglm/actors/format/textio"
	"github.com/open-autoglm/autoglm/cmd/autoglm/internal/cli"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// headMax is how much of a file is looked at to see what it is, in bytes.
const headMax = 64 << 10

// taskLines returns the tasks of a file with one a line, as the node takes them. What has them otherwise, in a JSON array or over several lines each, is read whole before its first
// task is returned, so that nothing of a broken file is submitted; apart tells that it was so. A file that is no text is an error that says what it is.
func taskLines(in io.Reader, path string) (lines io.Reader, apart bool, err error) {
	buf := bufio.NewReaderSize(in, headMax)
	head, err := buf.Peek(headMax)
	if err != nil && !errors.Is(err, io.EOF) {
		return nil, false, cli.Usage("%s: %w", path, err)
	}
	if p := textio.PackedAs(head); p.Name != "" {
		return nil, false, fault.New(fault.Invalid, "", path, "is not text, but %s", p.Name).WithRemedy("%s", parse.Unpacked(p, path+" | autoglm submit -"))
	}
	file, _ := in.(*os.File)
	if textio.Wide(head) != "" {
		file, buf = nil, bufio.NewReaderSize(textio.Text(buf, ""), headMax)
		head, _ = buf.Peek(headMax)
	}
	if err := otherCharset(head, path); err != nil {
		return nil, false, err
	}
	begin, noted := pastNotes(textio.TrimMark(head))
	list := bytes.HasPrefix(begin, []byte("["))
	if !list && !goesOn(begin, len(head) < headMax) {
		return buf, false, nil
	}
	var whole io.ReadSeeker
	if st, e := statOf(file); e == nil && st.Mode().IsRegular() { // read twice, not kept
		if _, err = file.Seek(0, io.SeekStart); err == nil {
			whole = file
		}
	} else {
		var all []byte
		all, err = io.ReadAll(buf)
		whole = bytes.NewReader(all)
	}
	if err != nil {
		return nil, false, cli.Usage("%s: %w", path, err)
	}
	values := textio.NewValues(whole)
	for err == nil {
		_, err = values.Next()
	}
	if errors.Is(err, io.EOF) {
		err = nil
	} else {
		err = whyBroken(whole, values, err)
	}
	if _, e := whole.Seek(0, io.SeekStart); e != nil {
		return nil, false, cli.Usage("%s: %w", path, e)
	}
	switch {
	case err == nil:
		return &valueLines{in: textio.NewValues(whole)}, true, nil
	case list || noted:
		return nil, false, fault.New(fault.Invalid, "", path, "is not valid JSON, and nothing was submitted: %s", fault.Plain(err)).WithRemedy("%s", fault.RemedyOf(err))
	}
	return whole, false, nil // each line is told what is wrong with it
}

// otherCharset refuses a file that begins in another charset than UTF-8: of one that is converted later, the lines in ASCII would be submitted twice. Single bytes that are none
// are left to their lines.
func otherCharset(head []byte, path string) error {
	if len(head) == headMax { // the last character may be cut
		head = head[:headMax-utf8.UTFMax]
	}
	_, err := textio.Decode(head, "")
	if !errors.Is(err, textio.ErrCharset) {
		return nil
	}
	said := strings.TrimSuffix(err.Error(), ": "+textio.ErrCharset.Error())
	return fault.New(fault.Invalid, "", path, "is not UTF-8, and nothing was submitted: %s", said).
		WithRemedy("convert it from its character set, for example: %s", parse.Convert(err, path+" | autoglm submit -"))
}

func statOf(file *os.File) (os.FileInfo, error) {
	if file == nil {
		return nil, os.ErrInvalid
	}
	return file.Stat()
}

// pastNotes returns a text without the lines before its JSON, and whether there are any: comments, or the fence of Markdown around a text from a chat.
func pastNotes(text []byte) (json []byte, noted bool) {
	for {
		text = bytes.TrimLeft(text, " \t\r\n")
		if !bytes.HasPrefix(text, []byte("```")) && !bytes.HasPrefix(text, []byte("//")) && !bytes.HasPrefix(text, []byte("#")) {
			return text, noted
		}
		noted = true
		_, text, _ = bytes.Cut(text, []byte("\n"))
	}
}

// goesOn tells whether the first line begins with a JSON object, and is not just that: the object goes on in the next line, or another one follows it, as
// where lines end in a carriage return alone. whole tells that the text is not cut.
func goesOn(text []byte, whole bool) bool {
	line, _, ended := bytes.Cut(text, []byte("\n"))
	return (whole || ended) && bytes.HasPrefix(line, []byte("{")) && !json.Valid(line)
}

// valueLines gives JSON values as lines.
type valueLines struct {
	in   *textio.Values
	left []byte // of the newest
}

// Read returns the next bytes of the lines.
func (v *valueLines) Read(p []byte) (int, error) {
	for len(v.left) == 0 {
		value, err := v.in.Next()
		if err != nil {
			return 0, err
		}
		var line bytes.Buffer
		if err := json.Compact(&line, value); err != nil {
			return 0, err
		}
		v.left = append(line.Bytes(), '\n')
	}
	n := copy(p, v.left)
	v.left = v.left[n:]
	return n, nil
}

// explainedMax bounds a file that is read whole to say where it is broken, in bytes.
const explainedMax = 32 << 20

// whyBroken says in a user's words why reading the values of a file ended with err.
func whyBroken(file io.ReadSeeker, in *textio.Values, err error) error {
	if errors.Is(err, io.ErrUnexpectedEOF) {
		return fmt.Errorf("input ends unexpectedly after %d tasks", in.Count())
	}
	if _, e := file.Seek(0, io.SeekStart); e == nil {
		if b, e := io.ReadAll(io.LimitReader(file, explainedMax)); e == nil && len(b) < explainedMax {
			b = textio.TrimMark(b)
			if broken := parse.Broken(b, json.Unmarshal(b, new(json.RawMessage))); broken != nil {
				return broken
			}
		}
	}
	return fmt.Errorf("after %d tasks: %w", in.Count(), err)
}
