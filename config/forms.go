package config

import (
	"cmp"
	"errors"
	"fmt"
	"net/netip"
	"regexp"
	"strings"
	"time"

	"github.com/raftmq/raftmq/internal/cidr"
	"github.com/raftmq/raftmq/internal/hostport"
	"github.com/raftmq/raftmq/internal/nodes/layout"
)

// wellFormed checks a string, or each of a list, against the form of the field.
func (f *field) wellFormed(v any) error {
	switch v := v.(type) {
	case string:
		if v == "" && (f.optional || f.form == "") {
			return nil
		}
		return checkForm(f.form, v)
	case []string:
		for _, s := range v {
			if err := checkForm(f.form, s); err != nil {
				return err
			}
		}
	case Table:
		for key, value := range v.All() {
			if err := cmp.Or(checkForm(f.keyForm, key), checkForm(f.form, value)); err != nil {
				return err
			}
		}
	}
	return nil
}

// CheckForm checks a value that the user gives elsewhere than in a file against the form of a key: "name" or "address".
func CheckForm(form, s string) error {
	err := checkForm(form, s)
	if f, ok := err.(*fault); ok && f.hint != "" {
		return fmt.Errorf("%s\n%s", f.message, f.hint)
	}
	return err
}

func checkForm(form, s string) error {
	switch form {
	case "name":
		if !layout.IsName(s) {
			return &fault{fmt.Sprintf("%q is not a name", s), "use 1 to 64 letters, digits, - and _, beginning with a letter or digit"}
		}
	case "address":
		return addressFault(hostport.CheckRemote(s))
	case "listen":
		_, _, err := SplitAddress(s)
		return err
	case "host":
		if _, _, err := hostport.Parse(hostport.Join(s, 1)); err != nil {
			return &fault{fmt.Sprintf("%q is not a host", s), "write an address without a port, e.g. \"0.0.0.0\""}
		}
	case "endpoint":
		return checkEndpoint(s)
	case "group_port":
		_, _, err := parseGroupPort(s)
		return err
	case "network":
		if _, err := netip.ParsePrefix(s); err != nil {
			return &fault{fmt.Sprintf("%q is not a network", s), "write it as \"10.0.0.0/8\" or \"192.168.1.7/32\""}
		}
	case "time":
		if _, err := ParseTimeOfDay(s); err != nil {
			return err
		}
	case "levels":
		return checkLevels(s)
	}
	return nil
}

// completeNetworks writes each single address in list as a network of one. It leaves an address that ends in a zero byte
// for checkForm to refuse: that is more likely a network whose length is missing.
func completeNetworks(list []string) {
	for i, text := range list {
		if network, err := cidr.Parse(text); err == nil && network.IsSingleIP() && network.Addr().As16()[15] != 0 {
			list[i] = network.String()
		}
	}
}

// ParseTimeOfDay reads "04:30" as the time since midnight.
func ParseTimeOfDay(s string) (time.Duration, error) {
	t, err := time.Parse("15:04", s)
	if err != nil {
		return 0, &fault{fmt.Sprintf("%q is not a time of day", s), `write it as "04:00"`}
	}
	return time.Duration(t.Hour())*time.Hour + time.Duration(t.Minute())*time.Minute, nil
}

// addressFault gives an error of package hostport the form of this package.
func addressFault(err error) error {
	if e, ok := errors.AsType[*hostport.Error](err); ok {
		return &fault{e.Problem, e.Hint}
	}
	return err
}

// SplitAddress splits "host:port". The host may be empty; the port is 0 to 65535.
func SplitAddress(s string) (host string, port int, err error) {
	host, port, err = hostport.Parse(s)
	return host, port, addressFault(err)
}

// JoinAddress is the inverse of SplitAddress.
func JoinAddress(host string, port int) string { return hostport.Join(host, port) }

// IsLoopback reports whether host is a loopback address or "localhost".
func IsLoopback(host string) bool {
	ip, err := netip.ParseAddr(host)
	return host == "localhost" || err == nil && ip.Unmap().IsLoopback()
}

// levelForm is how the broker writes one delay.
var levelForm = regexp.MustCompile(`^[0-9]+[smhd]$`)

// checkLevels wants RocketMQ's messageDelayLevel, as the broker reads it (message.ParseDelayLevels).
func checkLevels(s string) error {
	levels := strings.Fields(s)
	if len(levels) == 0 || len(levels) > 64 {
		return &fault{"needs 1 to 64 delays", `write e.g. "1s 5s 10s 30s 1m"`}
	}
	for _, l := range levels {
		d, err := ParseDuration(l)
		if err != nil {
			return err
		}
		if !levelForm.MatchString(l) || d <= 0 || d > 365*Day {
			return &fault{fmt.Sprintf("delay %q is invalid", l), "write each as a whole number with s, m, h or d, 1s to 365d"}
		}
	}
	return nil
}
