package histories

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/internal/wait"
	"github.com/raftmq/raftmq/remoting/protocol"
	"github.com/raftmq/raftmq/test/simcluster"
)

// onSecureSite runs a script on stopped machines whose file has the access control of config init --secure.
func onSecureSite(t *testing.T, script func(*history)) {
	if testing.Short() {
		t.Skip("takes a second or two")
	}
	o := simcluster.Options{Seed: 1, RealFiles: true, NameServers: -1, Layout: func(c *simcluster.Cluster) { c.NameServers = nameServersOf(production) }}
	simcluster.Run(t, o, func(c *simcluster.Cluster) {
		w := newWorld(c)
		defer w.journal.printIfFailed(t)
		h := &history{site: newSite(w, production, initialConfig(w, plan{}))}
		h.config.Admin.User, h.config.Admin.PasswordFile, h.config.Admin.RequireLogin = "admin", h.passwordFile(), true
		script(h)
	})
}

// refusesStrangers sends anonymous requests to all client and admin ports until the test ends. A member that is not
// ready keeps a request waiting, so one is there at the first moment at which it serves.
func (h *history) refusesStrangers() {
	repeat := func(check func() string) {
		h.Go(func() {
			for wait.Sleep(h.Ctx, 250*time.Millisecond) {
				if problem := check(); problem != "" {
					h.T.Error(problem)
					return
				}
			}
		})
	}
	stranger := h.NewClient("", "")
	for i, n := range h.nodes {
		repeat(func() string { return h.checkAdminPort(n, loopback) + h.checkAdminPort(n, simcluster.ClientHost) })
		for _, g := range h.config.Brokers {
			repeat(func() string {
				_, err := stranger.Invoke(h.Ctx, g.Peers[i].Client, protocol.CodeGetMaxOffset, &protocol.MaxOffsetHeader{Topic: "SELF_TEST_TOPIC"}, nil)
				return simcluster.Unless(err != nil, "%s of %s serves an anonymous client", n.Name, g.Name)
			})
		}
	}
}

func TestASecureClusterIsNeverOpen(t *testing.T) {
	onSecureSite(t, func(h *history) {
		h.refusesStrangers()
		file := h.config.Admin.PasswordFile
		h.Must(os.Remove(file))
		h.boot()
		h.awaitRefusal("cannot create the cluster's first user")
		h.crash(h.nodes...)
		h.Must(os.WriteFile(file, []byte(password), 0o600))
		for _, n := range h.nodes {
			n.Boot()
		}
		h.must("cluster status")
		h.must("topic create orders")
		h.must("user create root --super --password-file %s", file)
		h.must("user create shop --password-file %s", file)
		h.user = "shop"
		h.refuses("acl allow", "topic produce orders -m x")

		// The first user does not come back, not even if the catalog group loses its data.
		h.user = "root"
		h.must("user delete admin")
		h.Pass(time.Second)
		h.crash(slices.Concat(h.nodes, h.nameServers)...)
		for _, n := range h.nodes {
			h.Must(os.RemoveAll(n.memberDir(n.Storage, "g0")))
		}
		h.boot()
		h.must("cluster status")
		h.must("user list")
		h.user = ""
		h.refuses("the user name came from", "user list")
	})
}

// checkAdministration asks the admin port of n for what only administrators may have.
func (h *history) checkAdministration(n *node, from, user string, isServed bool) {
	dial := func(ctx context.Context, _, _ string) (net.Conn, error) {
		return h.Net.Host(from).Dial(ctx, n.Host+":8082")
	}
	c := http.Client{Timeout: 10 * time.Second, Transport: &http.Transport{DisableKeepAlives: true, DialContext: dial}}
	routes := []string{"GET /v1/users", "GET /v1/groups/g0/backup?through=1", "GET /v1/groups/g0/topics/SELF_TEST_TOPIC/messages", "DELETE /v1/drain"}
	for _, route := range routes {
		method, path, _ := strings.Cut(route, " ")
		r, err := http.NewRequest(method, "http://127.0.0.1:8082"+path, nil)
		h.Must(err)
		if user != "" {
			r.Header = http.Header{"X-Access-Key": {user}, "X-Secret-Key": {password}}
		}
		resp, err := c.Do(r)
		h.Must(err)
		resp.Body.Close()
		if (resp.StatusCode == http.StatusForbidden) == isServed {
			h.T.Errorf("%s as user %q from %s on %s: %s", route, user, from, n.Name, resp.Status)
		}
	}
}

func TestRequireLoginReplacesTheAddressCheck(t *testing.T) {
	onSecureSite(t, func(h *history) {
		h.config.Admin.Allow = nil
		h.boot()
		h.must("cluster status")
		h.must("user create shop --password-file %s", h.passwordFile())
		h.must("acl off")
		h.refuses("the only super user", "user update admin --super=false")
		h.refuses("the only super user", "user delete admin")
		h.must("topic create orders")
		for i, n := range h.nodes {
			for _, user := range []string{"", "shop", "admin"} {
				for _, host := range []string{loopback, simcluster.ClientHost} {
					h.checkAdministration(n, host, user, user == "admin")
				}
				o := client.Options{Dial: h.Net.Host(n.Host).Dial} // as from a load balancer on the member's machine
				if user != "" {
					o.AccessKey, o.SecretKey = user, password
				}
				c, err := client.New(o)
				h.Must(err)
				address := h.config.Brokers[0].Peers[i].Client
				h.Retry(func() error {
					_, err := c.Invoke(h.Ctx, address, protocol.CodeGetMaxOffset, &protocol.MaxOffsetHeader{Topic: "SELF_TEST_TOPIC"}, nil)
					return err
				})
				_, err = c.Invoke(h.Ctx, address, protocol.CodeGetBrokerRuntimeInfo, nil, nil)
				if client.IsCode(err, protocol.NoPermission) == (user == "admin") {
					h.T.Errorf("a query of user %q on %s: %v", user, n.Name, err)
				}
				_, err = c.Invoke(h.Ctx, address, protocol.CodeUpdateBrokerConfig, nil, fmt.Append(nil, "fileReservedTime=", 100+i))
				c.Close()
				if client.IsCode(err, protocol.NoPermission) == (user == "admin") {
					h.T.Errorf("user %q on %s: %v", user, n.Name, err)
				}
			}
		}
	})
}

func TestAnAdministratorChangesTheirOwnUserWithoutAccessControl(t *testing.T) {
	onSecureSite(t, func(h *history) {
		h.boot()
		h.must("cluster status")
		h.must("user create second --super --password-file %s", h.passwordFile())
		h.must("acl off")
		h.must("user update admin --super=false")
	})
}
