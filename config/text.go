package config

import (
	"strings"
	"unicode"
	"unicode/utf16"
	"unicode/utf8"

	"github.com/raftmq/raftmq/internal/usertext"
)

// PlainText returns a file as UTF-8 with LF line ends and without a byte-order mark, whatever editor and system saved
// it. What is no text, a control character or a byte of another encoding, becomes U+FFFD: it does no harm in a comment,
// and a value that has it is refused.
func PlainText(src []byte) string {
	text := string(src)
	if order := usertext.UTF16Order(src); order != nil {
		units := make([]uint16, len(src)/2)
		for i := range units {
			units[i] = order.Uint16(src[2*i:])
		}
		text = string(utf16.Decode(units))
	}
	text = strings.TrimPrefix(text, "\ufeff")
	text = strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(text)
	return strings.Map(func(r rune) rune { // also turns each byte that is not UTF-8 into U+FFFD
		if unicode.IsControl(r) && r != '\n' && r != '\t' {
			return utf8.RuneError
		}
		return r
	}, text)
}

// blanks are characters that look like a space, or like nothing, and that neither language takes for one.
var blanks = map[rune]string{
	'\u00a0': "a no-break space", '\u202f': "a narrow no-break space", '\u3000': "an ideographic space", '\u2003': "an em space", '\u2002': "an en space",
	'\u2009': "a thin space", '\u200b': "a zero-width space", '\ufeff': "a byte-order mark",
}

// PastedCause looks in a YAML text that does not parse for what copying from a web page or an editor leaves behind. It
// returns the first such line and its description, which quotes nothing, or 0 and "".
func PastedCause(text string) (line int, cause string) {
	for i, l := range strings.Split(text, "\n") {
		if strings.HasPrefix(l, "```") {
			return i + 1, "the line is a Markdown code fence; remove it"
		}
		if key, value, ok := strings.Cut(l, ":"); ok { // a value may contain any character
			_, size := utf8.DecodeRuneInString(value)
			l = key + ":" + value[:size]
		}
		if p := blankBehind(Problem{Line: 1}, []string{l}, true, true); p != nil {
			return i + 1, p.Message + "; " + p.Hint
		}
	}
	return 0, ""
}

// blankSearchesMax is for how many problems of a file blankBehind is asked, because it reads all lines.
const blankSearchesMax = 10

// blankBehind finds the invisible character that explains a problem in lines, nil if there is none: one of blanks on
// the line of the problem or the one before; if the syntax is wrong, also a tab that indents YAML, and one of blanks
// that does so on any line, since YAML may notice it late.
func blankBehind(p Problem, lines []string, yaml, syntax bool) *Problem {
	for i, line := range lines {
		here, near := i+1 == p.Line, i+1 == p.Line || i+2 == p.Line
		if yaml && i == p.Line && strings.HasSuffix(p.Message, "not a block") { // its first key has become text
			near = true
		}

		code, _, _ := strings.Cut(line, "#")
		indent := len(code) - len(strings.TrimLeftFunc(code, unicode.IsSpace))
		column := 0
		for at, r := range code {
			column++
			if r < utf8.RuneSelf && r != '\t' {
				continue
			}
			indents := at < indent
			breaksIndent := yaml && syntax && indents
			what := blanks[r]
			if r == '\t' && breaksIndent && here {
				what = "a tab"
			}
			if what == "" || (!near && !breaksIndent) {
				continue
			}
			message := "the line has " + what + " instead of a space"
			if indents {
				message = "the line is indented with " + what
			}
			return &Problem{Message: message, Hint: "use ordinary spaces", Line: i + 1, Column: column, Width: 1}
		}
	}
	return nil
}
