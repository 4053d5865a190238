package command

import (
	"strings"
	"testing"
)

func TestTextOfOthersIsOnlyTextInATable(t *testing.T) {
	var b strings.Builder
	Table(&b, [][]string{{"CLIENT", "NOTE"}, {"a\x1b[31mred", "tab\tand\nline"}, {"日本 ä'", "\u202eback \x9b"}})
	want := "CLIENT        NOTE\n" + `a\x1b[31mred  tab\tand\nline` + "\n" + `日本 ä'         \u202eback \x9b` + "\n"
	if b.String() != want {
		t.Errorf("%q\nwant\n%q", b.String(), want)
	}
}
