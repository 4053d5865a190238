package server

import (
	"testing"

	"github.com/prometheus/procfs"
)

func TestTheDefaultRouteChoosesTheInterface(t *testing.T) {
	bridge := procfs.NetRouteLine{Iface: "docker0", Destination: 0x11ac, Mask: 0xffff}
	for want, routes := range map[string][]procfs.NetRouteLine{
		"":      {bridge},
		"bond0": {bridge, {Iface: "bond0", Metric: 100}},
		"eth0":  {{Iface: "wlan0", Metric: 600}, {Iface: "eth0", Metric: 100}},
		"eth1":  {{Iface: "tun0", Mask: 0x80}, {Iface: "eth1"}},
	} {
		if got := defaultInterface(routes); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
