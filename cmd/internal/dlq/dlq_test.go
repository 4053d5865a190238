package dlq

import (
	"bytes"
	"encoding/csv"
	"encoding/json"
	"errors"
	"strings"
	"testing"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/internal/admin/deadletter"
	view "github.com/raftmq/raftmq/internal/deadletter"
	"github.com/raftmq/raftmq/internal/msgformat"
	"github.com/raftmq/raftmq/remoting/message"
)

func dead(body, properties string) deadletter.Letter {
	m := &message.Message{Body: []byte(body), Properties: strings.NewReplacer("=", "\x01", ";", "\x02").Replace(properties), ReconsumeTimes: 17,
		BornTimestamp: 1_700_000_000_000, StoreTimestamp: 1_700_000_100_000, QueueOffset: 4}
	return deadletter.View(client.Queue{Topic: "%DLQ%G", Broker: "b", ID: 0}, m)
}

func TestALetterOnATerminal(t *testing.T) {
	for _, tt := range []struct{ body, excerpt, encoding string }{
		{"hello", "hello", "text"},
		{"two\nlines", `two\nlines`, "text"},
		{"\x1b]0;title\x07", `\x1b]0;title\a`, "base64"},
		{"\xff\x00", "(2 bytes) /wA=", "base64"},
		{strings.Repeat("ä", 70), strings.Repeat("ä", 60) + "…", "text"},
		{"日本", "日本", "text"},
	} {
		if l := dead(tt.body, ""); excerpt(&l, 60) != tt.excerpt || l.Encoding != tt.encoding {
			t.Errorf("%q is shown as %s (%s)", tt.body, excerpt(&l, 60), l.Encoding)
		}
	}
}

func TestTablesHoldNoFormula(t *testing.T) {
	var b bytes.Buffer
	if err := view.CommandTable.WriteHeader(&b, true); err != nil {
		t.Fatal(err)
	}
	bodies := []string{"=1+1", "+1", "-1", "@SUM(A1)", "\t=1", "＝1", "a,\"b\"\nc", "plain"}
	for _, body := range bodies {
		l := dead(body, "KEYS=-k;RETRY_TOPIC=orders;")
		if err := view.CommandTable.WriteRow(&b, &l); err != nil {
			t.Fatal(err)
		}
	}
	text, marked := strings.CutPrefix(b.String(), "\xef\xbb\xbf")
	rows, err := csv.NewReader(strings.NewReader(text)).ReadAll()
	if err != nil || !marked || len(rows) != len(bodies)+1 {
		t.Fatalf("%v in %q", err, b.String())
	}
	for i, row := range rows[1:] {
		for _, cell := range row {
			if (cell != "" && strings.ContainsAny(cell[:1], "=+-@\t\r")) || strings.HasPrefix(cell, "＝") {
				t.Errorf("%q begins a formula", cell)
			}
		}
		if strings.TrimPrefix(row[len(row)-1], "'") != bodies[i] {
			t.Errorf("%q became %q", bodies[i], row[len(row)-1])
		}
	}
}

func TestLinesAreJSON(t *testing.T) {
	var b bytes.Buffer
	l := dead("<a&b>\n", "KEYS=k;user=ä;")
	if err := msgformat.NewEncoder(&b).Encode(&l); err != nil {
		t.Fatal(err)
	}
	var got deadletter.Letter
	if err := json.Unmarshal(b.Bytes(), &got); err != nil || strings.Count(b.String(), "\n") != 1 || got.Body != "<a&b>\n" ||
		got.Properties["user"] != "ä" || got.Attempts != 17 {
		t.Errorf("%v: %s", err, b.String())
	}
}

// What is sent again by --again is not left out by the next run, and a dry run sends nothing.
func TestHowToGoOnAfterAnError(t *testing.T) {
	for want, s := range map[string]*deadletter.Resender{"2 were sent; run the command again": {},
		"2 were sent, and would be sent twice": {Again: true}, "": {Dry: true}} {
		got := strings.TrimPrefix(unfinished(s, 2, errors.New("no leader")).Error(), "no leader")
		if !strings.Contains(got, want) || (want == "" && got != "") {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
