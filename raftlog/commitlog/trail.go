package commitlog

import (
	"math"

	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/vfs"
)

const (
	// trailStep is how much of a file a trail looks at, and evicts, at once. It is a multiple of the largest page.
	trailStep = 4 << 20
	// trailLead is how far it looks ahead of its reader. That is more than the kernel reads ahead.
	trailLead = 32 << 20
)

// trail removes from the page cache what a backup or the rebuild of another member has brought in. These read the log
// once and in order, and would be slower without the kernel's read-ahead. So the trail notes which pages are missing
// before the kernel gets there, and evicts those when the reader has passed them. The zero value is ready for use.
type trail struct {
	at      offset.Physical // where the reader has last entered a step
	segment offset.Physical // the first position of that segment
	step    int64           // the file offset of that step
	noted   int64           // the file offset up to which the trail has looked
	missing []vfs.Span      // ascending, from step to noted
}

// enter is called before the reader reads f. A reader that goes back leaves its pages behind, because it is probably
// a second one, which will need those that the first has read.
func (t *trail) enter(l *Log, f found) {
	off := f.seg.fileOffset(f.at.position)
	step := off / trailStep * trailStep
	switch segment := f.seg.first.position; {
	case t.noted > 0 && segment == t.segment && step == t.step:
		return
	case segment == t.segment && step > t.step:
		t.evictBefore(l, step)
	case segment > t.segment:
		t.end(l)
	default:
		*t = trail{}
	}
	t.at, t.segment, t.step, t.noted = f.at.position, f.seg.first.position, step, max(t.noted, step)

	ahead, err := l.findUpTo(t.at, step+trailLead-off) // not beyond the log, whose new pages have to stay
	if err != nil {
		return
	}
	defer ahead.seg.release()
	for end := off + ahead.size; t.noted < end; {
		size := min(trailStep-t.noted%trailStep, end-t.noted)
		t.missing = append(t.missing, ahead.seg.file.Uncached(t.noted, size)...)
		t.noted += size
	}
}

// end evicts all that the trail has noted.
func (t *trail) end(l *Log) {
	t.evictBefore(l, math.MaxInt64)
	*t = trail{}
}

func (t *trail) evictBefore(l *Log, step int64) {
	count := 0
	for count < len(t.missing) && t.missing[count].Offset < step {
		count++
	}
	passed := t.missing[:count]
	t.missing = t.missing[count:]
	if count == 0 {
		return
	}
	l.eachPart(Extent{t.at, 1}, func(file vfs.File, off, _ int64) {
		if !file.IsCached(off, 1) { // a stacked file system shows no page as cached, not even one that was just read
			return
		}
		for _, pages := range passed {
			file.Evict(pages.Offset, pages.Size)
		}
	})
}
