package server

import (
	"cmp"
	"net"
	"slices"

	"github.com/prometheus/procfs"
)

// machineIP returns an address of this machine that others can reach, preferably of IPv4. The interface of the default
// route comes first, because another may be a bridge for local containers.
func machineIP() string {
	all, _ := net.InterfaceAddrs() // without any, it is loopback
	v6 := ""
	for _, a := range append(defaultRouteAddrs(), all...) {
		if network, ok := a.(*net.IPNet); ok && network.IP.IsGlobalUnicast() {
			if network.IP.To4() != nil {
				return network.IP.String()
			}
			v6 = cmp.Or(v6, network.IP.String())
		}
	}
	return cmp.Or(v6, "127.0.0.1")
}

// defaultRouteAddrs returns the addresses of the default route's interface, or nil if the system does not name one.
func defaultRouteAddrs() []net.Addr {
	proc, err := procfs.NewDefaultFS()
	if err != nil {
		return nil
	}

	routes, _ := proc.NetRoute()
	device, err := net.InterfaceByName(defaultInterface(routes))
	if err != nil {
		return nil
	}

	addrs, _ := device.Addrs()
	return addrs
}

// defaultInterface returns the interface of the default route with the lowest metric, or "".
func defaultInterface(routes []procfs.NetRouteLine) string {
	routes = slices.DeleteFunc(routes, func(r procfs.NetRouteLine) bool { return r.Mask != 0 })
	if len(routes) == 0 {
		return ""
	}
	return slices.MinFunc(routes, func(a, b procfs.NetRouteLine) int { return cmp.Compare(a.Metric, b.Metric) }).Iface
}
