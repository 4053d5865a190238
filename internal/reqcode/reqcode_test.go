package reqcode

import (
	"go/ast"
	"go/parser"
	"go/token"
	"strconv"
	"testing"
)

func TestCodesAscendAndFitTheBinaryHeader(t *testing.T) {
	file, err := parser.ParseFile(token.NewFileSet(), "reqcode.go", nil, 0)
	if err != nil {
		t.Fatal(err)
	}
	last := int64(31_999)
	for _, spec := range file.Decls[0].(*ast.GenDecl).Specs {
		declared := spec.(*ast.ValueSpec)
		code, err := strconv.ParseInt(declared.Values[0].(*ast.BasicLit).Value, 0, 16)
		if err != nil || code <= last {
			t.Errorf("%s is %d, after %d: %v", declared.Names[0], code, last, err)
		}
		last = code
	}
}
