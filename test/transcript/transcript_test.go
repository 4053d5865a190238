package transcript

import (
	"reflect"
	"slices"
	"strings"
	"testing"
)

var samplePage = strings.ReplaceAll(`# Title

<!-- file: shop.yaml -->
'''yaml
# no heading
'''

## Steps

1. Run:

   '''console
   $ first
   a

     b
   $ second   # exits with 3
   '''

<!-- run -->
'''sh
third
'''
`, "'", "`")

func TestBlocks(t *testing.T) {
	type summary struct {
		heading, file string
		commands      []Command
	}
	failing := Command{Line: "second   # exits with 3"}
	want := []summary{
		{"Title", "shop.yaml", []Command{{Line: "# no heading"}}},
		{"Steps", "", []Command{{"first", "a\n\n  b\n"}, failing}},
		{"Steps", "", []Command{{Line: "third"}}},
	}
	var got []summary
	for _, b := range Blocks(samplePage) {
		got = append(got, summary{b.Heading, b.File, b.Commands()})
	}
	if all := Blocks(samplePage); all[0].MustRun || !all[2].MustRun {
		t.Errorf("only the last block is marked to be run: %+v", all)
	}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	if got := failing.ExitCode(); got != 3 {
		t.Errorf("exit code %d, want 3", got)
	}
}

func TestWithOutputsChangesOnlyTheOutput(t *testing.T) {
	want := strings.NewReplacer("   a\n\n     b\n", "", "with 3\n", "with 3\n   c\n\n   d\n").Replace(samplePage)
	if got, err := withOutputs(samplePage, 1, []string{"", "c\n\nd\n"}); got != want || err != nil {
		t.Errorf("got %q, %v, want %q", got, err, want)
	}
	for index := range 4 {
		if _, err := withOutputs(samplePage, index, []string{""}); err == nil {
			t.Errorf("block %d was taken for a transcript of one command", index)
		}
	}
}

func TestShape(t *testing.T) {
	for _, c := range []struct {
		name, a, b string
		same       bool
	}{
		{"another leader", "n0  leader\nn1  follower\n", "n0 follower\nn1 leader\n", true},
		{"another id", "msgId=68E0FD5833CE03F1E3089A6C2A530000", "msgId=F4041C3048FC743D1CBD9A6C32B70000", true},
		{"other units", "500ms 980B", "1m5.2s 7.3KiB", true},
		{"another directory", "/tmp/a/raftmq-dev/n0", "/var/tmp/b/raftmq-dev/n0", true},
		{"another archive", "RaftNode00/xdlvjjbkltzzh3hs", "RaftNode00/a2lvjjbk4tzzhqhs", true},
		{"other progress", "waiting: a\ndone\n", "done\n", true},
		{"other moves", "n0 -> n3: copying; moves left: 1\ndone\n", "done\n", true},
		{"no leader", "n0 leader\nn1 follower\n", "n0 follower\nn1 follower\n", false},
		{"another message", "order 1016\n", "order 1017\n", false},
		{"a repeated message", "order 1016\n", "order 1016\norder 1016\n", false},
		{"another column", "NODE ROLE\n", "NODE ROLE TERM\n", false},
	} {
		if got := slices.Equal(shape(c.a), shape(c.b)); got != c.same {
			t.Errorf("%s: %q and %q: same is %t, want %t", c.name, shape(c.a), shape(c.b), got, c.same)
		}
	}
}

func TestALaterReleaseMayOnlyAddOutput(t *testing.T) {
	for _, tt := range []struct {
		name, released, printed string
		accepted                bool
	}{
		{"a last column", "TOPIC  LAG\norders  3\n", "TOPIC  LAG  HELD\norders  4  -\n", true},
		{"a line", "created\n", "note\ncreated\n", true},
		{"a last field", `{"a":1}` + "\n", `{"a":1,"b":2}` + "\n", true},
		{"lines that begin alike", "a\na b\n", "a c\na b\n", true},
		{"an inserted column", "TOPIC  LAG\n", "TOPIC  HELD  LAG\n", false},
		{"a longer word", "TOPIC  LAG\n", "TOPIC  LAGS\n", false},
		{"one of two equal lines", "sent 1\nsent 2\n", "sent 1\n", false},
	} {
		if err := (Command{Output: tt.released}).CompareWithRelease(tt.printed); (err == nil) != tt.accepted {
			t.Errorf("%s: %v", tt.name, err)
		}
	}
}
