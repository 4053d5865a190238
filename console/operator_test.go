package console

import (
	"errors"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"github.com/raftmq/raftmq/broker"
	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// A follower hears of a topic later than the leader that made it.
func TestAChangedTopicIsAnsweredWhenItIsKnownHere(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		local, asked, began := &broker.Inspector{}, 0, time.Now()
		awaitApplied(t.Context(), local, func(*broker.Inspector) bool { asked++; return asked == 4 })
		if asked != 4 {
			t.Errorf("the member was asked %d times", asked)
		}
		awaitApplied(t.Context(), local, func(*broker.Inspector) bool { return false })
		if time.Since(began) != 3*appliedEvery+readTimeout {
			t.Errorf("a change that never arrives was awaited until %v", time.Since(began))
		}
	})
}

func TestKeysAndTagsBeginNoOtherProperty(t *testing.T) {
	for _, m := range []NewMessage{{Tag: "a\x02KEYS\x01b"}, {Keys: "a\x01"}} {
		if err := m.decode(); err == nil || refusedStatus(err) != http.StatusBadRequest {
			t.Errorf("%+v: %v", m, err)
		}
	}
	if err := (&NewMessage{Tag: "a", Keys: "b c", Body: "\x01\x02"}).decode(); err != nil {
		t.Error(err)
	}
}

// The log has what was changed: not what a dry run looked at, and also what was done before something failed.
func TestWhatCountsAsChanged(t *testing.T) {
	refused := &client.ResponseError{Code: protocol.NoPermission}
	tests := []struct {
		name     string
		outcomes []error
		want     bool
	}{{"dry run", nil, false}, {"refused", []error{refused}, false}, {"done", []error{nil}, true}, {"a part", []error{nil, refused}, true}}
	for _, tt := range tests {
		o := &operator{}
		for _, err := range tt.outcomes {
			if got := o.track(err); !errors.Is(got, err) {
				t.Errorf("%s: %v became %v", tt.name, err, got)
			}
		}
		if bad := (badParameter{"tag", errors.New("bad")}); !tt.want && o.isUnknown(bad) {
			t.Errorf("%s: what was refused here may still come", tt.name)
		}
		if o.changed != tt.want {
			t.Errorf("%s: changed is %v", tt.name, o.changed)
		}
	}
}
