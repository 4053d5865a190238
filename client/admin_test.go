package client

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/protocol"
)

func TestTopicsAreManagedOnAllLeaders(t *testing.T) {
	bubble(t, []string{"b0", "b1"}, func(t *testing.T, f *fakeCluster) {
		c := f.client("c")
		defer c.Close()
		a, ctx := c.Admin(), t.Context()
		if err := a.CreateTopic(ctx, "C", TopicSpec{Name: "T", ReadQueues: 6}); err != nil {
			t.Fatal(err)
		}
		if f.topics["T"] != 6 || f.count("b0:10911", 17) != 1 || f.count("b1:10911", 17) != 1 {
			t.Errorf("topic has %d queues; requests %v", f.topics["T"], f.seen)
		}
		r, err := c.Route(ctx, "T")
		if err != nil || len(r.WriteQueues()) != 12 || len(r.ReadQueues()) != 12 {
			t.Errorf("%+v, %v", r, err)
		}
		if err := a.DeleteTopic(ctx, "C", "T"); err != nil {
			t.Fatal(err)
		}
		if f.count("ns:9876", 216) != 1 {
			t.Error("the NameServer was not told")
		}
		if _, err := c.Route(ctx, "T"); !errors.Is(err, ErrNoRoute) {
			t.Errorf("route of the deleted topic: %v", err)
		}
		if err := a.CreateTopic(ctx, "Nowhere", TopicSpec{Name: "T"}); !errors.Is(err, ErrNoRoute) {
			t.Errorf("in an unknown cluster: %v", err)
		}
		f.on("b1:10911", 17, refuse(16, "not for you"))
		if err := a.CreateTopic(ctx, "C", TopicSpec{Name: "T"}); !IsCode(err, 16) {
			t.Errorf("refused: %v", err)
		}
		brokers, err := a.Cluster(ctx, "")
		if err != nil || len(brokers) != 2 || brokers[0].Name != "b0" || brokers[0].Leader() != "b0:10911" || brokers[0].Cluster != "C" {
			t.Errorf("%+v, %v", brokers, err)
		}
	})
}

// A change reaches all groups that take it, and the error names all others.
func TestAChangeGoesOnAfterAGroupThatRefuses(t *testing.T) {
	bubble(t, []string{"b0", "b1", "b2"}, func(t *testing.T, f *fakeCluster) {
		c := f.client("c")
		defer c.Close()
		f.on("b0:10911", 17, refuse(16, "not for you"))
		f.on("b2:10911", 17, refuse(16, "nor here"))
		err := c.Admin().CreateTopic(t.Context(), "C", TopicSpec{Name: "T"})
		if !IsCode(err, 16) || !strings.Contains(err.Error(), "b0") || !strings.Contains(err.Error(), "b2") || f.topics["T"] == 0 {
			t.Errorf("%d queues: %v", f.topics["T"], err)
		}
	})
}

// A broker group that has lost its majority is in no route. What goes to all groups does not reach it, and that is said.
func TestAGroupThatIsAbsentIsNamed(t *testing.T) {
	bubble(t, []string{"b0"}, func(t *testing.T, f *fakeCluster) {
		c := f.client("c")
		defer c.Close()
		a, ctx := c.Admin(), t.Context()
		change := func() error { return nil }
		if err := a.Everywhere(ctx, "", change); err != nil {
			t.Errorf("a NameServer that names none: %v", err)
		}
		absent := "C/b1;D/b2"
		f.on("ns:9876", 106, func(r *remoting.Request) bool {
			r.Reply(&remoting.Command{Body: []byte(f.clusterInfo()), Ext: protocol.Fields{{Key: protocol.AbsentGroupsField, Value: absent}}})
			return true
		})
		for cluster, absent := range map[string]string{"": "b1 b2", "C": "b1", "D": "b2", "E": ""} {
			err := a.Everywhere(ctx, cluster, change)
			if errors.Is(err, ErrLeftOut) != (absent != "") {
				t.Errorf("cluster %q: %v", cluster, err)
			}
			for _, name := range []string{"b1", "b2"} {
				if told := err != nil && strings.Contains(err.Error(), "broker group "+name); told != strings.Contains(absent, name) {
					t.Errorf("cluster %q: %v, want %s", cluster, err, absent)
				}
			}
		}
		for _, then := range []string{"", "C/b1"} { // it comes back, or leaves, while the others are changed
			err := a.Everywhere(ctx, "", func() error { absent = then; return nil })
			if !errors.Is(err, ErrLeftOut) || !strings.Contains(err.Error(), "broker group b1") || !strings.Contains(err.Error(), "restart the NameServers") {
				t.Errorf("then %q is absent: %v", then, err)
			}
			absent = ""
		}
	})
}

func TestResetOffsets(t *testing.T) {
	bubble(t, []string{"b0"}, func(t *testing.T, f *fakeCluster) {
		f.topics["T"] = 2
		q0, q1 := Queue{"T", "b0", 0}, Queue{"T", "b0", 1}
		f.put(q0, "1", "2")
		elapse(time.Hour)
		middle := time.Now()
		f.put(q0, "3")
		f.put(q1, "1")
		c := f.client("c")
		defer c.Close()
		a, ctx := c.Admin(), t.Context()
		for _, q := range []Queue{q0, q1} {
			if err := c.CommitOffset(ctx, "G", q, 1); err != nil {
				t.Fatal(err)
			}
		}
		for _, step := range []struct {
			to           time.Time
			force        bool
			want0, want1 int64
		}{
			{middle, false, 1, 0}, // only backwards
			{middle, true, 2, 0},
			{time.Time{}, true, 3, 1},
			{time.Unix(1, 0), false, 0, 0},
		} {
			if err := a.ResetOffsets(ctx, "G", "T", step.to, step.force); err != nil {
				t.Fatal(err)
			}
			if at0, at1 := f.committed("G", q0), f.committed("G", q1); at0 != step.want0 || at1 != step.want1 {
				t.Errorf("to %v, force %v: %d and %d, want %d and %d", step.to, step.force, at0, at1, step.want0, step.want1)
			}
		}
		f.on("b0:10911", 222, func(r *remoting.Request) bool { r.ReplyCode(0, ""); return true })
		if err := a.ResetOffsets(ctx, "G", "T", middle, true); err != nil || f.committed("G", q0) != 0 {
			t.Errorf("a broker that resets by itself was told offsets: %v", err)
		}
	})
}
