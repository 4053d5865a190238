package lint

import (
	"os"
	"path/filepath"
	"regexp"
	"testing"
)

// TestNamedTestsExist: a page that says which test shows something must not outlive the test.
func TestNamedTestsExist(t *testing.T) {
	name := regexp.MustCompile(`\bTest[A-Z]\w+`)
	exists := map[string]bool{}
	for _, s := range sources(t) {
		if s.test {
			for _, m := range regexp.MustCompile(`(?m)^func (Test\w+)\(`).FindAllStringSubmatch(s.text, -1) {
				exists[m[1]] = true
			}
		}
	}
	for _, page := range []string{"docs/internals/threats.md", "docs/internals/testing.md", "docs/internals/design.md"} {
		text, err := os.ReadFile(filepath.Join(root(t), page))
		if err != nil {
			t.Fatal(err)
		}
		named := name.FindAllString(string(text), -1)
		if len(named) == 0 {
			t.Errorf("%s names no test", page)
		}
		for _, n := range named {
			if !exists[n] {
				t.Errorf("%s names %s, which does not exist", page, n)
			}
		}
	}
}

// TestClassesAndCheckersAreExplained: a failed history names its class and the checker that found something, and docs/internals/testing.md says what they are.
func TestClassesAndCheckersAreExplained(t *testing.T) {
	const page = "docs/internals/testing.md"
	text, err := os.ReadFile(filepath.Join(root(t), page))
	if err != nil {
		t.Fatal(err)
	}
	explained := map[string]bool{}
	for _, m := range regexp.MustCompile(`(?m)^\| (?:[\w ]+ \()?(K\d+|H-[a-z]+)\)? \|`).FindAllStringSubmatch(string(text), -1) {
		explained[m[1]] = true
	}
	used := map[string]bool{}
	for _, s := range sources(t) {
		if s.test || !within(s.pkg, "test/sim", "test/cluster", "test/history") {
			continue
		}
		for _, m := range regexp.MustCompile(`"(K\d+|H-[a-z]+)\b`).FindAllStringSubmatch(s.text, -1) {
			if used[m[1]] = true; !explained[m[1]] {
				t.Errorf("%s does not explain %s, which %s names", page, m[1], s.path)
			}
		}
	}
	for name := range explained {
		if !used[name] {
			t.Errorf("%s explains %s, which no history has", page, name)
		}
	}
}
