package protocol

import (
	"bytes"
	"strings"
	"testing"
)

// TestPopAnswerAsJavaReadsIt has the texts that RocketMQ's ExtraInfoUtil prints.
func TestPopAnswerAsJavaReadsIt(t *testing.T) {
	h := PopMessageResponseHeader{PopTime: 1700000000000, InvisibleTime: 60000, ReviveQueue: 3}
	h.AddQueue(MarkTopic, 1, []int64{100, 101})
	h.AddQueue(MarkTopic, 2, nil)
	h.AddQueue(MarkRetry, 0, []int64{7})
	h.AddOrderCount(MarkTopic, 1, 100, 2)
	if h.StartOffsets != "0 1 100;1 0 7" || h.MessageOffsets != "0 1 100,101;1 0 7" || h.OrderCounts != "0 qo1%100 2" {
		t.Errorf("%+v", h)
	}
	if got := h.Receipt("broker-a", 1, 101).String(); got != "100 1700000000000 60000 3 0 broker-a 1 101" {
		t.Error(got)
	}
	if got := h.Receipt("broker-a", 0, 7).StartOffset; got != 7 {
		t.Errorf("start %d of a queue that lies in the retry topic", got)
	}
}

func TestReceipts(t *testing.T) {
	want := Receipt{StartOffset: 100, PopTime: 1700000000000, InvisibleTime: 60000, ReviveQueue: 3, Mark: "1",
		BrokerName: "broker-a", QueueID: 1, QueueOffset: 101}
	const text = "100 1700000000000 60000 3 1 broker-a 1 101"
	if want.String() != text {
		t.Error(want)
	}
	for _, good := range []string{text, text + " 987654"} {
		if got, err := ParseReceipt(good); err != nil || got != want {
			t.Errorf("%q: %+v, %v", good, got, err)
		}
	}
	for bad, names := range map[string]string{
		"":                                       "eight parts",
		"100 1700000000000 60000 3 1 b 1":        "eight parts",
		strings.Repeat("1 ", 600):                "eight parts",
		strings.Replace(text, "60000", "60s", 1): "part 3",
		strings.Replace(text, " 1 101", " 9999999999 101", 1): "part 7",
		strings.Replace(text, " 1 b", " 3 b", 1):              "part 5",
		strings.ReplaceAll(text, " ", "  "):                   "part 2",
	} {
		if _, err := ParseReceipt(bad); err == nil || !strings.Contains(err.Error(), names) {
			t.Errorf("%.60q: %v, want %q", bad, err, names)
		}
	}
}

func TestBatchAckHasTwoSetsOfNames(t *testing.T) {
	a := BatchAck{ConsumerGroup: "CG", Topic: "T", Mark: MarkRetry, StartOffset: 100, QueueID: 1, ReviveQueue: 2, PopTime: 3, InvisibleTime: 4}
	for _, o := range []int64{103, 100, 117} {
		a.Set(o)
	}
	if !bytes.Equal(a.Bits, []byte{9, 0, 2}) {
		t.Errorf("%x", a.Bits)
	}
	var got BatchAckRequest
	const long = `{"acks":[{"bitSet":"CQAC","consumerGroup":"CG","invisibleTime":4,"popTime":3,"queueId":1,"retry":"1","reviveQueueId":2,"startOffset":100,"topic":"T"}],"brokerName":"b"}`
	if err := got.Decode([]byte(long)); err != nil || !equalBodies(&got, &BatchAckRequest{Acks: []BatchAck{a}, BrokerName: "b"}) {
		t.Errorf("%+v, %v", got, err)
	}
}
