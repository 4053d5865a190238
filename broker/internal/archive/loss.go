package archive

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/internal/tier"
)

// lostRangesMax bounds the ranges that a Loss lists.
const lostRangesMax = 1000

// Loss lists the messages that consumers miss once an object is skipped. broker.TierLoss documents the fields.
type Loss struct {
	Cause         string
	From, To      time.Time
	WholeInterval bool
	Messages      int64
	Ranges        []LostRange
	InLog         bool
}

// LostRange is the lost messages of one queue, from offset First to offset Last, inclusive.
type LostRange struct {
	Topic       string
	Queue       int32
	First, Last int64
}

// Loss says what Skip would give up.
func (a *Archiver) Loss(ctx context.Context, name string) (Loss, error) {
	d, iv, damaged, err := a.confirmDamage(ctx, name)
	if err != nil {
		return Loss{}, err
	}

	loss := Loss{
		Cause:         damaged[name],
		From:          time.UnixMilli(iv.FirstStoreTime),
		To:            time.UnixMilli(iv.LastStoreTime),
		WholeInterval: d.object == index,
		InLog:         a.State.Retained() < iv.Upload.Boundary,
	}
	if loss.WholeInterval {
		return loss, nil
	}

	// The gaps that a reader would meet are the loss. Other damaged objects of the class count as skipped, since they
	// cannot be read either.
	in := iv.Interval
	for name := range damaged {
		_, o, _ := parseName(d.archive, name)
		if o == index {
			return Loss{}, refusef("the index %s is damaged or missing too; put it back or skip it first", name)
		}
		in.Skipped = append(slices.Clip(in.Skipped), o)
	}

	reader := tier.NewReader(tier.ReaderOptions{Store: a.Store, CacheBytes: indexCacheBytes})
	defer reader.Close()
	view := reader.View(d.archive, oneInterval{&in}).Waiting(ctx)
	var failure error
	err = view.Queues(&in, func(q tier.Queue) bool {
		if t := a.State.TopicByID(q.Key.Topic); t != nil && q.Class == d.object.Class {
			failure = addGaps(a.State, &loss, view, t, q)
		}
		return failure == nil
	})
	return loss, errors.Join(err, failure)
}

// addGaps adds the unexpired messages of a queue that view cannot read.
func addGaps(s *state.State, loss *Loss, view tier.View, t *state.Topic, q tier.Queue) error {
	origin := s.Origin(q.Key)
	for at := max(q.First, s.FirstOrdinal(q.Key)); at < q.Next; {
		err := view.Units(q.Key, at, int(q.Next-at), func(tier.Message) bool { at++; return true })
		gap, ok := errors.AsType[*tier.GapError](err)
		if !ok {
			return err
		}
		end := min(gap.Next, q.Next)
		loss.Messages += int64(end - at)
		if len(loss.Ranges) < lostRangesMax {
			loss.Ranges = append(loss.Ranges, LostRange{
				Topic: t.Name,
				Queue: q.Key.Queue,
				First: int64(origin + at),
				Last:  int64(origin + end - 1),
			})
		}
		at = end
	}
	return nil
}

type oneInterval struct{ in *tier.Interval }

func (oneInterval) Len() int                { return 1 }
func (o oneInterval) At(int) *tier.Interval { return o.in }

// confirmDamage returns the named object, its interval, and all damaged objects of that interval. It refuses an object
// that is intact or not needed.
func (a *Archiver) confirmDamage(ctx context.Context, name string) (d damagedObject, iv *state.ArchivedInterval, damaged map[string]string, err error) {
	archive, err := a.openAsLeader(ctx)
	if err != nil {
		return d, nil, nil, err
	}
	d, ok := locate(archive, name)
	if !ok {
		return d, nil, nil, refusef("archive %s has no object %s that is still needed", archive.Name, name)
	}
	iv = archive.Record(d.upload.Boundary)
	if damaged, err = findMissing(ctx, a.Store, archive.Name, iv); err != nil {
		return d, nil, nil, err
	}
	if _, err = findDamaged(ctx, a.Store, archive.Name, iv, damaged); err == nil && damaged[name] == "" {
		err = refusef("no damage was found in object %s", name)
		if index := archive.Name.IndexName(iv.Upload); damaged[index] != "" {
			err = refusef("object %s cannot be checked without its index %s; put that back or skip it first", name, index)
		}
	}
	for name := range damaged {
		a.NoteDamage(name)
	}
	return d, iv, damaged, err
}
