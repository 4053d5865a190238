package deadletter

import (
	"encoding/csv"
	"io"
	"strconv"
	"strings"
	"time"
)

// StartCSV writes the header of an export, and returns the function that writes a row. The byte order mark tells
// spreadsheets that the text is UTF-8.
func StartCSV(w io.Writer) func(*Letter) error {
	io.WriteString(w, "\uFEFFoffset,id,topic,tag,keys,attempts,sent,died,encoding,body\n") // an error means that the client has gone
	out := csv.NewWriter(w)
	return func(l *Letter) error {
		row := []string{strconv.FormatInt(l.Offset, 10), l.ID, l.Topic, l.Tag, l.Keys, strconv.Itoa(int(l.Attempts)),
			l.Sent.UTC().Format(time.RFC3339Nano), l.Died.UTC().Format(time.RFC3339Nano), l.Encoding, l.Body}
		for i := range row {
			row[i] = EscapeFormula(row[i])
		}
		return out.WriteAll([][]string{row})
	}
}

// EscapeFormula prefixes an apostrophe to a cell that a spreadsheet would evaluate.
func EscapeFormula(cell string) string {
	if trimmed := strings.TrimLeft(cell, " \t\r\n"); trimmed != "" && strings.ContainsRune("=+-@", rune(trimmed[0])) {
		return "'" + cell
	}
	return cell
}
