package light

import (
	"encoding/hex"
	"testing"
	"time"

	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/raftlog/commitlog"
)

// samples have one command of each kind, with its payload as docs/format/state.md specifies it. Logs hold these bytes,
// so they never change.
var samples = []struct {
	command []byte
	kind    uint8
	payload string
}{
	{AppendCommits(nil, Commit{"q", "g", Reset, 300, 1}), 37, "0171" + "0167" + "02" + "ac02" + "01"},
	{AppendTake(nil, &Take{Queue: "q", Group: "g", Ordered: true, Attempt: 7, Fence: 9, Lease: time.Second, From: 3, To: 6,
		Messages: []offset.Queue{1, 3, 5}, Dropped: []offset.Queue{2}}), 38,
		"0171" + "0167" + "01" + "07" + "09" + "e807" + "03" + "03" + "03010101" + "0102"},
	{AppendSettle(nil, "q", "g", []Delivery{{1, 8}}, true), 39, "0171" + "0167" + "0108"},
	{AppendRenewal(nil, &Renewal{"q", "g", 9, time.Second, true, []Delivery{{1, 8}}}), 40, "0171" + "0167" + "09" + "e807" + "01" + "0108"},
	{AppendDelete(nil, "q"), 41, "0171" + "000000"},
	{AppendExpire(nil, Queue{Name: "q", Next: 40, LastUse: 2}), 41, "0171" + "01" + "28" + "02"},
	{appendRemovals(nil, []removal{{"q", removeReferences, 33, 0}, {"q", removeRead, 34, 0}}), 41, "0171022100" + "0171032200"},
}

var sampleDispatch = Dispatch{Names: []string{"r", "q"}, Admitted: true, QueuesMax: 5, BatchNames: []string{"q", "s"}}

func TestCommandBytes(t *testing.T) {
	for _, s := range samples {
		if got := hex.EncodeToString(s.command[commitlog.SubRecordHeaderSize:]); got != s.payload || s.command[8] != s.kind {
			t.Errorf("kind %d with %s, want %d with %s", s.command[8], got, s.kind, s.payload)
		}
	}
	if got, want := hex.EncodeToString(sampleDispatch.Append(nil)), "01"+"05"+"0201710172"+"010173"; got != want {
		t.Errorf("dispatch %s, want %s", got, want)
	}
}

// sampleTable has a record of each part.
func sampleTable(t testing.TB) *fixture {
	f := newFixture(t)
	f.send("gone", 1)
	f.send("q", runLength+2)
	f.expect(codeOK, AppendDelete(nil, "gone"))
	f.expect(codeOK, AppendTake(nil, &Take{Queue: "q", Group: "g", Attempt: 7, Fence: 8, Lease: 4 * time.Millisecond, To: 3, Messages: []offset.Queue{1, 2}}))
	f.expect(codeOK, appendRemovals(nil, []removal{{queue: "q", what: removeReferences, offset: 1}}))
	return f
}

func TestRecordBytes(t *testing.T) {
	repeat := func(s string, n int) (all string) {
		for range n {
			all += s
		}
		return all
	}
	want := map[string]string{
		"00":                              "01",
		"01" + "00000000":                 "00" + "0171" + repeat("00", 30),
		"02" + "00000000":                 "00" + "0a" + "010001210100" + "00420002" + repeat("00", 30),
		"03" + "000000010000000000000000": "0c" + "000000010000000000000000" + "3e" + "0004" + repeat("0002", 30),
		"04" + "0000000167":               "05" + "0000000167" + "0d" + "03" + "020807010005" + "010807010005",
	}
	records := sampleTable(t).records()
	for key, value := range records {
		if got := hex.EncodeToString(value); got != want[hex.EncodeToString([]byte(key))] || len(records) != len(want) {
			t.Errorf("record %x of %d is %s", key, len(records), got)
		}
	}
}

// FuzzLightCommands: no payload makes Apply panic, or leaves records that cannot be restored and queried. Kind 0 stands
// for a dispatch.
func FuzzLightCommands(f *testing.F) {
	for _, s := range samples {
		f.Add(s.kind, s.command[commitlog.SubRecordHeaderSize:])
	}
	f.Add(uint8(0), sampleDispatch.Append(nil))
	f.Fuzz(func(t *testing.T, kind uint8, payload []byte) {
		table := sampleTable(t)
		for _, table.now = range []int64{2, 9} { // before and after the end of the leases
			if kind != 0 {
				table.Apply(table.entry(), kind, payload)
			} else if code, _ := table.Admit(1, payload); code == codeOK {
				table.List(table.entry(), 1, Reference{})
			}
		}
		table.restart()
		for p := range table.Progress(Filter{}, "g", false) {
			references, _ := table.References(nil, p.Queue.Name, 0, 100)
			if q, c := p.Queue, p.Consumer; len(references) != int(q.Next-q.First) || c.Offset() < q.First || c.Next > q.Next {
				t.Errorf("%+v with %d references", p, len(references))
			}
		}
	})
}

// FuzzLightRecords: a record is refused without a panic, or is one that the table can hold.
func FuzzLightRecords(f *testing.F) {
	for key, value := range sampleTable(f).records() {
		f.Add([]byte(key), value)
	}
	f.Fuzz(func(t *testing.T, key, value []byte) {
		table := newFixture(t)
		if len(key) == 5 && key[0] <= partHeaders && key[1]|key[2] != 0 {
			t.Skip("a high block number only takes memory")
		}
		if table.Restore(key, value) {
			table.Restored(0)
			for got := range table.records() {
				if got != string(key) {
					t.Errorf("record %x became %x", key, got)
				}
			}
		}
	})
}
