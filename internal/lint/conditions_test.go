package lint

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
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
	for _, s := range sourcesExcept(t, "testdata/dense.txt") {
		for _, finding := range denseCode(s.fset, s.file) {
			t.Errorf("%s:%s", s.path, finding)
		}
	}
}

func TestDenseCodeIsRecognized(t *testing.T) {
	branches := func(n int) string { return strings.Repeat("if a {}; ", n) }
	checkSamples(t, denseCode, []sample{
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
	})
}

// hidesStatement reports whether n is an if that begins with a call or an assignment whose result it does not test.
func hidesStatement(n ast.Node) bool {
	branch, ok := n.(*ast.IfStmt)
	if !ok {
		return false
	}
	isTested := func(variable ast.Expr) bool {
		for n := range ast.Preorder(branch.Cond) {
			if e, ok := n.(ast.Expr); ok && types.ExprString(e) == types.ExprString(variable) {
				return true
			}
		}
		return false
	}

	switch init := branch.Init.(type) {
	case *ast.AssignStmt:
		return init.Tok != token.DEFINE && !slices.ContainsFunc(init.Lhs, isTested)
	case *ast.IncDecStmt:
		return !isTested(init.X)
	}
	return branch.Init != nil
}

// hidesBranch reports whether n chooses a value by indexing a map literal with a condition.
func hidesBranch(n ast.Node) bool {
	index, ok := n.(*ast.IndexExpr)
	if !ok {
		return false
	}
	literal, ok := index.X.(*ast.CompositeLit)
	return ok && strings.HasPrefix(types.ExprString(literal.Type), "map[bool]")
}

// hiddenSteps describes the lines of a file that hide a statement in an if, or an if in a map.
func hiddenSteps(fset *token.FileSet, file *ast.File) (found []string) {
	for n := range ast.Preorder(file) {
		switch {
		case hidesStatement(n):
			found = append(found, fmt.Sprintf("%d: the condition does not test this statement: give it its own line", fset.Position(n.Pos()).Line))
		case hidesBranch(n):
			found = append(found, fmt.Sprintf("%d: write an if instead of a map[bool]", fset.Position(n.Pos()).Line))
		}
	}
	return found
}

func TestEachStepHasItsOwnLine(t *testing.T) {
	for _, s := range sourcesExcept(t, "testdata/packed.txt") {
		for _, finding := range hiddenSteps(s.fset, s.file) {
			t.Errorf("%s:%s", s.path, finding)
		}
	}
}

func TestHiddenStepsAreRecognized(t *testing.T) {
	checkSamples(t, hiddenSteps, []sample{
		{"call", "if f(); a {}", "its own line"},
		{"unrelated assignment", "if s.a = nil; s.b {}", "its own line"},
		{"unrelated increment", "if n++; a {}", "its own line"},
		{"after else", "if a {} else if f(); b {}", "its own line"},
		{"declaration", "if a := f(); b {}", ""},
		{"tested assignment", "if a, s.err = f(); s.err != nil {}", ""},
		{"tested increment", "if n[k]++; n[k] > 3 {}", ""},
		{"map as a branch", `_ = map[bool]string{true: "on"}[a]`, "write an if"},
		{"map as a table", `for range map[bool]string{true: "on"} {}`, ""},
	})
}

// sample is the body of a function, and a part of the finding about it. An empty want stands for no finding.
type sample struct{ name, body, want string }

func checkSamples(t *testing.T, check func(*token.FileSet, *ast.File) []string, samples []sample) {
	t.Helper()
	for _, c := range samples {
		fset := token.NewFileSet()
		file, err := parser.ParseFile(fset, "p.go", "package p; func f() { "+c.body+" }", 0)
		if err != nil {
			t.Fatalf("%s: %v", c.name, err)
		}
		got := strings.Join(check(fset, file), "\n")
		if (got == "") != (c.want == "") || !strings.Contains(got, c.want) {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}
