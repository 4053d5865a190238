package compat

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/apache/rocketmq-client-go/v2/primitive"

	"github.com/raftmq/raftmq/test/compat/internal/frame"
)

// The names that rocketmq-mqtt gives to the MQTT topic sensors/kitchen, the filter sensors/+ and the client device@1.
const (
	kitchenQueue  = "%LMQ%sensors%kitchen%"
	wildcardQueue = "%LMQ%sensors%+%"
	deviceGroup   = "%LMQ%device@1"
)

// TestMQTTGatewayRequests sends the requests of rocketmq-mqtt to two broker groups, one of which loses its leader while
// a persistent session is offline. Authentication is off, because the gateway cannot send credentials.
//
// Source: LmqQueueStoreManager, LmqOffsetStoreManager.
func TestMQTTGatewayRequests(t *testing.T) {
	t.Parallel()
	c := newOwnCluster(t, clusterOptions{sharedGroups: 1, raftTimeout: failOverTimeout})
	run := func(args ...string) {
		eventually(t, settle, func() error {
			_, err := c.run(t.Context(), args...)
			return err
		})
	}
	run("topic", "create", "sensors")
	for key, value := range map[string]string{"LMQ_CONNECT_NODES": "127.0.0.1", "ALL_FIRST_TOPICS": "sensors", "sensors": "sensors/+"} {
		run("mqadmin", "updateKvConfig", "-s", "LMQ", "-k", key, "-v", value) // as in docs/topic-kinds.md
		for _, addr := range c.namesrv {
			eventually(t, settle, func() error {
				answer, err := frame.Call(addr, frame.Header{Code: 101, ExtFields: fieldsOf("namespace", "LMQ", "key", key)}, nil)
				if err != nil || answer.ExtFields["value"] != value {
					return fmt.Errorf("%s at %s: %+v, %v", key, addr, answer.Header, err)
				}
				return nil
			})
		}
	}

	gateways := []gateway{{c, 0}, {c, 1}}
	session := []any{"topic", wildcardQueue, "consumerGroup", deviceGroup, "queueId", 0}
	before, offline := bodies("before", 40), bodies("offline", 40)
	for _, g := range gateways {
		g.publish(before)
		g.wantMessages(kitchenQueue, 0, before)
		end := g.wantMessages(wildcardQueue, g.offset(14, session...), before)
		g.call(15, nil, append(session, "commitOffset", end)...)
	}
	c.kill(c.node(0))
	for _, g := range gateways {
		g.publish(offline)
		g.wantMessages(wildcardQueue, g.offset(14, session...), offline)
		g.wantMessages(kitchenQueue, 0, slices.Concat(before, offline))
	}
}

// gateway plays rocketmq-mqtt towards one of two broker groups.
type gateway struct {
	*ownCluster
	group int // in the order of the broker names
}

// call repeats a request at the master in the parent topic's route until it succeeds.
func (g gateway) call(code int32, body []byte, fields ...any) (answer frame.Frame) {
	g.t.Helper()
	attempt := 0
	eventually(g.t, catchUp, func() error {
		attempt++
		route, err := frame.QueryRoute(g.namesrv[attempt%len(g.namesrv)], "sensors")
		if err != nil || len(route.Leaders()) != 2 {
			return fmt.Errorf("the route is %+v, %v", route, err)
		}
		slices.SortFunc(route.Brokers, func(a, b frame.RouteBroker) int { return strings.Compare(a.BrokerName, b.BrokerName) })
		answer, err = frame.Call(route.Leaders()[g.group], frame.Header{Code: code, Version: 401, ExtFields: fieldsOf(fields...)}, body)
		if err != nil || answer.Code != 0 {
			return fmt.Errorf("request %d: %+v, %v", code, answer.Header, err)
		}
		return nil
	})
	return answer
}

func (g gateway) offset(code int32, fields ...any) int {
	g.t.Helper()
	n, err := strconv.Atoi(g.call(code, nil, fields...).ExtFields["offset"])
	if err != nil {
		g.t.Fatal(err)
	}
	return n
}

// publish sends to the first level of the MQTT topic, with a light queue for each filter that matches.
func (g gateway) publish(all []string) {
	g.t.Helper()
	for _, body := range all {
		properties := fmt.Sprintf("UNIQ_KEY\x01%s\x02INNER_MULTI_DISPATCH\x01%s,%s\x02", body, kitchenQueue, wildcardQueue)
		g.call(310, []byte(body), "a", "gateway", "b", "sensors", "c", "TBW102", "d", 4, "e", 0, "f", 0, "g", 1, "h", 0, "i", properties)
	}
}

// wantMessages pulls a light queue from an offset to its end, which it returns. The gateway takes a message's offset,
// and the MQTT topic of one from a RocketMQ producer, from two lists among its properties.
func (g gateway) wantMessages(queue string, next int, want []string) int {
	g.t.Helper()
	var got []string
	for end := g.offset(30, "topic", queue, "queueId", 0); next < end; {
		answer := g.call(11, nil, "consumerGroup", "gateway", "topic", queue, "queueId", 0, "queueOffset", next, "maxMsgNums", 32, "sysFlag", 4,
			"commitOffset", 0, "suspendTimeoutMillis", 5000, "subscription", "*", "expressionType", "TAG", "subVersion", 0)
		for _, m := range primitive.DecodeMessage(answer.Body()) {
			queues, offsets := strings.Split(m.GetProperty("INNER_MULTI_DISPATCH"), ","), strings.Split(m.GetProperty("INNER_MULTI_QUEUE_OFFSET"), ",")
			listed := slices.Equal(queues, []string{kitchenQueue, wildcardQueue}) && len(offsets) == len(queues)
			if m.Topic != "sensors" || !listed || offsets[slices.Index(queues, queue)] != strconv.Itoa(next) {
				g.t.Fatalf("offset %d of %s: topic %s, light queues %q, offsets %q", next, queue, m.Topic, queues, offsets)
			}
			got, next = append(got, string(m.Body)), next+1
		}
	}
	if got = slices.Compact(got); !slices.Equal(got, want) { // a repeated send may be stored twice
		g.t.Errorf("%s has %q, want %q", queue, got, want)
	}
	return next
}
