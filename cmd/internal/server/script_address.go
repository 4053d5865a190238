package server

import (
	"cmp"
	"net"
	"regexp"
	"slices"
)

// guestNetwork matches the interfaces that container engines and hypervisors create for the guests of a machine.
var guestNetwork = regexp.MustCompile(`^(br-[0-9a-f]{12}$|docker|podman|nerdctl|cni|flannel|cilium|kube-|tunl|virbr|lxcbr|lxdbr|vboxnet|vmnet)`)

// machineIP returns the first address of this machine that others can reach, preferably of IPv4.
func machineIP() string {
	devices, _ := net.Interfaces() // without any, it is loopback
	v6 := ""
	for _, device := range reachableFirst(devices) {
		addrs, _ := device.Addrs()
		for _, a := range addrs {
			if network, ok := a.(*net.IPNet); ok && network.IP.IsGlobalUnicast() {
				if network.IP.To4() != nil {
					return network.IP.String()
				}
				v6 = cmp.Or(v6, network.IP.String())
			}
		}
	}
	return cmp.Or(v6, "127.0.0.1")
}

// reachableFirst moves the interfaces that other machines cannot reach to the end. The default route has no say: on a
// machine with a private and a public network, it leads to the public one.
func reachableFirst(devices []net.Interface) []net.Interface {
	var reachable, others []net.Interface
	for _, device := range devices {
		if device.Flags&net.FlagUp == 0 || guestNetwork.MatchString(device.Name) {
			others = append(others, device)
		} else {
			reachable = append(reachable, device)
		}
	}
	return slices.Concat(reachable, others)
}
