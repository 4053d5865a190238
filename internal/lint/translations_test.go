package lint

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

const chinese = ".zh-CN.md"

// section is what a page has under one heading and what no translation changes.
type section struct {
	title string
	level int      // of the heading, 0 before the first
	rows  int      // of tables
	code  []string // lines of code blocks without their comments, fences included
	facts []string // sorted: inline code, targets of links, and numbers
}

var (
	comment = regexp.MustCompile(`(^|\s+)#.*$`)
	fact    = regexp.MustCompile("`[^`]+`|" + `\]\([^)]+\)|\d+([.,]\d+)*`)
)

// sections takes a page apart. Targets of links to Chinese pages count as the English ones.
func sections(page string) []section {
	all := []section{{}}
	fenced := false
	for line := range strings.Lines(page) {
		line = strings.TrimSpace(line)
		s := &all[len(all)-1]
		fence := strings.HasPrefix(line, "```")
		if fenced || fence {
			s.code = append(s.code, comment.ReplaceAllString(line, ""))
			fenced = fenced != fence
			continue
		}
		if title := strings.TrimLeft(line, "#"); title != line && strings.HasPrefix(title, " ") {
			all = append(all, section{title: line, level: len(line) - len(title)})
			s = &all[len(all)-1]
		}
		if strings.HasPrefix(line, "|") {
			s.rows++
		}
		s.facts = append(s.facts, fact.FindAllString(strings.ReplaceAll(line, chinese, ".md"), -1)...)
	}
	for _, s := range all {
		slices.Sort(s.facts)
	}
	return all
}

// TestTranslationsKeepInStep compares each Chinese page with the English one, section by section.
func TestTranslationsKeepInStep(t *testing.T) {
	for _, name := range []string{"README", "deploy/README", "docs/clients", "docs/rocketmq", "docs/tutorial"} {
		english, translated := readPage(t, name+".md"), readPage(t, name+chinese)
		for page, other := range map[string]string{english: filepath.Base(name) + chinese, translated: filepath.Base(name) + ".md"} {
			if first, _, _ := strings.Cut(page, "\n"); !strings.Contains(first, "]("+other+")") {
				t.Errorf("the first line %q has no link to %s", first, other)
			}
		}
		compareSections(t, name, sections(english), sections(translated))
	}
}

func readPage(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(root(t), name))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func compareSections(t *testing.T, name string, english, translated []section) {
	t.Helper()
	if len(english) != len(translated) {
		t.Errorf("%s has %d headings in English and %d in Chinese", name, len(english)-1, len(translated)-1)
	}
	for i := range min(len(english), len(translated)) {
		e, c := english[i], translated[i]
		if e.level != c.level || e.rows != c.rows {
			t.Errorf("%s, %q and %q: headings of level %d and %d, %d and %d rows of tables", name, e.title, c.title, e.level, c.level, e.rows, c.rows)
		}
		if !slices.Equal(e.code, c.code) {
			t.Errorf("%s, %q and %q: the code differs:\n%s\n\n%s", name, e.title, c.title, strings.Join(e.code, "\n"), strings.Join(c.code, "\n"))
		}
		if !slices.Equal(e.facts, c.facts) {
			t.Errorf("%s, %q and %q: inline code, links or numbers differ: only English %q, only Chinese %q",
				name, e.title, c.title, without(e.facts, c.facts), without(c.facts, e.facts))
		}
	}
}

// without returns the elements of a that b has not, each as often as it has more of them.
func without(a, b []string) []string {
	b = slices.Clone(b)
	return slices.DeleteFunc(slices.Clone(a), func(s string) bool {
		i := slices.Index(b, s)
		if i >= 0 {
			b = slices.Delete(b, i, i+1)
		}
		return i >= 0
	})
}
