package proxy

import (
	"context"
	"testing"
	"time"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/internal/race"
)

func transactional(s *pb.SystemProperties) { s.MessageType = pb.MessageType_TRANSACTION }

// stored counts what consumers can read of a topic.
func (c *cluster) stored(topic string) (n int) {
	stats, err := c.admin.Admin().TopicStats(context.Background(), topic)
	if err != nil {
		return -1
	}
	for _, q := range stats {
		n += int(q.Bounds.Max)
	}
	return n
}

func end(t *testing.T, c pb.MessagingServiceClient, topic, id, transaction string, how pb.TransactionResolution, want pb.Code) {
	t.Helper()
	resp, err := c.EndTransaction(as(t.Context(), "producer"), &pb.EndTransactionRequest{
		Topic: topicNamed(topic), MessageId: id, TransactionId: transaction, Resolution: how, Source: pb.TransactionSource_SOURCE_CLIENT})
	if err != nil || resp.Status.GetCode() != want {
		t.Errorf("end: %v, %v, want %v", resp, err, want)
	}
}

// TestTransactionsEndThroughAnyMember: the proxy that took the message holds nothing that another one needs.
func TestTransactionsEndThroughAnyMember(t *testing.T) {
	bubble(t, 3, func(t *testing.T, c *cluster) {
		first := send(t, c.dial(0), newMessage("T", "1", transactional), pb.Code_OK)
		second := send(t, c.dial(1), newMessage("T", "2", transactional), pb.Code_OK)
		if first.TransactionId == "" || c.stored("T") > 0 {
			t.Errorf("%v, and %d messages can be read", first, c.stored("T"))
		}
		other := c.dial(2)
		for range 2 { // clients may say it again
			end(t, other, "T", "1", first.TransactionId, pb.TransactionResolution_COMMIT, pb.Code_OK)
			end(t, other, "T", "2", second.TransactionId, pb.TransactionResolution_ROLLBACK, pb.Code_OK)
		}
		end(t, other, "T", "1", " ", pb.TransactionResolution_COMMIT, pb.Code_INVALID_TRANSACTION_ID)
		c.eventually("one message can be read", func() bool { return c.stored("T") == 1 })
	})
}

// telemetry introduces a client, and returns its stream and the settings that the server completed.
func telemetry(t *testing.T, c pb.MessagingServiceClient, id string, settings *pb.Settings) (pb.MessagingService_TelemetryClient, *pb.Settings) {
	t.Helper()
	stream, err := c.Telemetry(as(t.Context(), id))
	if err != nil {
		t.Fatal(err)
	}
	if err := stream.Send(&pb.TelemetryCommand{Command: &pb.TelemetryCommand_Settings{Settings: settings}}); err != nil {
		t.Fatal(err)
	}
	reply, err := stream.Recv()
	if err != nil || reply.Status.GetCode() != pb.Code_OK || reply.GetSettings() == nil {
		t.Fatalf("%v, %v", reply, err)
	}
	return stream, reply.GetSettings()
}

func producing(topics ...string) *pb.Settings {
	publishing := &pb.Publishing{}
	for _, topic := range topics {
		publishing.Topics = append(publishing.Topics, topicNamed(topic))
	}
	return &pb.Settings{ClientType: pb.ClientType_PRODUCER.Enum(), PubSub: &pb.Settings_Publishing{Publishing: publishing}}
}

// TestAProducerIsAskedAboutItsTransaction through the stream that it has to any member, whoever leads.
func TestAProducerIsAskedAboutItsTransaction(t *testing.T) {
	bubble(t, 3, func(t *testing.T, c *cluster) {
		for i := range 3 {
			app, id := c.dial(i), string(rune('a'+i))
			stream, settings := telemetry(t, app, "producer", producing())
			if p := settings.GetPublishing(); p.MaxBodySize != 4<<20 || !p.ValidateMessageType || settings.BackoffPolicy.GetExponentialBackoff() == nil {
				t.Errorf("settings %v", settings)
			}
			send(t, app, newMessage("T", id, transactional), pb.Code_OK)
			question, err := stream.Recv()
			if err != nil {
				t.Fatal(err)
			}
			asked := question.GetRecoverOrphanedTransactionCommand()
			if asked.GetMessage().GetSystemProperties().GetMessageId() != id || asked.Message.Topic.Name != "T" || string(asked.Message.Body) != "body of "+id {
				t.Fatalf("asked %v", question)
			}
			end(t, app, "T", id, asked.TransactionId, pb.TransactionResolution_COMMIT, pb.Code_OK)
			c.eventually("it is committed", func() bool { return c.stored("T") == i+1 })
			if err := stream.CloseSend(); err != nil {
				t.Error(err)
			}
		}
	})
}

func TestRecall(t *testing.T) {
	race.SkipLong(t)
	bubble(t, 1, func(t *testing.T, c *cluster) {
		app := c.dial(0)
		in := func(d time.Duration) func(*pb.SystemProperties) {
			return func(s *pb.SystemProperties) {
				s.MessageType, s.DeliveryTimestamp = pb.MessageType_DELAY, timestamppb.New(time.Now().Add(d))
			}
		}
		recall := func(topic, handle string, want pb.Code) {
			t.Helper()
			resp, err := app.RecallMessage(as(t.Context(), "producer"), &pb.RecallMessageRequest{Topic: topicNamed(topic), RecallHandle: handle})
			if err != nil || resp.Status.GetCode() != want {
				t.Errorf("recall: %v, %v, want %v", resp, err, want)
			}
		}
		kept := send(t, app, newMessage("T", "kept", in(time.Minute)), pb.Code_OK)
		sent := send(t, app, newMessage("T", "recalled", in(time.Minute)), pb.Code_OK)
		recall("T", sent.RecallHandle, pb.Code_OK)
		recall("T", sent.RecallHandle, pb.Code_BAD_REQUEST)
		recall("U", kept.RecallHandle, pb.Code_BAD_REQUEST)
		recall("T", "nonsense", pb.Code_BAD_REQUEST)
		send(t, app, newMessage("U", "last", in(time.Minute+2*time.Second)), pb.Code_OK)
		c.eventually("the last is delivered", func() bool { return c.stored("U") == 1 })
		if n := c.stored("T"); n != 1 {
			t.Errorf("%d messages were delivered before, want 1", n)
		}
		send(t, app, newMessage("T", "far", in(41*24*time.Hour)), pb.Code_ILLEGAL_DELIVERY_TIME)
	})
}

func TestTypedTopics(t *testing.T) {
	bubble(t, 1, func(t *testing.T, c *cluster) {
		app := c.dial(0)
		for topic, attribute := range map[string]string{"fifo": "+message.type=FIFO", "normal": "+message.type=NORMAL", "old": ""} {
			if err := c.admin.Admin().CreateTopic(t.Context(), "c", client.TopicSpec{Name: topic, Attributes: attribute}); err != nil {
				t.Fatal(err)
			}
		}
		grouped := func(s *pb.SystemProperties) { g := "g"; s.MessageType, s.MessageGroup = pb.MessageType_FIFO, &g }
		send(t, app, newMessage("fifo", "1"), pb.Code_MESSAGE_PROPERTY_CONFLICT_WITH_TYPE)
		send(t, app, newMessage("fifo", "2", grouped), pb.Code_OK)
		send(t, app, newMessage("normal", "3", grouped), pb.Code_MESSAGE_PROPERTY_CONFLICT_WITH_TYPE)
		send(t, app, newMessage("normal", "4"), pb.Code_OK)
		send(t, app, newMessage("old", "5", grouped), pb.Code_OK)
		send(t, app, newMessage("old", "6", transactional), pb.Code_OK)
	})
}
