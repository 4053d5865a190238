package process

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"sync/atomic"

	"github.com/hashicorp/go-hclog"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"

	"github.com/raftmq/raftmq/broker"
	"github.com/raftmq/raftmq/cmd/internal/invocation"
	"github.com/raftmq/raftmq/cmd/internal/node/founding"
	"github.com/raftmq/raftmq/cmd/internal/node/pod"
	"github.com/raftmq/raftmq/cmd/internal/node/tlsport"
	"github.com/raftmq/raftmq/config"
	"github.com/raftmq/raftmq/internal/machine"
	"github.com/raftmq/raftmq/internal/memory"
	"github.com/raftmq/raftmq/internal/nodes/layout"
	"github.com/raftmq/raftmq/internal/objectstore"
	"github.com/raftmq/raftmq/internal/resolve"
	"github.com/raftmq/raftmq/internal/throttle"
	"github.com/raftmq/raftmq/internal/vfs"
	"github.com/raftmq/raftmq/internal/wait"
	"github.com/raftmq/raftmq/raftlog/diskspace"
)

// process is what the parts of one serving process share.
type process struct {
	config   *config.Loaded
	logger   hclog.Logger
	metrics  *prometheus.Registry
	ports    *listeners
	notifier notifier
	machine  machine.Simulated
	// rocketMQMetrics has the metrics of the members under RocketMQ's names and labels.
	rocketMQMetrics *prometheus.Registry
	// secondGRPCAt is Options.SecondGRPC.
	secondGRPCAt string
	// certificates are this node's; nil if it has none.
	certificates *tlsport.Certificates
	// proxyDial is Options.ProxyDial.
	proxyDial dialer
	// plain admits the clients without TLS while tls.plain_clients is set.
	plain tlsport.PlainClients
	// tlsFailures limits the log of refused clients.
	tlsFailures throttle.PerKey
	// refusals counts the clients that a limit has kept out.
	refusals refusals
	// secrets are the Raft secrets, the NameServer secret and the admin token.
	secrets secrets
	// nameServerReady says what the NameServer of this process waits for; nil if there is none.
	nameServerReady func() error
	// reloader reads the configuration again; nil where it is read once.
	reloader *reloader
	// tierStore is the object store of all members; nil if there is no tier.
	tierStore objectstore.Store
	// memory is shared by the members and the gRPC ports.
	memory memory.Shares
	// disks has the accounts of the file systems that the members share.
	disks diskspace.Accounts
	// founding finds the cluster; nil in a process without an agent.
	founding *founding.Node
	// members is nil until the node is admitted.
	members atomic.Pointer[members]
	// room is agent.Agent.Room; nil in a process without an agent.
	room func() (int64, bool)
	// changeLayout is agent.Agent.Request, or nil.
	changeLayout func(context.Context, layout.Command) error
	// moved is config with the newest layout; nil until that differs from the one of the start.
	moved atomic.Pointer[config.Loaded]
	// floatingAddresses is nil without floating addresses.
	floatingAddresses *floatingService
	// namedHosts recognizes the machines whose Raft addresses have host names.
	namedHosts resolve.Machines
	// startup says what the process waits for until it is ready.
	startup startup
	// healthDir is where the health socket goes; "" for none.
	healthDir string
	// inPod is the result of pod.Is.
	inPod bool
	// inContainer is the result of invocation.InContainer.
	inContainer bool
	// hasNoFile is set for raftmq server, which takes no cluster file.
	hasNoFile bool
	// digestsAtStart are from before any secret was read; nil outside a pod.
	digestsAtStart secretDigests
	// reloadSocket is where Reload reaches this process; "" for nowhere.
	reloadSocket string
}

// newProcess makes the logger and the registry, bounds memory by the cgroup and logs the effective configuration once.
func newProcess(ctx context.Context, env invocation.Environment, c *config.Loaded) (*process, error) {
	ports, err := inheritedListeners(env.Environ)
	if err != nil {
		return nil, err
	}
	p := &process{
		config:   c,
		logger:   newLogger(c.Log, logOutput(env)),
		metrics:  prometheus.NewRegistry(),
		ports:    ports,
		notifier: notifierOf(env.Environ),
		machine:  machine.Of(ctx),
		inPod:    pod.Is(env.Environ),
	}
	p.rocketMQMetrics, p.healthDir = prometheus.NewRegistry(), invocation.EnvValue(env.Environ, HealthDirVariable)
	if p.inContainer = !p.inPod && invocation.InContainer(env.Environ); p.inPod {
		p.digestsAtStart = digestSecrets(&c.Config)
	}
	p.notifier.supervised, p.reloadSocket = ports.supervised, reloadSocket(env.Environ)
	p.metrics.MustRegister(collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}), buildInfo(), &p.refusals)
	p.memory = limitMemory(env.Environ, p.logger)
	logWarnings(p.logger, c)
	p.warnOfTrustedGateway()
	p.logger.Info("effective configuration (non-default values)", "version", invocation.Version(), "config", string(config.Write(c.Config, config.Writing{Format: "yaml", OnlyChanged: true})))
	return p, nil
}

// logWarnings says what of a configuration is used, but perhaps not as it was meant.
func logWarnings(logger hclog.Logger, c *config.Loaded) {
	for _, w := range c.Warnings {
		at := cmp.Or(w.Origin, "default")
		if w.Line > 0 {
			at = fmt.Sprintf("%s:%d", w.Origin, w.Line)
		}
		logger.Warn(w.Message, "at", at, "next", w.Hint)
	}
}

func newLogger(c config.Log, out io.Writer) hclog.Logger {
	return hclog.New(&hclog.LoggerOptions{Name: "raftmq", Level: hclog.LevelFromString(c.Level), JSONFormat: c.JSON, Output: out})
}

// writesPID is a service that writes the pid file once every running member has its directory to itself: a start that is refused, because the node runs
// already, leaves the file of the process that runs.
func (m *members) writesPID(file string) service {
	return service{"pid file", func(ctx context.Context) error {
		opened := func() bool {
			return !slices.ContainsFunc(m.running(), func(b *broker.Broker) bool { return b.Status().Raft.Self == "" })
		}
		if file != "" && wait.Until(ctx, opened) == nil {
			if err := writePID(file); err != nil {
				return err
			}
		}
		<-ctx.Done()
		return nil
	}}
}

// writePID writes the pid of this process in one step, so that a reader sees a whole number.
func writePID(file string) error {
	if file == "" {
		return nil
	}
	temporary := file + ".new"
	if err := os.WriteFile(temporary, []byte(strconv.Itoa(os.Getpid())+"\n"), 0o644); err != nil {
		return fmt.Errorf("pid file: %w", err)
	}
	return vfs.OS().Rename(temporary, filepath.Clean(file))
}
