package textio

import (
	"errors"
	"io"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/stretchr/testify/require"
	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/simplifiedchinese"
	"golang.org/x/text/encoding/unicode"
)

func encoded(t *testing.T, text, charset string) string {
	t.Helper()
	var out string
	var err error
	switch charset {
	case "utf-16le":
		out, err = unicode.UTF16(unicode.LittleEndian, unicode.IgnoreBOM).NewEncoder().String(text)
	case "utf-16be":
		out, err = unicode.UTF16(unicode.BigEndian, unicode.IgnoreBOM).NewEncoder().String(text)
	case "gb18030":
		out, err = simplifiedchinese.GB18030.NewEncoder().String(text)
	case "windows-1252":
		out, err = charmap.Windows1252.NewEncoder().String(text)
	}
	require.NoError(t, err)
	return out
}

// Whole texts and streams are decided alike, also where the first 64 KiB are ASCII.
func TestCharsets(t *testing.T) {
	const german, chinese = "Nr;Name\n1;Zoë Müller €\n", "编号,姓名\n1,李雷\n"
	long := strings.Repeat("1;2\n", 20_000)
	for _, tc := range []struct{ name, in, declared, want, err string }{
		{"ASCII", "a\n", "", "a\n", ""},
		{"ASCII that was declared", "a\n", "windows-1252", "a\n", ""},
		{"UTF-8", german + chinese, "", german + chinese, ""},
		{"UTF-8, declared as another", german + chinese, "iso-8859-1", german + chinese, ""},
		{"byte order mark", "\ufeff" + german, "", german, ""},
		{"UTF-16", "\xff\xfe" + encoded(t, german+chinese, "utf-16le"), "", german + chinese, ""},
		{"UTF-16, big endian, declared as another", "\xfe\xff" + encoded(t, german+chinese, "utf-16be"), "utf-8", german + chinese, ""},
		{"UTF-16 without a mark", encoded(t, german, "utf-16le"), "", german, ""},
		{"UTF-16 without a mark, big endian, declared as another", encoded(t, german, "utf-16be"), "utf-8", german, ""},
		{"UTF-16 that begins with Chinese, without a mark, declared", encoded(t, chinese, "utf-16le"), "utf-16le", chinese, ""},
		{"UTF-32", "\xff\xfe\x00\x00a\x00\x00\x00\xeb\x00\x00\x00", "", "aë", ""},
		{"UTF-32, big endian", "\x00\x00\xfe\xff\x00\x00\x00a\x00\x00\x00\xeb", "", "aë", ""},
		{"zero bytes that are none of UTF-16", "a\x00bc", "", "a\x00bc", ""},
		{"two byte order marks", "\ufeff\ufeff" + german, "", german, ""},
		{"letters in the middle that are a byte order mark at the start", "abc \xff\xfe", "windows-1252", "abc ÿþ", ""},
		{"GBK", encoded(t, chinese, "gb18030"), "gbk", chinese, ""},
		{"GB18030", encoded(t, chinese+"😀", "gb18030"), "gb2312", chinese + "😀", ""},
		{"Windows-1252", encoded(t, german, "windows-1252"), "windows-1252", german, ""},
		{"ISO-2022-JP, which is ASCII", "a \x1b$B$\"\x1b(B", "iso-2022-jp", "a あ", ""},
		{"after much ASCII", long + encoded(t, german, "windows-1252"), "latin1", long + german, ""},

		{"GBK, not declared", encoded(t, chinese, "gb18030"), "", "", `the data is not valid UTF-8: line 1 contains "编号" in gb18030, or "±àºÅ" in windows-1252: specify its character set`},
		{"Windows-1252, not declared", encoded(t, german, "windows-1252"), "utf-8", "", `the data is not valid UTF-8: line 2 contains "Zoë" in windows-1252: specify its character set`},
		{"UTF-16 that begins with Chinese, without a mark", encoded(t, chinese, "utf-16le"), "", "", "the data is not valid UTF-8: it has zero bytes, like UTF-16 without a byte order mark: specify its character set"},
		{"an unknown name", "\xff", "klingon", "", `unknown character set "klingon": specify its character set`},
	} {
		t.Run(tc.name, func(t *testing.T) {
			whole, err := Decode([]byte(tc.in), tc.declared)
			stream, err2 := io.ReadAll(Text(iotest.HalfReader(strings.NewReader(tc.in)), tc.declared))
			if tc.err != "" {
				require.EqualError(t, err, tc.err)
				require.ErrorIs(t, err, ErrCharset)
				require.ErrorIs(t, err2, ErrCharset)
				return
			}
			require.NoError(t, err)
			require.Equal(t, tc.want, string(whole))
			require.NoError(t, err2)
			require.Equal(t, tc.want, string(stream))
		})
	}
	_, err := io.ReadAll(Text(strings.NewReader("é"+long+"\xe9"), ""))
	require.Error(t, err, "bytes that are no UTF-8 far behind others that are")
	broken := errors.New("broken")
	_, err = io.ReadAll(Text(io.MultiReader(strings.NewReader("é"), iotest.ErrReader(broken)), ""))
	require.ErrorIs(t, err, broken)
}

// TestOneWrongByte: another charset would make all others wrong.
func TestOneWrongByte(t *testing.T) {
	_, err := Decode([]byte("id,name\n1,Zoë\n2,Jos\xe9\n3,Søren\n"), "")
	require.EqualError(t, err, "the data is not valid UTF-8: line 3 has the byte 0xE9, while the other characters are UTF-8: correct this character")
}

// TestSuggested: only a charset that alone reads right is one to copy into a command.
func TestSuggested(t *testing.T) {
	for text, want := range map[string]string{"caf\xe9 Rio": "windows-1252", encoded(t, "Zoë;李雷", "gb18030"): "gb18030", encoded(t, "编号,姓名", "gb18030"): "", "\x81": ""} {
		_, err := Decode([]byte(text), "")
		require.Error(t, err)
		require.Equal(t, want, Suggested(err), "%v", err)
	}
}

// TestEndOfFile: the character with which DOS ends a file is no row.
func TestEndOfFile(t *testing.T) {
	for in, declared := range map[string]string{"a;b\r\nZoë;2\r\n\x1a": "", "a;b\r\nZo\xeb;2\r\n\x1a": "windows-1252"} {
		out, err := Decode([]byte(in), declared)
		require.NoError(t, err)
		require.Equal(t, "a;b\r\nZoë;2\r\n", string(out))
	}
}

func TestPackedAs(t *testing.T) {
	for start, want := range map[string]Packed{
		"PK\x03\x04[Content_Types].xml xl/workbook.xml":                      {Name: "an Excel workbook", Sheet: true},
		"PK\x03\x04mimetypeapplication/vnd.oasis.opendocument.spreadsheetPK": {Name: "an OpenDocument spreadsheet", Sheet: true},
		"PK\x03\x04tasks.csv": {Name: "a zip archive", Unpack: "unzip -p"},
		"\x1f\x8b\x08\x00":    {Name: "compressed by gzip", Unpack: "gunzip -c"},
		"%PDF-1.7\n1 0 obj":   {Name: "a PDF document"},
		"PK,name":             {}, "PAR1,PAR2\n": {}, "BZh,x": {}, "": {},
	} {
		require.Equal(t, want, PackedAs([]byte(start)), "%q", start)
	}
}

func TestSplitLines(t *testing.T) {
	for text, want := range map[string][]string{
		"": nil, "a": {"a"}, "a\nb\n": {"a\n", "b\n"}, "a\r\nb": {"a\n", "b"}, "one\rtwo\rthree\r": {"one\n", "two\n", "three\n"}, "10%\r20%\nb": {"10%\r20%\n", "b"},
	} {
		require.Equal(t, want, SplitLines(text), "%q", text)
	}
}

func TestLines(t *testing.T) {
	const max = 10
	for _, tc := range []struct {
		name, in string
		want     []string // "long" for a long one
	}{
		{"CRLF and an empty line", "a\r\n\r\nb", []string{"a", "", "b"}},
		{"files put together", "\ufeffa\n\ufeffb\n", []string{"a", "b"}},
		{"the character with which DOS ends a file", "a\r\n\x1ab\r\n\x1a", []string{"a", "\x1ab"}},
		{"just fits", "\ufeff0123456789\r\n0123456789", []string{"0123456789", "0123456789"}},
		{"too long", "01234567890\nb\n" + strings.Repeat("x", 1<<20) + "\nc", []string{"long", "b", "long", "c"}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			for _, r := range []io.Reader{strings.NewReader(tc.in), iotest.OneByteReader(strings.NewReader(tc.in))} {
				l := NewLines(r, max)
				var got []string
				for {
					line, err := l.Next()
					if err == io.EOF {
						break
					}
					if errors.Is(err, ErrLong) {
						line, err = []byte("long"), nil
					}
					require.NoError(t, err)
					got = append(got, string(line))
					require.Equal(t, len(got), l.Number())
				}
				require.Equal(t, tc.want, got)
				require.EqualValues(t, len(strings.TrimSuffix(tc.in, "\x1a")), l.Offset())
			}
		})
	}
}

func TestEscape(t *testing.T) {
	require.Equal(t, `{"a":"x\u2028y\u2029z\u0085é€"}`, string(Escape([]byte("{\"a\":\"x\u2028y\u2029z\u0085é€\"}"))))
	plain := []byte(`{"a":"é"}`)
	require.Same(t, &plain[0], &Escape(plain)[0], "nothing is copied")
}
