package config

import (
	"maps"
	"testing"
)

func TestTheKeysOfTheProxyAreChecked(t *testing.T) {
	for _, c := range []struct {
		key, text string
		isValid   bool
	}{
		{"remoting_advertise", "mq.example.com", true},
		{"remoting_advertise", "mq.example.com:443", true},
		{"remoting_advertise", "[::1]:443", true},
		{"remoting_advertise", "::1", true},
		{"remoting_advertise", "0.0.0.0", false},
		{"remoting_advertise", ":8080", false},
		{"remoting_advertise", "mq.example.com:0", false},
		{"remoting_advertise", "http://mq.example.com", false},
		{"remoting_ports", "a", false},
		{"remoting_ports", "=1", false},
		{"remoting_ports", "a=65536", false},
	} {
		if err := Set(&Proxy{}, c.key, c.text); (err == nil) != c.isValid {
			t.Errorf("%s = %q: %v", c.key, c.text, err)
		}
	}

	var p Proxy
	if err := Set(&p, "remoting_ports", "a=1, b=2"); err != nil || !maps.Equal(p.Ports(), map[string]int{"a": 1, "b": 2}) {
		t.Errorf("%v, %v", p.Ports(), err)
	}
}

func TestAProxyRecognizesItsOwnAddress(t *testing.T) {
	for _, c := range []struct {
		listen, address string
		want            bool
	}{
		{"127.0.0.1:9876", "127.0.0.1:9876", true},
		{"127.0.0.1:9876", "localhost:9876", true},
		{":9876", "[::1]:9876", true},
		{"0.0.0.0:9876", "localhost:9876", true},
		{":9876", "10.0.0.1:9876", false},
		{"127.0.0.2:9876", "127.0.0.1:9876", false},
		{":8080", "127.0.0.1:9876", false},
		{"", "127.0.0.1:9876", false},
	} {
		if got := (Proxy{RemotingListen: c.listen}).ListensAt(c.address); got != c.want {
			t.Errorf("%+v: got %t", c, got)
		}
	}
}
