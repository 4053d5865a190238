package formatpage

import (
	"os"
	"strings"
	"testing"
)

// Generate checks that the table with this header in a page has exactly these rows. With UPDATE=1 it writes them.
func Generate(t testing.TB, page string, header []string, rows [][]string) {
	t.Helper()
	text, err := os.ReadFile(page)
	if err != nil {
		t.Fatal(err)
	}
	line := func(cells []string) string { return "\n| " + strings.Join(cells, " | ") + " |" }
	before, rest, found := strings.Cut(string(text), line(header))
	if !found {
		t.Fatalf("%s has no table with the header%s", page, line(header))
	}
	got, after, _ := strings.Cut(rest, "\n\n")
	want := "\n" + strings.Repeat("|---", len(header)) + "|"
	for _, row := range rows {
		want += line(row)
	}
	switch {
	case got == want:
	case os.Getenv("UPDATE") == "":
		t.Errorf("%s has the rows%s\nwant%s\nUPDATE=1 writes them", page, got, want)
	default:
		if err := os.WriteFile(page, []byte(before+line(header)+want+"\n\n"+after), 0o644); err != nil {
			t.Fatal(err)
		}
	}
}

// Fits reports whether a fact matches a cell of a decision table, which is yes, no or any.
func Fits(cell string, fact bool) bool { return cell == "any" || (cell == "yes") == fact }
