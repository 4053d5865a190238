package compat

import (
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
)

var (
	nobody   = login{}
	shop     = login{"shop", "shop-secret"} // may send to orders, and consume them as billing
	operator = login{"operator", "operator-secret"}
	guesser  = login{"shop", "guessed"}
	stranger = login{"stranger", "guessed"}
)

// accessTable is what clients show of what their users may do, and may not.
var accessTable = []struct {
	who  login
	does string // with a topic, or with a group and a topic
	says string
}{
	{shop, "send orders", "SEND_OK"},
	{shop, "send salaries", "User:shop has no permission to access Topic:salaries from 127.0.0.1"},
	{guesser, "send orders", "The secret key of User:shop is another one"},
	{stranger, "send orders", "User:stranger is not found"},
	{nobody, "send orders", "The client sent no access key"},
	{shop, "pull billing orders", "FOUND"},
	{shop, "pull audit orders", "User:shop has no permission to access Group:audit"},
	{shop, "pull billing salaries", "User:shop has no permission to access Topic:salaries"},
	{guesser, "pull billing orders", "The secret key of User:shop is another one"},
	{stranger, "pull billing orders", "User:stranger is not found"},
	{nobody, "pull billing orders", "The client sent no access key"},
}

// toolsTable is what RocketMQ's mqadmin of both lines shows, whose user is in conf/tools.yml.
var toolsTable = []struct {
	who     login
	command string
	says    string
}{
	{operator, "brokerStatus -b LEADER", "bootTimestamp"},
	{operator, "updateTopic -b LEADER -t made -r 2 -w 2", "success"},
	{operator, "consumerProgress -g billing", "#Consumer Offset"},
	{guesser, "brokerStatus -b LEADER", "The secret key of User:shop is another one"},
	{shop, "updateTopic -b LEADER -t made -r 2 -w 2", "User:shop has no permission to access"},
	{nobody, "brokerStatus -b LEADER", "The client sent no access key"},
}

// TestAccessOfStockClients has stock clients do what their users may and may not, in plain text and by TLS. Meanwhile
// others of each send and consume, and the leader dies.
func TestAccessOfStockClients(t *testing.T) {
	t.Parallel()
	clients := accessClients()
	reserveAccessClients(t, clients)
	c := newGuardedCluster(t)
	each := func(does func(a *accessClient)) {
		var all sync.WaitGroup
		for _, a := range clients {
			all.Go(func() { does(a) })
		}
		all.Wait()
	}
	leader := c.node(0)
	each(func(a *accessClient) {
		a.start(t, c)
		a.want("it came", "begin", shop, "billing_"+strings.NewReplacer(".", "_", " ", "_").Replace(a.String()), "orders")
		for _, row := range accessTable {
			if words := strings.Fields(row.does); a.does(words[0]) {
				a.want(a.shows(words[0], row.says), words[0], row.who, words[1:]...)
			}
		}
		if a.name == "java-5.5.1" && !a.tls {
			a.want("37 calls.", "dashboard", operator, "orders", "billing_java-5_5_1")
		}
		if !a.does("mqadmin") {
			return
		}
		for _, row := range toolsTable {
			a.toolsUser(row.who)
			a.want(row.says, "mqadmin", nobody, strings.Fields(strings.ReplaceAll(row.command, "LEADER", leader.Client)+" -n "+c.namesrv[0])...)
		}
	})
	c.kill(leader)
	each(func(a *accessClient) { a.want("all came", "end", nobody) })
}

// newGuardedCluster starts a group that speaks TLS and plain text, and checks requests.
func newGuardedCluster(t *testing.T) *ownCluster {
	t.Helper()
	dir := t.TempDir()
	certificates := filepath.Join(dir, "tls")
	if _, err := runRaftmq(t.Context(), "config", "init", filepath.Join(dir, "cluster.hcl"), "--hosts", "127.0.0.1", "--tls"); err != nil {
		t.Fatal(err)
	}
	c := newOwnCluster(t, clusterOptions{top: secured(certificates)})
	c.certificates, c.operator = certificates, operator
	for _, l := range []login{shop, operator} {
		if err := os.WriteFile(filepath.Join(dir, l.user), []byte(l.password), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	at := []string{"-n", c.namesrv[0], "--timeout", settle.String()}
	for _, line := range []string{
		"topic create orders", "topic create salaries", "topic produce orders -m first --key dashboard", "topic produce salaries -m first",
		"topic consume orders --group billing --from first --count 1", // which then has progress to show
		"user create operator --super --password-file DIR/operator", "user create shop --password-file DIR/shop",
		"acl allow shop pub,sub Topic:orders Group:billing*",
		"acl on --yes --dir CLUSTER --access-key operator --secret-key-file DIR/operator",
	} {
		words := strings.Fields(strings.NewReplacer("DIR", dir, "CLUSTER", c.dir).Replace(line))
		if !strings.Contains(line, "--dir") {
			words = append(words, at...)
		}
		c.raftmq(words...)
	}
	return c
}

// secured is the part of a cluster file for certificates.
func secured(dir string) string {
	return strings.ReplaceAll(`tls {
  cert_file     = "DIR/n0.pem"
  key_file      = "DIR/n0.key"
  ca_file       = "DIR/ca.pem"
  between_nodes = true
}
`, "DIR", dir)
}
