package lint

import (
	"os"
	"path"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// architectureRows returns the row of each name in the first column of the table of packages in ARCHITECTURE.md.
func architectureRows(t *testing.T) map[string]int {
	page, err := os.ReadFile(filepath.Join(root(t), "ARCHITECTURE.md"))
	if err != nil {
		t.Fatal(err)
	}
	_, table, _ := strings.Cut(string(page), "| Package | Owns |\n")
	table, _, _ = strings.Cut(table, "\n\n")
	rows, quoted := map[string]int{}, regexp.MustCompile("`([^`]+)`")
	for i, line := range strings.Split(table, "\n") {
		names, _, _ := strings.Cut(line, " | ")
		for _, name := range quoted.FindAllStringSubmatch(names, -1) {
			rows[name[1]] = i + 1
		}
	}
	return rows
}

func TestImportsFollowTheArchitecture(t *testing.T) {
	rows := architectureRows(t)
	rowOf := func(pkg string) int { // 0 if it has none
		row := rows[pkg]
		for ; row == 0 && pkg != "."; pkg = path.Dir(pkg) {
			row = rows[pkg+"/…"]
		}
		return row
	}
	for _, s := range sources(t) {
		if s.test || within(s.pkg, "test") || s.pkg == "cmd/internal/commandtest" { // only tests import it
			continue
		}
		if rowOf(s.pkg) == 0 {
			t.Errorf("%s: add `%s` to the table of packages in ARCHITECTURE.md, below its importers and above its imports", s.path, s.pkg)
		}
		for _, imp := range s.imports {
			if rel, ours := strings.CutPrefix(imp, module+"/"); ours && rowOf(rel) < rowOf(s.pkg) {
				t.Errorf("%s imports %s, which is above it in ARCHITECTURE.md", s.path, rel)
			}
		}
	}
}
