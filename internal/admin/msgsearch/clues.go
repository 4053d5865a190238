package msgsearch

import (
	"bytes"
	"fmt"
	"regexp"
	"slices"
	"sync"
	"unicode"
	"unicode/utf16"
	"unicode/utf8"

	"golang.org/x/text/encoding/simplifiedchinese"
	"golang.org/x/text/unicode/norm"
)

// cluesMax bounds the words, and the characters, that are looked for in each message.
const cluesMax = 16

// clues are the parts of a text that stored bytes must have if they contain it in UTF-8, in GBK or with the escapes of
// JSON. Looking for them costs far less than converting the bytes. Their ASCII letters are in lower case.
type clues struct {
	words      [][]byte    // runs of ASCII letters and digits
	characters []spellings // beyond ASCII
}

// spellings are byte sequences of which at least one is stored for a character.
type spellings [][]byte

var asciiWord = regexp.MustCompile(`[a-z0-9]+`)

// newClues returns the clues of a text. The arguments are the fields of Text.
func newClues(lower []byte, needsUnicode bool) (c clues) {
	if !needsUnicode { // otherwise an i may be stored as İ
		c.words = asciiWord.FindAll(lower, cluesMax)
	}

	for _, r := range string(lower) {
		hasSeveralCodes := r == utf8.RuneError || r == '€' || r == '\u3000' // the last two in GBK
		if r < utf8.RuneSelf || hasSeveralCodes || len(c.characters) == cluesMax {
			continue
		}
		forms := []rune{r}
		if needsUnicode {
			forms = append(forms, variants()[r]...)
			forms = append(forms, []rune(norm.NFD.String(string(r)))[1:]...) // its accents may be stored separately
		}
		c.characters = append(c.characters, spell(forms))
	}
	return c
}

// variants returns, for each character, the others that become it in NFC and lower case.
var variants = sync.OnceValue(func() map[rune][]rune {
	const last = 0x2ffff // no later character has a case or a decomposition
	all := map[rune][]rune{}
	for r := rune(utf8.RuneSelf); r <= last; r++ {
		for _, normal := range norm.NFC.String(string(r)) {
			if lower := unicode.ToLower(normal); lower != r && utf8.ValidRune(r) {
				all[lower] = append(all[lower], r)
			}
		}
	}
	return all
})

// spell returns each form in UTF-8, as the digits of its last JSON escape, and in GBK.
func spell(forms []rune) (all spellings) {
	for _, r := range forms {
		plain := utf8.AppendRune(nil, r)
		units := utf16.AppendRune(nil, r)
		all = append(all, plain, fmt.Appendf(nil, "%04x", units[len(units)-1]))
		if gbk, err := simplifiedchinese.GB18030.NewEncoder().Bytes(plain); err == nil {
			all = append(all, toLowerASCII(gbk))
		}
	}
	return all
}

// areIn reports whether stored bytes, with their ASCII letters in lower case, have all clues.
func (c clues) areIn(stored []byte) bool {
	has := func(part []byte) bool { return bytes.Contains(stored, part) }
	for _, character := range c.characters {
		if !slices.ContainsFunc(character, has) {
			return false
		}
	}
	for _, word := range c.words {
		if !has(word) {
			return hasEscapedWord(stored)
		}
	}
	return true
}
