package msgsearch

import (
	"bytes"
	"encoding/hex"
	"strings"
	"unicode"
	"unicode/utf16"
	"unicode/utf8"
)

// unescapeJSON resolves the escapes of JSON strings in any text, and keeps the backslashes that begin none.
func unescapeJSON(text []byte) []byte {
	plain := make([]byte, 0, len(text))
	for {
		at := bytes.IndexByte(text, '\\')
		if at < 0 || at == len(text)-1 {
			return append(plain, text...)
		}
		plain, text = append(plain, text[:at]...), text[at:]
		c, length := rune('\\'), 1
		if i := strings.IndexByte(`"\/bfnrt`, text[1]); i >= 0 {
			c, length = rune("\"\\/\b\f\n\r\t"[i]), 2
		} else if unit, ok := escapedUnit(text); ok {
			c, length = unit, 6
			if low, ok := escapedUnit(text[6:]); ok && utf16.DecodeRune(unit, low) != utf8.RuneError {
				c, length = utf16.DecodeRune(unit, low), 12
			}
		}
		plain, text = utf8.AppendRune(plain, c), text[length:]
	}
}

// escapedUnit returns the UTF-16 code unit of the \uXXXX at the start of text.
func escapedUnit(text []byte) (unit rune, ok bool) {
	if len(text) < 6 || text[0] != '\\' || text[1] != 'u' {
		return 0, false
	}
	var two [2]byte
	_, err := hex.Decode(two[:], text[2:6])
	return rune(two[0])<<8 | rune(two[1]), err == nil
}

// hasEscapedWord reports whether text may have an ASCII letter or digit as a JSON escape, which few encoders write.
func hasEscapedWord(text []byte) bool {
	for {
		_, rest, found := bytes.Cut(text, []byte("u00"))
		if !found || len(rest) < 2 {
			return false
		}
		var c [1]byte
		if _, err := hex.Decode(c[:], rest[:2]); err == nil && isAlphanumeric(c[0]) {
			return true
		}
		text = rest
	}
}

// hasEntity reports whether text may have an entity of XML or HTML.
func hasEntity(text []byte) bool {
	for {
		_, rest, found := bytes.Cut(text, []byte("&"))
		if !found || len(rest) < 2 {
			return false
		}
		if (rest[0] == '#' || isAlphanumeric(rest[0])) && isAlphanumeric(rest[1]) {
			return true
		}
		text = rest
	}
}

func isAlphanumeric(c byte) bool {
	return c < utf8.RuneSelf && (unicode.IsLetter(rune(c)) || unicode.IsDigit(rune(c)))
}
