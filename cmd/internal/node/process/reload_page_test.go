package process

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/raftmq/raftmq/config"
)

func TestOperationsPageNamesTheReloadableKeys(t *testing.T) {
	page, err := os.ReadFile("../../../../docs/operations.md")
	if err != nil {
		t.Fatal(err)
	}
	_, table, _ := strings.Cut(string(page), "A reload applies these settings:\n\n")
	table, _, _ = strings.Cut(table, "\n\n")

	keys := slices.Concat(config.ReloadableKeys(), processKeys)
	for _, key := range keys {
		if !strings.Contains(table, "`"+key+"`") {
			t.Errorf(`add %s to the table under "Change a setting" in docs/operations.md`, key)
		}
	}
	for _, named := range regexp.MustCompile("`([^`]+)`").FindAllStringSubmatch(table, -1) {
		if !slices.Contains(keys, named[1]) {
			t.Errorf("docs/operations.md says that a reload applies %s, but it does not", named[1])
		}
	}
}
