package console

import (
	"encoding/json"
	"net"
	"testing"
	"time"
)

// listen returns the address of a port that accepts connections, and counts them.
func listen(t *testing.T) (address string, accepted chan struct{}) {
	t.Helper()
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { ln.Close() })
	accepted = make(chan struct{}, 16)
	go func() {
		for {
			c, err := ln.Accept()
			if err != nil {
				return
			}
			c.Close()
			accepted <- struct{}{}
		}
	}()
	return ln.Addr().String(), accepted
}

func TestAMemberTellsWhomItReaches(t *testing.T) {
	raft, dials := listen(t)
	closed := closedListener(t)
	st := leading()
	st.Raft.Members[1].Address = raft
	files := map[string][2]string{"n1": {"", closed.Addr().String()}, "n2": {raft, ""}}
	s := New(Options{
		Brokers:     []Member{&member{status: st}},
		PeersOf:     func(string) []string { return []string{"n0", "n1", "n2"} },
		AddressesOf: func(_, node string) (raft, client string) { return files[node][0], files[node][1] },
	})
	for range 3 {
		var got []Reach
		code, body := get(t, s.Handler(), "/v1/groups/RaftNode00/reach")
		if err := json.Unmarshal([]byte(body), &got); err != nil || code != 200 || len(got) != 2 || got[0].Node != "n1" || got[1].Node != "n2" {
			t.Fatalf("%d %s", code, body)
		}
		if n1 := got[0]; n1.Raft != (Dialed{Address: raft}) || !n1.Client.Refused || n1.Client.Error == "" {
			t.Errorf("%+v", n1)
		}
		if n2 := got[1]; n2.Raft != (Dialed{Address: raft}) || n2.Client != (Dialed{}) {
			t.Errorf("%+v", n2)
		}
		s.handlers.members.reachCache.at["RaftNode00"] = time.Now().Add(time.Hour) // the answer stays new
	}
	<-dials
	<-dials
	select {
	case <-dials:
		t.Error("each question opens connections of its own")
	default:
	}
}
