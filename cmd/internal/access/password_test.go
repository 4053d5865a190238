package access

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/spf13/cobra"

	"github.com/raftmq/raftmq/cmd/internal/command"
)

func TestAPasswordOnStandardInputIsReadLikeItsFile(t *testing.T) {
	file := filepath.Join(t.TempDir(), "password")
	for _, saved := range []string{
		"p上", "p上\r", "\ufeffp上\r\n", "\xff\xfep\x00\x0a\x4e\r\x00\n\x00", "\xfe\xff\x00p\x4e\x0a", "p\x00\x0a\x4e", "\x00p\x4e\x0a\x00\n",
	} {
		if err := os.WriteFile(file, []byte(saved), 0o600); err != nil {
			t.Fatal(err)
		}
		env := command.Environment{Stdin: iotest.OneByteReader(strings.NewReader(saved))}
		for _, source := range []password{{}, {file}} {
			if got, err := source.read(new(cobra.Command), env, "shop"); got != "p上" || err != nil {
				t.Errorf("%q from %+v: got %q, %v", saved, source, got, err)
			}
		}
	}
}
