package raft

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/cmd/internal/commandtest"
	"github.com/raftmq/raftmq/console"
)

// raftmq runs a command of this package in the test's process.
var raftmq = commandtest.Family(New).Run

// fakeLeaders starts two admin ports. n0 is the leader until it receives a change, which it never answers. Then n1 is
// the leader and answers with next, unless next is nil.
func fakeLeaders(t *testing.T, next http.HandlerFunc) string {
	var dead atomic.Bool
	var ports [2]*httptest.Server
	address := func(i int) string { return ports[i].Listener.Addr().String() }
	for i := range ports {
		ports[i] = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			hasTakenOver := i == 1 && dead.Load() && next != nil
			leads := (i == 0 && !dead.Load()) || hasTakenOver
			switch {
			case i == 0 && dead.Load():
				panic(http.ErrAbortHandler)
			case r.Method != http.MethodGet && i == 0:
				io.Copy(io.Discard, r.Body)
				dead.Store(true)
				panic(http.ErrAbortHandler)
			case r.Method != http.MethodGet:
				next(w, r)
			case r.URL.Path == "/v1/cluster":
				json.NewEncoder(w).Encode(console.Process{PID: i + 1,
					Members: []console.MemberView{{Group: "G", Node: fmt.Sprint("n", i), ID: fmt.Sprintf("n%d@a", i),
						Role: roleName(leads), Term: uint64(i + 1)}}})
			default:
				json.NewEncoder(w).Encode(console.Raft{Group: "G",
					Members: []console.RaftPeer{{ID: "n0@a", Node: "n0", Admin: address(0), Voter: true}, {ID: "n1@a", Node: "n1", Admin: address(1), Voter: true}}})
			}
		}))
		t.Cleanup(ports[i].Close)
	}
	return address(0)
}

// A change whose response is lost is repeated at the new leader, whose answer decides. Without a new leader, the
// outcome is reported as unknown.
func TestOutcomeOfAChangeWhoseAnswerIsLost(t *testing.T) {
	answer := func(status int, f console.Failure) http.HandlerFunc {
		return func(w http.ResponseWriter, _ *http.Request) {
			w.WriteHeader(status)
			json.NewEncoder(w).Encode(f)
		}
	}
	for _, change := range []string{"remove-peer n1", "demote n1", "add-peer n3 127.0.0.1:1", "add-peer n3 127.0.0.1:1 --non-voter"} {
		for _, tt := range []struct {
			name string
			next http.HandlerFunc
			code int
			want string
		}{
			{"the next leader does it", answer(200, console.Failure{}), 0, ""},
			{"the next leader refuses it", answer(412, console.Failure{Error: "n2 is silent"}), command.ExitUnhealthy, "n2 is silent\nnothing was changed"},
			{"nobody leads", nil, command.ExitFailed, "outcome unknown"},
			{"the member is not there", answer(404, console.Failure{Error: "no member"}), command.ExitFailed, "no member"},
		} {
			t.Run(change+", "+tt.name, func(t *testing.T) {
				t.Parallel()
				want := tt.code
				if tt.want == "no member" && strings.HasPrefix(change, "remove") {
					want = 0 // the first attempt has removed it
				}
				args := append(strings.Fields("raft "+change), "--admin", fakeLeaders(t, tt.next))
				if r := raftmq(t, nil, args...); r.Code != want || (want != 0 && !strings.Contains(r.Stderr, tt.want)) {
					t.Errorf("%+v", r)
				}
			})
		}
	}
}

// If add-peer times out during the snapshot transfer, it reports that the member may be a non-voter and advises running
// the command again.
func TestAddPeerReportsALeftoverNonVoter(t *testing.T) {
	admin := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case r.Method == http.MethodPost:
			io.Copy(io.Discard, r.Body)
			<-r.Context().Done()
		case r.URL.Path == "/v1/cluster":
			json.NewEncoder(w).Encode(console.Process{Members: []console.MemberView{{Group: "G", Node: "n0", ID: "n0@a", Role: "leader"}}})
		default:
			json.NewEncoder(w).Encode(console.Raft{Group: "G", Members: []console.RaftPeer{{ID: "n0@a", Node: "n0", Voter: true}}})
		}
	}))
	defer admin.Close()
	r := raftmq(t, nil, "raft", "add-peer", "n3", "10.0.0.13:40911", "--admin", admin.Listener.Addr().String(), "--timeout", "500ms")
	if r.Code != command.ExitFailed || !strings.Contains(r.Stdout, "waiting up to 500ms") ||
		!strings.Contains(r.Stderr, "non-voting member") || !strings.Contains(r.Stderr, "run the command again") {
		t.Errorf("%+v", r)
	}
	if wait := newAddPeer(command.Environment{}).Flags().Lookup("timeout").DefValue; wait != rejoinTimeout.String() {
		t.Errorf("it waits for %s, rejoin for %v", wait, rejoinTimeout)
	}
}

// A change is repeated at the new leader if the old one loses its leadership or is paused while it handles the request.
func TestAChangeFollowsTheLeadership(t *testing.T) {
	for name, loses := range map[string]func(context.Context) error{
		"reports it": func(context.Context) error {
			return &console.RefusedError{Status: http.StatusConflict, Failure: console.Failure{Error: "not the leader"}}
		},
		"is paused": func(ctx context.Context) error { <-ctx.Done(); return ctx.Err() },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var leader atomic.Int32
			var ports [2]*httptest.Server
			for i := range ports {
				id := fmt.Sprintf("n%d@a", i)
				ports[i] = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
					if r.URL.Path == "/v1/cluster" {
						role := roleName(int(leader.Load()) == i)
						json.NewEncoder(w).Encode(console.Process{PID: i + 1, Members: []console.MemberView{{Group: "G", Node: id[:2], ID: id, Role: role}}})
						return
					}
					json.NewEncoder(w).Encode(console.Raft{Group: "G"})
				}))
				defer ports[i].Close()
			}
			m := &memberChanges{group: "G", adminPorts: []string{ports[0].Listener.Addr().String(), ports[1].Listener.Addr().String()}}
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			var asked []string
			err := m.apply(ctx, func(ctx context.Context, c console.Client) error {
				asked = append(asked, c.Address)
				if len(asked) > 1 {
					return nil
				}
				leader.Store(1)
				return loses(ctx)
			})
			if err != nil || !slices.Equal(asked, m.adminPorts) {
				t.Errorf("asked %v of %v: %v", asked, m.adminPorts, err)
			}
		})
	}
}

// A paused leader does not answer the transfer request. Its successor removes it.
func TestAPausedLeaderIsRemoved(t *testing.T) {
	t.Parallel()
	var leader atomic.Int32
	var removed atomic.Bool
	var ports [2]*httptest.Server
	for i := range ports {
		id := fmt.Sprintf("n%d@a", i)
		ports[i] = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			switch {
			case r.URL.Path == "/v1/cluster":
				role := roleName(int(leader.Load()) == i)
				json.NewEncoder(w).Encode(console.Process{PID: i + 1, Members: []console.MemberView{{Group: "G", Node: id[:2], ID: id, Role: role}}})
			case strings.HasSuffix(r.URL.Path, "/raft"):
				json.NewEncoder(w).Encode(console.Raft{Group: "G"})
			case i == 0:
				leader.Store(1)
				<-r.Context().Done()
			default:
				removed.Store(r.Method == http.MethodDelete)
				json.NewEncoder(w).Encode(struct{}{})
			}
		}))
		defer ports[i].Close()
	}
	m := &memberChanges{group: "G", adminPorts: []string{ports[0].Listener.Addr().String(), ports[1].Listener.Addr().String()}}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	if err := m.remove(ctx, "n0@a"); err != nil || !removed.Load() {
		t.Errorf("removed: %v, %v", removed.Load(), err)
	}
}

// If the leader loses its leadership just before the transfer request, the request is not repeated at its successor,
// which would transfer leadership back to the member that is about to lose its vote.
func TestLeadershipIsNotHandedBack(t *testing.T) {
	var leader, asked atomic.Int32
	var ports [2]*httptest.Server
	address := func(i int32) string { return ports[i].Listener.Addr().String() }
	for i := range int32(len(ports)) {
		id := fmt.Sprintf("n%d@a", i)
		ports[i] = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			switch {
			case r.URL.Path == "/v1/cluster":
				role := roleName(leader.Load() == i)
				json.NewEncoder(w).Encode(console.Process{PID: int(i) + 1, Members: []console.MemberView{{Group: "G", Node: id[:2], ID: id, Role: role}}})
			case strings.HasSuffix(r.URL.Path, "/raft"):
				json.NewEncoder(w).Encode(console.Raft{Group: "G"})
			case strings.Contains(r.URL.Path, "/without/"):
				leader.Store(1)
				json.NewEncoder(w).Encode(struct{}{})
			case leader.Load() != i:
				w.WriteHeader(http.StatusConflict)
				json.NewEncoder(w).Encode(console.Failure{Error: "not the leader", Leader: "n1", LeaderAdmin: address(leader.Load())})
			default:
				asked.Add(1)
				leader.Store(1 - i)
				json.NewEncoder(w).Encode(struct{}{})
			}
		}))
		defer ports[i].Close()
	}
	m := &memberChanges{group: "G", adminPorts: []string{address(0), address(1)}}
	m.transferAway(t.Context(), "n0@a")
	if leader.Load() != 1 || asked.Load() > 0 {
		t.Errorf("n%d leads after %d transfers by n1", leader.Load(), asked.Load())
	}
}

func roleName(leads bool) string {
	if leads {
		return "leader"
	}
	return "follower"
}
