package session

import (
	"cmp"
	"context"
	"slices"
	"sync/atomic"
	"time"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	lru "github.com/hashicorp/golang-lru/v2"
	"golang.org/x/sync/singleflight"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/proxy/internal/brokers"
	"github.com/raftmq/raftmq/proxy/internal/convert"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// Brokers check the credentials of every request that reaches them. But the proxy keeps state of its own for a client,
// its session, and has no users. So it has a broker group check the credentials before it lets a request use a session,
// and again before it writes that group's messages to an open stream.

const (
	// VerdictAge is how long a verdict is reused. Most clients sign a time in whole seconds, so all requests of a user
	// within a second share one check.
	VerdictAge = time.Second
	// verdictsMax bounds the cache. The least recently used verdict is dropped, and asked for again when it is needed.
	verdictsMax = 4096
	// verifyTime is how long one member may take to answer. Then the next broker group is asked.
	verifyTime = time.Second
	// verifyPause is the pause after no broker group has answered.
	verifyPause = 100 * time.Millisecond
	// credentialBytesMax bounds the user name, the signature and the date, each. Longer ones are refused.
	credentialBytesMax = 1024
)

// authenticator asks broker groups whether they accept credentials. A group accepts any while its authentication is
// off.
type authenticator struct {
	cluster  *brokers.Cluster
	asking   singleflight.Group
	verdicts *lru.Cache[string, verdict] // by broker group and credentials
	answered atomic.Pointer[string]      // the broker group that answered last
}

type verdict struct {
	accepted bool
	at       time.Time
}

func newAuthenticator(cluster *brokers.Cluster) *authenticator {
	verdicts, _ := lru.New[string, verdict](verdictsMax)
	return &authenticator{cluster: cluster, verdicts: verdicts}
}

// accepts returns the verdict of a broker group. While none answers, as during a fail-over, it tries again for up to
// brokers.RequestTimeout: stock producers would use up their attempts within milliseconds.
func (a *authenticator) accepts(ctx context.Context, c brokers.Credentials, used string) (bool, error) {
	if slices.ContainsFunc(c, func(f protocol.Field) bool { return len(f.Value) > credentialBytesMax }) {
		return false, convert.Refuse(pb.Code_BAD_REQUEST, "a part of header authorization or x-mq-date-time is longer than %d bytes", credentialBytesMax)
	}

	var cause error // the first error, because the last may only say that ctx has ended
	began := time.Now()
	for cause == nil || time.Since(began) < brokers.RequestTimeout {
		accepted, err := a.firstVerdict(ctx, c, used)
		if err == nil || brokers.EffectOf(err) == brokers.Refused {
			return accepted, err
		}
		cause = cmp.Or(cause, err)
		select {
		case <-ctx.Done():
			return false, cause
		case <-a.cluster.Stopping:
			return false, cause
		case <-time.After(verifyPause):
		}
	}
	return false, cause
}

// firstVerdict returns the verdict of the first broker group that answers. The one that a session has used last comes
// first, if there is one: each has users of its own.
func (a *authenticator) firstVerdict(ctx context.Context, c brokers.Credentials, used string) (accepted bool, err error) {
	if used != "" {
		if accepted, err = a.acceptedBy(ctx, used, c); err == nil {
			return accepted, nil
		}
	}
	names, err := a.cluster.GroupNames()
	if last := a.answered.Load(); last != nil {
		names = slices.Insert(slices.DeleteFunc(names, func(name string) bool { return name == *last }), 0, *last)
	}
	for _, broker := range names {
		if broker == used && len(names) > 1 {
			continue
		}
		if accepted, err = a.acceptedBy(ctx, broker, c); err == nil {
			a.answered.Store(&broker)
			break
		}
	}
	return accepted, err
}

// acceptedBy returns the verdict of one broker group.
func (a *authenticator) acceptedBy(ctx context.Context, broker string, c brokers.Credentials) (bool, error) {
	key := broker + "\x00" + c.Key()
	if known, ok := a.verdicts.Get(key); ok && time.Since(known.at) < VerdictAge {
		return known.accepted, nil
	}
	asked := a.asking.DoChan(key, func() (any, error) {
		accepted, err := a.ask(broker, c)
		if err == nil {
			a.verdicts.Add(key, verdict{accepted, time.Now()})
		}
		return accepted, err
	})
	select {
	case r := <-asked:
		return r.Val.(bool), r.Err
	case <-ctx.Done():
		return false, ctx.Err()
	}
}

// ask asks a broker group. After a failure it tries once more, at the address that a NameServer has now, unless the
// member was silent.
func (a *authenticator) ask(broker string, c brokers.Credentials) (accepted bool, err error) {
	ctx, cancel := context.WithTimeout(brokers.WithCredentials(context.Background(), c), verifyTime)
	defer cancel()
	for attempt := range 2 {
		if err = a.cluster.Ping(ctx, broker, attempt); err == nil || client.IsCode(err, protocol.NoPermission) {
			return err == nil, nil
		}
	}
	return false, err
}

var errStreamRevoked = convert.Refuse(pb.Code_UNAUTHORIZED, "the credentials with which this stream was opened are not valid")

// checkStream returns errStreamRevoked if a broker group now refuses the credentials with which a stream was opened,
// whatever their age. Another error means that it did not answer.
func (a *authenticator) checkStream(ctx context.Context, broker string) error {
	c := brokers.CredentialsOf(ctx)
	if c == nil {
		return nil // brokers that authenticate neither believe nor tell its session anything
	}
	accepted, err := a.acceptedBy(ctx, broker, append(c, protocol.Field{Key: protocol.FieldOpenStream, Value: "true"}))
	if err == nil && !accepted {
		return errStreamRevoked
	}
	return err
}
