package cli

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/raftmq/raftmq/cmd/internal/commandtest"
	"github.com/raftmq/raftmq/test/harness"
)

// TestAClusterThatSpeaksTLSOnly has nodes with the certificates of config init reach each other, and commands reach
// them.
func TestAClusterThatSpeaksTLSOnly(t *testing.T) {
	if testing.Short() {
		t.Skip("starts processes")
	}
	files := t.TempDir()
	run := func(code int, args ...string) string {
		t.Helper()
		r := harness.Run(t, args...)
		if r.Code != code {
			t.Fatalf("%v: code %d, want %d\n%s%s", args, r.Code, code, r.Stdout, r.Stderr)
		}
		return r.Stdout + r.Stderr
	}
	run(0, "config", "init", filepath.Join(files, "cluster.hcl"), "--hosts", "127.0.0.1", "--tls")
	c := commandtest.CreateCluster(t, commandtest.ClusterOptions{RaftTimeout: commandtest.StableTimeout})
	speakTLS(t, c, strings.ReplaceAll(`
  cert_file     = "FILES/n0.pem"
  key_file      = "FILES/n0.key"
  ca_file       = "FILES/ca.pem"
  client_auth   = "require"`, "FILES", filepath.Join(files, "tls")))
	send := []string{"topic", "produce", "T", "-m", "hello", "-n", c.Namesrv, "--timeout", "3s"}
	run(1, send...)
	run(0, "topic", "list", "--dir", c.Dir, "--timeout", harness.Patience.String()) // with the certificates of the file
	t.Setenv("RAFTMQ_TLS_CA", filepath.Join(files, "tls", "ca.pem"))
	run(1, send...) // clients need a certificate, too
	t.Setenv("RAFTMQ_TLS_CERT", filepath.Join(files, "tls", "client.pem"))
	t.Setenv("RAFTMQ_TLS_KEY", filepath.Join(files, "tls", "client.key"))
	send = append(send, "--timeout", harness.Patience.String()) // from here on it must succeed
	run(0, send...)
	run(0, "config", "certificate", "billing", "--dir", filepath.Join(files, "tls"))
	t.Setenv("RAFTMQ_TLS_CERT", filepath.Join(files, "tls", "billing.pem"))
	t.Setenv("RAFTMQ_TLS_KEY", filepath.Join(files, "tls", "billing.key"))
	run(0, "dev", "kill", "leader", "--dir", c.Dir)
	run(0, send...)
	if said := run(0, "topic", "consume", "T", "--from", "first", "--count", "2", "-n", c.Namesrv); strings.Count(said, "hello") != 2 {
		t.Errorf("consumed %s", said)
	}
}

// speakTLS starts or restarts a cluster so that it speaks TLS only, also between its nodes. settings are further lines
// of the tls block.
func speakTLS(t *testing.T, c *harness.Cluster, settings string) {
	t.Helper()
	harness.MustRun(t, "dev", "down", "--dir", c.Dir)
	cluster, err := os.OpenFile(filepath.Join(c.Dir, "cluster.hcl"), os.O_APPEND|os.O_WRONLY, 0)
	if err != nil {
		t.Fatal(err)
	}
	_, err = fmt.Fprintf(cluster, "tls {\n  mode = \"enforcing\"\n  between_nodes = true\n%s\n}\n", settings)
	if err := errors.Join(err, cluster.Close()); err != nil {
		t.Fatal(err)
	}
	c.Up()
}
