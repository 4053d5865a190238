package server

import (
	"net"
	"strings"
	"testing"
)

func TestTheFirstInterfaceThatOthersReachIsAdvertised(t *testing.T) {
	for names, want := range map[string]string{
		"eth0 eth1":                     "eth0",
		"docker0 br-5d1c0e77a2b4 bond0": "bond0",
		"virbr0 cni0 podman0 br0":       "br0",
		"br-ex eth1":                    "br-ex",
		"down eth1":                     "eth1",
		"docker0":                       "docker0",
	} {
		var devices []net.Interface
		for name := range strings.FieldsSeq(names) {
			device := net.Interface{Name: name}
			if name != "down" {
				device.Flags = net.FlagUp
			}
			devices = append(devices, device)
		}

		if got := reachableFirst(devices)[0].Name; got != want {
			t.Errorf("%s: got %s, want %s", names, got, want)
		}
	}
}
