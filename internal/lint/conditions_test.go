package lint

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"slices"
	"strings"
	"testing"
)

const complexityMax = 30

// complexity returns the cyclomatic complexity of a declaration, as gocyclo counts it: one, plus one for each branch,
// loop, && and ||. Function literals count towards the declaration that contains them.
func complexity(decl ast.Decl) int {
	total := 1
	for n := range ast.Preorder(decl) {
		branches := false
		switch n := n.(type) {
		case *ast.IfStmt, *ast.ForStmt, *ast.RangeStmt:
			branches = true
		case *ast.CaseClause:
			branches = n.List != nil
		case *ast.CommClause:
			branches = n.Comm != nil
		case *ast.BinaryExpr:
			branches = n.Op == token.LAND || n.Op == token.LOR
		}
		if branches {
			total++
		}
	}
	return total
}

// mixesAndWithOr reports whether n is an || with an && as an operand. Parentheses around that would be a node between
// the two.
func mixesAndWithOr(n ast.Node) bool {
	isAnd := func(e ast.Expr) bool {
		b, ok := e.(*ast.BinaryExpr)
		return ok && b.Op == token.LAND
	}
	b, ok := n.(*ast.BinaryExpr)
	return ok && b.Op == token.LOR && (isAnd(b.X) || isAnd(b.Y))
}

// denseCode describes the declarations of a file that are too complex, and the lines that mix && with ||.
func denseCode(fset *token.FileSet, file *ast.File) (found []string) {
	for _, decl := range file.Decls {
		if c := complexity(decl); c > complexityMax {
			line := fset.Position(decl.Pos()).Line
			found = append(found, fmt.Sprintf("%d: the cyclomatic complexity is %d, above %d: split the function", line, c, complexityMax))
		}
		for n := range ast.Preorder(decl) {
			if mixesAndWithOr(n) {
				found = append(found, fmt.Sprintf("%d: && is mixed with ||: name the parts, or add parentheses", fset.Position(n.Pos()).Line))
			}
		}
	}
	return slices.Compact(found)
}

func TestCodeIsNotDense(t *testing.T) {
	list, err := os.ReadFile("testdata/dense.txt")
	if err != nil {
		t.Fatal(err)
	}
	exempt := strings.Split(string(list), "\n")
	for _, s := range sources(t) {
		if slices.Contains(exempt, s.path) || ast.IsGenerated(s.file) {
			continue
		}
		for _, finding := range denseCode(s.fset, s.file) {
			t.Errorf("%s:%s", s.path, finding)
		}
	}
}

func TestDenseCodeIsRecognized(t *testing.T) {
	branches := func(n int) string { return strings.Repeat("if a {}; ", n) }
	for _, c := range []struct{ name, body, want string }{
		{"AND before OR", "_ = a && b || c", "is mixed"},
		{"OR before AND", "_ = a || b && c", "is mixed"},
		{"mixed inside parentheses", "_ = a && (b || c && d)", "is mixed"},
		{"mixed in a function literal", "f(func() bool { return a || b && c })", "is mixed"},
		{"parentheses around AND", "_ = (a && b) || c", ""},
		{"parentheses around OR", "_ = a && (b || c)", ""},
		{"complexity at the limit", branches(29), ""},
		{"complexity above the limit", branches(30), "complexity is 31"},
		{"operators and loops count", branches(26) + "_ = a && b && c; for {}; for range a {}", "complexity is 31"},
		{"cases count", branches(28) + "switch { case a: }; select { case <-a: }", "complexity is 31"},
		{"defaults do not count", branches(29) + "switch { default: }; select { default: }", ""},
	} {
		fset := token.NewFileSet()
		file, err := parser.ParseFile(fset, "p.go", "package p; func f() { "+c.body+" }", 0)
		if err != nil {
			t.Fatalf("%s: %v", c.name, err)
		}
		got := strings.Join(denseCode(fset, file), "\n")
		if (got == "") != (c.want == "") || !strings.Contains(got, c.want) {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}
