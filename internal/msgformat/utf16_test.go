package msgformat

import (
	"encoding/binary"
	"strings"
	"testing"
	"testing/iotest"
	"unicode/utf16"
)

func TestEncodingsOfTheInput(t *testing.T) {
	wide := func(order binary.AppendByteOrder, text string) string {
		var out []byte
		for _, unit := range utf16.Encode([]rune("\ufeff" + text)) {
			out = order.AppendUint16(out, unit)
		}
		return string(out)
	}
	const text, bodies = "a\r\n上海 😀\r\nb", "a|上海 😀|b"
	for name, c := range map[string]struct{ in, want, err string }{
		"UTF-8 with a mark":   {"\ufeff" + text, bodies, ""},
		"UTF-16LE":            {wide(binary.LittleEndian, text), bodies, ""},
		"UTF-16BE":            {wide(binary.BigEndian, text), bodies, ""},
		"CR line ends":        {"a\r上海 😀\rb\r", bodies, ""},
		"UTF-16 with CR":      {wide(binary.BigEndian, "a\r上海 😀\rb"), bodies, ""},
		"CR within a line":    {"a\rb\nc\rd", "a\rb|c\rd", ""},
		"CR in binary data":   {"\x01\rb", "\x01\rb", ""},
		"only a mark":         {"\xff\xfe", "", ""},
		"empty":               {"", "", ""},
		"binary":              {"\xff\x00\n\xd6\xf7", "\xff\x00|\xd6\xf7", ""},
		"the start of a mark": {"\xef\xbb", "\xef\xbb", ""},
		"half a character":    {wide(binary.LittleEndian, "a\nb") + "c", "a", "line 2 cannot be read as UTF-16"},
		"half a pair":         {wide(binary.LittleEndian, "a\nb") + "\x3d\xd8", "a", "surrogate"},
		"UTF-32":              {"\xff\xfe\x00\x00a\x00\x00\x00", "", "UTF-32"},
	} {
		var got []string
		drafts, err := readAll(Lines(iotest.OneByteReader(strings.NewReader(c.in))))
		for _, d := range drafts {
			got = append(got, string(d.Body))
		}
		if strings.Join(got, "|") != c.want || (err == nil) != (c.err == "") || (err != nil && !strings.Contains(err.Error(), c.err)) {
			t.Errorf("%s: got %q, %v", name, got, err)
		}
	}
}
