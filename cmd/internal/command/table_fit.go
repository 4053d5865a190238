package command

import (
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"

	"github.com/rivo/uniseg"
)

// wrappedWidthMin is the narrowest column in which wrapped text is still easy to read.
const wrappedWidthMin = 30

// unbreakable matches a word, or an item of a list, with the commas and spaces that follow it.
var unbreakable = regexp.MustCompile(`[^ ,]*[ ,]*`)

// column is one column of a fitted table. Widths count the cells of the terminal, two for a Chinese character.
type column struct {
	title    string   // empty in a table without a heading
	cells    []string // one for each row, including the heading
	width    int
	widthMin int // the width to which its cells can be wrapped
}

func newColumn(rows [][]string, index int, headed bool) *column {
	c := &column{cells: make([]string, len(rows))}
	longestWord := 0
	for i, row := range rows {
		if index < len(row) {
			c.cells[i] = Plain(row[index])
		}
		c.width = max(c.width, textWidth(c.cells[i]))
		for _, word := range unbreakable.FindAllString(c.cells[i], -1) {
			longestWord = max(longestWord, textWidth(word))
		}
	}
	c.widthMin = c.width // tables without a heading hold commands to be copied, which a line break would cut short
	if headed {
		c.title, c.widthMin = c.cells[0], min(c.width, max(longestWord, wrappedWidthMin))
	}
	return c
}

// hasOnly reports whether the column has a title and rows, and no other values than the given ones.
func (c *column) hasOnly(values ...string) bool {
	isOther := func(cell string) bool { return !slices.Contains(values, cell) }
	return c.title != "" && len(c.cells) > 1 && !slices.ContainsFunc(c.cells[1:], isOther)
}

// fittedTable is the layout of a table on a terminal.
type fittedTable struct {
	rows    int
	columns []*column
	below   []*column // have no room beside the others, so each cell gets a line below its row
	omitted bool      // a column with values was left out
}

// fitTable takes these steps until the table is at most width wide. None of them cuts a value short.
//
//  1. Leave out the empty columns, and the optional ones that have only zeros.
//  2. Leave out optional columns, until wrapping would make the others fit.
//  3. Move the widest columns below their rows, likewise. The first column names the row, and stays.
//  4. Wrap the widest columns between words.
func fitTable(rows [][]string, optional []string, width int) *fittedTable {
	t := &fittedTable{rows: len(rows), columns: columnsOf(rows)}
	if len(t.columns) == 0 || t.width() <= width {
		return t
	}
	first := t.columns[0]
	t.remove(func(c *column) bool {
		onlyZeros := slices.Contains(optional, c.title) && c.hasOnly("", "-", "0")
		return c != first && (onlyZeros || c.hasOnly("", "-"))
	})
	for _, title := range optional {
		if t.widthMin() > width && t.remove(func(c *column) bool { return c != first && c.title == title }) {
			t.omitted = true
		}
	}
	shown := slices.Clone(t.columns)
	for t.widthMin() > width && len(t.columns) > 1 {
		widest := slices.MaxFunc(t.columns[1:], func(a, b *column) int { return a.width - b.width })
		t.remove(func(c *column) bool { return c == widest })
	}
	t.below = slices.DeleteFunc(shown, func(c *column) bool { return slices.Contains(t.columns, c) })
	for range t.width() - max(width, t.widthMin()) {
		slices.MaxFunc(t.columns, func(a, b *column) int { return (a.width - a.widthMin) - (b.width - b.widthMin) }).width--
	}
	return t
}

func columnsOf(rows [][]string) (columns []*column) {
	headed := len(rows) > 0 && !slices.ContainsFunc(rows[0], func(cell string) bool { return cell != strings.ToUpper(cell) })
	for _, row := range rows {
		for len(columns) < len(row) {
			columns = append(columns, newColumn(rows, len(columns), headed))
		}
	}
	return columns
}

// remove takes out the columns that match, and reports whether there were any.
func (t *fittedTable) remove(matches func(*column) bool) bool {
	before := len(t.columns)
	t.columns = slices.DeleteFunc(t.columns, matches)
	return len(t.columns) < before
}

func (t *fittedTable) width() int    { return t.total(func(c *column) int { return c.width }) }
func (t *fittedTable) widthMin() int { return t.total(func(c *column) int { return c.widthMin }) }

func (t *fittedTable) total(widthOf func(*column) int) int {
	sum := -columnGap
	for _, c := range t.columns {
		sum += columnGap + widthOf(c)
	}
	return sum
}

func (t *fittedTable) print(out io.Writer) {
	for row := range t.rows {
		for _, line := range t.lines(row) {
			fmt.Fprintln(out, line)
		}
	}
	if t.omitted {
		fmt.Fprintln(out, "(-o wide shows all columns)")
	}
}

// lines lays out one row. The terminal itself wraps a line below the row, so that it can be copied in one piece.
func (t *fittedTable) lines(row int) (lines []string) {
	start := 0
	for _, c := range t.columns {
		for i, part := range wrap(c.cells[row], c.width) {
			if i == len(lines) {
				lines = append(lines, "")
			}
			lines[i] += strings.Repeat(" ", max(0, start-textWidth(lines[i]))) + strings.TrimRight(part, " ")
		}
		start += c.width + columnGap
	}
	for _, c := range t.below {
		switch cell := c.cells[row]; {
		case cell == "", cell == "-":
		case c.title == "":
			lines = append(lines, "    "+cell)
		case row > 0:
			lines = append(lines, "    "+c.title+": "+cell)
		}
	}
	return lines
}

// wrap breaks text after spaces and commas into lines of at most width. It returns no line for a blank text.
func wrap(text string, width int) (lines []string) {
	for _, word := range unbreakable.FindAllString(text, -1) {
		if last := len(lines) - 1; last >= 0 && textWidth(lines[last]+word) <= width {
			lines[last] += word
		} else {
			lines = append(lines, word)
		}
	}
	return slices.DeleteFunc(lines, func(line string) bool { return strings.TrimSpace(line) == "" })
}

// textWidth does not count trailing spaces.
func textWidth(text string) int { return uniseg.StringWidth(strings.TrimRight(text, " ")) }
