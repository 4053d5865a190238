package command

import (
	"fmt"
	"io"
	"os"
	"strings"
	"text/tabwriter"

	"golang.org/x/term"
)

// columnGap is the number of spaces between two columns.
const columnGap = 2

// Table prints aligned columns. The first row is the heading if it is in capitals.
//
// A pipe, a file and -o wide get every column, and one line for each row. On a terminal, the table is fitted to its
// width. Optional names the columns that may be left out for that, the least important first.
func Table(out io.Writer, rows [][]string, optional ...string) {
	if width := TableWidth(out); width > 0 {
		fitTable(rows, optional, width).print(out)
		return
	}
	w := tabwriter.NewWriter(out, 0, 0, columnGap, ' ', 0)
	for _, r := range rows {
		shown := make([]string, len(r))
		for i := range r {
			shown[i] = Plain(r[i])
		}
		fmt.Fprintln(w, strings.Join(shown, "\t"))
	}
	w.Flush()
}

// TableWidth returns the width to which Table fits a table on out, an output of a command, or 0 if there is no limit.
func TableWidth(out io.Writer) int {
	s, ok := out.(*stream)
	if !ok || s.all.wide || !IsTerminal(s) {
		return 0
	}
	width, _, err := term.GetSize(int(s.to.(*os.File).Fd()))
	if err != nil {
		return 0
	}
	return width
}
