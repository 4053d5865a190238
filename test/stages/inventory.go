package main

import (
	"fmt"
	"go/ast"
	"go/doc"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path"
	"regexp"
	"strings"
)

// testName matches the names of the functions that "go test" runs, apart from examples.
var testName = regexp.MustCompile(`^(Test|Fuzz)($|\P{Ll})`)

// declaredTests returns the tests of all modules under root, whatever their build constraints are.
func declaredTests(root string) (tests []testID, err error) {
	tree := os.DirFS(root)
	err = fs.WalkDir(tree, ".", func(name string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir() && name != "." && holdsNoPackages(entry.Name()):
			return fs.SkipDir
		case !strings.HasSuffix(name, "_test.go"):
			return nil
		}
		source, err := fs.ReadFile(tree, name)
		if err != nil {
			return err
		}
		functions, err := testFunctions(string(source))
		if err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
		for function := range functions {
			tests = append(tests, testID{path.Join(module, path.Dir(name)), function})
		}
		return nil
	})
	return tests, err
}

func holdsNoPackages(dir string) bool {
	return dir == "testdata" || dir == "node_modules" || dir == "dist" || strings.HasPrefix(dir, ".")
}

// testFunctions returns the source text of each test, fuzz target and example with output in a Go file, by name.
func testFunctions(source string) (map[string]string, error) {
	file, err := parser.ParseFile(token.NewFileSet(), "", source, parser.ParseComments)
	if err != nil {
		return nil, err
	}
	hasOutput := map[string]bool{}
	for _, example := range doc.Examples(file) {
		hasOutput["Example"+example.Name] = example.Output != "" || example.EmptyOutput
	}
	functions := map[string]string{}
	for _, declaration := range file.Decls {
		f, isFunction := declaration.(*ast.FuncDecl)
		if !isFunction || f.Recv != nil || f.Name.Name == "TestMain" {
			continue
		}
		if testName.MatchString(f.Name.Name) || hasOutput[f.Name.Name] {
			functions[f.Name.Name] = source[f.Pos()-file.FileStart : f.End()-file.FileStart]
		}
	}
	return functions, nil
}
