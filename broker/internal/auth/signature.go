package auth

import (
	"encoding/base64"
	"slices"
	"strconv"
	"time"

	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/internal/users"
	"github.com/raftmq/raftmq/internal/admin/placement"
	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// authenticate verifies the signature of r and returns the account that signed it. Otherwise it returns nil and the
// reason.
func authenticate(table *users.Table, r *remoting.Command) (*users.Account, users.Denial) {
	name, _ := r.Ext.Get(protocol.FieldAccessKey)
	if name == "" {
		return table.Current(nil)
	}
	u := table.Users[name]
	if u == nil {
		return nil, users.Unauthenticated(users.UnknownUser, "User:%s is not found", rpc.Truncate(name))
	}
	if u.Disabled {
		return nil, users.Unauthenticated(users.DisabledUser, "User:%s is disabled", name)
	}

	text, _ := r.Ext.Get(protocol.FieldSignature)
	signature, err := base64.StdEncoding.DecodeString(text)
	date, signsDate := r.Ext.Get(protocol.FieldSignedDate)
	switch {
	case err != nil:
	case signsDate:
		err = u.Key.Check(signature, func(dst []byte) []byte { return append(dst, date...) }, nil)
	default:
		err = u.Key.Check(signature, func(dst []byte) []byte { return protocol.AppendSigned(dst, r.Ext, r.Version) }, r.Body)
	}
	if err != nil {
		return nil, users.Unauthenticated(users.WrongSecret, "check signature failed. The secret key of User:%s is another one", name)
	}

	if signsDate && !isStreamRecheck(r) {
		if why := checkSignedDate(r.Code, date, time.Now()); why.Denied() {
			return nil, why
		}
	}
	return u, users.Denial{}
}

// isStreamRecheck reports whether r only asks if the signature of an open gRPC stream still matches the password. Such
// a request changes nothing and returns no data, so the age of its signed date does not matter.
func isStreamRecheck(r *remoting.Command) bool {
	_, open := r.Ext.Get(protocol.FieldOpenStream)
	return open && r.Code == protocol.CodeCheckClientConfig
}

func isCredential(f protocol.Field) bool {
	return f.Key == protocol.FieldAccessKey || f.Key == protocol.FieldSignature || f.Key == protocol.FieldSecurityToken || f.Key == protocol.FieldSignedDate
}

// CredentialsIn returns the credential fields among the extFields of a request, or nil if there are none.
func CredentialsIn(ext protocol.Fields) (credentials protocol.Fields) {
	for _, f := range ext {
		if isCredential(f) {
			credentials = append(credentials, f)
		}
	}
	return credentials
}

// DropCredentials removes the credentials from a request, so that no handler can pass them on.
func DropCredentials(r *rpc.Request) { r.Ext = slices.DeleteFunc(r.Ext, isCredential) }

// GRPCCodes are the requests that the gRPC proxy sends for its clients. A gRPC client signs only a date, so its
// signature is accepted for these alone.
var GRPCCodes = []int32{
	protocol.CodeSendMessageV2, protocol.CodePopMessage, protocol.CodeAckMessage, protocol.CodeBatchAckMessage, protocol.CodeChangeMessageInvisibleTime,
	protocol.CodePullMessage, protocol.CodeEndTransaction, protocol.CodeRecallMessage, protocol.CodeHeartBeat, protocol.CodeUnregisterClient,
	protocol.CodeCheckClientConfig, protocol.CodeGetTopicConfig, protocol.CodeGetSubscriptionGroupConfig, protocol.CodeQueryConsumerOffset,
	protocol.CodeUpdateConsumerOffset, protocol.CodeGetMinOffset, protocol.CodeGetMaxOffset, protocol.CodeSearchOffsetByTimestamp,
	protocol.CodeNotification, protocol.CodeGetConsumerListByGroup, protocol.CodePopLiteMessage, protocol.CodeLiteSubscriptionCtl, placement.CodeFixLayout,
	protocol.CodePollingInfo,
}

const (
	// clockSkewMax is how far the clock of a gRPC client may differ from the broker's.
	clockSkewMax = 15 * time.Minute
	// The Java, Go, Python and C# clients sign their local time, followed by a literal Z. It may be that of any time zone.
	zoneBehindMax = 12 * time.Hour
	zoneAheadMax  = 14 * time.Hour
	// LocalDateLayout is the format in which those clients write the date. The Rust client writes RFC 3339, with its
	// offset.
	LocalDateLayout = "20060102T150405Z"
	// buddhistEra is added to the year by Java and .NET in the Thai locale.
	buddhistEra = 543
)

// checkSignedDate returns the reason why a signature over date alone does not authenticate a request with this code at
// time now, or the zero Denial if it does.
func checkSignedDate(code int32, date string, now time.Time) users.Denial {
	if !slices.Contains(GRPCCodes, code) {
		return users.Unauthenticated(users.WrongSecret, "a signature of the date alone is accepted only for the requests of gRPC clients, not for request code %d", code)
	}
	behind, ahead := clockSkewMax, clockSkewMax
	signed, err := time.Parse(time.RFC3339, date)
	if err != nil {
		signed, err = time.Parse(LocalDateLayout, inCommonEra(date, now))
		behind, ahead = behind+zoneBehindMax, ahead+zoneAheadMax
	}
	switch {
	case err != nil:
		return users.Unauthenticated(users.WrongSecret, "the signed date %q (header x-mq-date-time) is neither like 20260131T235959Z nor in RFC 3339 format", rpc.TruncateTo(date, 40))
	case signed.Before(now.Add(-behind)) || signed.After(now.Add(ahead)):
		return users.Unauthenticated(users.WrongSecret, "the signed date (header x-mq-date-time) is too far from the broker's time: check the clock and the calendar of the client")
	}
	return users.Denial{}
}

// inCommonEra converts a date that begins with a year of the Buddhist era. It returns any other date unchanged.
func inCommonEra(date string, now time.Time) string {
	if year, err := strconv.Atoi(date[:min(4, len(date))]); err == nil && year >= now.Year()+buddhistEra-1 {
		return strconv.Itoa(year-buddhistEra) + date[4:]
	}
	return date
}
