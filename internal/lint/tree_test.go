package lint

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
)

const module = "github.com/raftmq/raftmq"

// source is one parsed Go file of the module.
type source struct {
	path    string // slash-separated, relative to the module root
	pkg     string // directory relative to the root: "raftlog/commitlog"
	test    bool
	file    *ast.File
	fset    *token.FileSet
	imports []string
	text    string
}

func root(t *testing.T) string {
	t.Helper()
	dir, err := filepath.Abs("../..")
	if err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat(filepath.Join(dir, "go.mod")); err != nil {
		t.Fatalf("no go.mod in %s: %v", dir, err)
	}
	return dir
}

// parsed is what sources has returned. The tests run one after the other and do not change it.
var parsed []source

// sources parses every Go file of this module; nested modules and testdata are left out.
func sources(t *testing.T) []source {
	t.Helper()
	if parsed != nil {
		return parsed
	}
	base := root(t)
	var all []source
	err := filepath.WalkDir(base, func(path string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if d.IsDir() {
			if skipDir(base, path) {
				return filepath.SkipDir
			}
			return nil
		}
		if !strings.HasSuffix(path, ".go") {
			return nil
		}
		s, err := parse(base, path)
		if err != nil {
			return err
		}
		all = append(all, s)
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	if len(all) < 20 {
		t.Fatalf("found only %d Go files under %s", len(all), base)
	}
	parsed = all
	return all
}

// sourcesExcept returns the sources that are neither generated nor named in the file list.
func sourcesExcept(t *testing.T, list string) []source {
	t.Helper()
	text, err := os.ReadFile(list)
	if err != nil {
		t.Fatal(err)
	}
	exempt := strings.Split(string(text), "\n")
	return slices.DeleteFunc(slices.Clone(sources(t)), func(s source) bool {
		return slices.Contains(exempt, s.path) || ast.IsGenerated(s.file)
	})
}

func skipDir(base, path string) bool {
	name := filepath.Base(path)
	if path == base {
		return false
	}
	if strings.HasPrefix(name, ".") || name == "testdata" || name == "raftmq-data" || name == "raftmq-dev" {
		return true
	}
	_, err := os.Stat(filepath.Join(path, "go.mod"))
	return err == nil
}

func parse(base, path string) (source, error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return source{}, err
	}
	fset := token.NewFileSet()
	f, err := parser.ParseFile(fset, path, text, parser.ParseComments)
	if err != nil {
		return source{}, err
	}
	rel, err := filepath.Rel(base, path)
	if err != nil {
		return source{}, err
	}
	s := source{path: filepath.ToSlash(rel), test: strings.HasSuffix(path, "_test.go"), file: f, fset: fset, text: string(text)}
	s.pkg = filepath.ToSlash(filepath.Dir(rel))
	for _, imp := range f.Imports {
		p, err := strconv.Unquote(imp.Path.Value)
		if err != nil {
			return source{}, err
		}
		s.imports = append(s.imports, p)
	}
	return s, nil
}

// within reports whether pkg is one of dirs or lies below one.
func within(pkg string, dirs ...string) bool {
	for _, d := range dirs {
		if pkg == d || strings.HasPrefix(pkg, d+"/") {
			return true
		}
	}
	return false
}
