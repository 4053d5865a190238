package console

import (
	"time"

	"github.com/raftmq/raftmq/broker"
	"github.com/raftmq/raftmq/internal/admin/msgsearch"
	"github.com/raftmq/raftmq/internal/health"
)

// Setting is one value of the effective configuration. Secrets are masked.
type Setting struct {
	Key    string `json:"key"`
	Value  string `json:"value"`
	Origin string `json:"origin"`          // default, file:line, or the name of a variable or flag
	Waits  string `json:"waits,omitempty"` // the file's new value, which takes effect at the next start
}

// Reloaded is the result of reloading the configuration.
type Reloaded struct {
	Changed []string `json:"changed"` // keys
	Restart []string `json:"restart"` // keys whose new values wait for the next start
}

// Message is a stored message in the form that the console shows.
type Message struct {
	Topic      string            `json:"topic"`
	Queue      int32             `json:"queue"`
	Offset     int64             `json:"offset"`
	Position   int64             `json:"position"` // in the log of the broker group
	ID         string            `json:"id"`       // offset message id: the store host and the physical offset
	UniqueID   string            `json:"unique_id,omitempty"`
	Keys       string            `json:"keys,omitempty"`
	Tag        string            `json:"tag,omitempty"`
	Sent       time.Time         `json:"sent"`
	Sender     string            `json:"sender"`
	Stored     time.Time         `json:"stored"`
	Deliveries int32             `json:"deliveries"` // before this one
	Properties map[string]string `json:"properties"`
	Size       int               `json:"size"`     // bytes of the body
	Encoding   string            `json:"encoding"` // the encoding of Body: text or base64
	Body       string            `json:"body"`
	Cut        bool              `json:"cut,omitempty"`  // Body is only its beginning
	Flag       int32             `json:"flag,omitempty"` // the application's own
	// Match is where the message has the text that was searched for.
	Match *msgsearch.Match `json:"match,omitempty"`
}

// Story is a message with its delivery status in each consumer group.
type Story struct {
	Message Message         `json:"message"`
	Groups  []broker.Fate   `json:"groups"`
	Held    *broker.Waiting `json:"held,omitempty"`  // set while the message is scheduled or a half message
	Ended   *broker.Ended   `json:"ended,omitempty"` // how its time as a scheduled or half message ended
}

// Drainer moves leadership and clients away from the members of this process.
type Drainer interface {
	Drain()
	// Undrain returns when the members are back in service.
	Undrain()
	Drained() Drain
}

// Drain is the answer of GET, POST and DELETE /v1/drain: whether the process can be stopped without a request that
// fails.
type Drain struct {
	Since time.Time `json:"since,omitzero"` // zero: it is not drained
	Safe  bool      `json:"safe"`
	// Waits lists the conditions that are not met yet.
	Waits []string `json:"waits_for"`
}

// TierView is a member's view of the second tier. [broker.TierStatus] documents the fields.
type TierView struct {
	State        string    `json:"state"`
	Archive      string    `json:"archive,omitempty"`
	Owner        uint32    `json:"owner,omitempty"`
	Intervals    int       `json:"intervals"`
	Bytes        int64     `json:"bytes"`
	Oldest       time.Time `json:"oldest,omitzero"`
	LagMS        int64     `json:"lag_ms"`
	LagBytes     int64     `json:"lag_bytes"`
	Problem      string    `json:"problem,omitempty"`
	FailingMS    int64     `json:"failing_ms,omitempty"`
	Damaged      int       `json:"damaged_objects,omitempty"`
	FirstDamaged string    `json:"first_damaged_object,omitempty"`
}

func viewTier(s broker.TierStatus) *TierView {
	if s.State == "" || s.State == "off" {
		return nil
	}
	return &TierView{
		State:        s.State,
		Archive:      s.Archive,
		Owner:        s.Owner,
		Intervals:    s.Intervals,
		Bytes:        s.Bytes,
		Oldest:       s.Oldest,
		LagMS:        s.Lag.Milliseconds(),
		LagBytes:     s.LagBytes,
		Problem:      s.Problem,
		FailingMS:    s.Failing.Milliseconds(),
		Damaged:      s.Damaged,
		FirstDamaged: s.FirstDamaged,
	}
}

func (v *TierView) facts() health.Tier {
	if v == nil {
		return health.Tier{}
	}
	return health.Tier{
		State:         v.State,
		Problem:       v.Problem,
		Failing:       time.Duration(v.FailingMS) * time.Millisecond,
		Lag:           time.Duration(v.LagMS) * time.Millisecond,
		DamagedObject: v.FirstDamaged,
		Intervals:     v.Intervals,
	}
}

// check is one condition of a probe.
type check struct {
	name string
	ok   bool
	why  string // shown when it is not ok
}

// NameServer is one that the members of this process register at.
type NameServer struct {
	Address string `json:"address"`
	Error   string `json:"error,omitempty"` // it does not answer
	// Registered has, for each local broker group, "ok" or the error of its registration.
	Registered map[string]string `json:"registered"`
}
