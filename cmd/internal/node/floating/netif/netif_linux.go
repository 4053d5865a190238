package netif

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"time"

	"github.com/mdlayher/arp"
	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"
)

// Find returns the interface for floating addresses: the one called name, or without a name, the first one whose
// network contains one of them.
func Find(name string, addresses []netip.Addr) (*net.Interface, error) {
	fixed, err := fixedAddresses()
	if err != nil {
		return nil, err
	}

	index := 0
	for _, address := range addresses {
		if err := checkUnused(fixed, address); err != nil {
			return nil, err
		}
		if i := slices.IndexFunc(fixed, func(a netlink.Addr) bool { return a.Contains(address.AsSlice()) }); i >= 0 && index == 0 {
			index = fixed[i].LinkIndex
		}
	}

	var found *net.Interface
	switch {
	case name != "":
		found, err = net.InterfaceByName(name)
	case index == 0:
		return nil, fmt.Errorf("no network interface of this machine is in the network of %v; correct the addresses, or set floating.interface", addresses)
	default:
		found, err = net.InterfaceByIndex(index)
	}
	if err != nil {
		return nil, fmt.Errorf("floating.interface %q: %w", name, err)
	}
	if found.Flags&net.FlagBroadcast == 0 || len(found.HardwareAddr) != 6 {
		return nil, fmt.Errorf("%s is not an Ethernet interface, so it cannot announce addresses with ARP", found.Name)
	}
	return found, nil
}

// fixedAddresses returns the addresses of this machine that Add has not made.
func fixedAddresses() ([]netlink.Addr, error) {
	all, err := netlink.AddrList(nil, netlink.FAMILY_V4)
	for tries := 0; errors.Is(err, netlink.ErrDumpInterrupted) && tries < 10; tries++ { // the list changed meanwhile
		all, err = netlink.AddrList(nil, netlink.FAMILY_V4)
	}
	if err != nil {
		return nil, fmt.Errorf("listing the addresses of this machine: %w", err)
	}
	return slices.DeleteFunc(all, func(a netlink.Addr) bool {
		ones, bits := a.Mask.Size()
		return ones == bits && a.Flags&unix.IFA_F_PERMANENT == 0
	}), nil
}

func checkUnused(fixed []netlink.Addr, address netip.Addr) error {
	if slices.ContainsFunc(fixed, func(a netlink.Addr) bool { return a.IP.Equal(address.AsSlice()) }) {
		return fmt.Errorf("%s is a fixed address of this machine, so it cannot float; choose an unused address", address)
	}
	return nil
}

// CheckCapabilities returns an error unless this process has the capabilities that Open needs.
func CheckCapabilities() error {
	const needed = 1<<unix.CAP_NET_ADMIN | 1<<unix.CAP_NET_RAW
	var sets [2]unix.CapUserData
	if err := unix.Capget(&unix.CapUserHeader{Version: unix.LINUX_CAPABILITY_VERSION_3}, &sets[0]); err != nil {
		return fmt.Errorf("reading the capabilities of this process: %w", err)
	}
	if sets[0].Effective&needed != needed {
		return errors.New("this process lacks CAP_NET_ADMIN or CAP_NET_RAW")
	}
	return nil
}

type link struct {
	device netlink.Link
	arp    *arp.Client
	raw    *net.IPConn // sends whole IP packets, and receives none
}

// Open prepares an interface for floating addresses.
func Open(on *net.Interface) (Link, error) {
	err := CheckCapabilities()
	if err != nil {
		return nil, fmt.Errorf("%w; %s", err, CapabilityAdvice)
	}
	l := &link{}
	if l.device, err = netlink.LinkByIndex(on.Index); err != nil {
		return nil, fmt.Errorf("interface %s: %w", on.Name, err)
	}
	if l.arp, err = arp.Dial(on); err != nil {
		return nil, fmt.Errorf("ARP on %s: %w", on.Name, err)
	}
	if l.raw, err = net.ListenIP(fmt.Sprint("ip4:", unix.IPPROTO_RAW), nil); err != nil {
		return nil, errors.Join(err, l.arp.Close())
	}
	return l, nil
}

func (l *link) Close() error { return errors.Join(l.arp.Close(), l.raw.Close()) }

func (l *link) Check() error {
	now, err := netlink.LinkByIndex(l.device.Attrs().Index)
	if err != nil {
		return fmt.Errorf("interface %s: %w; if it was created again, restart the broker", l.device.Attrs().Name, err)
	}
	if now.Attrs().RawFlags&unix.IFF_LOWER_UP == 0 {
		return fmt.Errorf("interface %s is down", now.Attrs().Name)
	}
	return nil
}

// change adds or removes an address, unless it is a fixed one.
func (l *link) change(how func(netlink.Link, *netlink.Addr) error, address netip.Addr, lifetime time.Duration) error {
	fixed, err := fixedAddresses()
	if err = errors.Join(err, checkUnused(fixed, address)); err != nil {
		return err
	}
	seconds := int(lifetime / time.Second)
	return how(l.device, &netlink.Addr{
		IPNet:       netlink.NewIPNet(address.AsSlice()),
		ValidLft:    seconds,
		PreferedLft: seconds,
	})
}

func (l *link) Add(address netip.Addr, lifetime time.Duration) error {
	return l.change(netlink.AddrReplace, address, lifetime)
}

func (l *link) Remove(address netip.Addr) error {
	if err := l.change(netlink.AddrDel, address, 0); !errors.Is(err, unix.EADDRNOTAVAIL) {
		return err
	}
	return nil
}
