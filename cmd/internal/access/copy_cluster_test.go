package access

import (
	"net"
	"regexp"
	"strings"
	"sync"
	"testing"

	"github.com/raftmq/raftmq/cmd/internal/commandtest"
	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/protocol"
	"github.com/raftmq/raftmq/test/harness"
)

// brokerOfProd is a RocketMQ 5 of the cluster Prod. Its users have rules of the form "DECISION ACTION RESOURCE".
type brokerOfProd map[string][]string

func (b brokerOfProd) Serve(r *remoting.Request) {
	var users protocol.UserList
	var acls protocol.ACLList
	for name, rules := range b {
		policy := protocol.PolicyInfo{PolicyType: "Custom"}
		for _, rule := range rules {
			words := strings.Fields(rule)
			policy.Entries = append(policy.Entries, protocol.PolicyEntryInfo{Decision: words[0], Actions: words[1:2], Resource: words[2]})
		}
		users = append(users, protocol.UserInfo{Username: name, Password: "a-password", UserType: "Normal", UserStatus: "enable"})
		acls = append(acls, protocol.ACLInfo{Subject: "User:" + name, Policies: []protocol.PolicyInfo{policy}})
	}

	switch r.Code {
	case protocol.CodeAuthListUser:
		r.Reply(&remoting.Command{Body: users.Encode()})
	case protocol.CodeAuthListACL:
		r.Reply(&remoting.Command{Body: acls.Encode()})
	default:
		r.Reply(&remoting.Command{Body: []byte("brokerClusterName=Prod\n")})
	}
}

func TestRulesMatchTheClustersName(t *testing.T) {
	c := commandtest.StartCluster(t, commandtest.ClusterOptions{Groups: 1, Nodes: 1, RaftTimeout: commandtest.StableTimeout})
	old := brokerOfProd{
		"denied":    {"Allow All *", "Deny Update Cluster:Prod"},
		"operator":  {"Allow All Cluster:Pro*"},
		"elsewhere": {"Allow All Cluster:DefaultCluster"}, // the new cluster's name
		"reader":    {"Allow Sub Topic:orders"},
	}
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	harness.Must(t, err)
	var serving sync.WaitGroup
	serving.Go(func() { remoting.NewServer(remoting.ServerOptions{Handler: old}).Serve(t.Context(), listener) })
	t.Cleanup(serving.Wait)

	dir := t.TempDir()
	password := harness.WriteFile(t, dir, "password", "a-password")
	file := func(name, rule string) string {
		return "apply -f " + harness.WriteFile(t, dir, name, "user: [{name: local, rule: [{resource: 'Cluster:Prod', "+rule+"}]}]")
	}
	const grant = "acl allow reader pub Topic:orders"
	for _, step := range []struct {
		user, line string
		code       int
		says       string
	}{
		{"", "user create admin --super --password-file " + password, 0, ""},
		{"", "user create local --password-file " + password, 0, ""},
		{"admin", "acl on --yes", 0, ""},
		{"admin", "acl copy --from " + listener.Addr().String(), 0, "only here may user reader [^\\n]*read offsets .Topic:orders.*only this cluster has the users local"},
		{"admin", "acl copy elsewhere --from " + listener.Addr().String(), 0, "left out: Cluster:DefaultCluster"},
		{"denied", grant, 1, "Cluster:DefaultCluster is deny"},
		{"elsewhere", grant, 1, "no permission"},
		{"operator", grant, 0, ""},

		{"admin", "acl deny local update Cluster:Prod", 1, "this cluster is DefaultCluster"},
		{"admin", file("deny.yaml", "deny: [update]"), 2, "this cluster is DefaultCluster"},
		{"admin", "acl allow local update Cluster:Prod", 0, "warning: .*this cluster is DefaultCluster"},
		{"admin", file("allow.yaml", "allow: [update]"), 0, "warning: .*this cluster is DefaultCluster"},
		{"local", grant, 1, "no permission"},
		{"admin", "acl allow local get,update Cluster:Default*", 0, ""},
		{"local", grant, 0, ""},
	} {
		args := append(strings.Fields(step.line), "--dir", c.Dir)
		if step.user != "" {
			args = append(args, "--access-key", step.user, "--secret-key-file", password)
		}
		r := harness.Run(t, args...)
		if said := r.Stdout + r.Stderr; r.Code != step.code || !regexp.MustCompile("(?s)"+step.says).MatchString(said) {
			t.Errorf("%s as %q: code %d, want %d with %q:\n%s", step.line, step.user, r.Code, step.code, step.says, said)
		}
	}
}
