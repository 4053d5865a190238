package remoting

import (
	"fmt"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/raftmq/raftmq/remoting/protocol"
)

const (
	jsonDepthMax  = 16
	jsonFieldsMax = 256
)

// decodeJSON decodes a JSON header as tolerantly as RocketMQ does: fields in any order and
// unknown ones, numbers and booleans as extFields (kept as their text), missing fields, space around. It refuses what no
// client sends: a key twice, nesting deeper than 16, more than 256 fields. Invalid UTF-8 is replaced as Java replaces it.
// The strings of c are parts of s wherever they hold no escape.
func decodeJSON(s string, c *Command) error {
	if !utf8.ValidString(s) {
		s = strings.ToValidUTF8(s, "\uFFFD")
	}
	d := jsonDecoder{s: s}
	seen := uint(0)
	d.enter('{')
	for n := 0; d.more('}', n); n++ {
		bit := d.field(d.key(), c)
		if seen&bit != 0 {
			d.fail("key twice")
		}
		seen |= bit
	}
	if d.peek() != 0 || strings.TrimLeft(d.s[d.i:], "\x00") != "" { // a C string may be sent with its end
		d.fail("text after the header")
	}
	if d.bad != "" {
		return fmt.Errorf("%w: JSON header at byte %d: %s", ErrFrame, d.badAt, d.bad)
	}
	return nil
}

// jsonDecoder reads values at s[i:] and remembers the first thing that was bad; from then on it stands at the end of s, where nothing is left to read.
type jsonDecoder struct {
	s     string
	i     int
	depth int
	bad   string
	badAt int
}

// field reads the value of one key of the header and returns its bit; 0 is a key that we do not know.
func (d *jsonDecoder) field(key string, c *Command) uint {
	switch key {
	case "code":
		c.Code = d.int32()
		return 1
	case "language":
		c.Language, c.hasLuaLanguage = d.language()
		return 2
	case "version":
		c.Version = d.int32()
		return 4
	case "opaque":
		c.Opaque = d.int32()
		return 8
	case "flag":
		c.Flag = d.int32()
		return 16
	case "remark":
		c.Remark, _ = d.text()
		return 32
	case "extFields":
		c.Ext = d.extFields(c.Ext)
		return 64
	}
	d.skip()
	return 0
}

// extFields reads an object, or what clients write for an empty one: null, "" or [].
func (d *jsonDecoder) extFields(room protocol.Fields) protocol.Fields {
	if ch := d.peek(); ch == 'n' || ch == '"' || ch == '[' {
		if none := strings.Join(strings.Fields(d.raw()), ""); none != "null" && none != `""` && none != "[]" {
			d.fail("want {")
		}
		return room
	}
	ext := extBuilder{fields: room}
	d.enter('{')
	for n := 0; d.more('}', n); n++ {
		key := d.key()
		value, ok := d.text()
		if d.bad != "" || !ok {
			continue
		}
		if err := ext.add(key, value); err != nil {
			d.fail(err.Error())
		}
	}
	return ext.fields
}

// key reads a key and its colon.
func (d *jsonDecoder) key() string {
	if d.peek() != '"' {
		d.fail("want a key")
		return ""
	}
	key := d.quoted()
	if d.peek() != ':' {
		d.fail("want :")
		return ""
	}
	d.i++
	return key
}

// enter passes the bracket that opens an object or array.
func (d *jsonDecoder) enter(open byte) {
	if d.depth++; d.depth > jsonDepthMax {
		d.fail("nested too deep")
	} else if d.peek() != open {
		d.fail("want " + string(open))
	} else {
		d.i++
	}
}

// more reports whether element n of an object or array follows, after passing the comma before it or the closing bracket.
func (d *jsonDecoder) more(closing byte, n int) bool {
	switch ch := d.peek(); {
	case d.bad != "":
		return false
	case ch == closing:
		d.i++
		d.depth--
		return false
	case n == jsonFieldsMax:
		d.fail("too many fields")
		return false
	case n == 0:
		return true
	case ch == ',':
		d.i++
		return true
	}
	d.fail("want , or " + string(closing))
	return false
}

// text reads a value as text; ok is false for null. An object or array is kept as it was written.
func (d *jsonDecoder) text() (value string, ok bool) {
	switch d.peek() {
	case '"':
		return d.quoted(), true
	case 'n':
		d.literal()
		return "", false
	case '{', '[':
		return d.raw(), true
	}
	return d.literal(), true
}

// raw reads any value and returns it as it was written.
func (d *jsonDecoder) raw() string {
	start := d.i
	d.skip()
	return d.s[start:d.i]
}

// int32 reads an integer of 32 bits, also in quotes; null is 0.
func (d *jsonDecoder) int32() int32 {
	d.peek()
	start, n := d.i, int32(0)
	for d.i < len(d.s) && d.i < start+9 && '0' <= d.s[d.i] && d.s[d.i] <= '9' { // all but few are short and have no sign
		n = n*10 + int32(d.s[d.i]-'0')
		d.i++
	}
	if d.i > start && d.i < len(d.s) && (d.s[d.i] == ',' || d.s[d.i] == '}') && (d.s[start] != '0' || d.i == start+1) {
		return n
	}
	d.i = start
	t, ok := d.text()
	if !ok || d.bad != "" {
		return 0
	}
	long, err := strconv.ParseInt(t, 10, 32)
	if err != nil {
		d.fail("want an integer of 32 bits")
	}
	return int32(long)
}

// language reads a name, or an ordinal as old clients send it; null and what we do not know is Other.
func (d *jsonDecoder) language() (l protocol.Language, isLua bool) {
	quoted := d.peek() == '"'
	t, _ := d.text()
	if !quoted {
		if n, err := strconv.ParseUint(t, 10, 8); err == nil && n <= uint64(protocol.NodeJS) {
			return protocol.Language(n), false
		}
	}
	return protocol.LanguageOf(t), t == luaLanguage
}

// literal reads a number, true, false or null and returns its text.
func (d *jsonDecoder) literal() string {
	d.peek()
	start := d.i
	for d.i < len(d.s) && literalByte(d.s[d.i]) {
		d.i++
	}
	t := d.s[start:d.i]
	if t != "true" && t != "false" && t != "null" && !isNumber(t) {
		d.fail("want a value")
	}
	return t
}

func literalByte(ch byte) bool {
	return '0' <= ch && ch <= '9' || 'a' <= ch && ch <= 'z' || ch == 'E' || ch == '+' || ch == '-' || ch == '.'
}

// isNumber reports whether t is a number of JSON.
func isNumber(t string) bool {
	t = strings.TrimPrefix(t, "-")
	whole := digits(t)
	rest := t[whole:]
	if whole == 0 || whole > 1 && t[0] == '0' {
		return false
	}
	if fraction, ok := strings.CutPrefix(rest, "."); ok {
		n := digits(fraction)
		if n == 0 {
			return false
		}
		rest = fraction[n:]
	}
	if rest != "" && (rest[0] == 'e' || rest[0] == 'E') {
		exponent := strings.TrimLeft(rest[1:], "+-")
		return len(rest)-len(exponent) <= 2 && exponent != "" && digits(exponent) == len(exponent)
	}
	return rest == ""
}

// digits returns how many digits t begins with.
func digits(t string) int {
	n := 0
	for n < len(t) && '0' <= t[n] && t[n] <= '9' {
		n++
	}
	return n
}

// skip reads any value and drops it.
func (d *jsonDecoder) skip() {
	switch d.peek() {
	case '"':
		d.quoted()
	case '{':
		d.enter('{')
		for n := 0; d.more('}', n); n++ {
			d.key()
			d.skip()
		}
	case '[':
		d.enter('[')
		for n := 0; d.more(']', n); n++ {
			d.skip()
		}
	default:
		d.literal()
	}
}

// quoted reads a string. It is a part of d.s unless it has escapes.
func (d *jsonDecoder) quoted() string {
	s, start := d.s, d.i+1
	for i := start; i < len(s); i++ { // most strings are short: a loop beats a search
		switch s[i] {
		case '"':
			d.i = i + 1
			return s[start:i]
		case '\\':
			return d.unescape(start, i)
		}
	}
	d.fail("string does not end")
	return ""
}

// peek passes white space and returns the byte behind it, 0 at the end.
func (d *jsonDecoder) peek() byte {
	if d.i < len(d.s) && d.s[d.i] > ' ' {
		return d.s[d.i]
	}
	return d.peekSpace()
}

func (d *jsonDecoder) peekSpace() byte {
	for ; d.i < len(d.s); d.i++ {
		if ch := d.s[d.i]; ch != ' ' && ch != '\n' && ch != '\r' && ch != '\t' {
			return ch
		}
	}
	return 0
}

func (d *jsonDecoder) fail(why string) {
	if d.bad == "" {
		d.bad, d.badAt = why, d.i
	}
	d.i = len(d.s)
}
