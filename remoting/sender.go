package remoting

import (
	"bytes"
	"fmt"
)

// requestSender sends the requests that this side of a connection makes, and keeps the calls that wait for a response.
type requestSender struct {
	conn  *Conn
	calls callTable
}

// oneway implements Conn.Oneway.
func (s *requestSender) oneway(req *Command) error {
	cmd := s.conn.o.outgoing(req, FlagOneway)
	if s.conn.writer.overfull(len(cmd.Body)) {
		return fmt.Errorf("%w: %w", ErrNotSent, errReplyQueue)
	}
	if len(cmd.Body) > bodyCopyMax {
		cmd.Body = bytes.Clone(cmd.Body)
	}
	cmd.Opaque = s.calls.opaque()
	if err := s.conn.writer.queue.add(&cmd, &s.conn.o.limits, nil); err != nil {
		return fmt.Errorf("%w: %w", ErrNotSent, err)
	}
	return nil
}

// start registers a call and queues its request. If that fails, it ends the call with ErrNotSent.
func (s *requestSender) start(req *Command, call *call) {
	if err := s.queue(req, call); err != nil {
		call.done(nil, fmt.Errorf("%w: %w", ErrNotSent, err))
	}
}

// queue does the work of start. It returns nil if the call is in the table, or if another goroutine has removed it and
// will end it.
func (s *requestSender) queue(req *Command, call *call) error {
	call.queueing.Lock()
	defer call.queueing.Unlock()
	if err := s.calls.add(call, s.conn.o.limits.Pending); err != nil {
		return err
	}
	cmd := s.conn.o.outgoing(req, 0)
	cmd.Opaque = call.opaque
	if err := s.conn.writer.queue.add(&cmd, &s.conn.o.limits, call); err != nil && s.calls.remove(call) {
		return err
	}
	return nil
}

// outgoing returns a copy of req that is ready to encode: flagged and, if configured, signed. A request without a
// Version gets our Version and Language; a forwarded request keeps its own.
func (o *shared) outgoing(req *Command, flag int32) Command {
	cmd := *req
	cmd.Flag = cmd.Flag&^(FlagResponse|FlagOneway) | flag
	if cmd.Version == 0 {
		cmd.Version, cmd.Language = o.version, o.language
	}
	if o.sign != nil {
		signed := cmd // only this copy escapes to the heap
		o.sign(&signed)
		return signed
	}
	return cmd
}
