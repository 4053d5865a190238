package console

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/raftmq/raftmq/broker"
	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/internal/admin"
	_ "github.com/raftmq/raftmq/internal/bubble"
	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// What a broker group refuses for good is asked once, and what it may have done is not said to have failed.
func TestWhatBecameOfAChangeOfUsers(t *testing.T) {
	put := func(body UserChange) admin.Operation {
		r := httptest.NewRequest("PUT", "/v1/users/shop", nil)
		r.SetPathValue("user", "shop")
		return putUser(r, body)
	}
	refused := &client.ResponseError{Code: protocol.NoPermission, Remark: "the secret key is another one"}
	for _, tt := range []struct {
		name   string
		change admin.Operation
		fails  []error // of the changes that are asked for
		maybe  bool
		status int
	}{
		{"a new user without a password", put(UserChange{}), nil, false, http.StatusBadRequest},
		{"refused", put(UserChange{Password: "a"}), []error{refused}, false, http.StatusForbidden},
		{"the leader dies, and the next one knows the new password", put(UserChange{Password: "a"}),
			[]error{io.ErrUnexpectedEOF, refused}, true, http.StatusForbidden},
		{"there is no leader", put(UserChange{Password: "a"}), []error{client.ErrNoRoute, refused}, false, http.StatusForbidden},
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), readTimeout)
			defer cancel()
			asked := 0
			maybe, err := applyChange(ctx, func(_ context.Context, code int32, _ protocol.Header, _ []byte) (*remoting.Command, error) {
				if code == protocol.CodeAuthGetUser {
					return &remoting.Command{}, nil
				}
				asked++
				return nil, tt.fails[asked-1]
			}, tt.change)
			if err == nil || maybe != tt.maybe || refusedStatus(err) != tt.status || asked != len(tt.fails) || ctx.Err() != nil {
				t.Errorf("%s: %v after %d attempts, status %d, perhaps done %t, time over: %v", tt.name, err, asked, refusedStatus(err), maybe, ctx.Err())
			}
		})
	}
}

// A rule can be deleted in all broker groups, also if one of them lacks the user.
func TestAUserThatIsMissingHasNoRules(t *testing.T) {
	for user, want := range map[string]int{"": 0, "shop": 1} {
		deleted := 0
		r := httptest.NewRequest("DELETE", "/v1/users/shop/rules/Topic:orders", nil)
		r.SetPathValue("user", "shop")
		maybe, err := applyChange(t.Context(), func(_ context.Context, code int32, _ protocol.Header, _ []byte) (*remoting.Command, error) {
			if code == protocol.CodeAuthGetUser && user != "" {
				return &remoting.Command{Body: protocol.UserInfo{Username: user}.Encode()}, nil
			}
			if code == protocol.CodeAuthDeleteACL {
				deleted++
			}
			return &remoting.Command{}, nil
		}, deleteRule(r, struct{}{}))
		if err != nil || maybe || deleted != want {
			t.Errorf("of %q: %d deleted, %v", user, deleted, err)
		}
	}
}

// A page may be closed while a change is made in one group after the other.
func TestAChangeGoesOnWithoutItsPage(t *testing.T) {
	began, ended := make(chan struct{}), make(chan error, 1)
	stopped := make(chan struct{})
	s := New(Options{})
	s.handler = http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		close(began)
		<-r.Context().Done()
		ended <- serverContext(r).Err()
		<-serverContext(r).Done()
		close(stopped)
	})
	address, stop := runs(t, s)
	ctx, leave := context.WithCancel(t.Context())
	gone := make(chan struct{})
	go func() {
		defer close(gone)
		Client{Address: address}.Process(ctx)
	}()
	<-began
	leave()
	if err := <-ended; err != nil {
		t.Errorf("the change ends with the page: %v", err)
	}
	stop()
	<-stopped
	<-gone
}

// A member that recovers knows no users; the others of its group do.
func TestUsersAreKnownWhileAMemberRecovers(t *testing.T) {
	other := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case r.URL.Path == "/v1/cluster":
			reply(w, http.StatusOK, Process{Members: []MemberView{{Group: "RaftNode00", Node: "n1", ID: "n1@bb", Role: "leader"}}})
		case strings.HasSuffix(r.URL.Path, "/raft"):
			reply(w, http.StatusOK, Raft{})
		default:
			reply(w, http.StatusOK, Access{Users: []broker.User{{Name: "shop"}}})
		}
	}))
	defer other.Close()
	recovering := leading()
	recovering.Recovered, recovering.Raft.State = false, ""
	here := served(t, Options{Brokers: []Member{&member{status: recovering}}, PeersOf: func(string) []string { return []string{"n0", "n1"} },
		AdminOf: func(_, node string) string {
			return map[string]string{"n1": strings.TrimPrefix(other.URL, "http://")}[node]
		}})
	var all []GroupAccess
	if err := (Client{Address: here}).call(t.Context(), http.MethodGet, usersPath, nil, &all); err != nil || len(all) != 1 || len(all[0].Users) != 1 {
		t.Errorf("%+v, %v", all, err)
	}
}

// applyChange applies a change in one broker group, and reports whether its outcome is unknown.
func applyChange(ctx context.Context, invoke admin.InvokeFunc, change admin.Operation) (bool, error) {
	results := admin.EachLeader(ctx, []admin.Leader{{Name: "a", Invoke: invoke}}, changePolicy, change)
	return results[0].Status == admin.Unknown, summarize(results)
}
