package tier

import (
	"encoding/json"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/internal/admin"
	"github.com/raftmq/raftmq/internal/admin/placement"
	"github.com/raftmq/raftmq/internal/loss"
	"github.com/raftmq/raftmq/remoting/protocol"
)

func TestWhatAChangeWouldDestroy(t *testing.T) {
	withUndo(t, 1, func(g *group, tiered bool) {
		first, second, leader := queue("orders", 0), queue("orders", 1), admin.LeaderAt(g.client, g.leader().address())
		schedule := func() {
			m := g.newMessage(first, 10)
			m.Properties = map[string]string{"TIMER_DELAY_SEC": "3600"}
			g.must(g.trySend(first, m))
		}
		g.putTopic("orders", 2, "+retention=20h")
		g.send(first, 5, 100)
		schedule()
		if tiered {
			g.evictAll()
		}
		g.run(2 * time.Minute)
		g.must(g.client.Admin().CreateGroup(g.ctx, "", protocol.DefaultSubscriptionGroupConfig("billing")))
		g.must(g.client.Admin().MoveGroupTo(g.ctx, "billing", first, 2)) // it has no offset in the second queue
		g.send(second, 4, 100)
		schedule()

		type totals [3]int64 // unread, pending, history
		var byAge, fromLog, fromArchive totals
		if tiered {
			fromArchive = totals{3, 1, 2}
		} else {
			byAge = totals{3, 0, 2}
			fromLog = totals{7, 0, 2}
		}
		want := map[*loss.Query]totals{
			{Scope: loss.All}: {7, 2, 2},
			{Scope: loss.All, Topic: "orders", FromQueue: 1}:           {4, 0, 0},
			{Scope: loss.All, Topic: "orders"}:                         {7, 2, 2},
			{Scope: loss.All, Topic: "missing"}:                        {},
			{Scope: loss.Age, Topic: "orders", Retention: time.Minute}: {3, 0, 2},
			{Scope: loss.Age, Topic: "orders", Retention: time.Hour}:   {},
			{Scope: loss.Age, Topic: "orders"}:                         {},
			{Scope: loss.Age, Retention: time.Minute}:                  byAge,
			{Scope: loss.Log}:     fromLog,
			{Scope: loss.Archive}: fromArchive,
		}
		for q, want := range want {
			if r, err := admin.CheckLoss(g.ctx, leader, *q); err != nil || (totals{r.Unread, r.Pending, r.History}) != want {
				g.t.Errorf("%+v: %v, %v; want %v", q, r, err, want)
			}
		}
		for _, q := range []loss.Query{{}, {Scope: loss.Age, Retention: -1}} {
			if _, err := admin.CheckLoss(g.ctx, leader, q); !client.IsCode(err, protocol.InvalidParameter) {
				g.t.Errorf("%+v: %v", q, err)
			}
		}

		fewer := client.TopicChange{Name: "orders", ReadQueues: new(int32(1)), WriteQueues: new(int32(1))}
		if _, err := g.client.Admin().ChangeTopic(g.ctx, []string{leader.Name}, fewer); !errors.Is(err, client.ErrUnread) {
			g.t.Errorf("hiding a queue that its subscriber has not begun: %v", err)
		}

		g.must(g.client.Admin().MoveGroupTo(g.ctx, "billing", second, 4))
		delayed := g.newMessage(second, 10)
		delayed.Properties = map[string]string{"DELAY": "18"}
		g.must(g.trySend(second, delayed))
		_, err := g.client.Admin().ChangeTopic(g.ctx, []string{leader.Name}, fewer)
		g.refused(err, "hold 5 messages, 1 are delayed")

		for _, c := range []struct {
			attributes, request string
			stops               bool
		}{{"", `{}`, true}, {"", `{"discard_history":true}`, false}, {"-retention", `{}`, tiered}} {
			g.putTopic("orders", 2, c.attributes)
			resp, err := leader.Invoke(g.ctx, placement.CodeHoldings, nil, []byte(c.request))
			g.must(err)
			var h placement.Holdings
			g.must(json.Unmarshal(resp.Body, &h))
			if strings.Contains(strings.Join(h.Remaining, ";"), "6 consumed messages") != c.stops {
				g.t.Errorf("%+v: a retirement waits for %q", c, h.Remaining)
			}
		}
	})
}
