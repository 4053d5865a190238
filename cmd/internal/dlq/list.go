package dlq

import (
	"bufio"
	"context"
	"io"
	"strings"

	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/internal/admin/deadletter"
	"github.com/raftmq/raftmq/internal/msgformat"
)

// list writes the first limit dead letters, or all for 0, as a table or as JSON lines.
func list(ctx context.Context, history *deadletter.History, out io.Writer, asTable bool, limit int) (count int, err error) {
	w := bufio.NewWriter(out)
	encoder := msgformat.NewEncoder(w)
	table := newLetterTable(out, w, "%-19s  %-24s  %-12s  %-20s  %5s  %-61s  %s\n", [][]string{{"DIED", "TOPIC", "TAG", "KEYS", "TRIES", "BODY", "RESENT"}})
	defer table.endPage()
	err = history.Reader.Read(ctx, func(all []deadletter.Found) (err error) {
		if limit > 0 {
			all = all[:min(len(all), limit-count)]
		}
		for _, l := range history.List(ctx, all) {
			if asTable {
				err = table.add(&l.Letter, resentCell(&l))
			} else {
				err = encoder.Encode(l)
			}
			if err != nil {
				return err
			}
			count++
		}
		if err = w.Flush(); err == nil && limit > 0 && count == limit {
			return deadletter.ErrEnough
		}
		return err
	})
	return count, err
}

// resentCell says where a dead letter was resent.
func resentCell(l *deadletter.Listed) string {
	if len(l.Resent) == 0 && l.ResentUnknown {
		return "?"
	}
	return command.OrDash(strings.Join(l.Resent, ","))
}
