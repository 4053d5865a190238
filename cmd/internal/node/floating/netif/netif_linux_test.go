package netif

import (
	"errors"
	"net"
	"net/netip"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"
)

var fixed, floats = netip.MustParseAddr("10.0.0.10"), netip.MustParseAddr("10.0.0.20")

func must(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

// isolatedLink moves the test's thread, which ends with the test, into a new network namespace with one interface.
func isolatedLink(t *testing.T) Link {
	runtime.LockOSThread()
	if err := unix.Unshare(unix.CLONE_NEWNET); err != nil {
		t.Skip("no network namespace:", err)
	}
	device := &netlink.Veth{LinkAttrs: netlink.LinkAttrs{Name: "eth0"}, PeerName: "switch"}
	address, err := netlink.ParseAddr(fixed.String() + "/24")
	must(t, err, netlink.LinkAdd(device), netlink.AddrAdd(device, address))
	for _, name := range []string{"lo", "eth0", "switch"} {
		must(t, netlink.LinkSetUp(named(name)))
	}
	found, err := Find("", []netip.Addr{floats})
	must(t, err)
	l, err := Open(found)
	must(t, err)
	t.Cleanup(func() { l.Close() })
	return l
}

func named(name string) netlink.Link {
	return &netlink.Device{LinkAttrs: netlink.LinkAttrs{Name: name}}
}

func TestUnsuitableAddressesAndInterfacesAreRefused(t *testing.T) {
	l := isolatedLink(t)
	must(t, l.Check(), l.Add(floats, time.Minute), l.Add(floats, time.Minute), l.Remove(floats), l.Remove(floats))
	must(t, netlink.LinkSetDown(named("switch")))
	find := func(name string, address netip.Addr) error {
		_, err := Find(name, []netip.Addr{address})
		return err
	}
	for want, errs := range map[string][]error{
		"is a fixed address":    {l.Add(fixed, time.Minute), l.Remove(fixed), find("", fixed)},
		"no network interface":  {find("", netip.MustParseAddr("10.0.1.20"))},
		`interface "eth1"`:      {find("eth1", floats)},
		"lo is not an Ethernet": {find("lo", floats)},
		"eth0 is down":          {l.Check()},
	} {
		for _, err := range errs {
			if err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("got %v, want %q", err, want)
			}
		}
	}
}

func TestResetReachesBothEndsAndSparesTheListener(t *testing.T) {
	l := isolatedLink(t)
	ln, err := net.Listen("tcp", ":10911")
	must(t, err, l.Add(floats, time.Hour))
	defer ln.Close()
	for range 2 {
		client, err := net.Dial("tcp", floats.String()+":10911")
		must(t, err)
		defer client.Close()
		server, err := ln.Accept()
		must(t, err)
		l.Reset(server)
		l.Reset(server)
		_, err = server.Read(make([]byte, 1))
		t.Log("the server reads:", err)
		if err == nil || l.IsClosed(server) {
			t.Fatal("the server must get an error on an open descriptor")
		}
		server.Close()
		if _, err := client.Read(make([]byte, 1)); !errors.Is(err, unix.ECONNRESET) || !l.IsClosed(server) {
			t.Fatalf("the client reads %v", err)
		}
	}
}
