package rpc

import (
	"errors"
	"fmt"
	"testing"

	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/internal/tier"
	"github.com/raftmq/raftmq/raftlog"
	"github.com/raftmq/raftmq/raftlog/commitlog"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// TestEveryErrorHasItsCode walks all errors that a handler can end in.
func TestEveryErrorHasItsCode(t *testing.T) {
	tests := []struct {
		err  error
		code int32
	}{
		{ErrSystem, 1}, {ErrBusy, 2}, {ErrNotSupported, 3}, {ErrIllegalMessage, 13}, {ErrUnavailable, 14}, {ErrNoPermission, 16}, {ErrNoTopic, 17},
		{ErrNotFound, 22}, {ErrFilter, 23}, {ErrNoSubscription, 24}, {ErrFilterUnknown, 28}, {ErrNoGroup, 26}, {ErrBadParameter, 29},
		{ErrNotOnline, 206}, {ErrNoMessage, 208}, {ErrIllegal, 604}, {ErrClientTimeout, 207}, {ErrOutcomeUnknown, 1}, {ErrNotLeader, 14}, {ErrStopping, 14}, {ErrNoLeader, 14},
		{ErrOverQuota, 215}, {ErrLightLimit, 2017}, {tier.ErrUnavailable, 14},
		{raftlog.ErrNotAppended, 14}, {raftlog.ErrUnknown, 1}, {raftlog.ErrBusy, 14}, {raftlog.ErrDiskFull, 14},
		{ErrLiteSubscriptionQuota, 2018},
		{commitlog.ErrNotFound, 1}, {commitlog.ErrCorrupt, 1},
		{&protocol.FieldError{Name: "topic", Want: "a string"}, 1},
		{Forbidden(2, "no"), 16},
		{errors.New("something nobody thought of"), 1},
	}
	known := map[error]bool{}
	for _, tt := range tests {
		known[tt.err] = true
		for _, err := range []error{tt.err, fmt.Errorf("topic %q: %w", "t", tt.err)} {
			if code, remark := ReplyOf(err); code != tt.code || remark == "" {
				t.Errorf("replyOf(%v) = %d %q, want %d", err, code, remark, tt.code)
			}
		}
	}
	for _, row := range replies {
		if !known[row.err] {
			t.Errorf("%v has a code and no test", row.err)
		}
	}
}

func TestRefusalKeepsItsRemark(t *testing.T) {
	code, remark := ReplyOf(Refuse(ErrNotSupported, " request type %d not supported", 4711))
	if code != 3 || remark != " request type 4711 not supported" {
		t.Errorf("%d %q", code, remark)
	}
}

func TestEveryResultCodeIsAnError(t *testing.T) {
	if err := ResultError(raftlog.Result{Code: state.OK}); err != nil {
		t.Errorf("OK is %v", err)
	}
	for code, want := range map[int32]int32{state.NoSuchTopic: 17, state.NoSuchGroup: 26, state.Stale: 1, state.Invalid: 29, state.SpanCancelled: 1, 99: 1} {
		if got, _ := ReplyOf(ResultError(raftlog.Result{Code: code})); got != want {
			t.Errorf("result %d is answered %d, want %d", code, got, want)
		}
	}
}
