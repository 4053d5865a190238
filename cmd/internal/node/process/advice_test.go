package process

import (
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/raftmq/raftmq/config"
)

func TestTheAdviceFitsWhereTheProcessRuns(t *testing.T) {
	for want, p := range map[string]*process{
		"kubectl exec":       {inPod: true},
		"docker exec":        {inContainer: true, hasNoFile: true},
		"RAFTMQ_ADMIN_ALLOW": {hasNoFile: true},
		"systemctl reload":   {notifier: notifier{socket: "/run/systemd/notify"}},
		"SIGHUP":             {},
	} {
		if got := p.adminAdvice(); !strings.Contains(got, want) {
			t.Errorf("got %q, want %s", got, want)
		}
	}
}

func TestACommandForAStoppedContainerOmitsTheEntryPoint(t *testing.T) {
	const command = "raftmq raft rejoin --node n1"
	if got := (&process{}).howToRun(command); got != command {
		t.Errorf("outside a container: %q", got)
	}
	if got := (&process{inContainer: true}).howToRun(command); !strings.HasSuffix(got, "docker compose run --rm SERVICE raft rejoin --node n1") {
		t.Errorf("in a container: %q", got)
	}
}

func TestDefaultGateway(t *testing.T) {
	const local = "Iface\tDestination\tGateway\tFlags\neth0\t000011AC\t00000000\t0001\n"
	if got := defaultGateway(local + "eth0\t00000000\t010011AC\t0003\n"); got != netip.MustParseAddr("172.17.0.1") {
		t.Errorf("got %s", got)
	}
	if got := defaultGateway(local); got.IsValid() {
		t.Errorf("without a default route: %s", got)
	}
}

func TestOnlyRaftHostsCountAsBrokersMachines(t *testing.T) {
	peers := []config.Peer{{Raft: "10.0.0.10:1", Client: "10.0.0.5:2"}, {Raft: "mq1:1", Client: "balancer:2"}, {Raft: "[fd00::1]:1"}}
	addresses, names := brokerHosts(&config.Config{Brokers: []config.Broker{{Peers: peers}, {Peers: peers}}})
	if !slices.Equal(addresses, []netip.Addr{netip.MustParseAddr("10.0.0.10"), netip.MustParseAddr("fd00::1")}) || !slices.Equal(names, []string{"mq1"}) {
		t.Errorf("got %v and %v", addresses, names)
	}
}
