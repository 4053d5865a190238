package lint

import (
	"go/ast"
	"go/token"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"unicode"
)

var (
	code = regexp.MustCompile("(?s)```.*?```|`[^`\n]+`")
	link = regexp.MustCompile(`\]\(([^)#\s]*)(?:#([^)\s]+))?\)`)
)

// TestLinksLeadSomewhere: what a page links to in the repository exists, and so does the heading.
func TestLinksLeadSomewhere(t *testing.T) {
	checked := 0
	for _, pattern := range []string{"*.md", "*/*.md", "*/*/*.md"} {
		pages, err := filepath.Glob(filepath.Join(root(t), pattern))
		if err != nil {
			t.Fatal(err)
		}
		for _, page := range pages {
			text, err := os.ReadFile(page)
			if err != nil {
				t.Fatal(err)
			}
			for _, m := range link.FindAllStringSubmatch(code.ReplaceAllString(string(text), ""), -1) {
				if strings.Contains(m[1], "://") {
					continue
				}
				checked++
				target := page
				if m[1] != "" {
					target = filepath.Join(filepath.Dir(page), m[1])
				}
				if _, err := os.Stat(target); err != nil {
					t.Errorf("%s links to %s, which does not exist", page, m[1])
				} else if m[2] != "" && !anchors(t, target)[m[2]] {
					t.Errorf("%s links to the heading #%s, which %s does not have", page, m[2], target)
				}
			}
		}
	}
	if checked < 50 {
		t.Errorf("found only %d links", checked)
	}
}

var printedAddress = regexp.MustCompile(`\b(?:docs|deploy)/[\w./-]+\.md(?:#[\w-]+)?`)

// TestPrintedAddressesExist checks the pages that help texts and error messages name.
func TestPrintedAddressesExist(t *testing.T) {
	checked := 0
	for _, s := range sources(t) {
		if strings.HasSuffix(s.path, "_test.go") || s.pkg == "test/manual" || s.pkg == "test/transcript" { // they also list the last release's pages
			continue
		}
		ast.Inspect(s.file, func(n ast.Node) bool {
			if literal, ok := n.(*ast.BasicLit); ok && literal.Kind == token.STRING {
				for _, address := range printedAddress.FindAllString(literal.Value, -1) {
					checked++
					checkAddress(t, s.path, address)
				}
			}
			return true
		})
	}
	if checked == 0 {
		t.Error("found no address in any string")
	}
}

// releasedAddresses are the pages that the programs, alerts, charts and consoles of earlier releases name. Users read
// those messages beside the newest manual, so a page that moves leaves a link behind.
var releasedAddresses = []string{
	"docs/apply.md",
	"docs/bench.md",
	"docs/compat.md",
	"docs/configuration.md",
	"docs/failover.md",
	"docs/internals/threats.md",
	"docs/kubernetes.md",
	"docs/migration.md",
	"docs/monitoring.md",
	"docs/older-upgrades.md#expanded-variables",
	"docs/rocketmq.md",
	"docs/security.md",
	"docs/standby.md",
	"docs/threats.md",
	"docs/tier.md",
}

func TestReleasedAddressesExist(t *testing.T) {
	for _, address := range releasedAddresses {
		checkAddress(t, "an earlier release", address)
	}
}

// checkAddress fails unless address, a path from the repository's root with an optional #heading, exists.
func checkAddress(t *testing.T, namedBy, address string) {
	t.Helper()
	path, heading, _ := strings.Cut(address, "#")
	target := filepath.Join(root(t), path)
	if _, err := os.Stat(target); err != nil {
		t.Errorf("%s names %s, which does not exist", namedBy, path)
	} else if heading != "" && !anchors(t, target)[heading] {
		t.Errorf("%s names the heading #%s, which %s does not have", namedBy, heading, path)
	}
}

// anchors returns the names under which GitHub shows the headings of a page.
func anchors(t *testing.T, page string) map[string]bool {
	t.Helper()
	text, err := os.ReadFile(page)
	if err != nil {
		t.Fatal(err)
	}
	all := map[string]bool{}
	for _, s := range sections(string(text)) {
		all[strings.Map(func(r rune) rune {
			switch {
			case r == ' ':
				return '-'
			case r == '-' || r == '_' || unicode.IsLetter(r) || unicode.IsDigit(r):
				return unicode.ToLower(r)
			}
			return -1
		}, strings.TrimLeft(s.title, "# "))] = true
	}
	return all
}
