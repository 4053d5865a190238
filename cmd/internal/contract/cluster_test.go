package contract

import (
	"context"
	"io"
	"os"
	"runtime/debug"
	"strings"
	"testing"

	"github.com/raftmq/raftmq/broker"
	"github.com/raftmq/raftmq/cmd/internal/cli"
	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/cmd/internal/invocation"
	"github.com/raftmq/raftmq/internal/admin"
	_ "github.com/raftmq/raftmq/internal/bubble"
	"github.com/raftmq/raftmq/internal/machine"
	"github.com/raftmq/raftmq/test/simcluster"
)

const password = "5f0c1e7a9b3d4c68" // of all users

func TestMain(m *testing.M) {
	_, stop := invocation.WithSignals(context.Background()) // package signal must start its goroutine outside virtual time
	stop()
	debug.SetGCPercent(400)
	os.Exit(m.Run())
}

// cluster has the broker groups g0 to g2, and the super user root.
type cluster struct{ *simcluster.Cluster }

func simulate(t *testing.T, layout simcluster.Layout, test func(c cluster)) {
	simulateWith(t, simcluster.Options{Layout: layout, NameServers: 1}, test)
}

func simulateWith(t *testing.T, o simcluster.Options, test func(c cluster)) {
	if testing.Short() {
		t.Skip("starts many clusters")
	}
	simcluster.Run(t, o, func(sim *simcluster.Cluster) {
		c := cluster{sim}
		c.Configure = func(o *broker.Options) { o.AutoCreateTopic = false }
		c.Start()
		c.EnableAuthentication("root", password)
		c.Must(admin.ChangeAll(c.Ctx, c.Client, "", admin.SwitchAccessControl(true)))
		test(c)
	})
}

// run runs a raftmq command as root, and returns its output.
func (c cluster) run(line string) (string, error) {
	return c.runWithInput(line, strings.NewReader(password+"\n"))
}

func (c cluster) runWithInput(line string, in io.Reader) (string, error) {
	return c.runWithStreams(line, in, io.Discard)
}

func (c cluster) runWithStreams(line string, in io.Reader, notes io.Writer) (string, error) {
	var out strings.Builder
	host := c.Net.Host(simcluster.ClientHost)
	err := cli.Run(machine.With(c.Ctx, machine.Simulated{Dial: host.Dial, Listen: host.Listen}), command.Environment{
		Args: strings.Fields("raftmq " + line), Stdin: in, Stdout: &out, Stderr: notes, Dial: host.Dial,
		Environ: []string{"NAMESRV_ADDR=" + c.NameServers[0], "ROCKETMQ_ACCESS_KEY=root", "ROCKETMQ_SECRET_KEY=" + password},
	})
	return out.String(), err
}

func (c cluster) must(line string) string {
	c.T.Helper()
	out, err := c.run(line)
	c.Must(err)
	return out
}
