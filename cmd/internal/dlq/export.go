package dlq

import (
	"encoding/csv"
	"encoding/json"
	"io"
	"strconv"
	"strings"
	"time"

	"github.com/raftmq/raftmq/internal/admin/deadletter"
)

// writer writes dead letters in one format.
type writer interface {
	write(l *deadletter.Letter) error
}

// jsonLines writes an object a line.
type jsonLines struct{ *json.Encoder }

func newJSONLines(out io.Writer) jsonLines {
	e := json.NewEncoder(out)
	e.SetEscapeHTML(false)
	return jsonLines{e}
}

func (w jsonLines) write(l *deadletter.Letter) error { return w.Encode(l) }

// byteOrderMark tells spreadsheets that a file is UTF-8.
const byteOrderMark = "\ufeff"

// table writes CSV as RFC 4180 has it.
type table struct{ *csv.Writer }

func newTable(out io.Writer, mark bool) (table, error) {
	if mark {
		if _, err := io.WriteString(out, byteOrderMark); err != nil {
			return table{}, err
		}
	}
	w := table{csv.NewWriter(out)}
	w.UseCRLF = true
	return w, w.Write([]string{"died", "sent", "topic", "tag", "keys", "attempts", "id", "broker", "queue", "offset", "properties", "encoding", "body"})
}

func (w table) write(l *deadletter.Letter) error {
	properties, err := json.Marshal(l.Properties)
	if err != nil {
		return err
	}
	row := []string{l.Died.Format(time.RFC3339Nano), l.Sent.Format(time.RFC3339Nano), l.Topic, l.Tag, l.Keys, strconv.Itoa(int(l.Attempts)), l.ID, l.Broker,
		strconv.Itoa(int(l.Queue)), strconv.FormatInt(l.Offset, 10), string(properties), l.Encoding, l.Body}
	for i := range row {
		row[i] = harmless(row[i])
	}
	if err := w.Write(row); err != nil {
		return err
	}
	w.Flush()
	return w.Error()
}

// harmless puts an apostrophe before what a spreadsheet would take for a formula.
func harmless(cell string) string {
	if cell != "" && strings.ContainsAny(cell[:1], "=+-@\t\r\n") || strings.HasPrefix(cell, "＝") || strings.HasPrefix(cell, "＋") ||
		strings.HasPrefix(cell, "－") || strings.HasPrefix(cell, "＠") {
		return "'" + cell
	}
	return cell
}
