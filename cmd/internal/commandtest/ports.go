package commandtest

import (
	"fmt"
	"math/rand/v2"
	"net"
	"testing"

	"github.com/raftmq/raftmq/cmd/internal/dev"
)

// FreeBase finds a port from which dev.PortSpan ports are free. They are the test's until it ends, also while nobody
// listens there: tests of other packages run at the same time, and stop and start what they have on such ports.
func FreeBase(t *testing.T) int {
	t.Helper()
	for range 100 {
		// The suites under test/ have the ports from 23000 on.
		base := 10000 + rand.IntN(130)*dev.PortSpan

		mark, err := net.ListenPacket("udp", fmt.Sprintf("127.0.0.1:%d", base)) // is in no server's way: they use TCP
		if err != nil {
			continue
		}
		if rangeFree(base) {
			t.Cleanup(func() { mark.Close() })
			return base
		}
		mark.Close()
	}
	t.Fatal("no free ports")
	return 0
}

func rangeFree(base int) bool {
	for port := base; port < base+dev.PortSpan; port++ {
		ln, err := net.Listen("tcp", fmt.Sprintf("127.0.0.1:%d", port))
		if err != nil {
			return false
		}
		ln.Close()
	}
	return true
}

// FreeAddress is an address of this machine at which nobody listens, until the test ends or does so itself. No
// connection of others begins there.
func FreeAddress(t *testing.T) string {
	t.Helper()
	return fmt.Sprintf("127.0.0.1:%d", FreeBase(t))
}
