package console

import (
	"net/http"

	"github.com/raftmq/raftmq/broker"
	"github.com/raftmq/raftmq/broker/access"
	"github.com/raftmq/raftmq/remoting/message"
)

// permission is what a route requires of its caller, the same as for the equivalent request on the client port. The
// zero value admits nobody.
type permission struct {
	// check returns a refusal if a user lacks the permission.
	check func(l *broker.Login, r *http.Request) *Sentence
	// anyGroup means that a user of one broker group of the process is enough.
	anyGroup bool
	// protected routes need loopback or the token where no rules are enforced. All routes but GET are protected.
	protected bool
	// diagnostic routes show nothing of the replicated state, and are served while a member has not recovered.
	diagnostic bool
}

func (n permission) protect() permission { n.protected = true; return n }

func (n permission) diagnose() permission { n.diagnostic = true; return n }

var clusterResource = access.Resource{Kind: access.Cluster, Name: "*"}

func topicResource(name string) access.Resource {
	return access.Resource{Kind: access.Topic, Name: name}
}

func groupResource(name string) access.Resource {
	return access.Resource{Kind: access.Group, Name: name}
}

// filtered admits every user of the broker group. The handler leaves out what the user may not see (visibility.go).
func filtered() permission {
	return permission{check: func(*broker.Login, *http.Request) *Sentence { return nil }}
}

// anyUser admits a user of any broker group of the process, to a route that shows nothing of a group by itself.
func anyUser() permission {
	n := filtered().diagnose()
	n.anyGroup = true
	return n
}

// superUser is for routes that no rule can allow.
func superUser() permission {
	return permission{
		protected: true,
		check: func(l *broker.Login, _ *http.Request) *Sentence {
			if l.Super() {
				return nil
			}
			return say("needs_super", "this needs a super user or the admin token, and {user} is not a super user", "user", l.User())
		},
	}
}

// onResource needs one of the actions on the resource that a request names.
func onResource(actions access.Action, named func(r *http.Request) access.Resource) permission {
	return permission{check: func(l *broker.Login, r *http.Request) *Sentence {
		if err := l.May(named(r), actions); err != nil {
			return notAllowed(err)
		}
		return nil
	}}
}

func onCluster(actions access.Action) permission {
	return onResource(actions, func(*http.Request) access.Resource { return clusterResource })
}

func onTopic(actions access.Action) permission {
	return onResource(actions, func(r *http.Request) access.Resource { return topicResource(r.PathValue("topic")) })
}

// onLightQueue needs the permission for both the parent topic and the light queue.
func onLightQueue(actions access.Action) permission {
	parent, queue := onTopic(actions), onResource(actions, func(r *http.Request) access.Resource { return topicResource(r.PathValue("queue")) })
	return permission{check: func(l *broker.Login, r *http.Request) *Sentence {
		if refusal := parent.check(l, r); refusal != nil {
			return refusal
		}
		return queue.check(l, r)
	}}
}

func onConsumerGroup(actions access.Action) permission {
	return onResource(actions, func(r *http.Request) access.Resource { return groupResource(r.PathValue("consumer")) })
}

func onDeadLetters(actions access.Action) permission {
	return onResource(actions, func(r *http.Request) access.Resource { return topicResource(message.DLQTopic(r.PathValue("consumer"))) })
}
