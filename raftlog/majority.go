package raftlog

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/raftmq/raftmq/internal/offset"
)

// sufficeWithout returns nil once a majority of the voters, not counting member, has answered this leader. The leader
// lease is not proof enough: it outlasts the death of the voter that completed the majority.
func (m *members) sufficeWithout(ctx context.Context, member string) error {
	in, err := m.leading()
	if err != nil {
		return err
	}
	// A change of the members that is under way may have counted on this member. Later ones see that it is leaving.
	select {
	case m.changing <- struct{}{}:
		<-m.changing
	case <-ctx.Done():
		return fmt.Errorf("%w: the members are being changed: %w", ErrNotAppended, ctx.Err())
	}
	return m.awaitMajority(ctx, in, in.voters(), member)
}

// awaitMajority waits until a majority of voters, without the one named, has accepted what this leader sent after the
// call, and holds what was committed then: an entry needs both to be committed. Voters that say after the call that
// they are about to stop do not count. It gives up when those alone leave too few, or after four election timeouts, and
// names the voters that it could not count.
func (m *members) awaitMajority(ctx context.Context, in *instance, voters []ServerID, without string) error {
	since, committed := time.Now(), offset.Index(in.raft.CommitIndex())
	m.lease.wantAnswers()
	limited, cancel := context.WithTimeout(ctx, 4*m.timeout)
	defer cancel()

	var missing, leaving []string
	enough := false
	err := m.await(limited, in, func() bool {
		missing, leaving = missing[:0], leaving[:0]
		left := len(voters)
		for _, id := range voters {
			match, acked, _ := in.peer(id).Progress(in.raft.CurrentTerm())
			leaves, asked := in.peer(id).Leaving()
			switch {
			case id.is(without):
				left--
			case id == m.self && m.declines(), id != m.self && leaves && !asked.Before(since):
				leaving = append(leaving, string(id)+" is drained or being stopped")
			case id == m.self:
			case acked.Before(since) || asked.Before(since):
				missing = append(missing, string(id)+" does not answer")
			case match < committed:
				missing = append(missing, string(id)+" is behind")
			}
		}
		left -= len(leaving)
		enough = left-len(missing) > len(voters)/2
		return enough || (len(leaving) > 0 && left <= len(voters)/2)
	})

	switch {
	case err == nil && enough:
		return nil
	case err == nil:
		return fmt.Errorf("%w: %s", ErrNoMajority, strings.Join(leaving, ", "))
	case ctx.Err() != nil && len(missing) > 0:
		return fmt.Errorf("%w: %s: %w", ErrNotAppended, strings.Join(missing, ", "), ctx.Err())
	case ctx.Err() != nil:
		return fmt.Errorf("%w: %w", ErrNotAppended, ctx.Err())
	case !errors.Is(err, context.DeadlineExceeded):
		return err
	case len(missing) == 0:
		return fmt.Errorf("%w: too few are left", ErrNoMajority)
	}
	return fmt.Errorf("%w: %s", ErrNoMajority, strings.Join(append(missing, leaving...), ", "))
}
