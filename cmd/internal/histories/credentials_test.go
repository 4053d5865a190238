package histories

import (
	"context"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/cmd/internal/node/tlsport"
	"github.com/raftmq/raftmq/config"
	"github.com/raftmq/raftmq/console"
	"github.com/raftmq/raftmq/internal/vfs"
	"github.com/raftmq/raftmq/test/simcluster"
	"github.com/raftmq/raftmq/test/simcluster/simproxy"
)

// reload has a node read the site's cluster file.
func (h *history) reload(n *node, token string) (console.Reloaded, error) {
	n.withFile("")
	dial := func(ctx context.Context, address string) (net.Conn, error) {
		return h.Net.Host(simcluster.ClientHost).Dial(ctx, address)
	}
	return console.Reload(h.Ctx, console.Client{Address: n.Host + ":8082", Token: token, Credentials: &console.Credentials{Dial: dial}})
}

// mustReload fails the test unless each node applies all changes, among them that of a key.
func (h *history) mustReload(key, token string, nodes ...*node) {
	h.T.Helper()
	for _, n := range nodes {
		if r, err := h.reload(n, token); err != nil || len(r.Restart) > 0 || !slices.Contains(r.Changed, key) {
			h.T.Fatalf("reload of %s on %s: %+v, %v", key, n.Name, r, err)
		}
	}
}

// restart makes new connections necessary, and waits until the cluster works.
func (h *history) restart(machines ...*node) {
	h.T.Helper()
	h.crash(machines...)
	for _, n := range machines {
		n.Boot()
	}
	h.must("cluster status")
	h.must("topic produce orders -m x")
}

func TestSecretsAreReplacedWithReloads(t *testing.T) {
	onSecureSite(t, func(h *history) {
		dir := vfs.MemDir(t)
		write := func(name, secret string) string {
			h.Must(os.WriteFile(filepath.Join(dir, name), []byte(secret), 0o600))
			return filepath.Join(dir, name)
		}
		// use changes all three secrets. An empty second one is not configured.
		use := func(first, second string) {
			files := func(name string) (string, string) {
				if second == "" {
					return write(name, first+name), ""
				}
				return write(name, first+name), write(name+"2", second+name)
			}
			for i := range h.config.Brokers {
				h.config.Brokers[i].Raft.SecretFile, h.config.Brokers[i].Raft.SecondSecretFile = files("raft")
			}
			h.config.Namesrv.SecretFile, h.config.Namesrv.SecondSecretFile = files("namesrv")
			h.config.Admin.TokenFile, h.config.Admin.SecondTokenFile = files("token")
		}
		old, fresh := config.NewSecret(), config.NewSecret()
		use(old, "")
		h.boot()
		h.must("topic create orders")

		use(old, fresh)
		h.mustReload("broker.g0.raft.secret", old+"token", h.nodes...)
		h.restart(h.nameServers...)

		use(fresh, old)
		h.restart(h.nodes[0]) // the others still use the old secrets
		h.mustReload("namesrv.secret", fresh+"token", h.nodes[1:]...)

		use(fresh, "")
		h.mustReload("admin.token", old+"token", h.nodes...)
		h.restart(slices.Concat(h.nameServers, h.nodes[1:2])...)
		if _, err := h.reload(h.nodes[2], old+"token"); !console.IsDenied(err) {
			t.Errorf("with the old token: %v", err)
		}

		// An empty node finds the others by the contacts that they have signed.
		h.crash(h.nodes[0])
		h.nodes[0].Wipe()
		h.restart(h.nodes[0])

		write("raft", "short")
		if _, err := h.reload(h.nodes[2], fresh+"token"); err == nil || !strings.Contains(err.Error(), "fewer than") {
			t.Errorf("with a secret that cannot be used: %v", err)
		}
		use(old, "")
		h.refuses("secrets differ", "user recover admin --password-file %s", h.passwordFile())
		use(fresh, "")
		h.config.Admin.TokenFile = ""
		if r, err := h.reload(h.nodes[2], fresh+"token"); err != nil || !slices.Equal(r.Restart, []string{"admin.token_file"}) {
			t.Errorf("without a token: %+v, %v", r, err)
		}
	})
}

func TestALostPasswordIsSetWithTheRaftSecret(t *testing.T) {
	onSecureSite(t, func(h *history) {
		h.boot()
		lost := filepath.Join(vfs.MemDir(t), "lost")
		h.Must(os.WriteFile(lost, []byte(config.NewSecret()), 0o600))
		h.must("user create shop --password-file %s", lost)
		h.Must(h.try("user update admin --password-file %s", lost))
		h.Pass(time.Second)
		h.refuses("the user name came from", "user list")
		for _, name := range []string{"shop", "nobody"} {
			h.refuses("the super users are: admin", "user recover %s --password-file %s", name, lost)
		}
		h.crash(h.nodes[0])
		h.mustOn(h.nodes[1], "user recover admin --password-file %s", h.config.Admin.PasswordFile)
		h.nodes[0].Boot()
		h.must("topic create invoices")
		h.must("cluster status")
		if events := h.must("events"); !strings.Contains(events, "(Raft secret)") {
			t.Errorf("the audit log has no entry:\n%s", events)
		}
	})
}

func TestNameServersAreReplacedWithAReload(t *testing.T) {
	onSecureSite(t, func(h *history) {
		h.boot()
		h.must("topic create orders")
		token, err := h.config.Admin.LoadToken()
		h.Must(err)
		former, added := h.config.Namesrv.Addrs[0], production+"203:9876"
		h.config.Namesrv.Addrs = []string{added}
		h.newMachine("ns2", hostOf(added), "namesrv").Boot()
		h.mustReload("namesrv.addrs", token, h.nodes...)
		h.must("cluster status")
		h.must("topic produce orders -m x")

		c, err := client.New(client.Options{NameServers: []string{former}, Dial: h.Net.Host(simcluster.ClientHost).Dial})
		h.Must(err)
		defer c.Close()
		if brokers, _ := c.Admin().Cluster(h.Ctx, ""); len(brokers) > 0 {
			t.Errorf("the former NameServer still has %+v", brokers)
		}
		h.crash(h.nameServers...)
		h.must("topic resize orders --queues 3 --yes") // the catalog's leader asks the NameServers itself

		h.must("topic create invoices") // of which no proxy has cached a route
		for _, n := range h.nodes {
			proxy := simproxy.Dial(h.Cluster, n.Node)
			h.Until(func() string {
				resp, err := proxy.SendMessage(signed(h.Ctx, "producer", "admin"), &pb.SendMessageRequest{Messages: []*pb.Message{{
					Topic: &pb.Resource{Name: "invoices"}, Body: []byte("x"),
					SystemProperties: &pb.SystemProperties{MessageId: "01AB", MessageType: pb.MessageType_NORMAL},
				}}})
				return simcluster.Unless(resp.GetStatus().GetCode() == pb.Code_OK, "a gRPC send to %s: %v, %v", n.Name, resp.GetStatus(), err)
			})
			route, err := proxy.QueryRoute(signed(h.Ctx, "producer", "admin"), &pb.QueryRouteRequest{
				Topic:     &pb.Resource{Name: "invoices"},
				Endpoints: &pb.Endpoints{Scheme: pb.AddressScheme_IPv4, Addresses: []*pb.Address{{Host: n.Host, Port: 8081}}},
			})
			if len(route.GetMessageQueues()) == 0 {
				t.Errorf("the gRPC route from %s: %v, %v", n.Name, route.GetStatus(), err)
			}
		}
	})
}

// The other nodes accept no secret until they restart.
func TestAReloadDoesNotBeginToUseARaftSecret(t *testing.T) {
	onSecureSite(t, func(h *history) {
		secured := h.config.Brokers
		insecure := slices.Clone(secured)
		for i := range insecure {
			insecure[i].Raft.Secret, insecure[i].Raft.SecretFile, insecure[i].Raft.Insecure = "", "", true
		}
		h.config.Brokers = insecure
		h.boot()
		h.must("topic create orders")
		token, err := h.config.Admin.LoadToken()
		h.Must(err)
		h.config.Brokers = secured
		_, err = h.reload(h.nodes[0], token)
		h.Must(err)
		h.config.Brokers = insecure
		h.Pass(20 * time.Second)
		h.restart(h.nodes[1])
	})
}

// awaitMismatch fails the test unless the status names a cause within seconds, although all connections stay open.
func (h *history) awaitMismatch(cause string) {
	h.T.Helper()
	h.Pass(5 * time.Second)
	h.refuses(cause, "cluster status")
}

func TestAChangedNameServerSecretIsTriedAtOnce(t *testing.T) {
	onSecureSite(t, func(h *history) {
		h.boot()
		h.must("cluster status")
		token, err := h.config.Admin.LoadToken()
		h.Must(err)
		right, wrong := h.config.Namesrv.SecretFile, filepath.Join(vfs.MemDir(t), "wrong")
		h.Must(os.WriteFile(wrong, []byte(config.NewSecret()), 0o600))
		h.config.Namesrv.SecretFile = wrong
		h.mustReload("namesrv.secret", token, h.nodes[2])
		h.config.Namesrv.SecretFile = right
		h.awaitMismatch("n2 do not match those of " + h.config.Namesrv.Addrs[0])
		h.mustReload("namesrv.secret", token, h.nodes[2])
		h.must("cluster status")
	})
}

// The certificate of a node, and then that of a NameServer, is replaced by one that the CA has not signed.
func TestAChangedCertificateIsTriedAtOnce(t *testing.T) {
	onSecureSite(t, func(h *history) {
		dir, until := vfs.MemDir(t), time.Now().AddDate(1, 0, 0)
		write := func(name string, data []byte) string {
			h.Must(os.WriteFile(filepath.Join(dir, name), data, 0o600))
			return filepath.Join(dir, name)
		}
		var hosts []string
		for _, n := range slices.Concat(h.nodes, h.nameServers) {
			hosts = append(hosts, n.Host)
		}
		issue := func(name string, by *tlsport.Authority) (certFile, keyFile string) {
			identity, err := by.Issue(name, hosts, until)
			h.Must(err)
			key, err := identity.Key()
			h.Must(err)
			return write(name+".pem", identity.Certificate()), write(name+".key", key)
		}
		trusted, err := tlsport.NewAuthority("trusted", until)
		h.Must(err)
		stranger, err := tlsport.NewAuthority("a stranger to this cluster", until)
		h.Must(err)
		tls := &h.config.TLS
		tls.CAFile, tls.BetweenNodes, tls.Mode = write("ca.pem", trusted.Certificate()), true, "permissive"
		for _, n := range slices.Concat(h.nodes, h.nameServers) {
			tls.CertFile, tls.KeyFile = issue(n.Name, trusted)
			n.Boot()
			h.Pass(time.Second) // it reads its file before a command rewrites that
		}
		h.must("cluster status")
		issue(h.nodes[2].Name, stranger)
		h.awaitMismatch("certificates of " + h.nodes[2].Name)
		issue(h.nodes[2].Name, trusted)
		h.must("cluster status")
		issue(h.nameServers[1].Name, stranger)
		h.Pass(10 * time.Second) // the nodes do not see its files
		h.awaitMismatch("do not match those of " + h.config.Namesrv.Addrs[1])
		issue(h.nameServers[1].Name, trusted)
		h.must("cluster status")
	})
}
