package command

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/spf13/cobra"
)

func TestOnlyAContainersVariablesOverrideTheFile(t *testing.T) {
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "cluster.yaml"), []byte(`data_dir: /file`), 0o600); err != nil {
		t.Fatal(err)
	}
	const variable = "RAFTMQ_DATA_DIR=/variable"

	for want, environ := range map[string][]string{
		"/file":     {variable},
		"/variable": {variable, "RAFTMQ_HEALTH_DIR=" + dir},
	} {
		admin := &Admin{}
		cmd := &cobra.Command{}
		admin.Add(cmd, Environment{Environ: environ})
		if err := cmd.ParseFlags([]string{"--config", dir}); err != nil {
			t.Fatal(err)
		}

		_, c, err := admin.Configuration()
		if err != nil {
			t.Fatal(err)
		}
		if c.DataDir != want {
			t.Errorf("%v: got %s, want %s", environ, c.DataDir, want)
		}
	}
}

func TestNoVariableLeadsToAnotherClusterThanTheFiles(t *testing.T) {
	always := []string{"HOME=/", "RAFTMQ_DATA_DIR=/data", "RAFTMQ_ADMIN_TOKEN_FILE=/token"}
	servers := slices.Concat(always, []string{"RAFTMQ_ADMIN_LISTEN=:1", "RAFTMQ_NAMESRV_ADDRS=a:1"})
	environ := slices.Concat(servers, []string{"NAMESRV_ADDR=b:1"})

	for file, want := range map[string][]string{
		"/etc/raftmq/cluster.hcl":  servers,
		"/etc/raftmq/cluster.yaml": servers,
		"/etc/raftmq/other.hcl":    always,
		"/other/cluster.hcl":       always,
	} {
		if got := variablesFor(file, environ); !slices.Equal(got, want) {
			t.Errorf("%s: got %v, want %v", file, got, want)
		}
	}
}
