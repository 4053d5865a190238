package group

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/cmd/internal/commandtest"
	"github.com/raftmq/raftmq/test/harness"
)

// A rule that names a dead-letter topic separates it from its consumer group. The refusal must not leave a consumer
// group that has lost its retries.
func TestDeleteByAUserWhoMayOnlyReadTheDeadLetters(t *testing.T) {
	c := commandtest.NewCluster(t, 1)
	password := filepath.Join(t.TempDir(), "password")
	if err := os.WriteFile(password, []byte("a long enough password\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	as := func(user, line string) []string {
		return append(strings.Fields(line), "--access-key", user, "--secret-key-file", password)
	}
	c.MustClient("user", "create", "admin", "--super", "--password-file", password)
	c.MustClient("user", "create", "shop", "--password-file", password)
	for _, line := range []string{
		"acl allow shop all Group:billing Group:audit", "acl allow shop get,sub Topic:%DLQ%*", "group create billing", "group create audit",
		"mqadmin updateTopic -c DefaultCluster -t %DLQ%billing -r 1 -w 1", "topic produce %DLQ%billing -m dead",
	} {
		c.MustClient(strings.Fields(line)...)
	}
	harness.MustRun(t, append(as("admin", "acl on --yes"), "--dir", c.Dir)...)

	for _, step := range []struct {
		user, line, want string
		code             int
	}{
		{"shop", "group delete billing --yes", "was deleted, but its dead letters were kept", 1},
		{"admin", "group describe billing", "no such consumer group", 1},
		{"admin", "dlq purge billing --yes", "1 dead letters deleted", 0},
		{"shop", "group delete audit --yes", "audit deleted", 0},
	} {
		if r := c.Client(as(step.user, step.line)...); r.Code != step.code || !strings.Contains(r.Stdout+r.Stderr, step.want) {
			t.Errorf("%s as %s: %+v", step.line, step.user, r)
		}
	}
}

// The catalog deletes only the consumer group itself in a broker group that was down.
func TestDeleteRemovesWhatAnEarlierDeletionHasLeft(t *testing.T) {
	c := commandtest.NewCluster(t, 1)
	for _, line := range []string{
		"topic create orders --queues 1", "topic produce orders -m m0", "group create billing", "group reset billing --topic orders --to latest",
	} {
		c.MustClient(strings.Fields(line)...)
	}
	cl, err := client.New(client.Options{NameServers: []string{c.Namesrv}})
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	if err := cl.Admin().DeleteGroup(t.Context(), "", "billing", false); err != nil {
		t.Fatal(err)
	}
	c.MustClient("group", "delete", "billing", "--yes")
	c.MustClient("group", "create", "billing")
	if lag := c.MustClient(strings.Fields("group lag billing --topic orders -o json")...); !strings.Contains(lag, `"offset": 0`) {
		t.Errorf("the new consumer group has the old offset: %s", lag)
	}
}
