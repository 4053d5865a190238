package convert

import (
	"bytes"
	"compress/gzip"
	"maps"
	"net/netip"
	"testing"
	"time"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"google.golang.org/protobuf/encoding/prototext"
	"google.golang.org/protobuf/proto"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/remoting/message"
)

// stored is a message as it comes back from a broker.
func stored(pairs ...string) *message.Message {
	m := &message.Message{
		Topic: "T", QueueID: 3, QueueOffset: 77, PhysicalOffset: 4096, Body: []byte("hello"), ReconsumeTimes: 2,
		BornTimestamp: 1700000000000, StoreTimestamp: 1700000000123,
		BornHost: netip.MustParseAddrPort("10.0.0.1:4321"), StoreHost: netip.MustParseAddrPort("10.0.0.2:10911"),
	}
	for i := 0; i < len(pairs); i += 2 {
		m.Properties = string(message.AppendProperty([]byte(m.Properties), pairs[i], pairs[i+1]))
	}
	return m
}

func TestDelivery(t *testing.T) {
	got := Delivery(stored("UNIQ_KEY", "01AB", "TAGS", "a", "KEYS", "k1  k2", "color", "red", "WAIT", "true", "CLUSTER", "c", "MSG_REGION", "r",
		"TRACE_ON", "true", "__SHARDINGKEY", "g", "TRACE_CONTEXT", "00-1", "TIMER_DELIVER_MS", "1700000001000", "__BORNHOST", "pod-1",
		"DLQ_ORIGIN_TOPIC", "T0", "DLQ_ORIGIN_MESSAGE_ID", "01CD", "_SYS_MSG_PRIORITY_", "4"))
	var want pb.Message
	const text = `
		topic { name: "T" }
		user_properties { key: "color" value: "red" }
		body: "hello"
		system_properties {
			tag: "a" keys: "k1" keys: "k2" message_id: "01AB"
			body_digest { type: MD5 checksum: "5D41402ABC4B2A76B9719D911017C592" }
			body_encoding: IDENTITY message_type: DELAY
			born_timestamp { seconds: 1700000000 } born_host: "pod-1"
			store_timestamp { seconds: 1700000000 nanos: 123000000 } store_host: "10.0.0.2:10911"
			delivery_timestamp { seconds: 1700000001 }
			queue_id: 3 queue_offset: 77 delivery_attempt: 3
			message_group: "g" trace_context: "00-1" priority: 4
			dead_letter_queue { topic: "T0" message_id: "01CD" }
		}`
	if err := prototext.Unmarshal([]byte(text), &want); err != nil {
		t.Fatal(err)
	}
	if !proto.Equal(got, &want) {
		t.Errorf("got\n%s\nwant\n%s", prototext.Format(got), prototext.Format(&want))
	}
}

func TestDeliveryOfAMessageWithoutProperties(t *testing.T) {
	s := Delivery(stored()).SystemProperties
	if s.Tag != nil || s.MessageGroup != nil || s.DeliveryTimestamp != nil || s.DeadLetterQueue != nil || s.Priority != nil || len(s.Keys) != 0 {
		t.Errorf("fields that nobody set: %v", s)
	}
	if s.BornHost != "10.0.0.1" || s.MessageId != "0A00000200002A9F0000000000001000" {
		t.Errorf("born at %q, id %q", s.BornHost, s.MessageId)
	}
}

func TestMessageTypes(t *testing.T) {
	for want, properties := range map[pb.MessageType][]string{
		pb.MessageType_NORMAL:      {"TAGS", "a", "TRAN_MSG", "false"},
		pb.MessageType_FIFO:        {"__SHARDINGKEY", "g"},
		pb.MessageType_DELAY:       {"DELAY", "3", "__SHARDINGKEY", "g"},
		pb.MessageType_TRANSACTION: {"TRAN_MSG", "true", "DELAY", "3"},
		pb.MessageType_PRIORITY:    {"_SYS_MSG_PRIORITY_", "1"},
		pb.MessageType_LITE:        {"__LITE_TOPIC", "l"},
	} {
		if got := Delivery(stored(properties...)).SystemProperties.MessageType; got != want {
			t.Errorf("%q is %v, want %v", properties, got, want)
		}
	}
}

func TestRetriedMessagesHaveTheirOriginalTopic(t *testing.T) {
	m := stored("RETRY_TOPIC", "Orders")
	if got := Delivery(m).Topic.Name; got != "T" {
		t.Errorf("a message of T was delivered as one of %s", got)
	}
	m.Topic = "%RETRY%g"
	if got := Delivery(m).Topic.Name; got != "Orders" {
		t.Errorf("a retried message of Orders was delivered as one of %s", got)
	}
}

// TestCompressedBodies has every way in which clients compress, and a flag that lies.
func TestCompressedBodies(t *testing.T) {
	plain := bytes.Repeat([]byte("raft "), 2000)
	var zipped bytes.Buffer
	w := gzip.NewWriter(&zipped)
	w.Write(plain)
	w.Close()
	var deflate client.Compressor
	for name, c := range map[string]struct{ body, want []byte }{
		"zlib": {deflate.Compress(plain), plain},
		"gzip": {zipped.Bytes(), plain},
		"none": {[]byte("not compressed"), []byte("not compressed")},
		"cut":  {zipped.Bytes()[:20], zipped.Bytes()[:20]},
	} {
		m := stored()
		m.Body, m.SysFlag = c.body, message.FlagCompressed
		got := Delivery(m)
		if !bytes.Equal(got.Body, c.want) || got.SystemProperties.BodyEncoding != pb.Encoding_IDENTITY {
			t.Errorf("%s: %d bytes, %v", name, len(got.Body), got.SystemProperties.BodyEncoding)
		}
	}
}

// TestWhateverIsStoredCanBeSent has what clients of RocketMQ 4 may store and a protobuf message may not hold.
func TestWhateverIsStoredCanBeSent(t *testing.T) {
	m := stored("UNIQ_KEY", "\xff", "TAGS", "\xfe\x80", "KEYS", "a\xc3 b", "k\xff", "v\xff", "__SHARDINGKEY", "\xf0",
		"TRACE_CONTEXT", "\xf0", "__BORNHOST", "\xf0",
		"TIMER_DELIVER_MS", "soon", "_SYS_MSG_PRIORITY_", "99999999999", "DLQ_ORIGIN_TOPIC", "\xf1", "DLQ_ORIGIN_MESSAGE_ID", "\xf1", "__LITE_TOPIC", "\xf1")
	m.BornTimestamp, m.StoreTimestamp = -1<<63, 1<<62
	got := Delivery(m)
	if _, err := proto.Marshal(got); err != nil {
		t.Fatal(err)
	}
	if !maps.Equal(got.UserProperties, map[string]string{"k\uFFFD": "v\uFFFD"}) {
		t.Errorf("user properties %q", got.UserProperties)
	}
	if err := got.SystemProperties.BornTimestamp.CheckValid(); err != nil {
		t.Error(err)
	}
	if stored := got.SystemProperties.StoreTimestamp.AsTime(); stored.Year() != 9999 || stored.Month() != time.December {
		t.Errorf("stored at %v", stored)
	}
}
