package topicattr

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// checkPageTable compares rows with the table of a page that has the same heading. UPDATE=1 rewrites it.
func checkPageTable(t *testing.T, page string, rows [][]string) {
	line := func(cells []string) string { return "| " + strings.Join(cells, " | ") + " |\n" }
	want := line(rows[0]) + strings.Repeat("|---", len(rows[0])) + "|\n"
	for _, row := range rows[1:] {
		want += line(row)
	}
	table := regexp.MustCompile(regexp.QuoteMeta(line(rows[0])) + `(\|.*\n)*`)
	text, err := os.ReadFile(page)
	if err == nil && os.Getenv("UPDATE") != "" {
		text = table.ReplaceAllLiteral(text, []byte(want))
		err = os.WriteFile(page, text, 0o644)
	}
	if err != nil || string(table.Find(text)) != want {
		t.Errorf("%s is out of date (%v); UPDATE=1 writes:\n%s", page, err, want)
	}
}

func TestPageListsWhatEachKindPermits(t *testing.T) {
	word := map[bool]string{true: "yes", false: "no"}
	rows := [][]string{{"Kind", "Can also be", "An existing topic can become it", "Fixed layout", "`topic expand`", "`topic resize`"}}
	for _, r := range slices.Backward(Table) {
		var also []string
		for _, other := range slices.Backward(Table) {
			if r.Kind != Normal && other.Kind.Is(^(r.Kind | r.Excludes)) {
				also = append(also, other.Name)
			}
		}
		expand := word[r.Resize && !r.Keyed]
		if r.Kind == Managed {
			expand = "not needed"
		}
		rows = append(rows, []string{r.Name, strings.Join(also, "; "), word[!r.Permanent], word[r.Layout], expand, word[r.Resize]})
	}
	checkPageTable(t, "../../docs/limits.md", rows)
}

func TestPageListsTheGuarantees(t *testing.T) {
	const page = "../../docs/internals/testing.md"
	rows := [][]string{{"Guarantee", "Meaning"}}
	for _, g := range Guarantees {
		rows = append(rows, []string{g.Name, g.Promise})
	}
	checkPageTable(t, page, rows)

	rows = [][]string{{"Kind"}}
	for _, c := range Consumers {
		rows[0] = append(rows[0], string(c))
	}
	for _, r := range slices.Backward(Table) {
		row := []string{r.Name}
		for _, c := range Consumers {
			cell := "all"
			if r.Kind.Refusal(c) != "" {
				cell = "refused"
			} else if ResendRemedies[c] != "" {
				cell = "no resend"
			}
			row = append(row, cell)
		}
		if r.Kind != Managed {
			rows = append(rows, row)
		}
	}
	checkPageTable(t, page, rows)
}
