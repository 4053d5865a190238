package access

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/raftmq/raftmq/cmd/internal/commandtest"
	"github.com/raftmq/raftmq/cmd/internal/dev"
	"github.com/raftmq/raftmq/test/harness"
)

// requireLogin creates the super user admin and the user shop, turns authentication on, and returns the flags that name
// each user.
func requireLogin(t *testing.T, c *harness.Cluster) (admin, shop string) {
	t.Helper()
	password := filepath.Join(t.TempDir(), "password")
	if err := os.WriteFile(password, []byte("password-canary"), 0o600); err != nil {
		t.Fatal(err)
	}
	c.MustClient("user", "create", "admin", "--super", "--password-file", password)
	c.MustClient("user", "create", "shop", "--password-file", password)
	harness.MustRun(t, "acl", "on", "--yes", "--dir", c.Dir, "--access-key", "admin", "--secret-key-file", password)
	return "--access-key admin --secret-key-file " + password, "--access-key shop --secret-key-file " + password
}

// With authentication on, every command that calls the admin port works with the token or with a user, and says what to
// supply without them.
func TestAdminPortCommandsWithAuthentication(t *testing.T) {
	c := commandtest.StartCluster(t, commandtest.ClusterOptions{RaftTimeout: commandtest.StableTimeout})
	admin, shop := requireLogin(t, c)
	harness.MustRun(t, "dev", "up", "--dir", c.Dir)
	status := harness.MustRun(t, "dev", "status", "--dir", c.Dir, "-o", "json")
	port := "--admin " + regexp.MustCompile(`"admin": "(.*)"`).FindStringSubmatch(status)[1]
	run := func(line, flags string) harness.Result {
		return harness.Run(t, strings.Fields(strings.ReplaceAll(line, "FILE", filepath.Join(t.TempDir(), "out"))+" "+flags)...)
	}
	for _, line := range []string{"cluster status", "raft list-peers", "events", "acl check", "backup create FILE", "node drain n1 --undo", "raft boundary"} {
		for _, flags := range []string{
			"--dir " + c.Dir,
			"-c " + filepath.Join(c.Dir, dev.ClusterFile),
			port + " --token-file " + filepath.Join(c.Dir, dev.TokenFile),
			port + " " + admin,
		} {
			if got := run(line, flags); got.Code != 0 || strings.Contains(got.Stderr, "not queried") {
				t.Errorf("%s %s: %+v", line, flags, got)
			}
		}
		for flags, want := range map[string]string{port: "--token-file FILE", port + " " + shop: "User:shop has no permission"} {
			if got := run(line, flags); got.Code != 1 || !strings.Contains(got.Stderr, want) {
				t.Errorf("%s %s: %+v, want %q", line, flags, got, want)
			}
		}
	}
	for _, line := range []string{"raft transfer-leader", "debug bundle FILE"} {
		if got := run(line, port+" "+admin); got.Code != 0 || strings.Contains(got.Stdout+got.Stderr, "authentication") {
			t.Errorf("%s: %+v", line, got)
		}
	}
	if got := run("doctor --all", port+" "+admin); !strings.Contains(got.Stdout, "n2") || strings.Contains(got.Stdout, "authentication is on:") {
		t.Errorf("doctor: %+v", got)
	}
}

// The cluster file of an older dev directory has no token. The dev commands work all the same after authentication is
// turned on.
func TestADevClusterWhoseFileHasNoToken(t *testing.T) {
	c := commandtest.NewCluster(t, 1)
	requireLogin(t, c)
	harness.MustRun(t, "dev", "down", "--dir", c.Dir)
	file := filepath.Join(c.Dir, dev.ClusterFile)
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(file, regexp.MustCompile(`(?m)^\s*token_file.*$`).ReplaceAll(text, nil), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := os.Remove(filepath.Join(c.Dir, dev.TokenFile)); err != nil {
		t.Fatal(err)
	}
	for _, line := range []string{"dev up", "dev status", "cluster status"} {
		if out := harness.MustRun(t, append(strings.Fields(line), "--dir", c.Dir)...); !strings.Contains(out, "leader") {
			t.Errorf("%s: %s", line, out)
		}
	}
}
