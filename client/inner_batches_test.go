package client

import (
	"fmt"
	"testing"

	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/remoting/message"
)

func TestBatchesOfRocketMQAreTakenApart(t *testing.T) {
	batch := func(at offset.Queue, bodies ...string) *message.Message {
		m := &message.Message{SysFlag: innerBatchFlags, QueueOffset: at, Properties: "whole"}
		for _, body := range bodies {
			m.Body = message.AppendBatchPart(m.Body, message.BatchPart{Body: []byte(body), Properties: body})
		}
		return m
	}
	pulled := []*message.Message{batch(1, "a", "b", "c"), {QueueOffset: 4, Properties: "d"}, batch(5, "e", "f")}

	for name, tt := range map[string]struct {
		from, next offset.Queue
		limit      int
		want       string
	}{
		"all":                      {1, 7, 32, "1a 2b 3c 4d 5e 6f next 7"},
		"from within a batch":      {3, 7, 32, "3c 4d 5e 6f next 7"},
		"up to the limit":          {2, 7, 1, "2b next 3"},
		"a batch takes one offset": {4, 6, 32, "4d 5whole next 6"},
	} {
		all, next := unwrapBatches(pulled, tt.from, tt.next, tt.limit)
		got := ""
		for _, m := range all {
			got += fmt.Sprintf("%d%s ", int64(m.QueueOffset), m.Properties)
		}
		if got += fmt.Sprint("next ", int64(next)); got != tt.want {
			t.Errorf("%s: got %s, want %s", name, got, tt.want)
		}
	}
}
