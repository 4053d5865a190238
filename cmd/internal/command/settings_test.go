package command

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/spf13/cobra"
)

func TestCommandsReadTheFileAsTheServerOfTheirContainerDoes(t *testing.T) {
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "cluster.yaml"), []byte(`namesrv: {addrs: ["file:9876"]}`), 0o600); err != nil {
		t.Fatal(err)
	}
	const variable = "RAFTMQ_NAMESRV_ADDRS=variable:9876"
	container := "RAFTMQ_HEALTH_DIR=" + dir

	for _, tt := range []struct {
		environ []string
		want    string
	}{
		{[]string{variable}, "file:9876"},
		{[]string{container, variable}, "variable:9876"},
		{[]string{container, variable, "RAFTMQ_OF_A_SCRIPT=1"}, "file:9876"},
	} {
		env := Environment{Environ: tt.environ}
		check := func(addFlags func(*cobra.Command), find func() (connection, error)) {
			cmd := &cobra.Command{}
			addFlags(cmd)
			if err := cmd.ParseFlags([]string{"--config", dir}); err != nil {
				t.Fatal(err)
			}
			if got, err := find(); err != nil || got.Namesrv != tt.want {
				t.Errorf("%v: got %q, %v; want %s", tt.environ, got.Namesrv, err, tt.want)
			}
		}

		admin := &Admin{}
		check(func(cmd *cobra.Command) { admin.Add(cmd, env) }, admin.connection)
		client := &Client{Env: env}
		check(client.AddFile, client.connection)
	}
}
