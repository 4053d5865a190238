package resolve

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	_ "github.com/raftmq/raftmq/internal/bubble"
)

// answering returns the network of the machine 10.0.0.7, in which every name has the addresses that answer lists.
func answering(answer func() string) network {
	return network{
		lookup: func(context.Context, string) (ips []net.IPAddr, err error) {
			for _, ip := range strings.Fields(answer()) {
				ips = append(ips, net.IPAddr{IP: net.ParseIP(ip)})
			}
			if ips == nil {
				err = errNoHost
			}
			return ips, err
		},
		own:     func() ([]net.Addr, error) { return []net.Addr{&net.IPNet{IP: net.ParseIP("10.0.0.7")}}, nil },
		answers: &lastAnswers{},
	}
}

var errNoHost = errors.New("no such host")

type countedConn struct {
	net.Conn
	open *atomic.Int32
}

func (c countedConn) Close() error {
	c.open.Add(-1)
	return nil
}

func TestADialTriesAllAddresses(t *testing.T) {
	const accepts, refuses, silent, slow = "10.0.0.1 ", "10.0.0.2 ", "10.0.0.3 ", "10.0.0.4 "
	for _, c := range []struct {
		answer string
		took   time.Duration
		want   error
	}{
		{accepts + silent, 0, nil},
		{refuses + accepts, 0, nil},
		{silent + silent + accepts, 2 * attemptDelay, nil},
		{slow + refuses, 3 * attemptDelay, nil},
		{slow + slow, 4 * attemptDelay, nil},
		{refuses + refuses, 0, syscall.ECONNREFUSED},
		{refuses + silent, time.Second, context.DeadlineExceeded},
		{"", 0, errNoHost},
	} {
		synctest.Test(t, func(t *testing.T) {
			var open atomic.Int32
			n := answering(func() string { return c.answer })
			n.dial = func(ctx context.Context, _, address string) (net.Conn, error) {
				switch strings.Replace(address, ":1", " ", 1) {
				case refuses:
					return nil, syscall.ECONNREFUSED
				case silent:
					<-ctx.Done()
					return nil, ctx.Err()
				case slow:
					time.Sleep(3 * attemptDelay)
				}
				open.Add(1)
				return countedConn{open: &open}, nil
			}
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			start := time.Now()
			conn, err := n.connect(ctx, "name:1")
			if err == nil {
				conn.Close()
			}
			if took := time.Since(start); !errors.Is(err, c.want) || took != c.took || open.Load() != 0 {
				t.Errorf("%s: %v after %v, want %v after %v; %d connections stay open", c.answer, err, took, c.want, c.took, open.Load())
			}
		})
	}
}

func TestADialUsesTheLastAnswerWhileDNSFails(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := answering(nil)
		for i, step := range []struct {
			answer    string        // of DNS; "lost", "failure" and "unknown" are no addresses
			after     time.Duration // when it comes
			listening string
			took      time.Duration
			want      string // a part of the error
		}{
			{answer: "10.0.0.1", after: time.Second, listening: "10.0.0.1", took: time.Second},
			{answer: "lost", after: lookupTimeout, listening: "10.0.0.1", took: staleAfter},
			{answer: "failure", listening: "10.0.0.1"},
			{answer: "10.0.0.2", listening: "10.0.0.2"},
			{answer: "10.0.0.3", after: time.Second, listening: "10.0.0.3", took: staleAfter, want: "its last address failed"},
			{answer: "10.0.0.3", after: time.Second, listening: "10.0.0.3", took: staleAfter},
			{answer: "unknown", listening: "10.0.0.3", want: "unknown"},
			{answer: "failure", listening: "10.0.0.3", want: "failure"},
		} {
			n.lookup = func(context.Context, string) ([]net.IPAddr, error) {
				<-time.After(step.after)
				if ip := net.ParseIP(step.answer); ip != nil {
					return []net.IPAddr{{IP: ip}}, nil
				}
				return nil, &net.DNSError{Err: step.answer, IsNotFound: step.answer == "unknown"}
			}
			n.dial = func(_ context.Context, _, address string) (net.Conn, error) {
				if address != step.listening+":1" {
					return nil, syscall.ECONNREFUSED
				}
				return countedConn{}, nil
			}
			start := time.Now()
			_, err := n.connect(t.Context(), "name:1")
			isWanted := (err == nil) == (step.want == "") && (err == nil || strings.Contains(err.Error(), step.want))
			if took := time.Since(start); !isWanted || took != step.took || errors.Is(err, syscall.ECONNREFUSED) {
				t.Errorf("step %d: %v after %v, want %q after %v", i, err, took, step.want, step.took)
			}
			<-time.After(2 * lookupTimeout) // a slow lookup ends
		}
	})
}

func TestAMissingNameIsAwaited(t *testing.T) {
	for appears, wantReports := range map[time.Duration]int{0: 0, 30 * time.Second: 1, time.Hour: 1} {
		synctest.Test(t, func(t *testing.T) {
			start, reports := time.Now(), 0
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			n := answering(func() string {
				if time.Since(start) >= appears {
					return "10.0.0.7"
				}
				return ""
			})
			n.await(ctx, "name:1", func(error) { reports++ })
			if took := time.Since(start); took != min(appears, time.Minute) || reports != wantReports {
				t.Errorf("a name that appears after %v: waited %v, with %d reports", appears, took, reports)
			}
		})
	}
}

func TestANameIsFollowed(t *testing.T) {
	answers := []string{ // one for each half minute
		"10.0.0.1", "10.0.0.2", "", "10.0.0.3 10.0.0.2", "fd00::1 10.0.0.2 10.0.0.3", "127.0.1.1 10.0.0.2 10.0.0.7", "fd00::1",
	}
	synctest.Test(t, func(t *testing.T) {
		const period = 30 * time.Second
		start := time.Now()
		ctx, cancel := context.WithTimeout(t.Context(), time.Duration(len(answers))*period-time.Second)
		defer cancel()
		var got []string
		n := answering(func() string { return answers[time.Since(start)/period] })
		n.follow(ctx, "name:1", netip.MustParseAddrPort("10.0.0.1:1"), func(to netip.AddrPort) { got = append(got, to.String()) })
		if want := []string{"10.0.0.2:1", "10.0.0.7:1", "[fd00::1]:1"}; !slices.Equal(got, want) {
			t.Errorf("it moved to %v, want %v", got, want)
		}
	})
}
