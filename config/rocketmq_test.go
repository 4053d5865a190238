package config

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// TestRocketMQKeysAreRead puts what the hints say of each key of broker.conf into a file, in the blocks that it names.
func TestRocketMQKeysAreRead(t *testing.T) {
	for _, k := range rocketmqKeys() {
		if strings.HasPrefix(k.written, "peer ") {
			if _, problems := parseHCL("", []byte(k.written+"\n")); len(problems) > 0 {
				t.Errorf("%s: %v", k.theirs, problems)
			}
		}
		blocks := strings.Fields(k.ours)
		if len(blocks) == 0 || blocks[0] == "the" || !strings.HasPrefix(k.written, blocks[len(blocks)-1]+" = ") {
			continue // none, part of an address, or a name before a brace
		}
		text := k.written
		for i := len(blocks) - 2; i >= 0; i-- {
			if blocks[i] != "broker" {
				text = fmt.Sprintf("%s {\n%s\n}", blocks[i], text)
			}
		}
		if top := blocks[0]; len(blocks) > 1 && top != "namesrv" {
			text = "broker \"A\" {\n" + text + "\npeer \"n0\" {\nraft = \"127.0.0.1:40911\"\nclient = \"127.0.0.1:10911\"\n}\n}"
		}
		file := filepath.Join(t.TempDir(), "cluster.hcl")
		if err := os.WriteFile(file, []byte(text+"\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		if _, err := Load(Source{File: file}); err != nil && !strings.Contains(err.Error(), "is not a peer of any broker group") {
			t.Errorf("%s: %v", k.theirs, err)
		}
	}
}
