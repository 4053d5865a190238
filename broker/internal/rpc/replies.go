package rpc

import (
	"context"
	"errors"

	"github.com/raftmq/raftmq/internal/tier"
	"github.com/raftmq/raftmq/raftlog"
	"github.com/raftmq/raftmq/raftlog/commitlog"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// replies maps every error to the response code that RocketMQ's clients understand; the first match counts. It is the only place where
// an error becomes a code. All producers try again on 1, 14, 16 and 17, but only some on 2 (docs/compat.md), so an unknown outcome is 1 and never a
// success, and what certainly did not happen but could is 14.
var replies = []struct {
	err  error
	code int32
}{
	{ErrNotSupported, protocol.RequestCodeNotSupported},
	{ErrBusy, protocol.SystemBusy},
	{ErrOverQuota, protocol.FlowControl},
	{ErrLightLimit, protocol.LightQueueQuotaExceeded},
	{ErrIllegalMessage, protocol.MessageIllegal},
	{ErrUnavailable, protocol.ServiceNotAvailable},
	{ErrNotLeader, protocol.ServiceNotAvailable},
	{ErrStopping, protocol.ServiceNotAvailable},
	{ErrNoPermission, protocol.NoPermission},
	{ErrNoTopic, protocol.TopicNotExist},
	{ErrNotFound, protocol.QueryNotFound},
	{ErrFilter, protocol.SubscriptionParseFailed},
	{ErrNoSubscription, protocol.SubscriptionNotExist},
	{ErrFilterUnknown, protocol.FilterDataNotLatest},
	{ErrNoGroup, protocol.SubscriptionGroupNotExist},
	{ErrBadParameter, protocol.InvalidParameter},
	{ErrNoMessage, protocol.NoMessage},
	{ErrNotOnline, protocol.ConsumerNotOnline},
	{ErrIllegal, protocol.IllegalOperation},
	{ErrLiteSubscriptionQuota, protocol.LiteSubscriptionQuotaExceeded},
	{ErrClientTimeout, protocol.ConsumeMsgTimeout},
	{ErrOutcomeUnknown, protocol.SystemError},
	{ErrSystem, protocol.SystemError},
	{tier.ErrUnavailable, protocol.ServiceNotAvailable},
	{raftlog.ErrDiskFull, protocol.ServiceNotAvailable},
	{raftlog.ErrNotAppended, protocol.ServiceNotAvailable},
	{raftlog.ErrUnknown, protocol.SystemError},
	{commitlog.ErrNotFound, protocol.SystemError},
	{commitlog.ErrCorrupt, protocol.SystemError},
}

// ReplyOf returns the code and the remark for the client. A header that does not parse is a system error with the name of the field, as
// RocketMQ's decoder leaves it to the handler to stumble. An error that is not in the table is our bug and a system error.
func ReplyOf(err error) (code int32, remark string) {
	var field *protocol.FieldError
	if errors.As(err, &field) {
		return protocol.SystemError, field.Error()
	}
	for i := range replies {
		if errors.Is(err, replies[i].err) {
			return replies[i].code, err.Error()
		}
	}
	return protocol.SystemError, err.Error()
}

// notAppended reports whether a proposal certainly had no effect.
func notAppended(err error) bool { return errors.Is(err, raftlog.ErrNotAppended) }

// isNotLeader reports whether err means that this member did nothing and cannot be the one to ask.
func isNotLeader(err error) bool { return errors.Is(err, ErrNotLeader) }

// IsTransient reports whether an attempt failed because leadership or the service ends, the proposer is full, or the object store has not answered.
func IsTransient(err error) bool {
	return errors.Is(err, raftlog.ErrNotAppended) || errors.Is(err, raftlog.ErrUnknown) || errors.Is(err, context.Canceled) ||
		errors.Is(err, tier.ErrUnavailable) || tier.IsMiss(err)
}
