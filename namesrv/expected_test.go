package namesrv

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestANameServerWaitsForTheBrokerGroupsThatItLearnsOf(t *testing.T) {
	// A step is a leader's registration, as "NAME SERVING COUNT [CREATING PLANNED]" with - for a missing field, or a
	// pause. After it, the topic T of all broker groups and an unknown topic are answered with these codes.
	type step struct {
		event          string
		known, unknown int32
	}
	const routed, notReady, noTopic = 0, 1, 17
	for name, c := range map[string]struct {
		listed []string
		steps  []step
	}{
		"a single broker":              {nil, []step{{"a a -", routed, notReady}, {"1200ms", routed, noTopic}}},
		"a broker that starts later":   {nil, []step{{"3s", notReady, notReady}, {"a a -", routed, noTopic}}},
		"the catalog names another":    {nil, []step{{"a a,b -", notReady, notReady}, {"2s", notReady, notReady}, {"b a,b -", routed, noTopic}}},
		"one that is being created":    {nil, []step{{"a a - b", notReady, notReady}, {"2s", notReady, notReady}, {"b a,b -", routed, noTopic}}},
		"a cluster's first start":      {nil, []step{{"a - - - a,b", notReady, notReady}, {"2s", notReady, notReady}, {"b - - - a,b", routed, noTopic}}},
		"it told no number before":     {nil, []step{{"a a -1", routed, notReady}, {"29s", routed, notReady}, {"1s", routed, noTopic}}},
		"a group stays down":           {nil, []step{{"a a,b -", notReady, notReady}, {"5s", routed, notReady}, {"25s", routed, noTopic}}},
		"independent masters return":   {nil, []step{{"a a 2", notReady, notReady}, {"3s", notReady, notReady}, {"b b 2", routed, noTopic}}},
		"a follower is not enough":     {nil, []step{{"a a 2", notReady, notReady}, {"follower - 2", notReady, notReady}, {"2s", notReady, notReady}}},
		"one of them restarted too":    {nil, []step{{"a a -", routed, notReady}, {"1s", routed, notReady}, {"b b,c 3", notReady, notReady}}},
		"a broker that names no group": {nil, []step{{"a a -", routed, notReady}, {"b - -", routed, notReady}, {"29s", routed, notReady}, {"1s", routed, noTopic}}},
		"an older member of a cluster": {nil, []step{{"2s", notReady, notReady}, {"b - -", routed, notReady}, {"a a,b -", routed, noTopic}}},
		"a cluster file":               {[]string{"a"}, []step{{"a a 7", routed, noTopic}}},
		"that lacks an added group":    {[]string{"a"}, []step{{"a a,b -", notReady, notReady}, {"b a,b -", routed, noTopic}}},
		"malformed fields":             {nil, []step{{"2s", notReady, notReady}, {`a a,,/," many`, routed, noTopic}}},
		"the wait never begins again":  {[]string{"a"}, []step{{"a a -", routed, noTopic}, {"b a,b,c 9", routed, noTopic}}},
	} {
		t.Run(name, func(t *testing.T) {
			bubble(t, Options{Groups: c.listed}, func(b *bench) {
				client := b.client("c")
				defer client.Close()
				settle()
				for _, s := range c.steps {
					if pause, err := time.ParseDuration(s.event); err == nil {
						time.Sleep(pause)
						synctest.Wait()
					} else {
						f := strings.Fields(s.event)
						pairs := []string{"brokerName", f[0], "brokerAddr", f[0] + ":1", "clusterName", "C", "haServerAddr", "h:1", "brokerId", "0", "raftmqTopics", "full"}
						if f[0] == "follower" {
							pairs = []string{"brokerName", "b", "brokerAddr", "b:2", "clusterName", "C", "haServerAddr", "h:1", "brokerId", "1", "raftmqTopics", "full"}
						}
						for i, field := range []string{"raftmqAwaitedGroups", "raftmqGroupCount", "raftmqCreating", "raftmqPlanned"} {
							if i+1 < len(f) && f[i+1] != "-" {
								pairs = append(pairs, field, f[i+1])
							}
						}
						want(b.t, s.event, b.ask(client, 103, registerBody(5, "T"), pairs...), 0, "")
					}
					want(b.t, fmt.Sprint("T after ", s.event), b.ask(client, 105, nil, "topic", "T"), s.known, "")
					want(b.t, fmt.Sprint("U after ", s.event), b.ask(client, 105, nil, "topic", "U"), s.unknown, "")
				}
			})
		})
	}
}
