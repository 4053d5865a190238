package layout

import (
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"

	"github.com/raftmq/raftmq/internal/featurelevel"
)

// NoSpace begins the text of a refusal that Command.IgnoreSpace overrides.
const NoSpace = "not enough disk space"

// LimitsLevel is the feature level that a broker group needs before the rate of its moves can be limited.
const LimitsLevel = featurelevel.Safeguards

// space is what the planner knows about disks, in bytes. With the zero value everything fits.
//
// A member that leaves a node adds nothing to its room. So the moves of a plan fit in any order, and never wait for
// each other's space.
type space struct {
	room map[string]int64 // by node; one that does not report its disk has no key
	size map[string]int64 // by broker group, of a new member
}

// spaceOf returns the space that is left once the moves under way are complete.
func spaceOf(l *Layout, o *Observed) space {
	s := space{room: map[string]int64{}, size: map[string]int64{}}
	for node, r := range o.Reports {
		if r.Room != nil {
			s.room[node] = *r.Room
		}
	}
	for i := range l.Groups {
		g := &l.Groups[i]
		s.size[g.Name] = o.memberBytes(g)
		if m := g.Move; m != nil && m.Phase == Copying && o.member(m.To, g.Name).LogEnd == 0 {
			s.take(m.To, s.size[g.Name])
		} else if m != nil && m.Phase == Copying {
			s.take(m.To, o.bytesLeft(g, m.To))
		}
	}
	return s
}

// memberBytes returns the disk space for a new member of a broker group. Earlier releases report only their log.
func (o *Observed) memberBytes(g *Group) int64 {
	leader := o.leader(g)
	return max(leader.MemberBytes, leader.LogEnd-leader.LogStart)
}

// bytesLeft returns the size of the log that the member on a node lacks.
func (o *Observed) bytesLeft(g *Group, node string) int64 {
	leader := o.leader(g)
	return max(leader.LogEnd-max(leader.LogStart, o.member(node, g.Name).LogEnd), 0)
}

func (s space) roomOf(node string) int64 {
	if room, known := s.room[node]; known {
		return room
	}
	return math.MaxInt64
}

func (s space) take(node string, size int64) {
	if _, known := s.room[node]; known {
		s.room[node] -= size
	}
}

func (s space) fits(group, node string) bool { return s.size[group] <= s.roomOf(node) }

// shortages describes, by node, the targets that cannot take all their moves.
func (s space) shortages(moves []Move) map[string]string {
	need := map[string]int64{}
	groups := map[string][]string{}
	short := map[string]string{}
	for _, m := range moves {
		need[m.To], groups[m.To] = need[m.To]+s.size[m.Group], append(groups[m.To], m.Group)
	}
	for node, size := range need {
		if size > s.roomOf(node) {
			short[node] = fmt.Sprintf("node %s needs about %d MiB for %s, and has %d MiB above store.disk_free_min",
				node, size>>20+1, strings.Join(groups[node], ", "), max(s.room[node], 0)>>20)
		}
	}
	return short
}

// check returns an error unless all moves fit.
func (s space) check(moves []Move) error {
	if short := s.shortages(moves); len(short) > 0 {
		return errors.New(NoSpace + ": " + strings.Join(slices.Sorted(maps.Values(short)), "; "))
	}
	return nil
}

// fitPending replaces pending moves that overfill a disk by some that do not. A balancing may then stay incomplete, but
// is refused if nothing can move. With IgnoreSpace, only the choice of targets changes.
func (l draft) fitPending(o *Observed) error {
	shortage := spaceOf(l.Layout, o).check(l.Pending)
	if shortage == nil || (l.IgnoreSpace && l.Balancing) {
		return nil
	}
	moves, err := planWithin(spaceOf(l.Layout, o), l.Layout, l.Balancing, o.isUp)
	if underWay := len(l.Moves()) - len(l.Pending); err == nil && len(moves)+underWay > 0 {
		l.Pending = moves
	} else if !l.IgnoreSpace {
		return shortage
	}
	return nil
}

// atRisk returns the broker groups that will have a member on a node that the pending moves overfill.
func (l *Layout) atRisk(o *Observed) (groups []string) {
	final := l.Final()
	for node := range spaceOf(l, o).shortages(l.Pending) {
		groups = append(groups, final.groupsOn(node)...)
	}
	slices.Sort(groups)
	return slices.Compact(groups)
}

// leftOut returns the number of further moves that a balancing would make if the disks had space.
func (l *Layout) leftOut(o *Observed) int {
	if !l.Balancing {
		return 0
	}
	more, _ := Plan(l.Final(), true, o.isUp)
	return len(more)
}

// setRate limits the rate of all moves. The catalog group must know the limit too, or its next leader could drop it.
func (l draft) setRate(rate int64, o *Observed) error {
	if rate < 0 {
		return errors.New("the rate must not be negative")
	}
	for _, m := range l.Moves() {
		for _, g := range []*Group{&l.Groups[0], l.Group(m.Group)} {
			if rate > 0 && o.leader(g).Level < LimitsLevel && !o.isSuspended(g) {
				return notReady("the rate cannot be limited: broker group %s has no leader, or a member that has not run release 0.8 yet", g.Name)
			}
		}
	}
	l.Rate = rate
	return nil
}
