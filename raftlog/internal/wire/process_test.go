package wire

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/raftmq/raftmq/internal/netsim"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/raftlog/commitlog"
)

// everybodyAt is a Book in which all members are at one address.
type everybodyAt string

func (a everybodyAt) Candidates(raft.ServerID, string) []string { return []string{string(a)} }
func (a everybodyAt) Own() string                               { return "" }
func (a everybodyAt) Learn(raft.ServerID, string) error         { return nil }

// memberOn is the network of a member that has a group and no raft.
func memberOn(h *netsim.Host, id raft.ServerID, other everybodyAt) *Network {
	l, err := h.Listen(":1")
	if err != nil {
		panic(err)
	}
	return New(Config{
		ID: id, Group: "g", Secret: []byte("secret"), Listener: l, Dial: h.Dial, Book: other,
		HeartbeatTimeout: 500 * time.Millisecond, ElectionTimeout: 500 * time.Millisecond, GroupLevel: func() uint32 { return 1 },
		Level: 1, Logger: hclog.NewNullLogger(),
	}, Member{
		Lineage:  func() commitlog.UUID { return commitlog.UUID{1} },
		Standing: func() (held offset.Index, term uint64, commit offset.Index) { return 0, 0, 0 },
		Broken:   func(raft.ServerID, uint64) {},
	})
}

// TestADyingProcessIsGone: it accepts and answers nothing, and its listener closes later than the connection whose end
// made the other member look.
func TestADyingProcessIsGone(t *testing.T) {
	for _, takes := range []time.Duration{0, 10 * time.Millisecond, 30 * time.Millisecond, 200 * time.Millisecond} {
		t.Run(fmt.Sprint(takes), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				hosts := netsim.New()
				a, b := memberOn(hosts.Host("a"), "a@1", "b:1"), memberOn(hosts.Host("b"), "b@2", "a:1")
				defer a.Close()
				time.AfterFunc(takes, hosts.Host("b").Kill)
				began := time.Now()
				if !a.Peer("b@2").Gone(b.process) {
					t.Error("it is taken for alive")
				}
				if took := time.Since(began); took > takes+30*time.Millisecond {
					t.Errorf("noticed after %v", took)
				}
			})
		})
	}
}

// TestAProcessThatRecoversSaysWhoItIs: the one before it has died, whatever it has to do before it serves.
func TestAProcessThatRecoversSaysWhoItIs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		hosts := netsim.New()
		a, b := memberOn(hosts.Host("a"), "a@1", "b:1"), memberOn(hosts.Host("b"), "b@2", "a:1")
		defer a.Close()
		defer b.Close()
		b.Start()
		for _, now := range []string{"recovers", "serves"} {
			began := time.Now()
			if a.Peer("b@2").Gone(b.process) || !a.Peer("b@2").Gone(b.process+2) {
				t.Errorf("%s: it is taken for another process", now)
			}
			if took := time.Since(began); took > 100*time.Millisecond {
				t.Errorf("%s: that took %v", now, took)
			}
			b.Serve()
		}
	})
}
