package founding

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/raftmq/raftmq/config"
	"github.com/raftmq/raftmq/internal/restore"
	"github.com/raftmq/raftmq/internal/tier"
	"github.com/raftmq/raftmq/internal/tier/backup"
	"github.com/raftmq/raftmq/raftlog"
)

// standbyTime is for how long a member's finding that its whole broker group is empty counts. It repeats that sooner.
const standbyTime = 2 * bucketTime

// promotion is the restore of one broker group on a running node.
type promotion struct {
	restore.PromotedGroup
	member   raftlog.Options
	prepared *restore.Restore // nil if an earlier promotion has restored the broker group
}

// Promote restores from the bucket the broker groups that begin on this node. Their other members replicate from it, as
// after raftmq backup restore.
func (n *Node) Promote(ctx context.Context, p restore.Promotion) (answer restore.Promoted, err error) {
	s, c := &n.standby, &n.config().Config
	switch {
	case s.store == nil:
		return answer, errors.New("the node's cluster file has no tier block")
	case c.Tier.Rehearsal:
		return answer, errors.New("the node's cluster file has tier rehearsal = true; stop it, and run raftmq backup restore --from-bucket --read-only")
	case p.DryRun:
	case s.promoting.Swap(true):
		return answer, errors.New("the node is being promoted already")
	default:
		defer s.promoting.Store(false)
	}
	if len(p.SetAside) > 0 && !p.DryRun {
		answer.SetAside, err = n.setAside(ctx, p.SetAside)
		return answer, err
	}
	answer, err = n.promote(ctx, c, p)
	return answer, advise(err)
}

func (n *Node) promote(ctx context.Context, c *config.Config, p restore.Promotion) (answer restore.Promoted, err error) {
	var found *survey
	if p.DryRun {
		found = n.survey(ctx)
		if answer.Fenced, err = n.findFenced(ctx, found); err != nil {
			return answer, err
		}
		p.Running = slices.DeleteFunc(slices.Clone(p.Running), func(group string) bool { return answer.Fenced[group] != nil })
		answer.NeedsToken = len(answer.Fenced) > 0 && len(p.Running) == 0 && n.hasAccessControl()
	}
	all, err := n.planPromotion(ctx, c, p)
	for i := 0; err == nil && p.DryRun && i < len(all); i++ {
		err = found.checkNodes(all[i], answer.Fenced[all[i].Group] != nil)
	}
	if err == nil && !p.TakeOver {
		answer.Alive, err = n.livingOriginal(ctx, all)
	}
	if err == nil && answer.Alive == "" && !p.DryRun {
		if err = n.restoreAll(ctx, c, all); err == nil {
			n.giveUp(p.Without)
		}
	}
	for _, one := range all {
		answer.Groups = append(answer.Groups, one.PromotedGroup)
	}
	return answer, err
}

// planPromotion finds the restore points. It writes nothing.
func (n *Node) planPromotion(ctx context.Context, c *config.Config, p restore.Promotion) (all []*promotion, _ error) {
	p.Without = slices.Concat(p.Without, p.Running)
	sources, err := FindSources(ctx, n.standby.store, c, p.Selection)
	if err != nil {
		return nil, err
	}

	restorable := n.lookAtBucket(ctx).restorable
	for _, source := range sources {
		one := &promotion{member: firstPresent(c, GroupToRestore(c, source.Group), p.Absent)}
		if one.member.Name != n.options.Name && !p.DryRun {
			continue
		}

		one.PromotedGroup = restore.PromotedGroup{Source: source, Node: one.member.Name, Restorable: restorable[source.Group]}
		if one.Restored = restore.Finished(one.member); one.Restored == nil {
			o := restore.Options{
				Store:       n.standby.store,
				Archive:     source.Archive,
				Member:      one.member,
				SkipDamaged: p.SkipDamaged,
				At:          p.At,
			}
			if one.prepared, err = restore.Prepare(ctx, o); err != nil {
				return nil, fmt.Errorf("%s: %w", source.Group, err)
			}
			one.NameServers = one.prepared.NameServers()
		} else if !one.Restored.At.Equal(p.At) {
			return nil, fmt.Errorf("%s was restored with another --at; stop the node and move that directory away to restore again", one.member.Dir)
		}
		all = append(all, one)
	}
	return all, nil
}

// firstPresent is FirstMember for the first peer that is not absent.
func firstPresent(c *config.Config, g *config.Broker, absent []string) raftlog.Options {
	o := FirstMember(c, g)
	for _, p := range slices.Backward(g.Peers) {
		if slices.Contains(absent, p.ID) {
			o.Absent = append(o.Absent, p.ID)
		} else {
			o.Name, o.Dir = p.ID, c.MemberDir(p.ID, g.Name)
		}
	}
	return o
}

// checkNodes returns nil if a restored broker group could begin. For that it needs a majority of its members, and all
// that the operator's command has not found absent (invariant 5).
func (s *survey) checkNodes(one *promotion, isFenced bool) error {
	g := groupIn(s.layout, one.Group)
	mayHaveData := g != nil && g.Lineage != "" && !isFenced
	var missing []string
	for _, p := range one.member.Peers {
		isAbsent := slices.Contains(one.member.Absent, p.Name)
		canJoin := func(d description) bool { // nobody tells an absent node to set its data aside
			return d.Node == p.Name && (!isAbsent || d.Lineages[one.Group] == "")
		}
		switch {
		case s.anyNode(canJoin):
		case mayHaveData:
			return fmt.Errorf("node %s is not reachable, and may still have data of %s; start it", p.Name, one.Group)
		case !isAbsent:
			return fmt.Errorf("node %s is not reachable; start it. A promotion without --dry-run needs only a majority of the members of %s", p.Name, one.Group)
		default:
			missing = append(missing, p.Name)
		}
	}
	if members := len(one.member.Peers); 2*len(missing) >= members {
		return fmt.Errorf("%s needs a majority of its %d members, but these nodes or their admin ports are not reachable: %s; "+
			"start them, or restart the others with a cluster file that lacks them", one.Group, members, strings.Join(missing, ", "))
	}
	return nil
}

// livingOriginal returns a broker group whose original writes to the bucket, or "".
func (n *Node) livingOriginal(ctx context.Context, all []*promotion) (string, error) {
	var archives []tier.Archive
	for _, one := range all {
		archives = append(archives, one.Archive)
	}
	alive, err := backup.SignOfLife(ctx, n.standby.store, archives...)
	if alive == nil {
		return "", err
	}
	return alive.Group, nil
}

// restoreAll restores the broker groups side by side (invariant 4).
func (n *Node) restoreAll(ctx context.Context, c *config.Config, all []*promotion) error {
	all = slices.DeleteFunc(slices.Clone(all), func(one *promotion) bool { return one.prepared == nil })
	for _, one := range all {
		if !n.mayRestore(ctx, c, one.Group, one.member.Absent) {
			return fmt.Errorf("broker group %s is not on standby; see raftmq cluster status. Nothing was changed", one.Group)
		}
	}
	for _, one := range all {
		n.await(one.Group)
	}
	failures := make([]error, len(all))
	var wg sync.WaitGroup
	for i, one := range all {
		wg.Go(func() {
			if err := n.options.WhileStopped(ctx, one.Group, func() error { return n.restoreOne(ctx, one) }); err != nil {
				failures[i] = fmt.Errorf("%s was not restored: %w", one.Group, err)
			}
		})
	}
	wg.Wait()
	return errors.Join(failures...)
}

func (n *Node) restoreOne(ctx context.Context, one *promotion) (err error) {
	n.standby.waiting.Delete(one.Group)
	if err := restore.Vacate(one.member.FS, one.member.Dir); err != nil {
		return err
	}
	if one.Restored, err = one.prepared.Run(ctx); err == nil {
		n.options.Logger.Warn("promoted: restored the broker group from the bucket", "brokerName", one.Group, "upTo", one.Restored.LastAppended)
	}
	return err
}

// mayRestore reports whether no node has data of a broker group, except the absent ones. Of one without members, the
// catalog group would know.
func (n *Node) mayRestore(ctx context.Context, c *config.Config, group string, absent []string) bool {
	if !slices.ContainsFunc(c.Brokers, func(g config.Broker) bool { return g.Name == group }) {
		return n.layout() != nil || n.mayRestore(ctx, c, c.Brokers[0].Name, absent)
	}
	if len(absent) == 0 {
		return n.isOnStandby(group)
	}
	return !n.survey(ctx).anyNode(func(d description) bool { // a member asks the bucket only when all its peers answer
		_, hasData := d.Lineages[group]
		return hasData && !slices.Contains(absent, d.Node)
	})
}

func (n *Node) isOnStandby(group string) bool {
	at, ok := n.standby.waiting.Load(group)
	return ok && time.Since(at.(time.Time)) < standbyTime
}

// giveUp lets broker groups start empty, whatever the bucket and the setting bootstrap say.
func (n *Node) giveUp(groups []string) {
	for _, group := range groups {
		n.standby.givenUp.Store(group, true)
	}
}

// advise adds the way forward to an error, which may be nil.
func advise(err error) error {
	var (
		missing  *restore.MissingError
		unusable *backup.ObjectError
	)
	switch {
	case errors.As(err, &missing):
		return fmt.Errorf("%w; check the tier block's bucket and prefix, or leave broker groups out with --without", err)
	case errors.Is(err, restore.ErrSeveralClusters):
		return fmt.Errorf("%w\nchoose one with --cluster-id", err)
	case errors.Is(err, restore.ErrAmbiguous):
		return fmt.Errorf("%w\nstop the nodes, and choose one with raftmq backup restore --from-bucket --group GROUP --archive ARCHIVE", err)
	case errors.As(err, &unusable):
		return fmt.Errorf("%w\nput the object back, or add --skip-damaged to restore the newest state that does not need it", err)
	}
	return err
}
