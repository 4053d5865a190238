package topic

import (
	"context"
	"fmt"
	"io"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/internal/msgformat"
	"github.com/raftmq/raftmq/internal/units"
	"github.com/raftmq/raftmq/remoting/message"
)

// usualBodyMax is the default size limit of brokers. They are asked for their own only about a larger body, because
// that request needs rights that a producer may lack.
const usualBodyMax = 4 << 20

// checkFile reads standard input to its end and back again, if it is a regular file. A file in the wrong encoding or
// with a broken row then sends nothing. A pipe is not held back, because it may never end.
func (o *topicProduceCommand) checkFile(ctx context.Context, cmd *cobra.Command, c *client.Client) error {
	file, _ := cmd.InOrStdin().(*os.File)
	if info, err := file.Stat(); err != nil || !info.Mode().IsRegular() || len(o.messages) > 0 {
		return nil
	}
	start, err := file.Seek(0, io.SeekCurrent)
	if err != nil {
		return nil // it is read like a pipe
	}
	largest, err := o.checkAll(ctx, cmd, o.readerOf(file))
	if size := len(largest.Body); err == nil && size > usualBodyMax {
		if limit := o.bodyMax(ctx, c); limit > 0 && size > limit {
			err = fmt.Errorf("message %d of the input: its body has %d bytes, but the brokers accept at most %s", largest.number, size, units.FormatSize(int64(limit)))
		}
	}
	if err != nil {
		return fmt.Errorf("%w\nnothing was sent", err)
	}
	if largest.number == 0 {
		fmt.Fprintln(cmd.ErrOrStderr(), "warning: the input has no message")
	}
	_, err = file.Seek(start, io.SeekStart)
	return err
}

// checkAll prints the warnings about an input. It returns its largest message, or the first error.
func (o *topicProduceCommand) checkAll(ctx context.Context, cmd *cobra.Command, in msgformat.Reader) (largest record, _ error) {
	var r record
	for r.Draft, r.err = range in {
		r.number++
		switch {
		case ctx.Err() != nil:
			return largest, fmt.Errorf("interrupted while the input was checked: %w", ctx.Err())
		case r.err != nil && o.input == "raw": // it names the line
			return largest, r.err
		case r.err == nil && o.input != "raw":
			r.err = o.checkFields(r)
		}
		if r.err != nil {
			return largest, fmt.Errorf("message %d of the input: %w", r.number, r.err)
		}
		o.warn(cmd, r)
		if len(r.Body) > len(largest.Body) {
			largest = r
		}
	}
	return largest, nil
}

// checkFields returns why no broker could be sent a message from JSON or CSV.
func (o *topicProduceCommand) checkFields(r record) error {
	if o.keepQueue && r.Queue < 0 {
		return errNoQueue
	}
	m, size := o.message("", r), 0
	for name, value := range m.Properties {
		size += len(name) + len(value) + 2
	}
	if size > message.PropertiesMax {
		return fmt.Errorf("%w: properties of %d bytes, at most %d", client.ErrMessage, size, message.PropertiesMax)
	}
	return m.Check()
}

// bodyMax returns the size limit of the most generous broker group, or 0 if one does not tell.
func (o *topicProduceCommand) bodyMax(ctx context.Context, c *client.Client) (limit int) {
	ctx, cancel := command.WithTimeout(ctx, o.client.Timeout)
	defer cancel()
	leaders, _ := c.Admin().Leaders(ctx, "") // the sends report a failure
	for _, address := range leaders {
		settings, _ := c.Admin().BrokerConfig(ctx, address)
		own, err := strconv.Atoi(settings["maxMessageSize"])
		if err != nil {
			return 0
		}
		limit = max(limit, own)
	}
	return limit
}

// warn says what is left out of a message or doubtful about it, unless an earlier warning has said the same.
func (o *topicProduceCommand) warn(cmd *cobra.Command, r record) {
	if r.err != nil { // it has no message
		return
	}

	ignored := r.Ignored
	if !r.IsExported && !o.keepQueue && r.Broker != "" {
		ignored = append(slices.Clip(ignored), "broker")
	}
	if !r.IsExported && !o.keepQueue && r.Queue >= 0 {
		ignored = append(slices.Clip(ignored), "queue")
	}
	var fields []string
	for _, name := range ignored {
		switch property, isProperty := strings.CutPrefix(name, "properties."); {
		case o.warned[name]:
		case isProperty && property != "":
			fmt.Fprintf(cmd.ErrOrStderr(), "warning: the property %s is not sent, because it describes how another message was stored\n", property)
		case name == "broker" || name == "queue":
			fmt.Fprintf(cmd.ErrOrStderr(), "warning: the field %s has no effect without --keep-queue\n", name)
		default:
			fields = append(fields, name)
		}
		o.warned[name] = true
	}

	if list := command.Plain(strings.Join(fields, ", ")); list != "" && o.input == "csv" {
		fmt.Fprintf(cmd.ErrOrStderr(), "warning: these columns are not sent: %.300s; name a column properties.NAME to send it as a property\n", list)
	} else if list != "" {
		fmt.Fprintf(cmd.ErrOrStderr(), "warning: these fields are not sent: %s; put a field into properties to send it as a property\n", list)
	}
	if doubts := append(o.delayDoubts(r), r.Doubts...); len(doubts) > 0 {
		o.warnOfDoubts(cmd, fmt.Sprintf("first in message %d of the input: ", r.number), doubts)
	}
}

// delayDoubts names the properties that delay a message. They may be left over from an export.
func (o *topicProduceCommand) delayDoubts(r record) (all []msgformat.Doubt) {
	for _, name := range msgformat.DelayProperties {
		if r.Properties[name] != "" && !o.replacesDelays() {
			all = append(all, msgformat.Doubt{Subject: "the property " + name, Reason: "delays the message; to deliver it at once, add --delay 0s"})
		}
	}
	return all
}

func (o *topicProduceCommand) warnOfDoubts(cmd *cobra.Command, where string, doubts []msgformat.Doubt) {
	for _, d := range doubts {
		if !o.warned[d.Reason] {
			o.warned[d.Reason] = true
			fmt.Fprintf(cmd.ErrOrStderr(), "warning: %s%s %s\n", where, command.Plain(d.Subject), d.Reason)
		}
	}
}
