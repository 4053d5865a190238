package client

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/protocol"
)

var (
	// ErrNoRoute: no NameServer knows the topic, or none of its brokers can take the request. Create the topic, or ask again later.
	ErrNoRoute = errors.New("no route")
	// ErrNoTopic: no NameServer knows the topic. It comes with ErrNoRoute.
	ErrNoTopic = errors.New("there is no such topic")
	// ErrNoNameServer: none of the NameServers answered. The last error is wrapped beside it.
	ErrNoNameServer = errors.New("no NameServer answered")
	// ErrTLSOnly: Options.Dial has found that a port refuses plain text. A send that gets no route for this reason is not retried.
	ErrTLSOnly = errors.New("the port accepts only TLS")
	// ErrClosed: the client, producer or consumer was closed.
	ErrClosed = errors.New("client closed")
)

// ResponseError is a broker's or NameServer's answer with a code other than success.
type ResponseError struct {
	Code   int32
	Remark string
	Addr   string // who answered
}

// Error has the first line of the remark: the others point to RocketMQ's FAQ.
func (e *ResponseError) Error() string {
	if e.Remark == "" {
		return fmt.Sprintf("%s answered code %d", e.Addr, e.Code)
	}
	remark, _, _ := strings.Cut(e.Remark, "\n")
	return fmt.Sprintf("%s answered code %d: %s", e.Addr, e.Code, remark)
}

// absentError is a topic, or a consumer group whose topic of retries is asked for, that no NameServer knows.
type absentError struct {
	kind   error // ErrNoTopic or ErrNoGroup
	name   string
	answer error // of the NameServer
}

func (e *absentError) Error() string   { return e.kind.Error() + ": " + e.name }
func (e *absentError) Unwrap() []error { return []error{e.kind, ErrNoRoute, e.answer} }

// IsNotSupported reports whether who answered does not know the request, as a broker that is asked what only a NameServer can say.
func (e *ResponseError) IsNotSupported() bool { return e.Code == protocol.RequestCodeNotSupported }

// IsCode reports whether err is a ResponseError with one of the codes.
func IsCode(err error, codes ...int32) bool {
	var answer *ResponseError
	if !errors.As(err, &answer) {
		return false
	}
	for _, c := range codes {
		if answer.Code == c {
			return true
		}
	}
	return false
}

// JoinFailures joins the errors of a request to several broker groups, each wrapped once to name its broker group. If
// all that were asked refused it for the same reason, the text gives the reason once and names none of them.
func JoinFailures(asked int, failures []error) error {
	joined, reasons := errors.Join(failures...), make([]string, len(failures))
	for i, err := range failures {
		answer, refused := errors.AsType[*ResponseError](err)
		if !refused {
			return joined
		}
		reasons[i] = strings.ReplaceAll(cmp.Or(errors.Unwrap(err), err).Error(), answer.Addr+" answered", "the brokers answered")
	}
	if asked < 2 || len(failures) < asked || len(slices.Compact(reasons)) > 1 {
		return joined
	}
	return &commonError{reasons[0], joined}
}

type commonError struct {
	reason string
	all    error
}

func (e *commonError) Error() string { return e.reason }
func (e *commonError) Unwrap() error { return e.all }

// IsUnauthorized reports whether err says that a broker does not know the user who asked, or that no rule allows it: another attempt would end alike.
func IsUnauthorized(err error) bool {
	var answer *ResponseError
	return errors.As(err, &answer) && answer.Code == protocol.NoPermission &&
		(strings.Contains(answer.Remark, remarkWho) || strings.Contains(answer.Remark, remarkMay))
}

// How RocketMQ's brokers begin such remarks. Other refusals have the same code.
const (
	remarkWho = "authentication failed"
	remarkMay = "has no permission to access"
)

// IsUnknownUser is IsUnauthorized for who does not prove to be a user.
func IsUnknownUser(err error) bool {
	var answer *ResponseError
	return IsUnauthorized(err) && errors.As(err, &answer) && strings.Contains(answer.Remark, remarkWho)
}

// Outcome classes what is known about a request that changes something.
type Outcome uint8

const (
	// Sent: the server executed it and said so.
	Sent Outcome = iota
	// NotSent: certainly not executed. Sending again cannot make a duplicate.
	NotSent
	// Unknown: it may have been executed. Sending again may make a duplicate.
	Unknown
)

func (o Outcome) String() string { return [...]string{"sent", "not sent", "unknown"}[o] }

// doubtful is the error of a request that was tried more than once: the last attempt was not executed, an earlier one may have been.
type doubtful struct{ last, earlier error }

func (e *doubtful) Error() string {
	return fmt.Sprintf("%v; an earlier attempt may have been executed: %v", e.last, e.earlier)
}

func (e *doubtful) Unwrap() error { return e.last }

// unrouted is why a route is not known. Whatever it was wanted for was not sent.
type unrouted struct{ error }

func (e *unrouted) Unwrap() error { return e.error }

// attempts sums up the attempts of one request. One whose outcome is unknown makes that of the request unknown, whatever became of the others.
type attempts struct{ unknown error }

// failed notes that an attempt ended with err.
func (a *attempts) failed(err error) {
	if a.unknown == nil && OutcomeOf(err) == Unknown {
		a.unknown = err
	}
}

// outcome is err, the reason why no further attempt is made, with what is known of all attempts.
func (a *attempts) outcome(err error) error {
	if a.unknown == nil || OutcomeOf(err) != NotSent {
		return err
	}
	return &doubtful{err, a.unknown}
}

// OutcomeOf classes the error of a request. Answers that refuse the request for its content, its target or the sender's rights or quota
// are NotSent; answers that speak of the server's state (1, 2, 14 …) are Unknown, because a leader that loses office in the
// middle of a write answers so. Of a request that was tried more than once, one attempt with an unknown outcome makes it Unknown.
func OutcomeOf(err error) Outcome {
	var answer *ResponseError
	var doubt *doubtful
	var route *unrouted
	switch {
	case err == nil:
		return Sent
	case errors.As(err, &doubt):
		return Unknown
	case errors.As(err, &route):
		return NotSent
	case errors.As(err, &answer):
		if refusals[answer.Code] || answer.Code == protocol.FlowControl {
			return NotSent
		}
		return Unknown
	case errors.Is(err, remoting.ErrNotSent), errors.Is(err, ErrNoRoute), errors.Is(err, ErrNoNameServer), errors.Is(err, ErrMessage), errors.Is(err, ErrClosed):
		return NotSent
	}
	return Unknown
}

var refusals = map[int32]bool{
	protocol.RequestCodeNotSupported: true, protocol.MessageIllegal: true, protocol.NoPermission: true, protocol.TopicNotExist: true,
	protocol.SubscriptionGroupNotExist: true, protocol.InvalidParameter: true, protocol.QueryNotFound: true, protocol.IllegalOperation: true,
}
