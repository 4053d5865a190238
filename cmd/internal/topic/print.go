package topic

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/spf13/cobra"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/internal/msgformat"
	"github.com/raftmq/raftmq/internal/shell"
	"github.com/raftmq/raftmq/remoting/message"
)

const warnInterval = 10 * time.Second // minimum time between two retry warnings

// printer prints the messages of all queues. It stops the command after --count messages, when none has
// arrived for --timeout, or when a write fails.
type printer struct {
	out  io.Writer
	warn io.Writer
	json bool
	stop func()
	idle *command.Timer

	csv   bool
	raw   *string // if set, only bodies are printed, each followed by this
	group string  // the consumer group that commits what is printed, or ""

	reading atomic.Bool // at least one queue is being read

	mu struct {
		sync.Mutex
		left     int // -1: no limit
		err      error
		writeErr error
		warned   time.Time
		skipped  int  // unreadable messages that raw or CSV output has left out
		headed   bool // the CSV header is written
	}
}

func newPrinter(ctx context.Context, cmd *cobra.Command, asJSON bool, count int, idleTimeout time.Duration, stop func()) *printer {
	p := &printer{out: cmd.OutOrStdout(), warn: cmd.ErrOrStderr(), json: asJSON, stop: stop}
	p.mu.left = count
	if count == 0 {
		p.mu.left = -1
	}
	if idleTimeout <= 0 {
		idleTimeout = math.MaxInt64
	}
	p.idle = command.AfterFunc(ctx, idleTimeout, stop)
	return p
}

// print prints m unless there have been enough messages; it reports whether it did.
func (p *printer) print(q client.Queue, m *message.Message) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.mu.left == 0 || p.mu.writeErr != nil {
		return false
	}
	p.idle.Restart()
	switch v := command.ViewMessage(q, m); {
	case v.Unreadable != "" && p.group != "":
		p.mu.writeErr = fmt.Errorf("the message at %s/%d@%d cannot be read (%s), and was not committed\n"+
			"to skip it: raftmq group reset %s --topic %s --queue %[1]s/%[2]d --to %[7]d",
			v.Broker, v.Queue, v.Offset, v.Unreadable, shell.Quote(p.group), shell.Quote(q.Topic), v.Offset+1)
	case v.Unreadable != "" && (p.raw != nil || p.csv):
		fmt.Fprintf(p.warn, "skipped %s/%d@%d %s\n", v.Broker, v.Queue, v.Offset, v.Text())
		p.mu.skipped++
	default:
		p.mu.writeErr = p.write(v)
	}
	if p.mu.writeErr != nil {
		p.stop()
		return false
	}
	if p.mu.left--; p.mu.left == 0 {
		p.stop()
	}
	return true
}

func (p *printer) write(v command.MessageView) error {
	if p.json {
		return msgformat.NewEncoder(p.out).Encode(v.JSON())
	}
	if p.csv {
		return p.writeRow(v)
	}
	text := v.Text()
	if command.IsTerminal(p.out) {
		text = command.Plain(text)
	}
	if p.raw != nil {
		_, err := io.WriteString(p.out, text+*p.raw)
		return err
	}
	_, err := fmt.Fprintf(p.out, "%s/%d@%d %s\n", v.Broker, v.Queue, v.Offset, text)
	return err
}

// writeRow writes a message as CSV, after the header if it is the first.
func (p *printer) writeRow(v command.MessageView) error {
	w := msgformat.CSVWriter{Out: p.out, LineEnd: "\r\n"}
	if !p.mu.headed {
		if err := w.Write("broker", "queue", "queue_offset", "stored", "tag", "keys", "properties", "encoding", "body"); err != nil {
			return err
		}
		p.mu.headed = true
	}
	encoding, body := msgformat.CSVBody(msgformat.Body([]byte(v.Body), message.IsText))
	return w.Write(v.Broker, strconv.Itoa(int(v.Queue)), strconv.FormatInt(v.Offset, 10), v.Stored.Format(time.RFC3339Nano),
		v.Properties[message.PropertyTags], v.Properties[message.PropertyKeys], msgformat.CSVProperties(v.Properties, v.Flag), encoding, body)
}

// handle is the callback of the push consumer. A printed message is consumed; any other stays in its queue.
func (p *printer) handle(_ context.Context, q client.Queue, messages []*message.Message) client.Result {
	if !p.print(q, messages[0]) {
		return client.HandleAgain
	}
	return client.Consumed
}

// warnRetry prints a read error, at most once per warnInterval, and keeps it for outcome.
func (p *printer) warnRetry(err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if errors.Is(err, context.Canceled) {
		return
	}
	if now := time.Now(); now.Sub(p.mu.warned) >= warnInterval {
		fmt.Fprintf(p.warn, "retrying: %s\n", command.Readable(err.Error()))
		p.mu.warned = now
	}
	p.mu.err = err
}

// outcome returns the error of the command: err, or that fewer messages arrived than --count asked for.
func (p *printer) outcome(err error) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch {
	case p.mu.writeErr != nil:
		return p.mu.writeErr
	case p.mu.skipped > 0:
		return fmt.Errorf("%d messages could not be read, and were left out", p.mu.skipped)
	case p.mu.left == 0, errors.Is(err, context.Canceled):
		return nil
	case err != nil:
		return err
	case p.mu.left > 0:
		return fmt.Errorf("%d messages are missing (%w)", p.mu.left, errors.Join(errors.New("no more messages arrived"), p.mu.err))
	}
	return nil
}

// outcomeAtEnd is outcome for a read to the end. That may find fewer messages than --count, but must not be cut short.
func (p *printer) outcomeAtEnd(err error) error {
	if errors.Is(err, context.Canceled) {
		err = errIncomplete
	}
	return p.outcome(cmp.Or(err, context.Canceled))
}
