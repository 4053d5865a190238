package main

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/raftmq/raftmq/test/transcript"
)

// TestEveryTranscriptIsRun keeps output that nobody has recorded out of the manual. cmd/internal/histories does the
// same for the sections that need several machines.
func TestEveryTranscriptIsRun(t *testing.T) {
	t.Chdir("../..")
	found := 0
	for _, pattern := range []string{"*.md", "*/*.md", "docs/*/*.md", "examples/*/*.md"} {
		names, _ := filepath.Glob(pattern) // the patterns are valid
		for _, name := range names {
			text, err := os.ReadFile(name)
			if err != nil {
				t.Fatal(err)
			}
			name = filepath.ToSlash(name)
			isOurs := func(b transcript.Block) bool { return runsHere(name, b) }
			if strings.HasSuffix(name, ".zh-CN.md") || name == kubernetesPage || !slices.ContainsFunc(transcript.Blocks(string(text)), isOurs) {
				continue
			}
			found++
			if _, listed := pages[name]; !listed {
				t.Errorf("%s has a transcript: add it to pages", name)
			}
		}
	}
	if found != len(pages) {
		t.Errorf("%d pages have a transcript, but %d are listed", found, len(pages))
	}
}

func TestEveryPartHasItsHeading(t *testing.T) {
	t.Chdir("../..")
	for key := range parts {
		page, heading, _ := strings.Cut(key, "#")
		text, err := os.ReadFile(page)
		if err != nil {
			t.Fatal(err)
		}
		if !strings.Contains(string(text), "\n#"+heading+"\n") {
			t.Errorf("%s has no heading #%s", page, heading)
		}
	}
}
