package registrar

import (
	"io"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/raftmq/raftmq/internal/identity"
	"github.com/raftmq/raftmq/internal/keyring"
)

type testHistory struct{ superseded bool }

func (*testHistory) Lineage() string { return identity.Lineage{1}.String() }

func (h *testHistory) Supersede(_, _ string) bool {
	h.superseded = true
	return true
}

func TestOnlyAProvedSuccessorEndsAMemberForGood(t *testing.T) {
	secret, later := []byte("secret"), identity.Lineage{1}.Successor(identity.Restored, time.Now())
	successor := identity.Claim{Cluster: "2", Group: "b", Lineage: later}
	for winner, forGood := range map[identity.Claim]bool{
		successor.Signed("g", secret):          true,
		successor.Signed("g", []byte("other")): false,
		successor:                              false,
		identity.Claim{Cluster: "1", Group: "b", Lineage: later}.Signed("g", secret): false,
	} {
		history := &testHistory{}
		c := &Claims{
			History: history, Cluster: func() identity.ClusterID { return "2" }, Secrets: keyring.Of(nil, secret), RequiresLogin: func() bool { return false },
			name: "g", uuid: func() string { return "a" }, logger: hclog.NewNullLogger(), refusals: map[string]*outrankedError{},
			Fenced: func() bool { return false },
		}
		for i, step := range []struct {
			nameServer string
			answer     error
			serves     bool
		}{
			{"ns0", &outrankedError{winner, time.Now().Add(time.Hour)}, false},
			{"ns1", nil, false},
			{"ns0", io.EOF, false},
			{"ns0", nil, true},
			{"ns0", &outrankedError{winner, time.Now().Add(-refusalLifetime)}, false},
			{"ns0", io.EOF, true},
		} {
			c.note(step.nameServer, step.answer)
			if (c.Lost() == nil) != step.serves || history.superseded != forGood {
				t.Errorf("against %s, step %d: %v, superseded: %v", winner.Encode(), i, c.Lost(), history.superseded)
			}
		}
	}
}
