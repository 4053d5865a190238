package process

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net"
	"os"
	"slices"

	"github.com/raftmq/raftmq/cmd/internal/invocation"
	"github.com/raftmq/raftmq/config"
)

// ServerOptions are the options of RunServer.
type ServerOptions struct {
	Options
	NameServer string // the NameServer address to print for clients
	// Listeners are ports that are already open, by the names that type listeners lists. One is used only if the configuration has its address.
	Listeners map[string]net.Listener
	JSON      bool // report readiness as one line of JSON
}

// RunServer serves with NameServer, broker and admin port until ctx ends or a signal asks for it.
func RunServer(ctx context.Context, o ServerOptions) error {
	p, err := newProcess(ctx, o.Env, o.Config)
	if err != nil {
		return err
	}
	p.ports.opened, p.hasNoFile = o.Listeners, true
	if err := p.loadCertificates(o.Config.Node); err != nil {
		return err
	}
	ctx, cancel := invocation.WithSignals(ctx)
	defer cancel()
	services, err := p.everything(ctx)
	if err != nil {
		return err
	}
	defer p.notifier.stopping()
	services.members.initial, services.members.afterReady = o.Initial, func() error { return services.members.welcome(o) }
	return runAll(ctx, p.logger, append(services.inOrder(), services.members.writesPID(o.PidFile), p.healthSocket())...)
}

// serverServices are the parts of a server, stopped in the order in which inOrder has them: the broker unregisters before its
// NameServer goes.
type serverServices struct {
	members    *members
	grpc       []service
	nameServer []service
	admin      service
}

func (p *process) everything(ctx context.Context) (*serverServices, error) {
	c := p.config
	ln, err := p.listen("namesrv", c.Namesrv.Listen)
	if err != nil {
		return nil, err
	}
	s := &serverServices{}
	if s.nameServer, err = p.nameServer(ln); err != nil {
		return nil, err
	}
	if s.members, err = p.brokers(c.Node); err != nil {
		return nil, err
	}
	if s.grpc, err = s.members.grpc(ctx); err != nil {
		return nil, err
	}
	s.admin, err = p.adminOf(c.Node, s.members, c.Namesrv.Addrs[0])
	return s, err
}

func (s *serverServices) inOrder() []service {
	all := slices.Concat(s.grpc, s.members.services(), s.members.process.floatingAddresses.services(s.members))
	return append(append(all, s.nameServer...), s.admin)
}

// welcome says where everything is.
func (m *members) welcome(o ServerOptions) error {
	c, out, namesrv := m.process.config, o.Env.Stdout, o.NameServer
	if o.JSON {
		line := readyLine{NameServer: namesrv, Broker: m.all[0].group.Peers[0].Client, GRPC: m.grpcAt, Admin: c.DialAdmin(m.node), Data: c.DataDir, PID: os.Getpid()}
		return json.NewEncoder(out).Encode(line)
	}
	consoleURL := c.ConsoleURL(m.node)
	consoleNote, last := "also /readyz and /metrics", "\nThe message is then at "+consoleURL+"/topics/TopicTest\n"
	setUp, program := "  export NAMESRV_ADDR="+namesrv+"\n", "raftmq"
	if m.process.inContainer {
		setUp, program = "", "docker exec CONTAINER raftmq"
		if host, _, _ := net.SplitHostPort(c.Admin.Listen); config.IsLoopback(host) {
			consoleNote, last = "only inside the container; to publish it, set RAFTMQ_ADMIN_LISTEN=:8082 and RAFTMQ_ADMIN_TOKEN", ""
		}
	}
	fmt.Fprint(out, "raftmq is ready.\n",
		header("NameServer", namesrv),
		header("Broker", m.all[0].group.Peers[0].Client+"  ("+m.all[0].group.Name+", one member, acknowledges after fsync)"),
		header("gRPC", cmp.Or(m.grpcAt, "none, port 8081 is in use")+"  (for RocketMQ 5 gRPC clients)"),
		header("Console", consoleURL+"  ("+consoleNote+")"),
		header("Data", c.MemberDir(m.node, m.all[0].group.Name)),
		"\nTry, in another terminal:\n",
		setUp,
		"  "+program+" topic produce TopicTest -m hello && "+program+" topic consume TopicTest --from first --count 1\n",
		last)
	return nil
}

// readyLine is the output of raftmq server -o json. Addresses are "host:port".
type readyLine struct {
	NameServer string `json:"namesrv"`
	Broker     string `json:"broker"`
	GRPC       string `json:"grpc"` // empty if the default port is in use
	Admin      string `json:"admin"`
	Data       string `json:"data"`
	PID        int    `json:"pid"`
}

// header is what a process prints about where it stands.
func header(what, value string) string { return fmt.Sprintf("  %-12s %s\n", what, value) }
