package msgformat

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/base64"
	"encoding/csv"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/raftmq/raftmq/internal/usertext"
	"github.com/raftmq/raftmq/remoting/message"
)

// ByteOrderMark tells spreadsheets that a file is UTF-8.
const ByteOrderMark = "\ufeff"

// CSVWriter writes rows as RFC 4180 has them. Line ends within a cell stay as they are.
type CSVWriter struct {
	Out     io.Writer
	LineEnd string // after each row
}

// Write writes one row. Cells that a spreadsheet would evaluate get an apostrophe, which CSV removes again.
// Cells with a semicolon or a tab are quoted too, because spreadsheets may split at those.
func (w CSVWriter) Write(cells ...string) error {
	var row []byte
	for i, cell := range cells {
		if i > 0 {
			row = append(row, ',')
		}
		if cell = EscapeFormula(cell); strings.ContainsAny(cell, ",;\t\"\r\n") || strings.TrimSpace(cell) != cell {
			cell = `"` + strings.ReplaceAll(cell, `"`, `""`) + `"`
		}
		row = append(row, cell...)
	}
	_, err := w.Out.Write(append(row, w.LineEnd...))
	return err
}

// CSVBody returns the cells encoding and body. A text that would get an apostrophe without being a formula, such as one
// that begins with a line end, is written in base64, so that any CSV reader gets it unchanged.
func CSVBody(encoding, body string) (_, _ string) {
	if encoding == Text && EscapeFormula(body) != body && !isFormula(body) {
		return Base64, base64.StdEncoding.EncodeToString([]byte(body))
	}
	return encoding, body
}

// CSVProperties returns the cell properties for the result of Properties. A flag other than 0 is an entry of it,
// because the released header of dlq export has no column for the flag.
func CSVProperties(properties map[string]string, flag int32) string {
	all := map[string]string{}
	maps.Copy(all, properties)
	delete(all, flagProperty)
	if flag != 0 {
		all[flagProperty] = strconv.Itoa(int(flag))
	}
	cell, _ := json.Marshal(all) // a map of strings always encodes
	return string(cell)
}

// EscapeFormula prefixes an apostrophe to a cell that a spreadsheet might evaluate, and to one that looks as if it had
// got one for that reason.
func EscapeFormula(cell string) string {
	if needsEscape(cell) {
		return "'" + cell
	}
	return cell
}

func unescapeFormula(cell string) string {
	if rest, ok := strings.CutPrefix(cell, "'"); ok && needsEscape(rest) {
		return rest
	}
	return cell
}

func needsEscape(cell string) bool {
	cell = strings.TrimLeft(cell, "'")
	return isFormula(cell) || strings.IndexAny(cell, "\t\r\n") == 0
}

func isFormula(cell string) bool {
	first, _ := utf8.DecodeRuneInString(strings.TrimLeft(cell, " \t\r\n"))
	return strings.ContainsRune("=+-@＝＋－＠", first)
}

// CSV reads rows under a header that names the columns as the JSON fields are named. Commas, semicolons or tabs
// separate the cells, whichever the header has. Blanks after a separator belong to the cell, unless the header has them
// too. A column properties.NAME holds one property. Other columns are ignored, and so are rows without any text.
func CSV(in io.Reader) Reader {
	return func(yield func(Draft, error) bool) {
		limited := &limitedReader{in: usertext.NewReader(in, "")}
		rows, header, err := openCSV(limited)
		ignored := slices.DeleteFunc(slices.Clone(header), func(name string) bool { return name == "" || isKnownColumn(name) })
		for err == nil {
			limited.start = limited.read
			var row []string
			if row, err = rows.Read(); err != nil || strings.TrimSpace(strings.Join(row, "")) == "" {
				continue
			}
			var draft Draft
			draft, err = parseRow(header, row)
			draft.Ignored, ignored = append(ignored, draft.Ignored...), nil
			if err == nil && !yield(draft, nil) {
				return
			}
		}
		if err != io.EOF {
			yield(Draft{}, err)
		}
	}
}

// openCSV reads the header, after the line sep=; with which some spreadsheets begin.
func openCSV(in io.Reader) (rows *csv.Reader, header []string, err error) {
	keeper := &lineEndKeeper{in: bufio.NewReaderSize(in, readBytes)}
	text := bufio.NewReaderSize(keeper, readBytes)
	var line []byte
	for len(bytes.Trim(line, ",; \t\r\n")) == 0 || bytes.HasPrefix(line, []byte("sep=")) {
		if line, err = text.ReadSlice('\n'); errors.Is(err, bufio.ErrBufferFull) {
			return nil, nil, errors.New("the first line is too long for a header")
		} else if err != nil && len(line) == 0 {
			return nil, nil, err
		}
	}

	rows = csv.NewReader(io.MultiReader(bytes.NewReader(bytes.Clone(line)), text))
	rows.FieldsPerRecord = -1
	if at := bytes.IndexAny(line, ",;\t"); at >= 0 {
		rows.Comma = rune(line[at])
		rows.TrimLeadingSpace = rows.Comma != '\t' && bytes.HasPrefix(line[at+1:], []byte(" "))
	}
	keeper.separator = byte(rows.Comma)

	if header, err = rows.Read(); err != nil {
		return nil, nil, err
	}
	seen := map[string]bool{}
	for i, name := range header {
		if isKnownColumn(columnName(name)) && !utf8.ValidString(name) {
			return nil, nil, fmt.Errorf("the header %w", errNotUTF8)
		}
		if header[i] = columnName(name); header[i] != "" && seen[header[i]] {
			return nil, nil, fmt.Errorf("the header has the column %.64q twice", name)
		}
		seen[header[i]] = true
	}
	if !slices.Contains(header, "body") {
		return nil, nil, errNoHeader(line)
	}
	return rows, header, checkNearMisses(header)
}

func errNoHeader(line []byte) error {
	if usertext.UTF16Order(line) != nil {
		return errors.New("the input looks like UTF-16 without a byte order mark; if it is, add --encoding utf-16le or utf-16be")
	}
	return fmt.Errorf("the first line, %.100q, is not a header with the column body", bytes.TrimSpace(line))
}

// propertyColumn precedes the name of a property in the header.
const propertyColumn = "properties."

var columns = []string{"body", "encoding", "tag", "keys", "properties", "flag", "broker", "queue"}

// columnName returns a cell of the header in lower case, except for the name of a property.
func columnName(cell string) string {
	cell = strings.TrimSpace(cell)
	if n := len(propertyColumn); len(cell) > n && strings.EqualFold(cell[:n], propertyColumn) {
		return propertyColumn + cell[n:]
	}
	return strings.ToLower(cell)
}

func isKnownColumn(name string) bool {
	isProperty := strings.HasPrefix(name, propertyColumn) && name != propertyColumn
	return isProperty || slices.Contains(columns, name) || slices.Contains(describing, name)
}

// checkNearMisses refuses a column that would be ignored, although it was surely meant for one that the header lacks.
func checkNearMisses(header []string) error {
	for _, name := range header {
		meant := map[string]string{"tags": "tag", "key": "keys", "property": "properties", "flags": "flag"}[name]
		if meant != "" && !slices.Contains(header, meant) {
			return fmt.Errorf("the header has the column %s; name it %s, or %s%[1]s for a property", name, meant, propertyColumn)
		}
	}
	return nil
}

func parseRow(header, row []string) (Draft, error) {
	if len(row) < len(header) && header[len(row)] != "" {
		return Draft{}, fmt.Errorf("it has %d cells, and none for the column %.64s", len(row), header[len(row)])
	}
	w := written{Draft: Draft{Queue: -1}}
	for i, cell := range row {
		var name string
		if i < len(header) {
			name = header[i]
		}
		if name == "" && cell != "" {
			return Draft{}, fmt.Errorf("cell %d has no name in the header; put a cell that contains the separator in double quotes", i+1)
		}
		if err := w.setCell(name, unescapeFormula(cell)); err != nil {
			return Draft{}, fmt.Errorf("the column %.64s %w", name, err)
		}
	}
	if err := cmp.Or(w.checkUTF8(), w.takeFlag()); err != nil {
		return Draft{}, err
	}
	return w.draft()
}

var errNotUTF8 = errors.New(`is not UTF-8; name the encoding, as in --encoding gbk, or save the file as UTF-8; write a binary body in base64`)

// checkUTF8 refuses a row in the code page of a spreadsheet. In an export, the tag and the keys may be any bytes, which
// its properties then repeat exactly.
func (w *written) checkUTF8() error {
	cells := []message.KeyValue{{Name: "body", Value: w.body}}
	if w.Properties[exactProperties] == "" {
		cells = append(cells, message.KeyValue{Name: "tag", Value: *cmp.Or(w.tag, new(""))}, message.KeyValue{Name: "keys", Value: *cmp.Or(w.keys, new(""))})
	}
	for _, cell := range append(cells, w.singles...) {
		if !utf8.ValidString(cell.Value) {
			return fmt.Errorf("the column %.64s %w", cell.Name, errNotUTF8)
		}
	}
	return nil
}

// takeFlag is the inverse of CSVProperties.
func (w *written) takeFlag() error {
	text, found := w.Properties[flagProperty]
	if !found {
		return nil
	}
	delete(w.Properties, flagProperty)
	flag, err := strconv.ParseInt(text, 10, 32)
	if err != nil {
		return fmt.Errorf("the field properties.%s is not a whole number of 32 bits", flagProperty)
	}
	w.Flag = cmp.Or(w.Flag, int32(flag))
	return nil
}

// setCell is setJSON for CSV.
func (w *written) setCell(name, cell string) error {
	switch {
	case name == "tag":
		w.tag = &cell
	case name == "keys":
		w.keys = &cell
	case name == "body":
		w.body = cell
	case name == "encoding":
		w.encoding = strings.TrimSpace(cell)
	case name == "broker":
		w.Broker = strings.TrimSpace(cell)
	case cell == "", !isKnownColumn(name):
	case slices.Contains(describing, name):
		w.described = append(w.described, name)
	case strings.HasPrefix(name, propertyColumn):
		w.singles = append(w.singles, message.KeyValue{Name: name[len(propertyColumn):], Value: cell})
	case json.Valid([]byte(cell)):
		return w.setJSON(name, []byte(strings.TrimSpace(cell)))
	default:
		return errors.New("has the invalid value " + strconv.Quote(cell[:min(len(cell), 64)]))
	}
	return nil
}

// cellsMax bounds a row, because encoding/csv takes dozens of bytes for each cell. No header has as many.
const cellsMax = 100_000

// lineEndKeeper prepares text for encoding/csv, which reads CR LF as LF even within quotes: it doubles that CR. Outside
// quotes, a CR ends a row. It fails at a row of more than cellsMax cells.
type lineEndKeeper struct {
	in      *bufio.Reader
	quoted  bool
	afterCR bool
	out     bytes.Buffer

	separator byte
	cells     int // the cells of the present row
}

func (k *lineEndKeeper) Read(p []byte) (int, error) {
	for k.out.Len() == 0 || (k.out.Len() < len(p) && k.in.Buffered() > 0) {
		c, err := k.in.ReadByte()
		if err != nil {
			return 0, err
		}
		switch k.quoted = k.quoted != (c == '"'); {
		case c == '\n' && k.afterCR && k.quoted:
			k.out.WriteString("\r\n")
		case c == '\n' && k.afterCR:
		case c == '\r' && !k.quoted:
			k.out.WriteByte('\n')
		default:
			k.out.WriteByte(c)
		}
		k.afterCR = c == '\r'
		switch {
		case k.quoted:
		case c == '\r' || c == '\n':
			k.cells = 0
		case c == k.separator:
			if k.cells++; k.cells > cellsMax {
				return 0, fmt.Errorf("it has more than %d cells", cellsMax)
			}
		}
	}
	return k.out.Read(p)
}
