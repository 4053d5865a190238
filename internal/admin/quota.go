package admin

import (
	"context"
	"errors"
	"fmt"
	"math"
	"strconv"

	"github.com/raftmq/raftmq/broker/access"
	"github.com/raftmq/raftmq/internal/reqcode"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// The request codes for quotas, which RocketMQ does not have. Their header is QuotaHeader.
const (
	CodeSetQuota    int32 = reqcode.SetQuota    // changes the limits that the header has, and keeps the others
	CodeDeleteQuota int32 = reqcode.DeleteQuota // a missing quota is no error
	CodeListQuotas  int32 = reqcode.ListQuotas  // returns a JSON list of Quota; if the header has a subject, exactly one, which may have no limits
)

// The kinds of quota subjects, spelled as in ACL rules.
const (
	QuotaUser  = "User"
	QuotaTopic = "Topic"
	QuotaGroup = "Group" // a consumer group
)

// quotaNameBytesMax is the length of the longest name of a user, topic or consumer group.
const quotaNameBytesMax = 255

// QuotaSubject is the user, topic or consumer group that a quota limits.
type QuotaSubject struct{ Kind, Name string }

// ParseQuotaSubject parses a text such as Topic:orders. The kind may be in any letter case.
func ParseQuotaSubject(text string) (QuotaSubject, error) {
	kinds := []string{QuotaUser, QuotaTopic, QuotaGroup}
	kind, name := access.SplitResource(text, kinds...)
	if len(name) > quotaNameBytesMax {
		return QuotaSubject{}, fmt.Errorf("the name of the subject has %d bytes, at most %d are possible", len(name), quotaNameBytesMax)
	}
	if kind >= 0 && name != "" {
		return QuotaSubject{kinds[kind], name}, nil
	}
	return QuotaSubject{}, fmt.Errorf("subject %.64q is not User:NAME, Topic:NAME or Group:NAME", text)
}

func (s QuotaSubject) String() string { return s.Kind + ":" + s.Name }

// checkName returns an error if the subject can never exist. ParseQuotaSubject does not call it, so that a stored quota
// of that kind can still be listed and deleted.
func (s QuotaSubject) checkName() error {
	switch s.Kind {
	case QuotaTopic:
		return access.Resource{Kind: access.Topic, Name: s.Name}.CheckName()
	case QuotaGroup:
		return access.Resource{Kind: access.Group, Name: s.Name}.CheckName()
	}
	return access.ValidateUserName(s.Name)
}

// The names of a quota's limits, in requests and in the replicated state.
const (
	LimitSendMessages    = "sendMessages"
	LimitSendBytes       = "sendBytes"
	LimitConsumeMessages = "consumeMessages"
	LimitConsumeBytes    = "consumeBytes"
)

var limitNames = []string{LimitSendMessages, LimitSendBytes, LimitConsumeMessages, LimitConsumeBytes}

// The range of a limit, per second.
const (
	quotaRateMin = 1.0 / 3600
	quotaRateMax = 1e15
)

// QuotaLimits maps the names of limits to rates per second. In a change, +Inf removes a limit.
type QuotaLimits map[string]float64

// CheckQuotaRate returns an error unless perSecond can be a limit, or is +Inf.
func CheckQuotaRate(perSecond float64) error {
	switch {
	case !(perSecond > 0): // also NaN
		return errors.New("a limit must be greater than zero")
	case perSecond < quotaRateMin:
		return errors.New("a limit must be at least one per hour")
	case perSecond > quotaRateMax && !math.IsInf(perSecond, 1):
		return fmt.Errorf("a limit must be at most %g per second", quotaRateMax)
	}
	return nil
}

// Check returns an error if the limits are not a valid change to the quota of subject.
func (l QuotaLimits) Check(subject QuotaSubject) error {
	if len(l) == 0 {
		return errors.New("no limit is given")
	}
	for _, name := range limitNames {
		rate, given := l[name]
		if !given || math.IsInf(rate, 1) {
			continue
		}
		if err := CheckQuotaRate(rate); err != nil {
			return fmt.Errorf("%s is %g: %w", name, rate, err)
		}
		if err := subject.checkName(); err != nil {
			return fmt.Errorf("subject %q matches nothing: %w", subject, err)
		}
		switch {
		case name != LimitSendMessages && name != LimitSendBytes:
		case subject.Kind == QuotaGroup:
			return errors.New("a consumer group cannot have a limit for sending: limit a user or a topic")
		case subject.Kind == QuotaTopic && (message.IsRetryTopic(subject.Name) || message.IsDLQTopic(subject.Name)):
			return errors.New("retry and dead-letter topics cannot have a limit for sending: limit a user")
		}
	}
	return nil
}

// QuotaHeader is the header of the quota requests. Subject is empty in a request for all quotas.
type QuotaHeader struct {
	Subject string
	Limits  QuotaLimits
}

// AppendFields implements protocol.Header.
func (h *QuotaHeader) AppendFields(dst protocol.Fields) protocol.Fields {
	if h.Subject != "" {
		dst = append(dst, protocol.Field{Key: "subject", Value: h.Subject})
	}
	for _, name := range limitNames {
		if rate, given := h.Limits[name]; given {
			dst = append(dst, protocol.Field{Key: name, Value: strconv.FormatFloat(rate, 'f', -1, 64)})
		}
	}
	return dst
}

// Decode implements protocol.HeaderDecoder. It does not validate the subject or the limits.
func (h *QuotaHeader) Decode(fields protocol.Fields) (err error) {
	h.Subject, _ = fields.Get("subject")
	h.Limits = QuotaLimits{}
	for _, name := range limitNames {
		if text, given := fields.Get(name); given {
			if h.Limits[name], err = strconv.ParseFloat(text, 64); err != nil {
				return &protocol.FieldError{Name: name, Value: text, Want: "a number"}
			}
		}
	}
	return nil
}

// Quota is the quota of one subject in one broker group.
type Quota struct {
	Subject       string      `json:"subject"`
	Limits        QuotaLimits `json:"limits"`
	SubjectExists bool        `json:"subjectExists"` // in this broker group
}

// ListQuotas returns the quotas of the leader's broker group. If subject is not empty, it returns one Quota for that
// subject, even if it has no limits.
func ListQuotas(ctx context.Context, leader Leader, subject string) (quotas []Quota, err error) {
	err = leader.InvokeJSON(ctx, CodeListQuotas, &QuotaHeader{Subject: subject}, nil, &quotas)
	return quotas, err
}
