package access

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/raftmq/raftmq/cmd/internal/commandtest"
	"github.com/raftmq/raftmq/test/harness"
)

// From nothing to a cluster that checks, and back. No command prints a password.
func TestUsersOfACluster(t *testing.T) {
	c := commandtest.NewCluster(t, 1)
	secret := func(name, text string) string {
		file := filepath.Join(t.TempDir(), name)
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return file
	}
	root, shop := secret("root", "\ufeffroot-canary\r\n"), secret("shop", "shop-canary")
	old := secret("plain_acl.yml", "accounts:\n- accessKey: old\n  secretKey: old-canary\n  topicPerms: [orders=SUB]\n  groupPerms: [TOOLS_CONSUMER=SUB]\n")
	as := func(user, file string) []string { return []string{"--access-key", user, "--secret-key-file", file} }
	for _, step := range []struct {
		as   []string
		line string
		code int
		says string
	}{
		{nil, "topic create orders --queues 1", 0, ""},
		{nil, "acl check --dir DIR", 0, "There are no users"},
		{nil, "acl on --yes --dir DIR", 1, "there is no super user"},
		{nil, "user create admin --super --password-file " + root, 0, "user admin created"},
		{nil, "user create admin --password-file " + root, 2, "raftmq user update admin"},
		{nil, "user create shop --password-file " + shop, 0, ""},
		{nil, "acl allow shop pub topic:orders group:b*", 0, "Group:b*"},
		{nil, "acl allow shop send Topic:orders", 2, `action "send" is none of`},
		{nil, "acl allow shop pub orders", 2, "does not begin with Topic"},
		{nil, "acl allow nobody pub Topic:orders", 1, "User:nobody"},
		{nil, "acl import " + old, 0, "orders=SUB"},
		{nil, "topic produce orders -m x", 0, "SEND_OK"},
		{nil, "acl check --dir DIR", 0, "SEND_MESSAGE_V2"},
		{nil, "acl on --dir DIR", 2, "--yes"},
		{nil, "acl on --yes --dir DIR", 1, "only a super user"},
		{as("shop", shop), "acl on --yes --dir DIR", 1, "only a super user"},
		{as("admin", root), "acl on --yes --dir DIR", 0, "access control is on"},
		{nil, "topic produce orders -m x", 1, "ROCKETMQ_ACCESS_KEY"},
		{as("shop", root), "topic produce orders -m x", 1, "the user name came from --access-key"},
		{as("shop", shop), "topic produce orders -m x", 0, "SEND_OK"},
		{as("shop", shop), "topic consume orders --from first --count 1", 1, "raftmq acl allow"},
		{as("old", secret("old", "old-canary")), "topic consume orders --from first --count 1", 0, ""},
		{as("admin", root), "acl delete old Group:TOOLS_CONSUMER", 0, ""},
		{as("old", secret("old", "old-canary")), "topic consume orders --from first --count 1", 0, ""},
		{as("old", secret("old", "old-canary")), "topic consume orders --group billing", 1, "Group:billing"},
		{as("old", secret("old", "old-canary")), "topic produce orders -m x", 1, "raftmq acl allow"},
		{as("shop", shop), "bench produce --duration 200ms -t orders --queues -1", 0, "produce"},
		{as("admin", root), "user delete admin", 1, "the only super user"},
		{as("admin", root), "user update shop --disable", 0, ""},
		{as("shop", shop), "topic produce orders -m x", 1, "is disabled"},
		{as("admin", root), "acl list shop", 0, "Topic:orders"},
		{as("admin", root), "acl delete shop --all", 0, "shop has no rules"},
		{as("admin", root), "user list -o json", 0, `"status": "disable"`},
		{as("admin", root), "acl off --dir DIR", 0, "access control is off"},
		{nil, "topic produce orders -m x", 0, "SEND_OK"},
		{nil, "mqadmin createUser -c DefaultCluster -u tool -p tool-canary", 0, "create user to"},
		{nil, "mqadmin createAcl -c DefaultCluster -s User:tool -r Topic:a,Group:b -a Pub,Sub -d Allow -i 10.0.0.0/8", 0, "create acl to"},
		{nil, "mqadmin listUser -c DefaultCluster", 0, "Normal"},
		{nil, "mqadmin listAcl -c DefaultCluster -s tool", 0, "[Pub, Sub]"},
		{nil, "mqadmin updateUser -c DefaultCluster -u tool -s disable", 0, "update user to"},
		{nil, "mqadmin getUser -c DefaultCluster -u tool", 0, "disable"},
		{nil, "mqadmin deleteUser -c DefaultCluster -u tool", 0, "delete user to"},
	} {
		args := strings.Fields(strings.ReplaceAll(step.line, "DIR", c.Dir))
		if !strings.Contains(step.line, "--dir") {
			args = append(args, "-n", c.Namesrv)
		}
		if args[0] != "mqadmin" {
			args = append(args, step.as...)
		}
		r := harness.Run(t, args...)
		said := r.Stdout + r.Stderr
		if r.Code != step.code || !strings.Contains(said, step.says) {
			t.Errorf("%s: code %d, want %d with %q:\n%s", step.line, r.Code, step.code, step.says, said)
		}
		if strings.Contains(said, "canary") {
			t.Errorf("%s shows a password:\n%s", step.line, said)
		}
	}
}
