package resolve

import (
	"context"
	"net"
	"net/netip"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestMachinesAreKnownByTheirCurrentAddresses(t *testing.T) {
	type step struct {
		answer string // of DNS; "failure" and "unknown" are no addresses
		listed bool
		after  time.Duration
		want   string
	}
	synctest.Test(t, func(t *testing.T) {
		var now atomic.Pointer[step]
		now.Store(&step{})
		n := network{lookup: func(context.Context, string) ([]net.IPAddr, error) {
			answer := now.Load().answer
			if ip := net.ParseIP(answer); ip != nil {
				return []net.IPAddr{{IP: ip}}, nil
			}
			return nil, &net.DNSError{IsNotFound: answer == "unknown"}
		}}
		var m Machines
		go m.follow(t.Context(), n, func() []string {
			if now.Load().listed {
				return []string{"name"}
			}
			return nil
		})
		const round = 11 * time.Second
		for i, s := range []step{
			{"10.0.0.1", true, round, "10.0.0.1"},
			{"10.0.0.2", true, round, "10.0.0.2"},
			{"failure", true, round, "10.0.0.2"},
			{"failure", true, answerLifetime, ""},
			{"fd00::1", true, round, "fd00::1"},
			{"unknown", true, round, ""},
			{"10.0.0.1", true, round, "10.0.0.1"},
			{"10.0.0.1", false, round, ""},
		} {
			now.Store(&s)
			<-time.After(s.after)
			for _, ip := range []string{"10.0.0.1", "10.0.0.2", "fd00::1"} {
				if got := m.Has(netip.MustParseAddr(ip)); got != (ip == s.want) {
					t.Errorf("step %d: Has(%s) = %t", i, ip, got)
				}
			}
			if m.Has(netip.Addr{}) {
				t.Errorf("step %d: an unknown address counts", i)
			}
		}
	})
}
