package process

import (
	"errors"
	"fmt"
	"testing"

	"github.com/raftmq/raftmq/broker"
	"github.com/raftmq/raftmq/config"
)

func TestAHealthyProcessStaysHealthy(t *testing.T) {
	var s startup
	for i, step := range []struct {
		awaited error
		healthy bool
	}{{errStarting, false}, {errors.New("not serving"), false}, {errNoPeers, true}, {errors.New("not registered"), true}, {nil, true}} {
		s.set("g", step.awaited)
		if err := s.health(); (err == nil) != step.healthy || s.awaited("g") != step.awaited {
			t.Errorf("step %d: health is %v, and readiness %v", i, err, s.awaited("g"))
		}
	}
}

func TestWhichMembersNeedOthers(t *testing.T) {
	for name, tt := range map[string]struct {
		nodes            []int // of each broker group
		state            string
		standby, serving bool
		want             bool
	}{
		"a single broker that is slow":          {nodes: []int{1}, state: "waiting"},
		"a single broker without a bootstrap":   {nodes: []int{1}, state: "candidate", standby: true},
		"a standby of one member":               {nodes: []int{1}, state: "waiting", standby: true, want: true},
		"a member without a majority":           {nodes: []int{3}, state: "follower", want: true},
		"a lone member without the catalog":     {nodes: []int{1, 1}, state: "waiting", want: true},
		"a member that only lacks a NameServer": {nodes: []int{3}, state: "leader", serving: true},
	} {
		c := &config.Loaded{Config: config.Config{Bootstrap: !tt.standby}}
		for g, size := range tt.nodes {
			c.Brokers = append(c.Brokers, config.Broker{})
			for n := range size {
				c.Brokers[g].Peers = append(c.Brokers[g].Peers, config.Peer{ID: fmt.Sprint(g, "-", n)})
			}
		}
		st := broker.Status{Serving: tt.serving}
		st.Raft.State = tt.state
		if got := needsOthers(st, c); got != tt.want {
			t.Errorf("%s: %v, want %v", name, got, tt.want)
		}
	}
}
