package cli

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/raftmq/raftmq/cmd/internal/commandtest"
	"github.com/raftmq/raftmq/test/harness"
)

// TestMigrateWithUsersAndTLS moves messages from a cluster that speaks TLS only and asks who its clients are to one
// that does neither, and back.
func TestMigrateWithUsersAndTLS(t *testing.T) {
	files := &certificates{t, t.TempDir()}
	authority := files.authority("old")
	files.write("ca.pem", authority.Certificate())
	files.issue(authority, "node", time.Now().Add(time.Hour))
	files.write("secret", []byte("canary"))
	guarded, open := commandtest.NewCluster(t, 1), commandtest.NewCluster(t, 1)
	speakTLS(t, guarded, fmt.Sprintf("cert_file = %q\nkey_file = %q\nca_file = %q", files.file("node.pem"), files.file("node.key"), files.file("ca.pem")))
	open.MustClient("topic", "produce", "There", "-m", "from the open one")

	secure := func(on bool) {
		value := ""
		if on {
			value = files.file("ca.pem")
		}
		t.Setenv("RAFTMQ_TLS_CA", value)
	}
	admin := []string{"--access-key", "admin", "--secret-key-file", files.file("secret")}
	secure(true)
	guarded.MustClient("topic", "produce", "Here", "-m", "from the guarded one")
	guarded.MustClient("user", "create", "admin", "--super", "--password-file", files.file("secret"))
	harness.MustRun(t, append([]string{"acl", "on", "--yes", "--dir", guarded.Dir}, admin...)...)

	secure(false)
	move := []string{"migrate", "--once", "--from", guarded.Namesrv, "--to", open.Namesrv, "--topic", "Here", "--all", "--from-tls-ca", files.file("ca.pem")}
	if r := harness.Run(t, move...); r.Code == 0 || !strings.Contains(r.Stderr+r.Stdout, "The client sent no access key") {
		t.Errorf("without a user: code %d %s%s", r.Code, r.Stdout, r.Stderr)
	}
	harness.MustRun(t, append(move, "--from-access-key", "admin", "--from-secret-key-file", files.file("secret"))...)
	if said := open.MustClient("topic", "consume", "Here", "--from", "first", "--count", "1"); !strings.Contains(said, "from the guarded one") {
		t.Errorf("consumed %s", said)
	}

	secure(true)
	harness.MustRun(t, append([]string{"migrate", "--once", "--from", open.Namesrv, "--to", guarded.Namesrv, "--topic", "There", "--all"}, admin...)...)
	if said := guarded.MustClient(append([]string{"topic", "consume", "There", "--from", "first", "--count", "1"},
		admin...)...); !strings.Contains(said, "from the open one") {
		t.Errorf("consumed %s", said)
	}
}
