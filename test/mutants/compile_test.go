package main

import (
	"encoding/json"
	"go/ast"
	"go/importer"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/raftmq/raftmq/internal/race"
)

// listedPackage is what go list says about a package.
type listedPackage struct {
	ImportPath, Dir, Export string
	GoFiles                 []string
}

// listPackages returns the packages in dirs and their dependencies, by import path and by directory.
func listPackages(t *testing.T, dirs []string) map[string]listedPackage {
	t.Helper()
	list := exec.Command("go", append([]string{"list", "-export", "-deps", "-json=ImportPath,Dir,Export,GoFiles"}, dirs...)...)
	list.Stderr = t.Output()
	out, err := list.Output()
	if err != nil {
		t.Fatal(err)
	}
	all := map[string]listedPackage{}
	for decoder := json.NewDecoder(strings.NewReader(string(out))); decoder.More(); {
		var p listedPackage
		if err := decoder.Decode(&p); err != nil {
			t.Fatal(err)
		}
		all[p.ImportPath], all[p.Dir] = p, p
	}
	return all
}

// TestEveryMutantCompiles finds a replacement text that a rename has left behind. Otherwise only the campaign would,
// which builds each mutant.
func TestEveryMutantCompiles(t *testing.T) {
	if testing.Short() || race.Enabled {
		t.Skip("it type-checks a package for each mutant; scripts/lint.sh runs it")
	}
	root, err := filepath.Abs("../..")
	if err != nil {
		t.Fatal(err)
	}
	var dirs []string
	for _, m := range mutants {
		if filepath.Ext(m.file) == ".go" {
			dirs = append(dirs, filepath.Join(root, filepath.Dir(m.file)))
		}
	}
	packages, fset, parsed := listPackages(t, dirs), token.NewFileSet(), map[string]*ast.File{}
	imports := importer.ForCompiler(fset, "gc", func(path string) (io.ReadCloser, error) { return os.Open(packages[path].Export) })
	for _, m := range mutants {
		if filepath.Ext(m.file) != ".go" {
			continue
		}
		mutated := filepath.Join(root, m.file)
		source, err := os.ReadFile(mutated)
		if err != nil {
			t.Fatal(err)
		}
		file, err := parser.ParseFile(fset, m.file, strings.Replace(string(source), m.is, m.becomes, 1), parser.SkipObjectResolution)
		if err != nil {
			t.Errorf("%s: %v", m.name, err)
			continue
		}
		pkg, files := packages[filepath.Dir(mutated)], []*ast.File{file}
		for _, name := range pkg.GoFiles {
			if name = filepath.Join(pkg.Dir, name); name == mutated {
				continue
			}
			if parsed[name] == nil {
				if parsed[name], err = parser.ParseFile(fset, name, nil, parser.SkipObjectResolution); err != nil {
					t.Fatal(err)
				}
			}
			files = append(files, parsed[name])
		}
		if _, err := (&types.Config{Importer: imports}).Check(pkg.ImportPath, fset, files, nil); err != nil {
			t.Errorf("%s: %v", m.name, err)
		}
	}
}
