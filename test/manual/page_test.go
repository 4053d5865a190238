package main

import (
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
)

var samplePage = strings.ReplaceAll(`# Title

<!-- file: shop.yaml -->
'''yaml
topic: []
'''

'''sh
not run
'''

'''console
$ first
a

b
$ second   # exits with 3
'''

It prints 'received order 1'.
`, "'", "`")

func TestParse(t *testing.T) {
	failing := command{line: "second   # exits with 3"}
	want := []any{file{"shop.yaml", "topic: []\n"}, command{"first", "a\n\nb\n"}, failing, receipt("received order 1")}
	if got := parse(samplePage); !reflect.DeepEqual(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	if got := failing.exitCode(); got != 3 {
		t.Errorf("exit code %d, want 3", got)
	}
}

func TestWithOutputsChangesOnlyTheOutput(t *testing.T) {
	want := strings.NewReplacer("a\n\nb\n", "", "with 3\n", "with 3\nc\n").Replace(samplePage)
	if got, err := withOutputs(samplePage, []string{"", "c\n"}); got != want || err != nil {
		t.Errorf("got %q, %v, want %q", got, err, want)
	}
	if _, err := withOutputs(samplePage, []string{""}); err == nil {
		t.Error("a page with another number of commands was accepted")
	}
}

func TestShape(t *testing.T) {
	for _, c := range []struct {
		name, a, b string
		same       bool
	}{
		{"another leader", "n0  leader\nn1  follower\n", "n0 follower\nn1 leader\n", true},
		{"another id", "msgId=68E0FD5833CE03F1E3089A6C2A530000", "msgId=F4041C3048FC743D1CBD9A6C32B70000", true},
		{"other units", "500ms 980B", "1m5.2s 7.3KiB", true},
		{"another directory", "/tmp/a/raftmq-dev/n0", "/var/tmp/b/raftmq-dev/n0", true},
		{"another archive", "RaftNode00/xdlvjjbkltzzh3hs", "RaftNode00/a2lvjjbk4tzzhqhs", true},
		{"other progress", "waiting: a\ndone\n", "done\n", true},
		{"other moves", "n0 -> n3: copying; moves left: 1\ndone\n", "done\n", true},
		{"no leader", "n0 leader\nn1 follower\n", "n0 follower\nn1 follower\n", false},
		{"another message", "order 1016\n", "order 1017\n", false},
		{"a repeated message", "order 1016\n", "order 1016\norder 1016\n", false},
		{"another column", "NODE ROLE\n", "NODE ROLE TERM\n", false},
	} {
		if got := slices.Equal(shape(c.a), shape(c.b)); got != c.same {
			t.Errorf("%s: %q and %q: same is %t, want %t", c.name, shape(c.a), shape(c.b), got, c.same)
		}
	}
}

// TestEveryTranscriptIsRun keeps output that nobody has recorded out of the manual.
func TestEveryTranscriptIsRun(t *testing.T) {
	t.Chdir("../..")
	found := 0
	for _, pattern := range []string{"*.md", "*/*.md", "docs/*/*.md"} {
		names, _ := filepath.Glob(pattern) // the patterns are valid
		for _, name := range names {
			text, err := os.ReadFile(name)
			if err != nil {
				t.Fatal(err)
			}
			if strings.HasSuffix(name, ".zh-CN.md") || !transcript.Match(text) {
				continue
			}
			found++
			if _, listed := pages[filepath.ToSlash(name)]; !listed {
				t.Errorf("%s has a transcript: add it to pages", name)
			}
		}
	}
	if found != len(pages) {
		t.Errorf("%d pages have a transcript, but %d are listed", found, len(pages))
	}
}
