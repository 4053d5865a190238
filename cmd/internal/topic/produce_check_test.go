package topic

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/raftmq/raftmq/internal/msgformat"
	"github.com/raftmq/raftmq/internal/usertext"
)

func TestARegularFileIsCheckedAsAWhole(t *testing.T) {
	t.Parallel()
	const skipped, gbk = "a line that the shell has read\n", "body,tag\n1,\xcd\xa8\xd6\xaa\n2,\xd2\xd1\xb8\xb6\n"
	for _, c := range []struct {
		input     string
		encoding  usertext.Encoding
		text      string
		err, said string
	}{
		{"csv", "", gbk, "message 2 of the input: the column tag is not UTF-8", "looks like Chinese in GBK"},
		{"csv", "gbk", gbk, "", ""},
		{"csv", "", "body,tag\n1,a\n2\n", "nothing was sent", ""},
		{"csv", "", "body,properties.p\n1,a\n2,\x01\n", "separator", ""},
		{"csv", "", "body,keys\n1,a\n2," + strings.Repeat("k", 40_000), "properties of", ""},
		{"csv", "", "body,tag,size\n1,a,\n2,b ,XL\n3,c ,S\n", "", "not sent: size;"},
		{"csv", "", "body,tag\n", "", "has no message"},
		{"csv", "", "body,queue\n1,2\n", "", "without --keep-queue"},
		{"json", "", `{"body":"1"} {"body":`, "message 2", ""},
		{"json", "", `{"body":"1","topic":"t"} {"body":"2","topic":"t"}`, "", "fields are not sent: topic"},
		{"raw", "utf-8", "a\n\xff\n", "line 2 cannot be read", ""},
		{"raw", "", "a\n\xff\n\xfe\n", "", "first in message 2 of the input: the line is not UTF-8"},
	} {
		name := filepath.Join(t.TempDir(), "input")
		if err := os.WriteFile(name, []byte(skipped+c.text), 0o600); err != nil {
			t.Fatal(err)
		}
		file, err := os.Open(name)
		if err != nil {
			t.Fatal(err)
		}
		defer file.Close()
		if _, err := file.Seek(int64(len(skipped)), io.SeekStart); err != nil {
			t.Fatal(err)
		}
		var said strings.Builder
		cmd, o := new(cobra.Command), topicProduceCommand{input: c.input, encoding: c.encoding, warned: map[string]bool{}}
		cmd.SetIn(file)
		cmd.SetErr(&said)
		err = o.checkFile(t.Context(), cmd, nil)
		if (err == nil) != (c.err == "") || !strings.Contains(fmt.Sprint(err), c.err) {
			t.Errorf("%.60q: got %v, want %q", c.text, err, c.err)
		}
		if (c.said == "" && said.Len() > 0) || (c.said != "" && strings.Count(said.String(), c.said) != 1) {
			t.Errorf("%.60q: said %q, want %q once", c.text, &said, c.said)
		}
		if rest, _ := io.ReadAll(file); err == nil && string(rest) != c.text {
			t.Errorf("%.60q: %q is left to send", c.text, rest)
		}
	}
}

func TestABrokenMessageInAPipeGetsNoWarning(t *testing.T) {
	t.Parallel()
	for input, text := range map[string]string{"json": `{"body":`, "csv": "tag\na\n", "raw": "\xff\n"} {
		var said strings.Builder
		cmd, o := new(cobra.Command), topicProduceCommand{input: input, encoding: usertext.UTF8, warned: map[string]bool{}}
		cmd.SetErr(&said)
		var r record
		for r.Draft, r.err = range o.readerOf(strings.NewReader(text)) {
			o.warn(cmd, r)
		}
		if r.err == nil || said.Len() > 0 {
			t.Errorf("%s: got the error %v and the warning %q", input, r.err, &said)
		}
	}
}

func TestADelayInTheInputIsNamedOrTurnedOff(t *testing.T) {
	t.Parallel()
	for _, name := range msgformat.DelayProperties {
		for flag, want := range map[string]int{"": 1, "0s": 0} {
			var said strings.Builder
			cmd := new(cobra.Command)
			cmd.SetErr(&said)
			o := topicProduceCommand{input: "csv", delayTime: flag, warned: map[string]bool{}}
			if err := o.addDelay(); err != nil {
				t.Fatal(err)
			}

			var r record
			for r.Draft, r.err = range o.readerOf(strings.NewReader("body,properties." + name + "\na,3\nb,3\n")) {
				o.warn(cmd, r)
			}

			if sent := o.message("copy", r).Properties; len(sent) != want || strings.Count(said.String(), "--delay 0s") != want {
				t.Errorf("%s with --delay %q: sent %v, and said %q", name, flag, sent, &said)
			}
		}
	}
}
