package process

import (
	"encoding/binary"
	"net/netip"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/raftmq/raftmq/internal/cidr"
)

// adminAdvice says how a refused client gets its admin requests served, in the place where this process runs.
func (p *process) adminAdvice() string {
	switch {
	case p.inPod:
		return "run the command in a broker's pod with kubectl exec, or add the client's address to the Helm value config.admin.allow"
	case p.inContainer:
		return "run the command in the broker's container, as in: docker exec CONTAINER raftmq COMMAND"
	case p.hasNoFile:
		return "restart the server with the client's address in RAFTMQ_ADMIN_ALLOW"
	case p.notifier.socket != "":
		return "add the client's address there, and run systemctl reload raftmq-broker"
	}
	return "add the client's address there, and send SIGHUP to the broker"
}

// warnOfTrustedGateway reports an admin.allow that admits more than it seems to. Docker relays some connections to a
// published port, among them those of remote IPv6 clients, and they then come from the container's gateway.
func (p *process) warnOfTrustedGateway() {
	if !p.inContainer || p.config.Admin.RequireLogin {
		return
	}
	routes, _ := os.ReadFile("/proc/net/route") // without it, there is no gateway
	if gateway := defaultGateway(string(routes)); slices.ContainsFunc(p.config.Admin.Allow, func(text string) bool {
		network, _ := cidr.Parse(text) // the configuration has been validated
		return network.Contains(gateway)
	}) {
		p.logger.Warn("admin.allow admits this container's gateway, from which remote IPv6 clients of a published port arrive", "gateway", gateway,
			"next", "publish each port on an IPv4 address, as in 127.0.0.1:10911:10911, or set RAFTMQ_ADMIN_ALLOW=127.0.0.1")
	}
}

// defaultGateway returns the gateway of the default route in a table like /proc/net/route, or the zero address.
func defaultGateway(routes string) netip.Addr {
	for line := range strings.Lines(routes) {
		if fields := strings.Fields(line); len(fields) > 2 && fields[1] == "00000000" {
			if number, err := strconv.ParseUint(fields[2], 16, 32); err == nil {
				return netip.AddrFrom4([4]byte(binary.NativeEndian.AppendUint32(nil, uint32(number))))
			}
		}
	}
	return netip.Addr{}
}

// howToRun adds to a raftmq command that needs this node's files how to run it, if the node is in a container.
func (p *process) howToRun(command string) string {
	if !p.inContainer {
		return command
	}
	return command + "\nrun it with docker exec. If this container stops, use a new one with the same mounts, network and environment, as in: " +
		"docker compose run --rm SERVICE " + strings.TrimPrefix(command, "raftmq ")
}
