package messagecmd

import (
	"fmt"
	"io"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/internal/admin/msgsearch"
	"github.com/raftmq/raftmq/internal/msgformat"
	"github.com/raftmq/raftmq/internal/when"
	"github.com/raftmq/raftmq/remoting/message"
)

// searchPrinter prints matches, and on a terminal a line of progress below them.
type searchPrinter struct {
	out, notes io.Writer
	asJSON     bool
	matches    int
	searched   int64
	unreadable int64
}

func (p *searchPrinter) print(broker string, page msgsearch.Page, waiting []searchPart) error {
	p.clearProgress()
	for _, m := range page.Matches {
		if err := p.printMatch(broker, &m); err != nil {
			return err
		}
	}
	p.matches, p.searched = p.matches+len(page.Matches), p.searched+page.Searched
	p.unreadable += page.Unreadable
	total := p.searched
	for _, part := range waiting {
		total += part.left
	}
	if command.IsTerminal(p.notes) {
		fmt.Fprintf(p.notes, "searched %d of %d messages, found %d", p.searched, total, p.matches)
	}
	return nil
}

func (p *searchPrinter) printMatch(broker string, m *message.Message) error {
	v := command.ViewMessage(client.Queue{Broker: broker, ID: m.QueueID}, m)
	if p.asJSON {
		return msgformat.NewEncoder(p.out).Encode(v.JSON())
	}
	id := v.Properties[message.PropertyUniqueKey]
	if id == "" {
		id = message.OffsetID(m.StoreHost, m.PhysicalOffset)
	}
	_, err := fmt.Fprintf(p.out, "%s %s/%d@%d %s %s\n", when.Zoned(v.Stored), v.Broker, v.Queue, v.Offset, command.Plain(id), command.Plain(v.Text()))
	return err
}

func (p *searchPrinter) clearProgress() {
	if command.IsTerminal(p.notes) {
		fmt.Fprint(p.notes, "\r\x1b[K")
	}
}

// finish says what was searched, and what was not.
func (p *searchPrinter) finish(waiting []searchPart) {
	p.clearProgress()
	fmt.Fprintf(p.notes, "searched %d messages, found %d\n", p.searched, p.matches)
	for _, part := range waiting {
		rest := "its messages"
		if part.cursor != "" && part.left > 0 {
			rest = fmt.Sprintf("%d messages", part.left)
		}
		if !part.next.IsZero() {
			rest += ", stored until " + when.Zoned(part.next.Local())
		}
		fmt.Fprintf(p.notes, "not searched in broker group %s: %s\n", command.Plain(part.broker), rest)
	}
	if p.unreadable > 0 {
		fmt.Fprintf(p.notes, "not searched: the text of %d bodies that could not be decompressed\n", p.unreadable)
	}
	if p.matches == 0 && len(waiting) == 0 {
		fmt.Fprintln(p.notes, "not searched: expired messages, and delayed, scheduled and half messages that are still pending")
		fmt.Fprintln(p.notes, "--text leaves out most properties that brokers and libraries add; --sql searches those")
	}
}
