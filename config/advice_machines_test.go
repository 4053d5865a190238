package config

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

func TestLoopbackOnSeveralMachinesGetsAWarning(t *testing.T) {
	const machines, local = "10.0.0.1 10.0.0.2 10.0.0.3", "127.0.0.1 127.0.0.2 localhost"
	for name, c := range map[string]struct {
		nameServer, raft, client string
		want                     []string
	}{
		"three machines":        {"10.0.0.1", machines, machines, nil},
		"one machine":           {"127.0.0.1", local, local, nil},
		"one host of a network": {"127.0.0.1", "box box box", "box box box", nil},
		"a local NameServer":    {"localhost", machines, machines, []string{"namesrv.addrs has localhost:9876"}},
		"local clients":         {"10.0.0.1", machines, local, []string{`peer "n0" advertises 127.0.0.1:10911`}},
		"one local peer":        {"10.0.0.1", "10.0.0.1 10.0.0.2 [::1]", machines, []string{`peer "n2" has the Raft address [::1]:40911`}},
	} {
		cluster := Config{Brokers: []Broker{{Name: "a"}}}
		cluster.Namesrv.Addrs = []string{c.nameServer + ":9876"}
		for i, host := range strings.Fields(c.raft) {
			peer := Peer{ID: fmt.Sprint("n", i), Raft: host + ":40911", Client: strings.Fields(c.client)[i] + ":10911"}
			cluster.Brokers[0].Peers = append(cluster.Brokers[0].Peers, peer)
		}

		var got []string
		advisor{warn: func(_, message, _ string) { got = append(got, message) }}.warnOfLoopback(&cluster)
		if !slices.EqualFunc(got, c.want, strings.HasPrefix) {
			t.Errorf("%s: the warnings are %q, want %q", name, got, c.want)
		}
	}
}
