package console

import (
	"go/ast"
	"go/parser"
	"go/token"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/raftmq/raftmq/broker"
	"github.com/raftmq/raftmq/console/internal/eventtext"
)

// sentences are the texts of all calls of say, by kind.
func sentences(t *testing.T) map[string]string {
	t.Helper()
	names, err := filepath.Glob("*.go")
	if err != nil {
		t.Fatal(err)
	}
	all := map[string]string{}
	for _, name := range names {
		if strings.HasSuffix(name, "_test.go") {
			continue
		}
		file, err := parser.ParseFile(token.NewFileSet(), name, nil, 0)
		if err != nil {
			t.Fatal(err)
		}
		ast.Inspect(file, func(n ast.Node) bool {
			switch n := n.(type) {
			case *ast.CallExpr:
				if f, ok := n.Fun.(*ast.Ident); ok && f.Name == "say" {
					kind, text := literal(t, n.Args[0]), literal(t, n.Args[1])
					if all[kind] != "" && all[kind] != text {
						t.Errorf("%s: two sentences are of kind %s", name, kind)
					}
					all[kind] = text
				}
			case *ast.CompositeLit:
				if f, ok := n.Type.(*ast.Ident); ok && f.Name == "Failure" && name != "localize.go" {
					t.Errorf("%s makes a Failure that only says it in English; use failure(say(…))", name)
				}
			}
			return true
		})
	}
	return all
}

func literal(t *testing.T, e ast.Expr) string {
	t.Helper()
	l, ok := e.(*ast.BasicLit)
	if !ok {
		t.Fatalf("kind and text of a sentence are literals, so that they are found: %v", e)
	}
	text, err := strconv.Unquote(l.Value)
	if err != nil {
		t.Fatal(err)
	}
	return text
}

// entries are the names and texts of an object in a file of the pages.
func entries(t *testing.T, file string) map[string]string {
	t.Helper()
	source, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	all := map[string]string{}
	for _, found := range regexp.MustCompile("\\b(\\w+): [\"`]([^\"`]*)[\"`]").FindAllStringSubmatch(string(source), -1) {
		all[found[1]] = found[2]
	}
	return all
}

// Whatever a node tells people stands on Chinese pages in Chinese, with the same parts.
func TestEverySentenceIsSaidInChinese(t *testing.T) {
	chinese := entries(t, "web/src/words/server.ts")
	places := func(text string) []string {
		all := regexp.MustCompile(`\{\w+\}`).FindAllString(text, -1)
		slices.Sort(all)
		return slices.Compact(all)
	}
	english := sentences(t)
	for kind, text := range english {
		if chinese[kind] == "" {
			t.Errorf("server.ts lacks %s: %s", kind, text)
		} else if !slices.Equal(places(text), places(chinese[kind])) {
			t.Errorf("%s has other parts in Chinese: %q and %q", kind, text, chinese[kind])
		}
	}
	for kind := range chinese {
		if english[kind] == "" {
			t.Errorf("server.ts has %s, which nothing here says", kind)
		}
	}
	told := entries(t, "web/src/words/audit.ts")
	for _, request := range slices.Sorted(maps.Keys(eventtext.Phrases)) {
		if told[request] == "" {
			t.Errorf("audit.ts lacks %s", request)
		}
	}
	happened, err := os.ReadFile("web/src/words/events.ts")
	if err != nil {
		t.Fatal(err)
	}
	kinds := append([]string{broker.EventElection, broker.EventStarted, broker.EventStopped, broker.EventStalled,
		broker.EventDiskFull, broker.EventDiskFree, broker.EventDamaged,
		broker.EventRepaired, broker.EventRepairing, broker.EventObjectDamaged, broker.EventConsumerStalled,
		broker.EventAddressTaken, broker.EventAddressReturned,
		broker.EventLevel, broker.EventUnread, broker.EventUnreadDeleted, broker.EventQueuesKept}, eventtext.ChangeKinds...)
	for _, kind := range kinds {
		if !strings.Contains(string(happened), "\n    "+kind+": ") {
			t.Errorf("events.ts lacks events of kind %s", kind)
		}
	}
}
