package deadletter

import (
	"io"
	"strconv"
	"time"

	"github.com/raftmq/raftmq/internal/msgformat"
)

// Table is the layout of a CSV export. The command and the console have each released their own.
type Table struct {
	columns []string
	lineEnd string
	inUTC   bool
}

// The layouts of raftmq dlq export and of the console.
var (
	CommandTable = Table{
		[]string{"died", "sent", "topic", "tag", "keys", "attempts", "id", "broker", "queue", "offset", "properties", "encoding", "body"}, "\r\n", false,
	}
	ConsoleTable = Table{[]string{"offset", "id", "topic", "tag", "keys", "attempts", "sent", "died", "encoding", "body"}, "\n", true}
)

// Columns returns the header.
func (t Table) Columns() []string { return t.columns }

// WriteHeader begins an export, with a byte order mark if mark is set.
func (t Table) WriteHeader(out io.Writer, mark bool) error {
	if mark {
		if _, err := io.WriteString(out, msgformat.ByteOrderMark); err != nil {
			return err
		}
	}
	return msgformat.CSVWriter{Out: out, LineEnd: t.lineEnd}.Write(t.columns...)
}

// WriteRow writes one dead letter.
func (t Table) WriteRow(out io.Writer, l *Letter) error {
	sent, died := l.Sent, l.Died
	if t.inUTC {
		sent, died = sent.UTC(), died.UTC()
	}
	cells := map[string]string{
		"died": died.Format(time.RFC3339Nano), "sent": sent.Format(time.RFC3339Nano), "topic": l.Topic, "tag": l.Tag, "keys": l.Keys,
		"attempts": strconv.Itoa(int(l.Attempts)), "id": l.ID, "broker": l.Broker, "queue": strconv.Itoa(int(l.Queue)),
		"offset": strconv.FormatInt(l.Offset, 10), "properties": msgformat.CSVProperties(l.Properties, l.Flag),
	}
	cells["encoding"], cells["body"] = msgformat.CSVBody(l.Encoding, l.Body)
	row := make([]string, len(t.columns))
	for i, name := range t.columns {
		row[i] = cells[name]
	}
	return msgformat.CSVWriter{Out: out, LineEnd: t.lineEnd}.Write(row...)
}
