package state

import (
	"fmt"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"
	"time"
	"unsafe"
	"weak"

	"github.com/raftmq/raftmq/internal/vfs"
)

func TestCopiesOfACatalogRecordShareItsValue(t *testing.T) {
	rec := &CatalogRecord{CatalogKey: CatalogKey{Kind: "topic", Name: "T"}, Value: strings.Repeat("x", 300)}
	decode := func() *CatalogRecord {
		r := reader{src: appendCatalogValue(nil, rec)}
		runtime.GC()
		return r.catalogValue(rec.CatalogKey)
	}
	if a, b := decode(), decode(); *a != *rec || unsafe.StringData(a.Value) != unsafe.StringData(b.Value) {
		t.Errorf("%+v and %+v do not share %+v", a, b, rec)
	}
}

func TestSavedRecordsLeaveTheMemory(t *testing.T) {
	dir := vfs.MemDir(t)
	synctest.Test(t, func(t *testing.T) {
		m := emptyMember(t, dir, func(o *Options) { o.CheckpointInterval = time.Second })
		m.start()
		defer m.kill()
		for i := range 10 {
			m.createTopic(fmt.Sprint("T", i), 1)
		}
		var unsaved []weak.Pointer[[]byte]
		m.state.apply.Lock()
		for _, value := range m.state.live.Load().dirty {
			unsaved = append(unsaved, weak.Make(value))
		}
		m.state.apply.Unlock()
		time.Sleep(2 * time.Second)
		synctest.Wait()
		runtime.GC()
		held := 0
		for _, value := range unsaved {
			if value.Value() != nil {
				held++
			}
		}
		if len(unsaved) == 0 || held > 0 {
			t.Errorf("%d of %d records are held after their checkpoint", held, len(unsaved))
		}
	})
}
