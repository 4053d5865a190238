package lint

import (
	"os"
	"path"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

var citedTests = regexp.MustCompile(`_test\.go\b|\btest/\w+`)

// TestBrokerPackagesNameTheirTests exists because most tests of broker/internal need a whole member, and so lie
// elsewhere. TestCommentsCiteWhatIsThere finds what the sections cite.
func TestBrokerPackagesNameTheirTests(t *testing.T) {
	for _, s := range sources(t) {
		if !within(s.pkg, "broker/internal") || path.Base(s.path) != "doc.go" {
			continue
		}
		_, section, _ := strings.Cut(s.text, "\n// # Tests\n")
		section, _, _ = strings.Cut(section, "\n// # ")
		if !citedTests.MatchString(section) {
			t.Errorf("%s: end the package comment with these lines, and name the real files or suites:\n"+
				"//\n// # Tests\n//\n// Its tests are in broker/NAME_test.go and test/SUITE.", s.path)
		}
	}
}

func TestEveryFolderOfCmdIsOnItsMap(t *testing.T) {
	page := readPage(t, "cmd/README.md")
	for _, parent := range []string{"", "node"} {
		entries, err := os.ReadDir(filepath.Join(root(t), "cmd/internal", parent))
		if err != nil {
			t.Fatal(err)
		}
		for _, e := range entries {
			folder := path.Join(parent, e.Name())
			if e.IsDir() && folder != "node" && !strings.Contains(page, "](internal/"+folder+"/)") {
				t.Errorf("cmd/README.md: add [`%[1]s`](internal/%[1]s/) to a row of the table in which it belongs", folder)
			}
		}
	}
}
