package lint

import (
	"fmt"
	"go/ast"
	"go/token"
	"testing"
)

// isPackedLiteral reports whether n is a keyed struct literal that is wrapped and still has two fields on one line. A
// row of a table, whose type is implied, may be.
func isPackedLiteral(fset *token.FileSet, n ast.Node) bool {
	literal, ok := n.(*ast.CompositeLit)
	if !ok {
		return false
	}
	switch literal.Type.(type) {
	case nil, *ast.MapType, *ast.ArrayType:
		return false
	}

	line := func(p token.Pos) int { return fset.Position(p).Line }
	if line(literal.Lbrace) == line(literal.Rbrace) {
		return false
	}
	for i := 1; i < len(literal.Elts); i++ {
		_, isKeyed := literal.Elts[i].(*ast.KeyValueExpr)
		if isKeyed && line(literal.Elts[i-1].End()) == line(literal.Elts[i].Pos()) {
			return true
		}
	}
	return false
}

func packedLiterals(fset *token.FileSet, file *ast.File) (found []string) {
	for n := range ast.Preorder(file) {
		if isPackedLiteral(fset, n) {
			found = append(found, fmt.Sprintf("%d: give each field of a wrapped literal its own line", fset.Position(n.Pos()).Line))
		}
	}
	return found
}

func TestEachFieldHasItsOwnLine(t *testing.T) {
	for _, s := range sourcesExcept(t, "testdata/packed.txt") {
		if s.test || within(s.pkg, "test") {
			continue
		}
		for _, finding := range packedLiterals(s.fset, s.file) {
			t.Errorf("%s:%s", s.path, finding)
		}
	}
}

func TestPackedLiteralsAreRecognized(t *testing.T) {
	checkSamples(t, packedLiterals, []sample{
		{"wrapped like prose", "_ = T{A: 1, B: 2,\nC: 3}", "its own line"},
		{"one line between the braces", "_ = &T{\nA: 1, B: 2,\n}", "its own line"},
		{"wrapped in the last value", "_ = T{A: 1, B: func() {\n}}", "its own line"},
		{"not wrapped", "_ = T{A: 1, B: 2}", ""},
		{"one field on each line", "_ = T{\nA: 1,\nB: 2,\n}", ""},
		{"row of a table", "_ = []T{{A: 1, B: 2,\nC: 3}}", ""},
		{"map", "_ = map[int]int{1: 1, 2: 2,\n3: 3}", ""},
	})
}
