package archive

import (
	"context"
	"errors"
	"time"

	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/internal/identity"
	"github.com/raftmq/raftmq/internal/tier"
	"github.com/raftmq/raftmq/internal/tier/backup"
)

const (
	// startCheckTimeout limits how long a store that does not answer delays a broker group that has been down.
	startCheckTimeout = time.Second
	// handOverTime is how long the old members may go on after a recovery. A NameServer or the catalog stops them sooner.
	handOverTime = time.Minute
)

var errOwnerRuns = errors.New("the broker group from before the recovery still writes to the archive")

// fence records in the log that another copy has replaced this one. So it lasts without the store, until a take-over.
func (a *Archiver) fence(ctx context.Context, t state.Tier, reason string) error {
	if err := a.propose(ctx, state.AppendPutTier(nil, t.Fence(a.Node.Lineage(), reason), 0)); err != nil {
		return err
	}
	a.Logger.Error("fenced: another copy of the broker group owns the archive, so this one refuses sends; raftmq cluster status names the remedies",
		"archive", t.Name, "reason", reason)
	return nil
}

// CheckFence lets a leader find out, before it serves, that its broker group was replaced while it was down.
func (a *Archiver) CheckFence(ctx context.Context) {
	if archive := a.State.Archive(); a.Store != nil && archive != nil && archive.OwnedBy(a.Node.Lineage()) {
		ctx, cancel := context.WithTimeout(ctx, startCheckTimeout)
		defer cancel()
		_ = a.checkOwner(ctx, archive.Tier) // the heartbeat tries again
	}
}

// inheritsFence reports whether an earlier history of the broker group was fenced, and this one has yet to decide.
func (u *uploader) inheritsFence(t state.Tier) bool {
	lineage, _, fenced := t.Fenced()
	return fenced && lineage != u.Node.Lineage()
}

// inherit decides what a new history does with the archive that its log names. A claim stops the owner's sends, so only
// a restore, whose command has checked that, claims without looking.
func (u *uploader) inherit(ctx context.Context, t state.Tier) error {
	switch identity.ParseLineage(u.Node.Lineage()).Origin() {
	case identity.Copied:
		t.Lineage, t.ReadOnly = u.Node.Lineage(), true
		return u.propose(ctx, state.AppendPutTier(nil, t, 0))
	case identity.Recovered:
		if reason, err := u.rivalOfRecovery(ctx, t); err != nil {
			return err
		} else if reason != "" {
			return u.fence(ctx, t, reason)
		}
	}
	return u.claim(ctx, t.Name, t.Owner)
}

// rivalOfRecovery says why a recovered broker group must leave the archive alone, or returns "".
func (u *uploader) rivalOfRecovery(ctx context.Context, t state.Tier) (reason string, err error) {
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	later, err := tier.Claimants(ctx, u.Store, t.Name, t.Owner)
	if err != nil {
		return "", err
	}
	for _, text := range later {
		if l := identity.ParseLineage(text); l.Origin() == identity.Restored {
			return "it was " + l.Describe(), nil
		}
	}
	switch alive, err := backup.SignOfLife(ctx, u.Store, t.Name); {
	case alive == nil:
		return "", err
	case u.rivalSeen.IsZero():
		u.rivalSeen = time.Now()
	case time.Since(u.rivalSeen) >= handOverTime:
		return "this one was recovered while it was running", nil
	}
	return "", errOwnerRuns
}
