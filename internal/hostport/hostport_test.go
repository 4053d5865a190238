package hostport

import (
	"strings"
	"testing"
)

func TestAddressesAsPeopleWriteThem(t *testing.T) {
	for text, want := range map[string]string{
		"10.0.0.1:9876": "", "mq_0.example.:1": "", "[fd00::1]:65535": "", "[fe80::1%eth0]:9876": "", "[name]:9876": "",
		"": "has no port", "10.0.0.1": "has no port", "a：9876": "has no port",
		"a:": `"" is not a port`, "a:65536": "is not a port", "a:-1": "is not a port", "a:9876 ": "is not a port", "a:http": "is not a port",
		"fd00::1:9876": "in brackets", "[fd00::1]": "is not a host", "[a:9876": "is not a host", "[a:b]:1": "is not a host",
		"http://a:9876": `"http://a" is not a host`, " a:9876": "is not a host", "a,b:9876": "is not a host", "a:1;b:1": "is not a host",
		":9876": "no host that other machines", "0.0.0.0:9876": "no host that other machines", "[::]:9876": "no host that other machines",
		"a:0": "port 0", "a\n:1": "is not a host", "a#rack:1": "is not a host", "a\tb:1": "is not a host", "a\u00a0:1": "is not a host",
	} {
		if err := CheckRemote(text); (err == nil) != (want == "") || (err != nil && !strings.Contains(err.Error(), want)) {
			t.Errorf("%q: got %v, want %q", text, err, want)
		}
	}
}

func TestADialedPortMayBeAService(t *testing.T) {
	for text, want := range map[string]bool{
		"a:40911": true, "a:https": true, "[fd00::1]:https": true,
		"a": false, "a:": false, "a:4o911": false, "a:65536": false, "a,b:https": false,
	} {
		if err := CheckDialable(text); (err == nil) != want {
			t.Errorf("%q: got %v, want it accepted: %t", text, err, want)
		}
	}
}

func TestHosts(t *testing.T) {
	for text, want := range map[string]bool{
		"10.0.0.1": true, "fd00::1": true, "mq_0.example.": true,
		"": false, "10.0.0.1:80": false, "[fd00::1]": false, "fe80::1%eth0": false, "a;b": false, "-a": false, strings.Repeat("a", 254): false,
	} {
		if IsHost(text) != want {
			t.Errorf("%q is a host: %t, want %t", text, !want, want)
		}
	}
}

func FuzzWhatIsPrintedIsRead(f *testing.F) {
	for _, seed := range []string{"a:1", "[fd00::1]:09876", ":0", "[a]:1", "fd00::1"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		if _, _, err := Parse(Join(text, 1)); err != nil && IsHost(text) {
			t.Errorf("the host %q makes no address: %v", text, err)
		}
		host, port, err := Split(text)
		if err != nil {
			return
		}
		if again, itsPort, err := Split(Join(host, port)); err != nil || again != host || itsPort != port {
			t.Errorf("%q is printed as %q, and read as %q, %d, %v", text, Join(host, port), again, itsPort, err)
		}
	})
}
