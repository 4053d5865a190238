package harness

import (
	"fmt"
	"math/rand/v2"
	"net"
	"testing"
)

// PortSpan is how many ports "raftmq dev up --port-base" may use.
const PortSpan = 100

// FreeBase finds a port from which PortSpan ports are free. They are the test's until it ends, also while nobody
// listens there: tests of other packages run at the same time, and stop and start what they have on such ports.
func FreeBase(t testing.TB) int {
	t.Helper()
	for range 100 {
		// Suites and scripts with fixed ports have those from 23000 on.
		base := 10000 + rand.IntN(130)*PortSpan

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
	for port := base; port < base+PortSpan; port++ {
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
func FreeAddress(t testing.TB) string {
	t.Helper()
	return fmt.Sprintf("127.0.0.1:%d", FreeBase(t))
}

// Listens reports whether something accepts connections at an address.
func Listens(address string) bool {
	conn, err := net.Dial("tcp", address)
	return err == nil && conn.Close() == nil
}
