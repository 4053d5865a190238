package process

import (
	"bytes"
	"context"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"sync"

	"github.com/raftmq/raftmq/cmd/internal/invocation"
	"github.com/raftmq/raftmq/cmd/internal/node/agent"
	"github.com/raftmq/raftmq/cmd/internal/node/founding"
	"github.com/raftmq/raftmq/config"
	"github.com/raftmq/raftmq/internal/keyring"
	"github.com/raftmq/raftmq/internal/vfs"
	"github.com/raftmq/raftmq/raftlog"
)

// edited returns founding.Options.Edited.
func (o Options) edited() func() *config.Loaded {
	if o.File == "" {
		return nil
	}
	var last []byte
	var loaded *config.Loaded
	return func() *config.Loaded {
		if text, err := os.ReadFile(o.File); err == nil && !bytes.Equal(text, last) {
			last = text
			loaded, _ = o.Load() // a reload reports the problems
		}
		return loaded
	}
}

func newFounding(p *process, node string, edited func() *config.Loaded) *founding.Node {
	return founding.New(founding.Options{
		Name:         node,
		FS:           vfs.OS(),
		Dir:          filepath.ToSlash(p.config.NodeDir(node)),
		Config:       p.lastRead,
		Dial:         p.dial(),
		Logger:       p.logger.Named("node"),
		WhileStopped: p.whileStopped,
		Edited:       edited,
		Secret: func(group string) []byte {
			var none []byte // the secret may be only on other machines
			if p.config.Tier.Rehearsal {
				none = rehearsalSecret(nil)
			}
			return keyring.Of(p.raftSecrets(group), none).Own()
		},
		Members: func() (all []founding.Member) {
			if ms := p.members.Load(); ms != nil {
				for _, b := range ms.running() {
					s, users := b.Status(), b.Inspector()
					all = append(all, founding.Member{
						CatalogStatus: s.Catalog,
						Group:         s.Name,
						Fenced:        s.Tier.State == "fenced",
						Serving:       s.Serving,
						RequiresLogin: users != nil && users.RequiresLogin(),
					})
				}
			}
			return all
		},
	})
}

// awaitAdmission returns when node is in the cluster or ctx has ended. Until then the node does not know its ports.
// unlisted is the error for a node that is not in the cluster file. It applies unless the running cluster knows the
// node.
func (p *process) awaitAdmission(ctx context.Context, a *agent.Agent, node string, unlisted error) error {
	if err := p.checkSite(node); err != nil {
		return err
	}
	if err := p.founding.Start(ctx); err != nil {
		return err
	}
	if p.config = p.config.WithLayout(a.Layout()); slices.Contains(p.config.Nodes(), node) {
		return nil
	}
	if unlisted != nil && a.Layout() == nil {
		return unlisted
	}
	p.logger.Info("this node is not in the cluster yet; waiting for raftmq node add or, with the Helm chart, for a higher value of nodes", "node", node)
	p.notifier.ready()
	searching, stop := context.WithCancel(ctx)
	var wg sync.WaitGroup
	wg.Go(func() { p.founding.Run(searching) })
	_ = a.AwaitAdmission(ctx) // the caller looks at ctx
	stop()
	wg.Wait()
	p.config = p.config.WithLayout(a.Layout())
	return nil
}

// checkSite returns an error if the node could start only with cached addresses that may be those of another cluster.
// A machine that still has the cached address of its node is no copy.
func (p *process) checkSite(node string) error {
	if p.config.Readdressed {
		p.logger.Warn("the cluster file gives this node and its cluster new addresses; the cached ones are not used, " +
			"so a node that is still at its old address must have this file too")
	}
	l := p.config.Layout()
	if l == nil || !l.IsLeftBehind(p.config.FileLayout(), node) {
		return nil
	}
	if n := l.Node(node); n.HasAddress() && p.hasHost(n.RaftHost) {
		return nil
	}
	const text = "the cluster's addresses have changed, but the cluster file does not say where node %s is; add it to node_hosts in every copy of the file"
	return &invocation.ExitError{Code: invocation.ExitUsage, Err: fmt.Errorf(text, node)}
}

// hasHost reports whether a host is this machine.
func (p *process) hasHost(host string) bool {
	listen := p.machine.Listen
	if listen == nil {
		listen = func(address string) (net.Listener, error) { return net.Listen("tcp", address) }
	}
	ln, err := listen(net.JoinHostPort(host, "0"))
	return err == nil && ln.Close() == nil
}

// searching is the service that finds the cluster again after its catalog has moved.
func (p *process) searching() service {
	return service{"cluster search", func(ctx context.Context) error {
		p.founding.Run(ctx)
		return nil
	}}
}

func (m *member) raftPeers() (peers []raftlog.Peer) {
	for _, p := range m.currentGroup().Peers {
		peers = append(peers, raftlog.Peer{Name: p.ID, Address: p.Raft})
	}
	return peers
}

// canServe reports whether the member runs, and can serve or forward requests.
func (m *member) canServe() bool {
	b, _ := m.Broker()
	return b != nil && b.CanServe()
}
