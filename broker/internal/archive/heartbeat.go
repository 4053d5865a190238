package archive

import (
	"cmp"
	"context"
	"crypto/rand"
	mathrand "math/rand/v2"
	"time"

	"github.com/raftmq/raftmq/broker/internal/catalogserver"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/tier/backup"
	"github.com/raftmq/raftmq/internal/wait"
)

// A copy of a broker group's disks has the original's lineage, so the owner's object does not tell the two apart. Their
// heartbeats do. A leader that reads another's entry has a majority confirm its leadership, and then writes. If it
// reads an entry whose writer has read its own, both have led in turns, which two leaders of one Raft group never do.
// The member that started later is the copy. A leader that has archived less than the entry says is a copy in any case,
// and does not write.
const (
	// A member that begins to lead within youngTime of its start may be a copy. It changes nothing in the archive until
	// its entry has stood for probationTime.
	youngTime     = 30 * time.Second
	probationTime = backup.HeartbeatInterval + 2*time.Second

	// heartbeatTimeout keeps a request that hangs from looking like the end of the broker group.
	heartbeatTimeout = backup.HeartbeatInterval
)

// heartbeat maintains the broker group's entry in the cluster manifest during one term.
type heartbeat struct {
	*Archiver
	term      offset.Term
	writer    string
	other     backup.Entry // the last one from another leader of this history
	contested time.Time    // when it was found
}

// run ends with ctx.
func (h *heartbeat) run(ctx context.Context) {
	term, isYoung := uint64(h.term), time.Since(h.Started) < youngTime
	h.writer = rand.Text()
	if !isYoung {
		h.soleTerm.Store(term)
	}
	for {
		pause := checkInterval
		if archive := h.State.Archive(); archive != nil && archive.OwnedBy(h.Node.Lineage()) {
			if err := h.beat(ctx, archive.Tier); err != nil {
				h.problems.note(ctx, checking, err) // watchAccess clears it
			} else if h.soleTerm.Load() == term {
				pause = backup.HeartbeatInterval - checkInterval
			}
		}
		if time.Since(h.contested) >= probationTime {
			h.soleTerm.Store(term)
		}
		if !wait.Sleep(ctx, pause+mathrand.N(checkInterval/2)) { // in lockstep, one of two writers might never see the other
			return
		}
	}
}

func (h *heartbeat) beat(ctx context.Context, t state.Tier) error {
	ctx, cancel := context.WithTimeout(ctx, heartbeatTimeout)
	defer cancel()
	if err := h.checkOwner(ctx, t); err != nil {
		return err
	}
	old, err := backup.ReadEntry(ctx, h.Store, t.Name)
	if err != nil {
		return err
	}

	if !h.Node.LeaseValid() {
		return errStale
	}
	if old.IsRecent() && old.Owner == t.Owner && old.Writer != h.writer {
		// The lease is not enough: followers that take this process for dead do not wait for its end.
		if _, err := h.Node.Acknowledged(ctx); err != nil || h.LeaderTerm() != h.term {
			return errStale
		}
		isOutdated, isNew := old.Archived > h.archived(), !old.Alive.Equal(h.other.Alive)
		isYounger := cmp.Or(old.Started.Compare(h.Started), cmp.Compare(old.Writer, h.writer)) < 0
		otherIsAhead := isOutdated && isNew && h.other.Writer != ""
		losesTie := isYounger && old.Saw == h.writer
		if otherIsAhead || losesTie {
			return h.fence(ctx, t, "this one runs on a copy of its disks")
		}
		if isNew {
			h.other, h.contested = *old, time.Now()
		}
		if isOutdated { // if the original has stopped, cleaner.checkCurrent takes over
			return nil
		}
	}

	return backup.PutEntry(ctx, h.Store, h.entry(t, cmp.Or(old, &backup.Entry{})))
}

func (h *heartbeat) archived() offset.Index {
	return cmp.Or(h.State.Archive(), &state.Archive{}).Boundary
}

// entry returns the successor of old.
func (h *heartbeat) entry(t state.Tier, old *backup.Entry) *backup.Entry {
	now := time.Now().UTC()
	e := &backup.Entry{
		Cluster:    h.ClusterID(),
		Catalog:    h.CatalogGroup,
		Retired:    map[string]time.Time{},
		Group:      h.Settings.Config().Name,
		Archive:    t.Name,
		Owner:      t.Owner,
		Lineage:    t.Lineage,
		Since:      cmp.Or(old.Since, now),
		Alive:      now,
		Restorable: old.Restorable,
		Writer:     h.writer,
		Saw:        h.other.Writer,
		Started:    h.Started.UTC(),
		Archived:   h.archived(),
	}
	if own := h.Backup.Restorable(t.Name); own.After(e.Restorable) {
		e.Restorable = own.UTC()
	}
	for _, group := range h.State.CatalogCopy().Records(catalogserver.KindBrokerGroup) {
		e.Groups = append(e.Groups, group.Name)
	}
	for _, group := range h.Settings.RetiredGroups() {
		e.Retired[group] = cmp.Or(old.Retired[group], now)
	}
	return e
}

// AwaitProbation returns true once this leader may change the archive and its backup, or false when ctx ends.
func (a *Archiver) AwaitProbation(ctx context.Context) bool {
	for a.State.Archive() != nil && a.soleTerm.Load() != uint64(a.LeaderTerm()) && wait.Sleep(ctx, checkInterval/10) {
	}
	return ctx.Err() == nil
}
