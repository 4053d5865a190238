package rpc

import (
	"github.com/raftmq/raftmq/broker/access"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/broker/state/light"
)

// SharedLimit is a limit of the broker group of which each tenant has a share; users.Tenant states the rule. Whatever
// counts against it belongs to a topic or a consumer group, and thereby to the tenants who may use that.
type SharedLimit struct {
	Name      string // plural, for the refusal
	Refusal   error  // the kind of the refusal
	Max, Used int64
	Actions   access.Action                                       // any of which makes a tenant an owner
	Owners    func(count func(owner access.Resource, used int64)) // lists what makes up Used
}

// HasShare reports whether the client of r has to leave parts of the shared limits to other tenants.
func (r *Request) HasShare() bool { return r.AuthorizedAt.Tenant(r.Account) != nil }

// TakeShare refuses r if adding more to a limit would take from the shares of other tenants. Otherwise it returns the
// total up to which r may fill the limit. The caller enforces Max.
func (r *Request) TakeShare(l SharedLimit, more int64) (ceiling int64, err error) {
	t := r.AuthorizedAt.Tenant(r.Account)
	if t == nil || more <= 0 {
		return l.Max, nil
	}
	held := func() (sum int64) {
		l.Owners(func(owner access.Resource, used int64) {
			on, actions := t.Rules.Resolve(owner, l.Actions)
			if allowed, _ := t.Rules.Decide(on, actions, r.Client.Addr()); allowed {
				sum += used
			}
		})
		return sum
	}
	switch share, common := t.Share(l.Max); {
	case l.Used+more <= common/2: // so far from the limit, nothing needs to be counted
		return common, nil
	case t.Take(l.Name, more, share, held):
		return l.Max, nil
	case l.Used+more <= common:
		return common, nil
	default:
		return 0, Refuse(l.Refusal, "user %s has used its share of %d of the broker group's %d %s, and the rest is kept for other users",
			t.Name, share, l.Max, l.Name)
	}
}

// ParkPoll is Park for a long poll. It also refuses one that would exceed the limit, or take from the shares of other
// tenants. waiting is the number of polls with r.
func (r *Request) ParkPoll(waiting, limit int64) bool {
	if t := r.AuthorizedAt.Tenant(r.Account); t != nil {
		r.CountIn(&t.LongPolls)
		if share, common := t.Share(limit); t.LongPolls.Load() > share {
			limit = common
		}
	}
	r.LongPoll = true
	return waiting <= limit && r.Park()
}

// LightLimit describes a limit of the light queues, whose owners are the parent topics. part selects what it counts.
func LightLimit(s *state.State, name string, limit int64, actions access.Action, part func(light.Usage) int64) SharedLimit {
	return SharedLimit{
		Name:    name,
		Refusal: ErrLightLimit,
		Max:     limit,
		Used:    part(s.Light().Usage()),
		Actions: actions,
		Owners: func(count func(access.Resource, int64)) {
			for id, u := range s.Light().UsageByParent() {
				if t := s.TopicByID(id); t != nil {
					count(TopicResource(t.Name), part(u))
				}
			}
		},
	}
}

// TakeOffsetShare is TakeShare for the offset of a consumer group in a light queue, if it has none there yet.
func (r *Request) TakeOffsetShare(s *state.State, queue, group string) error {
	if !r.HasShare() {
		return nil
	}
	if _, _, started := s.Light().Consumer(queue, group); started {
		return nil
	}
	const overhead = 8 // the size of the record, beside the name
	bytes := func(u light.Usage) int64 { return u.ConsumerBytes }
	l := LightLimit(s, "bytes for offsets in light queues", light.ConsumerBytesMax, access.Sub|access.Update, bytes)
	_, err := r.TakeShare(l, int64(len(group)+overhead))
	return err
}
