package command

import (
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

func fitted(rows [][]string, width int, optional ...string) string {
	var b strings.Builder
	fitTable(rows, optional, width).print(&b)
	return b.String()
}

func TestATableGivesWayStepByStep(t *testing.T) {
	rows := [][]string{
		{"NODE", "ZONE", "LAG", "RETRIES", "ADMIN", "NOTE"},
		{"北京一", "-", "0", "0", "10.0.0.1:8082", "-"},
		{"n1", "-", "0", "0", "10.0.0.2:8082", "refuses sends to orders,invoices,clicks"},
	}
	for width, want := range map[int]string{
		82: `
NODE    ZONE  LAG  RETRIES  ADMIN          NOTE
北京一  -     0    0        10.0.0.1:8082  -
n1      -     0    0        10.0.0.2:8082  refuses sends to orders,invoices,clicks
`, 81: `
NODE    LAG  ADMIN          NOTE
北京一  0    10.0.0.1:8082  -
n1      0    10.0.0.2:8082  refuses sends to orders,invoices,clicks
`, 58: `
NODE    LAG  ADMIN          NOTE
北京一  0    10.0.0.1:8082  -
n1      0    10.0.0.2:8082  refuses sends to orders,
                            invoices,clicks
`, 57: `
NODE    LAG  NOTE
北京一  0    -
n1      0    refuses sends to orders,invoices,clicks
(-o wide shows all columns)
`, 42: `
NODE    LAG
北京一  0
n1      0
    NOTE: refuses sends to orders,invoices,clicks
(-o wide shows all columns)
`} {
		if got := "\n" + fitted(rows, width, "ADMIN", "RETRIES"); got != want {
			t.Errorf("width %d: got%swant%s", width, got, want)
		}
	}
}

func TestATableWithoutAHeadingKeepsCommandsOnOneLine(t *testing.T) {
	const advice = "start it with: raftmq broker -c cluster.hcl --node n2"
	got := fitted([][]string{{"WRONG", "n2", "it is \x1b[1mdown"}, {"", "", advice}}, 50)
	if want := "WRONG  n2\n    it is \\x1b[1mdown\n    " + advice + "\n"; got != want {
		t.Errorf("got\n%swant\n%s", got, want)
	}
}

func TestAFittedTableKeepsEveryWordWithinTheWidth(t *testing.T) {
	words := func(text string) []string {
		all := strings.FieldsFunc(text, func(r rune) bool { return strings.ContainsRune("ABCDE:, \n", r) })
		slices.Sort(all)
		return all
	}
	cell := rapid.StringMatching(` ?([a-z订单]{1,14}[ ,]){0,8}`)
	rapid.Check(t, func(t *rapid.T) {
		body := rapid.SliceOfN(rapid.SliceOfN(cell, 0, 5), 0, 4).Draw(t, "rows")
		width := rapid.IntRange(1, 200).Draw(t, "width")
		got := fitted(append([][]string{{"A", "B", "C", "D", "E"}}, body...), width)
		if !slices.Equal(words(got), words(strings.Join(slices.Concat(body...), " "))) {
			t.Fatalf("the words differ:\n%s", got)
		}
		for line := range strings.SplitSeq(got, "\n") {
			if isBelow := strings.Contains(line, ":"); !isBelow && textWidth(line) > max(width, wrappedWidthMin) {
				t.Fatalf("too wide: %q", line)
			}
		}
	})
}
