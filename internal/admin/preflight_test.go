package admin

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/protocol"
)

func TestAChangeThatSomeBrokerGroupsWouldRefuseIsMadeInNone(t *testing.T) {
	refusals := map[string]error{
		"untrusted":   &client.ResponseError{Code: protocol.NoPermission, Remark: "admin.allow"},
		"stale-users": &client.ResponseError{Code: protocol.NoPermission, Remark: "authentication failed"},
		"off-limits":  Denied(errors.New("the console does not ask it for this user")),
		"full":        &client.ResponseError{Code: protocol.InvalidParameter, Remark: "too many topics"},
	}
	for _, c := range []struct {
		leaders string
		changes int32
		want    string // a part of the error
	}{
		{"willing willing", 2, ""},
		{"willing old", 2, ""},
		{"willing willing untrusted", 0, "nothing was changed, because untrusted would refuse"},
		{"untrusted willing", 0, "admin.allow"},
		{"willing full", 0, "too many topics"},
		{"untrusted untrusted", 0, "admin.allow"},
		{"willing silent", 1, "applied to 1 of 2"},
		{"willing stale-users", 1, "applied to 1 of 2"},
		{"willing off-limits", 1, "applied to 1 of 2"},
	} {
		synctest.Test(t, func(t *testing.T) {
			var changes atomic.Int32
			l := Leaders{Policy: Policy{Retry: true, Timeout: 3 * preflightTimeout}}
			for kind := range strings.FieldsSeq(c.leaders) {
				l.All = append(l.All, Leader{kind, func(ctx context.Context, code int32, _ protocol.Header, _ []byte) (*remoting.Command, error) {
					switch isCheck := code == CodePreflight; {
					case kind == "silent":
						<-ctx.Done()
						return nil, ctx.Err()
					case kind == "old" && isCheck:
						return nil, &client.ResponseError{Code: protocol.RequestCodeNotSupported}
					case kind == "full" && isCheck:
						return &remoting.Command{Body: []byte(`{"refusals": {"Topic:orders": "too many topics"}}`)}, nil
					case refusals[kind] != nil:
						return nil, refusals[kind]
					case !isCheck:
						changes.Add(1)
					}
					return &remoting.Command{Body: []byte("{}")}, nil
				}})
			}
			err := l.Change(t.Context(), DeleteTopic("orders", OneBrokerGroup)).ChangeErr()
			if changes.Load() != c.changes || (err == nil) != (c.want == "") || (err != nil && !strings.Contains(err.Error(), c.want)) {
				t.Errorf("%s: %d changes and %v, want %d and %q", c.leaders, changes.Load(), err, c.changes, c.want)
			}
		})
	}
}
