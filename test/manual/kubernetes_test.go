package main

import (
	"os"
	"regexp"
	"strconv"
	"testing"

	"github.com/raftmq/raftmq/test/transcript"
)

// kubernetesPage needs a real Kubernetes, so scripts/kubernetes.sh runs and records it.
const kubernetesPage = "docs/kubernetes.md"

var blockReference = regexp.MustCompile(`\b(?:follow|block) '([^']+)' (\d)`)

func TestTheKubernetesScriptFindsItsBlocksAndRunsEveryTranscript(t *testing.T) {
	read := func(name string) string {
		text, err := os.ReadFile("../../" + name)
		if err != nil {
			t.Fatal(err)
		}
		return string(text)
	}
	type place struct{ heading, number string }
	used := map[place]bool{}
	for _, m := range blockReference.FindAllStringSubmatch(read("scripts/kubernetes.sh"), -1) {
		used[place{m[1], m[2]}] = true
	}
	if len(used) == 0 {
		t.Error("the script names no block")
	}
	counts := map[string]int{}
	for _, b := range transcript.Blocks(read(kubernetesPage)) {
		counts[b.Heading]++
		p := place{b.Heading, strconv.Itoa(counts[b.Heading])}
		if b.IsTranscript() && !used[p] {
			t.Errorf("the script does not run block %s below %q, which is a transcript", p.number, p.heading)
		}
		delete(used, p)
	}
	for p := range used {
		t.Errorf("the script needs block %s below %q, which the page lacks", p.number, p.heading)
	}
}
