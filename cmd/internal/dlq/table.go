package dlq

import (
	"fmt"
	"io"
	"strconv"

	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/internal/admin/deadletter"
	"github.com/raftmq/raftmq/internal/when"
)

// pageRows is how many rows are fitted to a terminal together.
const pageRows = 500

// letterTable prints any number of dead letters as they are read. A terminal gets them in pages that fit its width,
// and any other output in columns of fixed widths.
type letterTable struct {
	out      io.Writer
	buffered io.Writer // writes to out, and is flushed by the caller
	fitted   bool
	format   string     // the format of a row with fixed widths
	rows     [][]string // not printed yet, beginning with the heading
}

func newLetterTable(out, buffered io.Writer, format string, heading [][]string) *letterTable {
	return &letterTable{out: out, buffered: buffered, fitted: command.TableWidth(out) > 0, format: format, rows: heading}
}

// add appends the row of a dead letter, followed by more cells.
func (t *letterTable) add(l *deadletter.Letter, more ...string) error {
	t.rows = append(t.rows, append([]string{
		fmt.Sprintf("%.19s", when.Zoned(l.Died)), command.OrDash(clip(l.Topic, 24)), command.OrDash(clip(l.Tag, 12)), command.OrDash(clip(l.Keys, 20)),
		strconv.Itoa(int(l.Attempts)), excerpt(l, 60),
	}, more...))
	if t.fitted {
		if len(t.rows) > pageRows {
			t.endPage()
		}
		return nil
	}
	rows := t.rows
	t.rows = nil
	for _, row := range rows {
		cells := make([]any, len(row))
		for i := range row {
			cells[i] = row[i]
		}
		if _, err := fmt.Fprintf(t.buffered, t.format, cells...); err != nil {
			return err
		}
	}
	return nil
}

// endPage prints the rows that a terminal has yet to get.
func (t *letterTable) endPage() {
	if len(t.rows) > 1 {
		command.Table(t.out, t.rows)
		t.rows = t.rows[:1]
	}
}
