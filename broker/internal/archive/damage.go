package archive

import (
	"maps"
	"slices"
	"sync"

	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/internal/tier"
)

// damagedMax bounds the damaged objects that the status counts. Others take their places when they are found again.
// Those that can be repaired are always listed.
const damagedMax = 100

// damageList has the damaged or missing objects that a leader has met in its term. An object stays until nobody needs
// it any more, or Verify has read it intact. Followers keep no list, because Verify runs on the leader and could not
// clear theirs.
type damageList struct {
	mu      sync.Mutex
	objects map[string]damagedObject // nil unless this member leads
}

type damagedObject struct {
	archive tier.Archive
	upload  tier.Upload
	object  tier.DataObject
}

// isNeeded reports whether readers of an archive, which may be nil, may still ask for the object.
func (d damagedObject) isNeeded(archive *state.Archive) bool {
	if archive == nil || archive.Name != d.archive {
		return false
	}
	iv := archive.Record(d.upload.Boundary)
	isCurrent := iv != nil && iv.Upload == d.upload && len(iv.Classes) > 0
	return isCurrent && (d.object == index || iv.Readable(d.object.Class, d.object.Number))
}

// locate returns the object with a name. ok is false unless readers may ask for it.
func locate(archive *state.Archive, name string) (d damagedObject, ok bool) {
	if archive == nil {
		return d, false
	}
	d.archive = archive.Name
	d.upload, d.object, ok = parseName(archive.Name, name)
	return d, ok && d.isNeeded(archive)
}

// NoteDamage makes the status show a damaged or missing object, and has it uploaded again if possible. It does not
// block.
func (a *Archiver) NoteDamage(name string) {
	d, ok := locate(a.State.Archive(), name)
	inLog := d.upload.Boundary > a.State.Retained()
	a.damage.mu.Lock()
	defer a.damage.mu.Unlock()
	if ok && a.damage.objects != nil && (len(a.damage.objects) < damagedMax || inLog) {
		a.damage.objects[name] = d
		if inLog {
			a.damageNoted.Ring()
		}
	}
}

// uploads returns the uploads with a damaged object that is still needed.
func (l *damageList) uploads(archive *state.Archive) map[tier.Upload]bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	all := map[tier.Upload]bool{}
	for _, d := range l.objects {
		if d.isNeeded(archive) {
			all[d.upload] = true
		}
	}
	return all
}

func (l *damageList) reset(leads bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.objects = nil
	if leads {
		l.objects = map[string]damagedObject{}
	}
}

// forgetOthers removes the objects of an interval that are not among damaged, and reports whether there were any.
func (l *damageList) forgetOthers(archive tier.Archive, iv *state.ArchivedInterval, damaged map[string]string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	before := len(l.objects)
	maps.DeleteFunc(l.objects, func(name string, d damagedObject) bool {
		return d.archive == archive && d.upload == iv.Upload && damaged[name] == ""
	})
	return len(l.objects) < before
}

// summary returns the number of damaged objects that are still needed, and the first name.
func (l *damageList) summary(archive *state.Archive) (count int, first string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	maps.DeleteFunc(l.objects, func(_ string, d damagedObject) bool { return !d.isNeeded(archive) })
	if len(l.objects) == 0 {
		return 0, ""
	}
	return min(len(l.objects), damagedMax), slices.Min(slices.Collect(maps.Keys(l.objects)))
}
