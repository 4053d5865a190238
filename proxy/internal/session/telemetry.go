package session

import (
	"context"
	"errors"
	"io"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/proto"

	"github.com/raftmq/raftmq/internal/wait"
	"github.com/raftmq/raftmq/proxy/internal/brokers"
	"github.com/raftmq/raftmq/proxy/internal/convert"
)

// telemetryRelay holds the telemetry streams of a session, and relays the requests of brokers to the client over them.
type telemetryRelay struct {
	session   *Session
	questions questions
	producing atomic.Pointer[pb.Settings] // what a producer was told last

	mu      sync.Mutex
	streams []*telemetryStream // the newest last
}

// telemetryStream is the only channel on which the server can send a request to a client.
type telemetryStream struct {
	out  chan *outgoing
	ends <-chan struct{}
}

// outgoing is a command for a client.
type outgoing struct {
	command *pb.TelemetryCommand
	broker  string             // the broker group whose message it contains; "" if it contains none
	expires time.Time          // after which nobody waits for it any more; zero: never
	done    func(written bool) // may be nil; called once if the command was queued
}

func (c *outgoing) end(written bool) {
	if c.done != nil {
		c.done(written)
	}
}

// StreamQueueMax is how many commands may wait for a client that does not read. Beyond that a transaction check is
// refused, and the broker repeats it without counting it; an operator's request is answered with a failure; and the
// reply to the client's settings waits for room.
const StreamQueueMax = 64

// send queues a command, and reports false if there is no room.
func (l *telemetryStream) send(c outgoing) bool {
	select {
	case l.out <- &c:
		return true
	default:
		return false
	}
}

// abandon ends the commands that still wait. The session no longer has the stream, so no transaction check follows.
func (l *telemetryStream) abandon() {
	for len(l.out) > 0 {
		c := <-l.out
		c.end(false)
	}
}

// ServeTelemetry serves a telemetry stream until the client or the session ends. It answers the settings of the client,
// and relays the requests that brokers have for it.
//
// Source: ClientActivity#telemetry.
func (s *Session) ServeTelemetry(stream pb.MessagingService_TelemetryServer) error {
	if err := stream.SendHeader(metadata.MD{}); err != nil { // Rust clients wait for it before they say anything
		return err
	}

	l := &telemetryStream{out: make(chan *outgoing, StreamQueueMax), ends: stream.Context().Done()}
	s.Telemetry.add(l)
	defer func() {
		s.Liveness.noteDisconnect()
		s.Consumer.StreamEnded()
		last := s.Telemetry.remove(l)
		l.abandon()
		if last {
			s.Registration.unregisterProducers()
		}
	}()

	heard := make(chan error, 1)
	go func() { heard <- s.Telemetry.listen(stream, l) }()
	for {
		select {
		case c := <-l.out:
			if err := s.Telemetry.write(stream, c); err != nil {
				return err
			}
		case err := <-heard:
			return errors.Join(err, s.Telemetry.flush(stream, l))
		case <-s.Left:
			return s.Telemetry.flush(stream, l)
		case <-s.Cluster.Stopping:
			return nil
		}
	}
}

// write sends a command to the client. A message goes out only if its broker group accepts the credentials of this very
// stream; a group that cannot be asked now asks again later.
func (t *telemetryRelay) write(stream pb.MessagingService_TelemetryServer, c *outgoing) error {
	written := false
	defer func() { c.end(written) }()
	if !c.expires.IsZero() && time.Now().After(c.expires) {
		return nil
	}
	if c.broker != "" {
		if err := t.session.table.authenticator.checkStream(stream.Context(), c.broker); errors.Is(err, errStreamRevoked) {
			return err
		} else if err != nil {
			return nil
		}
	}
	err := stream.Send(c.command)
	written = err == nil
	return err
}

// signedContext returns the context for broker requests on behalf of a stream. A stream's signature is as old as the
// stream, so the session's latest credentials are used, provided that the stream's are still valid.
func (t *telemetryRelay) signedContext(stream context.Context) (context.Context, error) {
	last := t.session.Brokers.Admitted.Load()
	if last == nil {
		return stream, nil
	}
	switch err := t.session.table.authenticator.checkStream(stream, last.Broker); {
	case errors.Is(err, errStreamRevoked):
		return nil, err
	case err != nil:
		return stream, nil
	}
	return brokers.WithCredentials(stream, last.Credentials), nil
}

// flush writes the commands that are still queued.
func (t *telemetryRelay) flush(stream pb.MessagingService_TelemetryServer, l *telemetryStream) error {
	for {
		select {
		case c := <-l.out:
			if err := t.write(stream, c); err != nil {
				return err
			}
		default:
			return nil
		}
	}
}

// listen handles the client's commands until it closes the stream.
func (t *telemetryRelay) listen(stream pb.MessagingService_TelemetryServer, l *telemetryStream) error {
	for {
		c, err := stream.Recv()
		switch {
		case errors.Is(err, io.EOF):
			return nil
		case err != nil:
			return err
		}
		ctx, err := t.signedContext(stream.Context())
		if err != nil {
			return err
		}
		if settings := c.GetSettings(); settings != nil {
			reply, err := t.handleSettings(ctx, settings)
			if err != nil {
				return err
			}
			select {
			case l.out <- &outgoing{command: reply}:
			case <-l.ends:
				return stream.Context().Err()
			}
		} else {
			t.handleResponse(c)
		}
	}
}

// handleSettings registers the client with its brokers, and returns its settings with the server's values filled in.
func (t *telemetryRelay) handleSettings(ctx context.Context, settings *pb.Settings) (*pb.TelemetryCommand, error) {
	if err := checkSettings(settings); err != nil {
		return nil, err
	}
	t.session.Registration.applySettings(settings)
	completed := t.session.table.options.Complete(ctx, t.session, settings)
	if completed.GetPublishing() != nil {
		t.producing.Store(completed)
	}
	return settingsCommand(completed), nil
}

func settingsCommand(settings *pb.Settings) *pb.TelemetryCommand {
	return &pb.TelemetryCommand{Status: convert.StatusOf(nil), Command: &pb.TelemetryCommand_Settings{Settings: settings}}
}

// hasOldLimit reports whether a producer was told another size limit than the present one. Clients enforce it
// themselves, and ask again only after minutes.
func (t *telemetryRelay) hasOldLimit() bool {
	told := t.producing.Load()
	return told != nil && int(told.GetPublishing().MaxBodySize) != t.session.table.options.MessageBytesMax() && t.IsOpen()
}

// tellLimit sends a producer its settings again.
func (t *telemetryRelay) tellLimit() {
	told := t.producing.Load()
	now := proto.CloneOf(told)
	now.GetPublishing().MaxBodySize = int32(t.session.table.options.MessageBytesMax())
	if t.send("", settingsCommand(now)) {
		t.producing.CompareAndSwap(told, now)
	}
}

// checkSettings refuses settings that are empty, or have an invalid topic or consumer group.
func checkSettings(settings *pb.Settings) error {
	switch of := settings.GetPubSub().(type) {
	case *pb.Settings_Publishing:
		for _, topic := range of.Publishing.GetTopics() {
			if err := convert.CheckTopic(topic); err != nil {
				return err
			}
		}
	case *pb.Settings_Subscription:
		if err := convert.CheckGroup(of.Subscription.GetGroup()); err != nil {
			return err
		}
		for _, subscription := range of.Subscription.GetSubscriptions() {
			if err := convert.CheckTopic(subscription.GetTopic()); err != nil {
				return err
			}
		}
	default:
		return convert.Refuse(pb.Code_BAD_REQUEST, "the settings say neither what the client sends nor what it receives")
	}
	return nil
}

// add registers a new stream.
func (t *telemetryRelay) add(l *telemetryStream) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.streams = append(t.streams, l)
}

// IsOpen reports whether the client has a stream at this proxy.
func (t *telemetryRelay) IsOpen() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return len(t.streams) > 0
}

// remove unregisters a stream, and reports whether it was the last one.
func (t *telemetryRelay) remove(l *telemetryStream) (last bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.streams = slices.DeleteFunc(t.streams, func(other *telemetryStream) bool { return other == l })
	return len(t.streams) == 0
}

// send queues a command on the newest stream that has room, and reports false if none has. broker is the broker group
// whose message it contains, or "".
func (t *telemetryRelay) send(broker string, c *pb.TelemetryCommand) bool {
	return t.queue(outgoing{command: c, broker: broker})
}

// SendWaiting is send for a command that waits for room until ctx ends.
func (t *telemetryRelay) SendWaiting(ctx context.Context, broker string, c *pb.TelemetryCommand) (sent bool) {
	_ = wait.Until(ctx, func() bool {
		sent = t.send(broker, c)
		return sent || !t.IsOpen()
	})
	return sent
}

// queue is send for a command with an expiry time or a completion callback.
func (t *telemetryRelay) queue(c outgoing) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	for i := len(t.streams) - 1; i >= 0; i-- {
		if t.streams[i].send(c) {
			return true
		}
	}
	return false
}
