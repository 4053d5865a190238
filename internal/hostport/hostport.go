package hostport

import (
	"fmt"
	"net"
	"net/netip"
	"regexp"
	"strconv"
	"strings"
	"unicode"
)

// Error says what is wrong with an address, and how to write it.
type Error struct{ Problem, Hint string }

func (e *Error) Error() string { return strings.TrimSuffix(e.Problem+"; "+e.Hint, "; ") }

func errNoHost(text string) error {
	return &Error{fmt.Sprintf("%.300q is not a host", text), "write it as host:port, an IPv6 address in brackets"}
}

// Split reads "host:port". The host may be empty, and the port is 0 to 65535. It suits a list of which one address is
// enough, because it leaves a strange host to the dialer. All errors of this package are an *Error.
func Split(text string) (host string, port int, err error) {
	colon := strings.LastIndexByte(text, ':')
	if colon < 0 {
		return "", 0, &Error{fmt.Sprintf("%.300q has no port", text), "write it as host:port"}
	}
	host, digits, err := net.SplitHostPort(text)
	if err != nil {
		return "", 0, errNoHost(text[:colon])
	}
	n, err := strconv.ParseUint(digits, 10, 16)
	if err != nil {
		return "", 0, &Error{fmt.Sprintf("%.300q is not a port", digits), "ports are 1 to 65535"}
	}
	return host, int(n), nil
}

// Parse is Split, and also refuses a host that contains a separator, a line end or a remark, such as a URL or a list of
// hosts.
func Parse(text string) (host string, port int, err error) {
	if host, port, err = Split(text); err != nil {
		return "", 0, err
	}
	_, notIP := netip.ParseAddr(host)
	isForeign := func(r rune) bool { return !unicode.IsPrint(r) || strings.ContainsRune(` /\"',;=#`, r) }
	if strings.ContainsFunc(host, isForeign) || (strings.Contains(host, ":") && notIP != nil) {
		return "", 0, errNoHost(text[:strings.LastIndexByte(text, ':')])
	}
	return host, port, nil
}

// CheckDialable is Parse for an address that is only dialed, whose port may also be a service that this machine knows.
func CheckDialable(text string) error {
	if host, service, err := net.SplitHostPort(text); err == nil && service != "" {
		if port, err := net.LookupPort("tcp", service); err == nil {
			text = Join(host, port)
		}
	}
	_, _, err := Parse(text)
	return err
}

// CheckRemote returns an error unless other machines can dial the address.
func CheckRemote(text string) error {
	host, port, err := Parse(text)
	switch ip, _ := netip.ParseAddr(host); {
	case err != nil:
		return err
	case host == "" || ip.IsUnspecified():
		return &Error{fmt.Sprintf("%q has no host that other machines can reach", text),
			fmt.Sprintf(`use the address that they connect to, e.g. "10.0.0.10:%d"`, port)}
	case port == 0:
		return &Error{Problem: fmt.Sprintf("%q: other machines cannot connect to port 0", text)}
	}
	return nil
}

// Join is the inverse of Split.
func Join(host string, port int) string { return net.JoinHostPort(host, strconv.Itoa(port)) }

var hostName = regexp.MustCompile(`^\w[\w.-]{0,252}$`)

// IsHost reports whether text is a host that can be given to clients: a DNS name, or an IP address without a zone.
func IsHost(text string) bool {
	ip, err := netip.ParseAddr(text)
	return (err == nil && ip.Zone() == "") || hostName.MatchString(text)
}
