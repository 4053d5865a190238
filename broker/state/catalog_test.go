package state

import (
	"encoding/hex"
	"fmt"
	"reflect"
	"slices"
	"testing"

	"github.com/raftmq/raftmq/raftlog/commitlog"
)

func catalogRecord(name, value string) *CatalogRecord {
	return &CatalogRecord{CatalogKey: CatalogKey{Kind: "a kind of a later release", Name: name}, Value: value}
}

// putCatalog applies records as the next revision of the catalog of an epoch.
func (m *member) putCatalog(epoch string, records ...*CatalogRecord) {
	m.t.Helper()
	m.must(AppendPutCatalog(nil, CatalogPosition{Epoch: epoch, Lineage: "l", Version: m.state.Catalog().Position().Version}, records))
}

// latestChanges describes the last change of each record after a revision.
func latestChanges(c CatalogTable, after uint64) map[string]string {
	_, changes := c.Changes(after)
	latest := map[string]string{}
	for _, rec := range changes {
		latest[rec.Name] = fmt.Sprintf("%q at %d since %d", rec.Value, rec.Revision, rec.Created)
	}
	return latest
}

func TestCatalogCommandsKeepTheirBytes(t *testing.T) {
	records := []*CatalogRecord{{CatalogKey{"k", "s", "n"}, "v", 4, 5}}
	p := CatalogPosition{"e", "l", 1, 2, 3}
	const want = "000165" + "00016c" + "0000000000000001" + "0000000000000002" + "0000000000000003" + "00000001" +
		"00016b" + "000173" + "00016e" + "0000000000000004" + "0000000000000005" + "0000000176"
	for kind, command := range map[uint8][]byte{28: AppendPutCatalog(nil, p, records), 29: AppendSyncCatalog(nil, p, records, 0),
		62: AppendSeedCatalog(nil, p, records)} {
		sub, err := commitlog.DecodeSubRecord(command, true)
		if err != nil || sub.Kind != kind || hex.EncodeToString(sub.Payload) != want {
			t.Fatalf("kind %d: %x, %v", sub.Kind, sub.Payload, err)
		}
		if gotPosition, got, ok := decodeCatalogCommand(sub.Payload); !ok || gotPosition != p || !reflect.DeepEqual(got, records) {
			t.Errorf("kind %d decodes to %+v, %+v", kind, gotPosition, got)
		}
		for n := range sub.Payload {
			if _, _, ok := decodeCatalogCommand(sub.Payload[:n]); ok {
				t.Errorf("kind %d decodes from %d bytes", kind, n)
			}
		}
	}
}

func TestCatalogRevisionsSurviveCheckpointsAndSnapshots(t *testing.T) {
	m := newMember(t)
	m.putCatalog("old", catalogRecord("forgotten", "1"))
	m.checkpoint()
	m.putCatalog("e", catalogRecord("updated", "1"), catalogRecord("recreated", "1"), catalogRecord("deleted", "1"), catalogRecord("same", "1"))
	m.putCatalog("e", catalogRecord("updated", "2"), catalogRecord("recreated", ""))
	m.putCatalog("e", catalogRecord("recreated", "3"), catalogRecord("deleted", ""))
	wantCodes(t, m.append(AppendPutCatalog(nil, CatalogPosition{Epoch: "e", Version: 3}, []*CatalogRecord{catalogRecord("late", "1")})), Stale)
	m.must(AppendSyncCatalog(nil, CatalogPosition{Epoch: "e", Revision: 1}, []*CatalogRecord{catalogRecord("same", "1")}, 0))
	m.must(AppendBoundary(nil))
	digest := m.digest()
	check := func(when string, s *State) {
		t.Helper()
		want := map[string]string{"updated": `"2" at 2 since 1`, "recreated": `"3" at 3 since 3`, "deleted": `"" at 3 since 0`}
		if got := latestChanges(s.Catalog(), 1); !reflect.DeepEqual(got, want) {
			t.Errorf("%s: changes %v, want %v", when, got, want)
		}
		if _, got := s.Digest(); got != digest || len(s.Catalog().Records("")) != 3 || len(s.CatalogCopy().Records("")) != 1 {
			t.Errorf("%s: another digest, or %d records", when, len(s.Catalog().Records("")))
		}
	}
	check("at first", m.state)
	m.checkpoint()
	m.restart()
	m.catchUp()
	check("after a restart", m.state)
	index, image, _, err := m.host.NewestImage()
	if err != nil {
		t.Fatal(err)
	}
	other := newMember(t)
	if err := other.state.Install(index, image); err != nil {
		t.Fatal(err)
	}
	check("from a snapshot", other.state)
}

func TestCatalogDropsTombstonesAtTheirLimit(t *testing.T) {
	m := newMember(t)
	m.putCatalog("e", catalogRecord("kept", "1"), catalogRecord("last", "1"))
	var tombstones []*CatalogRecord
	for i := range tombstonesMax {
		tombstones = append(tombstones, catalogRecord(fmt.Sprint(i), ""))
	}
	for batch := range slices.Chunk(tombstones, tombstonesMax/4) {
		m.putCatalog("e", batch...)
	}
	if p, changes := m.state.Catalog().Changes(1); p.Horizon != 0 || len(changes) != tombstonesMax {
		t.Fatalf("at the limit: %+v, %d changes", p, len(changes))
	}
	m.putCatalog("e", catalogRecord("last", ""))
	if p, changes := m.state.Catalog().Changes(0); p.Horizon != p.Revision || len(changes) != 1 || changes[0].Name != "kept" {
		t.Errorf("above the limit: %+v, %d changes", p, len(changes))
	}
}

func TestStaleSyncCancelsItsCommands(t *testing.T) {
	m := newMember(t)
	sync := func(epoch string, version uint64, rec *CatalogRecord) []byte {
		return AppendSyncCatalog(nil, CatalogPosition{Epoch: epoch, Revision: 7, Version: version}, []*CatalogRecord{rec}, 1)
	}
	put := func(name string) []byte { return AppendPutGroup(nil, DefaultGroup(name), false) }
	wantCodes(t, m.append(sync("e", 0, catalogRecord("a", "1")), put("a"), sync("e", 0, catalogRecord("b", "1")), put("b")), OK, OK, Stale, SpanCancelled)
	wantCodes(t, m.append(sync("next", 1, catalogRecord("c", "1")), put("c")), OK, OK)
	if records := m.state.CatalogCopy().Records(""); len(records) != 1 || records[0].Name != "c" || m.state.Group("b") != nil {
		t.Errorf("the copy has %+v", records)
	}
	m.must(AppendSyncCatalog(nil, CatalogPosition{Epoch: "next", Version: 2}, nil, 0))
	if records := m.state.CatalogCopy().Records(""); len(records) != 0 {
		t.Errorf("back at revision 0, the copy has %+v", records)
	}
}
