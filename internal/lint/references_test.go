package lint

import (
	"go/ast"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// remark is a comment, or a name that cites as one does.
type remark struct {
	path string // of its file, relative to the root
	line int
	text string
}

// What comments cite. A file may be a pattern with a star, and an element of a path in capitals stands for any name.
var (
	citedFile     = regexp.MustCompile(`[\w./*-]*[\w*]\.(?:go|md)\b`)
	citedPath     = regexp.MustCompile(`\b[\w.-]+(?:/[\w.*-]*[\w*])+`)
	citedDecision = regexp.MustCompile(`\bD\d+\b`)
	citedThreat   = regexp.MustCompile(`\bR-[A-Z]\d+\b`)
	threatOfTest  = regexp.MustCompile(`^TestR([A-Z]\d+)_`)
	anyName       = regexp.MustCompile(`/[A-Z]+(/|$)`)
)

// TestCommentsCiteWhatIsThere: pages, files, decisions ("design D8") and threats ("R-L6") that comments name are in the
// repository.
func TestCommentsCiteWhatIsThere(t *testing.T) {
	decisions := defined(t, "docs/internals/design.md", `(?m)^### (D\d+) `)
	threats := defined(t, "docs/internals/threats.md", `(?m)^\| [^|]+ \((R-[A-Z]\d+)\) \|`)
	all := remarks(t)
	if len(all) < 1000 {
		t.Fatalf("found only %d comments", len(all))
	}
	for _, r := range all {
		missing := func(what, page string) { t.Errorf("%s:%d names %s, which is not in %s", r.path, r.line, what, page) }
		for _, d := range citedDecision.FindAllString(r.text, -1) {
			if !decisions[d] {
				missing(d, "docs/internals/design.md")
			}
		}
		for _, id := range citedThreat.FindAllString(r.text, -1) {
			if !threats[id] {
				missing(id, "docs/internals/threats.md")
			}
		}
		for _, name := range append(citedFile.FindAllString(r.text, -1), pathsIn(t, r.text)...) {
			if !isThere(t, r.path, name) {
				missing(name, "the repository")
			}
		}
	}
}

// defined returns what a page defines. No id stands twice.
func defined(t *testing.T, page, id string) map[string]bool {
	t.Helper()
	ids := map[string]bool{}
	for _, m := range regexp.MustCompile(id).FindAllStringSubmatch(readPage(t, page), -1) {
		if ids[m[1]] {
			t.Errorf("%s has %s twice", page, m[1])
		}
		ids[m[1]] = true
	}
	if len(ids) < 20 {
		t.Fatalf("%s defines only %d ids", page, len(ids))
	}
	return ids
}

// pathsIn returns the paths of a text that begin in a directory of the repository's root. Others are prose, or somebody
// else's. Those in dist name what a build makes.
func pathsIn(t *testing.T, text string) []string {
	return slices.DeleteFunc(citedPath.FindAllString(text, -1), func(path string) bool {
		top, _, _ := strings.Cut(path, "/")
		info, err := os.Stat(filepath.Join(root(t), top))
		return err != nil || !info.IsDir() || top == "dist"
	})
}

// isThere reports whether name is a file or directory seen from the file at path, from its module or from the root.
func isThere(t *testing.T, path, name string) bool {
	base := root(t)
	dir := filepath.Join(base, filepath.Dir(path))
	seen := []string{dir, base}
	for ; dir != base; dir = filepath.Dir(dir) {
		if _, err := os.Stat(filepath.Join(dir, "go.mod")); err == nil {
			seen = append(seen, dir)
		}
	}
	return slices.ContainsFunc(seen, func(dir string) bool {
		found, err := filepath.Glob(filepath.Join(dir, anyName.ReplaceAllString(name, "/*$1")))
		return err == nil && len(found) > 0
	})
}

// remarks returns the comments of all Go files, those of nested modules too, and of all scripts and configuration
// files. The names of tests for threats are among them, as ids.
func remarks(t *testing.T) []remark {
	t.Helper()
	base := root(t)
	var all []remark
	err := filepath.WalkDir(base, func(path string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		name := d.Name()
		if d.IsDir() {
			if path != base && (name == ".git" || name == "testdata" || name == "node_modules" || strings.HasPrefix(name, "raftmq-")) {
				return filepath.SkipDir
			}
			return nil
		}
		switch ext := filepath.Ext(name); {
		case ext == ".go":
			s, err := parse(base, path)
			if err != nil {
				return err
			}
			all = append(all, s.remarks()...)
		case slices.Contains([]string{".sh", ".hcl", ".yaml", ".service"}, ext), name == "Makefile", name == "Dockerfile", name == "run":
			text, err := os.ReadFile(path)
			if err != nil {
				return err
			}
			rel, _ := filepath.Rel(base, path)
			for i, line := range strings.Split(string(text), "\n") {
				if strings.HasPrefix(strings.TrimSpace(line), "#") {
					all = append(all, remark{filepath.ToSlash(rel), i + 1, line})
				}
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return all
}

func (s source) remarks() []remark {
	var all []remark
	for _, group := range s.file.Comments {
		for _, c := range group.List {
			all = append(all, remark{s.path, s.fset.Position(c.Pos()).Line, c.Text})
		}
	}
	for _, d := range s.file.Decls {
		f, ok := d.(*ast.FuncDecl)
		if !ok {
			continue
		}
		if m := threatOfTest.FindStringSubmatch(f.Name.Name); m != nil {
			all = append(all, remark{s.path, s.fset.Position(f.Pos()).Line, "R-" + m[1]})
		}
	}
	return all
}
