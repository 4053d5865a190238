package access

import (
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"

	"github.com/raftmq/raftmq/cmd/internal/commandtest"
	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/protocol"
	"github.com/raftmq/raftmq/test/harness"
)

// oldBroker lists users and rules for the user rocketmq, as RocketMQ 5 does.
type oldBroker struct{}

func (oldBroker) Serve(r *remoting.Request) {
	var users protocol.UserList
	var rules protocol.ACLList
	for _, name := range []string{"admin", "odd", "shop", "taken"} {
		rule := protocol.PolicyEntryInfo{Resource: "Topic:orders", Actions: []string{"Pub"}, Decision: "Allow"}
		if name == "odd" {
			rule.Decision = "Perhaps"
		}
		policy := protocol.PolicyInfo{PolicyType: "Custom", Entries: []protocol.PolicyEntryInfo{rule}}
		users = append(users, protocol.UserInfo{Username: name, Password: "old-canary", UserType: "Normal", UserStatus: "enable"})
		rules = append(rules, protocol.ACLInfo{Subject: "User:" + name, Policies: []protocol.PolicyInfo{policy}})
	}

	switch user, _ := r.Ext.Get("AccessKey"); {
	case user != "rocketmq":
		r.ReplyCode(protocol.NoPermission, "User:"+user+" is not found.")
	case r.Code == protocol.CodeAuthListUser:
		r.Reply(&remoting.Command{Body: users.Encode()})
	default:
		r.Reply(&remoting.Command{Body: rules.Encode()})
	}
}

func TestCopyAndImportReplaceNothingUnsaidAndLockNobodyOut(t *testing.T) {
	c := commandtest.StartCluster(t, commandtest.ClusterOptions{Groups: 3, Nodes: 1, RaftTimeout: commandtest.StableTimeout})
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	harness.Must(t, err)
	var serving sync.WaitGroup
	serving.Go(func() { remoting.NewServer(remoting.ServerOptions{Handler: oldBroker{}}).Serve(t.Context(), listener) })
	t.Cleanup(serving.Wait)

	dir := t.TempDir()
	for name, text := range map[string]string{
		"old":          "old-canary",
		"new":          "new-canary",
		"password.yml": "accounts:\n- {accessKey: admin, secretKey: old-canary, admin: true}\n- {accessKey: taken, secretKey: old-canary, admin: true}\n",
		"demotion.yml": "accounts:\n- {accessKey: admin, secretKey: new-canary}\n",
		"same.yml":     "accounts:\n- {accessKey: admin, secretKey: new-canary, admin: true}\n",
	} {
		harness.Must(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
	}

	const asAdmin = " --access-key admin --secret-key-file DIR/new"
	from := "acl copy --from " + listener.Addr().String() + asAdmin
	copyUsers := from + " --from-access-key rocketmq --from-secret-key-file DIR/old"
	for _, step := range []struct {
		line string
		code int
		says string
	}{
		{"topic create orders --queues 1", 0, ""},
		{"user create admin --super --password-file DIR/new", 0, ""},
		{"user create taken --password-file DIR/new", 0, ""},
		{"acl on --yes" + asAdmin, 0, ""},
		{from, 1, "--from-access-key"},
		{copyUsers + " nobody", 2, "no user"},
		{copyUsers, 1, "admin +Normal +kept.*odd +Normal +failed.*shop +Normal +created +1.*taken +Normal +kept.*rules were not copied"},
		{"topic produce orders -m x --access-key shop --secret-key-file DIR/old", 0, "SEND_OK"},
		{"topic produce orders -m x --access-key taken --secret-key-file DIR/new", 1, "raftmq acl allow"},
		{"acl deny shop pub Topic:orders" + asAdmin, 0, ""},
		{copyUsers + " shop", 0, "exists +0 +it keeps its rules"},
		{"acl delete shop --all" + asAdmin, 0, ""},
		{copyUsers + " shop -o json", 0, `"rules_added": 1`},
		{"acl import DIR/demotion.yml" + asAdmin, 1, "the only super user.*all other accounts were imported"},
		{"acl import DIR/same.yml" + asAdmin, 0, "1 users imported"},
		{"acl import DIR/password.yml" + asAdmin, 0, "2 users imported.*user taken exists.*log in with its secretKey"},
		{"user list" + asAdmin, 1, ""},
		{"acl import DIR/demotion.yml --access-key admin --secret-key-file DIR/old", 0, "it is a normal user"},
		{"user list --access-key taken --secret-key-file DIR/old", 0, "admin +Normal.*taken +Super"},
	} {
		r := harness.Run(t, append(strings.Fields(strings.ReplaceAll(step.line, "DIR", dir)), "--dir", c.Dir)...)
		said := r.Stdout + r.Stderr
		if r.Code != step.code || !regexp.MustCompile("(?s)"+step.says).MatchString(said) || strings.Contains(said, "canary") {
			t.Errorf("%s: code %d, want %d with %q and no password:\n%s", step.line, r.Code, step.code, step.says, said)
		}
	}
}
