package tier

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"flag"
	"math"
	"os"
	"testing"

	"github.com/raftmq/raftmq/internal/objectstore"
	"github.com/raftmq/raftmq/internal/objectstore/memstore"
)

var update = flag.Bool("update", false, "rewrite the golden archive; only for a new format version")

// goldenArchive has two intervals as release 0.6 wrote them, with the messages in them.
type goldenArchive struct {
	Intervals []*Interval
	Objects   map[string][]byte
	Messages  []Message
}

const goldenPath = "testdata/archive-v1.json"

func readGolden(t testing.TB) (golden goldenArchive) {
	file, err := os.ReadFile(goldenPath)
	must(t, err)
	must(t, json.Unmarshal(file, &golden))
	return golden
}

// The bytes that a Writer makes may change with the compressor, so only reading is compared.
func TestGoldenArchiveStaysReadable(t *testing.T) {
	if *update {
		h := randomHistory(t, 1, 2, 30)
		golden := goldenArchive{h.intervals, map[string][]byte{}, h.messages}
		for o, err := range h.store.List(t.Context(), "") {
			must(t, err)
			golden.Objects[o.Name], err = h.store.Get(t.Context(), o.Name, 0, objectstore.ToEnd)
			must(t, err)
		}
		file, err := json.Marshal(golden)
		must(t, err)
		must(t, os.WriteFile(goldenPath, append(file, '\n'), 0o644))
	}
	golden, h := readGolden(t), newHistory()
	h.intervals, h.messages = golden.Intervals, golden.Messages
	for _, m := range h.messages {
		h.next[m.Queue], h.time = m.Ordinal+1, m.StoreTime
	}
	for name, object := range golden.Objects {
		must(t, h.store.Put(t.Context(), name, object))
	}
	h.check(t, h.view(t, 1<<20).Waiting(t.Context()), once)
}

func TestRootLargerThanTheFirstFetch(t *testing.T) {
	h := newHistory()
	var messages []Message
	for range 300 {
		messages = append(messages, h.message(firstQueue, []byte("x")))
	}
	l := defaultLimits
	l.runRows = 1
	h.write(t, l, messages)
	got, err := h.view(t, 0).Waiting(t.Context()).MessageAt(messages[299].Unit.Position)
	must(t, err)
	equal(t, "message", got, messages[299])
}

// FuzzIndex reads an index whose checksums are right but whose pages may say anything. The root names one page for all
// four tables.
func FuzzIndex(f *testing.F) {
	for kind, columns := range columnsOf {
		f.Add(appendPage(nil, &page{columns: columns, values: make([]int64, 2*columns), refs: []ref{{size: 1, rawSize: 2}}}), uint8(kind))
		f.Add(appendPage(nil, &page{level: 1, columns: columns, values: make([]int64, columns), refs: []ref{{object: inIndex, size: 9, rawSize: 9}}}), uint8(kind))
	}
	for _, object := range readGolden(f).Objects {
		f.Add(object, uint8(0))
	}
	queues := appendPage(nil, &page{columns: queueColumns, values: []int64{0, 0, 0, 0, 5, 0, 0, 9}})
	f.Fuzz(func(t *testing.T, b []byte, kind uint8) {
		if p, err := decodePage(b); err == nil {
			again, err := decodePage(appendPage(nil, p))
			must(t, err)
			equal(t, "page after a round trip", again, p)
		}
		if size, err := rootSize(b); err == nil && size <= int64(len(b)) {
			root := b[int64(len(b))-size:]
			_, _ = decodeRoot(root, sha256.Sum256(root))
		}
		if len(b) == 0 {
			return
		}
		root := &page{columns: rootColumns}
		for k := range columnsOf {
			r := ref{object: inIndex, size: uint32(len(b)), rawSize: uint32(len(b)), checksum: sha256.Sum256(b)}
			if k == int(queueTable) && kind > 0 { // so that the reads get to the other tables
				r = ref{inIndex, uint32(len(b)), uint32(len(queues)), uint32(len(queues)), sha256.Sum256(queues)}
			}
			root.values, root.refs = append(root.values, int64(k), 0), append(root.refs, r)
		}
		object := appendRoot(append(bytes.Clone(b), queues...), root)
		in := &Interval{End: 9, LastStoreTime: 9, IndexBytes: int64(len(object)), IndexRoot: sha256.Sum256(object[len(b)+len(queues):]), Classes: []Class{{}}}
		h := &history{store: &memstore.Store{}, intervals: []*Interval{in}}
		must(t, h.store.Put(t.Context(), testArchive.IndexName(in.Upload), object))
		v, k := h.view(t, 1<<20).Waiting(t.Context()), queueKeyOf([]int64{0, 0})
		_, _ = readAll(v, k, 0, 5)
		_, _, _ = v.OrdinalByTime(k, 1)
		_, _ = v.MessageAt(0)
		_, _ = v.FindByKeys(in, []uint32{0}, 0, math.MaxInt64, 5)
		v.ReadAhead(k, 0, nil)
	})
}
