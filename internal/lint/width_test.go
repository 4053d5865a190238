package lint

import (
	"go/ast"
	"os"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"
)

// Widths in characters. A tab counts as one.
const (
	commentWidthMax = 120
	codeWidthMax    = 160
	longLiteral     = 100 // a line with such a text may be wider, so that a search finds the text
)

func TestLinesAreWrapped(t *testing.T) {
	list, err := os.ReadFile("testdata/unwrapped.txt")
	if err != nil {
		t.Fatal(err)
	}
	exempt := strings.Split(string(list), "\n")
	for _, s := range sources(t) {
		if slices.Contains(exempt, s.path) {
			continue
		}
		hasLongText := map[int]bool{}
		for n := range ast.Preorder(s.file) {
			if literal, ok := n.(*ast.BasicLit); ok && utf8.RuneCountInString(literal.Value) >= longLiteral {
				for line := s.fset.Position(n.Pos()).Line; line <= s.fset.Position(n.End()).Line; line++ {
					hasLongText[line] = true
				}
			}
		}
		for i, line := range strings.Split(s.text, "\n") {
			limit := codeWidthMax
			if strings.HasPrefix(strings.TrimLeft(line, "\t"), "// ") {
				limit = commentWidthMax
			}
			if width := utf8.RuneCountInString(line); width > limit && !hasLongText[i+1] {
				t.Errorf("%s:%d has %d characters: wrap it at %d", s.path, i+1, width, limit)
			}
		}
	}
}
