package bench

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/raftmq/raftmq/internal/benchname"
	"github.com/raftmq/raftmq/internal/units"
)

// Kind is what a run does.
type Kind string

const (
	Produce  Kind = "produce"  // sends and waits for acknowledgements
	Consume  Kind = "consume"  // reads queues from their first message to their end
	EndToEnd Kind = "e2e"      // sends and reads at the same time, and checks what arrives
	Failover Kind = "failover" // sends while faults are made, then reads everything back
	Receive  Kind = "receive"  // sends, receives and acknowledges as clients of RocketMQ 5 do
	Mixed    Kind = "mixed"    // sends to many topics, of which some have push consumers
)

// Duration is a time.Duration that JSON shows as text: "1m30s".
type Duration struct{ time.Duration }

// MarshalText is the text of time.Duration.
func (d Duration) MarshalText() ([]byte, error) { return []byte(d.String()), nil }

// UnmarshalText reads what MarshalText writes.
func (d *Duration) UnmarshalText(b []byte) (err error) {
	d.Duration, err = units.ParseSignedDuration(string(b))
	return err
}

// Settings are the effective configuration of one run; they stand in the report as they are. Zero fields take the defaults in brackets.
type Settings struct {
	Kind  Kind   `json:"kind"`
	Topic string `json:"topic"` // [DefaultTopic]
	Group string `json:"group"` // that pulls name ["raftmq-bench"]; nothing joins it
	// Queues is the number of queues that the run uses on each broker group [8, or all of a topic that exists]; a topic with fewer is given so many, one
	// with more keeps them. Negative: all queues of the topic as it is.
	Queues      int `json:"queues"`
	Size        int `json:"size_bytes"`  // of a body [1024]
	Connections int `json:"connections"` // to each broker [4, at most Concurrency]
	// Concurrency is the number of messages in flight, or of pulls. With Rate it is only the most that may be in flight: messages that are
	// due beyond it wait in the tool, and the wait counts in their latency. [64; with Rate 10,000; Consume and Failover 16]
	Concurrency int `json:"concurrency"`
	// Rate is how many messages are meant to be sent a second, whatever happens (open loop); 0: each lane sends the next message when the
	// one before is acknowledged (closed loop). For Consume it is how many are read a second at most.
	Rate     float64  `json:"rate,omitempty"`
	Messages int64    `json:"messages,omitempty"` // ends the run after so many; 0: no limit
	Warmup   Duration `json:"warmup"`             // not measured [Produce and EndToEnd 2s]
	Duration Duration `json:"duration"`           // measured [10s; Failover 30s; Consume: until what was there is read]
	Step     Duration `json:"step"`               // of the series [1s; Failover 100ms]
	Timeout  Duration `json:"timeout"`            // of one request [3s]
	Payload  string   `json:"payload,omitempty"`  // random, zero or file:PATH ["random"]
	// CompressAbove is the size from which bodies are compressed by the tool, with zlib level 5; 0: none.
	CompressAbove int `json:"compress_above_bytes,omitempty"`
	PullMax       int `json:"pull_messages,omitempty"` // messages of one pull [32]
	Batch         int `json:"batch,omitempty"`         // messages of one send, for Produce [1]
	// Aliases has Produce and EndToEnd send through every broker name of the route in turn, as stock 4.x producers do, and so also through follower aliases.
	Aliases bool `json:"aliases,omitempty"`
	// LiteTopics has Produce spread its messages over so many lite topics, lite-0 and up. Topic must exist and be of type LITE.
	LiteTopics int `json:"lite_topics,omitempty"`
	// Keys, Tags and PropertyBytes add what RocketMQ's own benchmark adds: a key, one of Tags tags, a property of so many bytes.
	Keys          bool `json:"keys,omitempty"`
	Tags          int  `json:"tags,omitempty"`
	PropertyBytes int  `json:"property_bytes,omitempty"`

	// Delay makes timed messages: each is due so long after its intended time, or with Together all are due so long after the start.
	Delay    Duration `json:"delay,omitzero"`
	Together bool     `json:"together,omitempty"`
	// Transaction makes each message a transaction and says how it ends: commit, rollback, or open for not at all.
	Transaction string `json:"transaction,omitempty"`
	// Filter is what Consume asks for: an SQL92 expression, or tags if FilterType is "tag" ["sql92"].
	Filter     string `json:"filter,omitempty"`
	FilterType string `json:"filter_type,omitempty"`
	// Ordered has Consume lock its queues for Group and store offsets, as an orderly consumer does.
	Ordered bool `json:"ordered,omitempty"`

	// Endpoint is the address at which Receive finds a port for clients of RocketMQ 5.
	Endpoint string `json:"endpoint,omitempty"`

	anyQueues bool // Queues is the default

	// Mixed has so many Topics [2,000] and ConsumerGroups [Topics], whose names are Topic and Group with a number.
	// Consumers of those consumer groups have a consumer [a quarter]. Its Rate is 2,000 and its Duration 1m by default.
	Topics         int `json:"topics,omitempty"`
	ConsumerGroups int `json:"consumer_groups,omitempty"`
	Consumers      int `json:"consumers,omitempty"`
}

// markBytes is what a message needs to carry to be recognised: see mark.go.
const markBytes = 24

// Limits keep a slip of the keyboard from taking the machine down.
const (
	concurrencyMax = 60_000 // below the 65,536 unanswered requests of one connection
	connectionsMax = 10_000
	queuesMax      = 10_000
	liteTopicsMax  = 100_000_000
	sizeMax        = 4 << 20
)

// DefaultTopic is the topic of runs of a kind. Receive has one of its own, as it receives whatever is in it.
func DefaultTopic(kind Kind) string {
	if kind == Receive {
		return benchname.Base + "-receive"
	}
	if kind == Mixed {
		return benchname.Base + "-mixed"
	}
	return benchname.Base
}

// EnsureDefaults fills zero fields.
func (s *Settings) EnsureDefaults() {
	setDefault(&s.Topic, DefaultTopic(s.Kind))
	if s.Kind == Mixed {
		s.ensureMixedDefaults()
	}
	setDefault(&s.Group, benchname.Base)
	if s.Queues == 0 {
		s.Queues, s.anyQueues = 8, true
	}
	setDefault(&s.Size, 1024)
	switch {
	case s.Kind == Consume || s.Kind == Failover && s.Rate == 0:
		setDefault(&s.Concurrency, 16)
	case s.Rate > 0:
		setDefault(&s.Concurrency, 10_000)
	default:
		setDefault(&s.Concurrency, 64)
	}
	setDefault(&s.Connections, min(4, s.Concurrency))
	step, duration := time.Second, 10*time.Second
	if s.Kind == Failover {
		step, duration = 100*time.Millisecond, 30*time.Second
	}
	if s.Kind != Consume {
		setDefault(&s.Duration.Duration, duration)
	}
	setDefault(&s.Step.Duration, step)
	setDefault(&s.Timeout.Duration, 3*time.Second)
	setDefault(&s.Payload, "random")
	setDefault(&s.PullMax, 32)
}

func setDefault[T comparable](field *T, value T) {
	var zero T
	if *field == zero {
		*field = value
	}
}

// clients is the number of clients that a run needs beside its streams (streams.go).
func (s *Settings) clients() int {
	switch s.Kind {
	case Produce, Receive:
		return 1
	case EndToEnd:
		return min(s.Connections, 4)
	}
	return s.Connections
}

// compresses reports whether the bodies of the run are compressed.
func (s *Settings) compresses() bool { return s.CompressAbove > 0 && s.Size >= s.CompressAbove }

// Validate returns every problem at once, each with the value and what would be right.
func (s *Settings) Validate() error {
	var problems []error
	between := func(name string, value, least, most int) {
		if value < least || value > most {
			problems = append(problems, fmt.Errorf("%s %d: use %d to %d", name, value, least, most))
		}
	}
	between("concurrency", s.Concurrency, 1, concurrencyMax)
	between("connections", s.Connections, 1, connectionsMax)
	if s.Queues >= 0 {
		between("queues", s.Queues, 1, queuesMax)
	}
	least := 1
	if s.Kind == EndToEnd || s.Kind == Failover || s.Kind == Mixed {
		least = markBytes
	}
	between("size", s.Size, least, sizeMax)
	between("pull messages", s.PullMax, 1, 1024)
	between("property bytes", s.PropertyBytes, 0, 16<<10)
	between("tags", s.Tags, 0, 1<<20)
	if s.Rate < 0 || s.Rate > 10_000_000 {
		problems = append(problems, fmt.Errorf("rate %g: use 0 for a closed loop, or up to 10,000,000 messages a second", s.Rate))
	}
	for _, d := range []struct {
		name  string
		value time.Duration
		least time.Duration
	}{{"warm-up", s.Warmup.Duration, 0}, {"duration", s.Duration.Duration, 0}, {"step", s.Step.Duration, 10 * time.Millisecond}, {"timeout", s.Timeout.Duration, 10 * time.Millisecond}, {"delay", s.Delay.Duration, 0}} {
		if d.value < d.least {
			problems = append(problems, fmt.Errorf("%s %v: use at least %v", d.name, d.value, d.least))
		}
	}
	if s.Payload != "random" && s.Payload != "zero" && !strings.HasPrefix(s.Payload, "file:") {
		problems = append(problems, fmt.Errorf("payload %q: use random, zero or file:PATH", s.Payload))
	}
	if s.Aliases && s.Kind != Produce && s.Kind != EndToEnd {
		problems = append(problems, fmt.Errorf("aliases: %s does not send through follower aliases", s.Kind))
	}
	between("lite topics", s.LiteTopics, 0, liteTopicsMax)
	if s.LiteTopics > 0 && (s.Kind != Produce || s.Batch > 1) {
		problems = append(problems, errors.New("lite topics: only produce sends to them, and not in batches"))
	}
	if s.Messages < 0 {
		problems = append(problems, fmt.Errorf("messages %d: use 0 for no limit, or a number", s.Messages))
	}
	return errors.Join(slices.Concat(problems, s.validateBatch(), s.validateReceive(), s.validateMixed(), s.validateWaiting())...)
}

// Name tells runs of one report apart: "produce 1KiB c64"; queues and connections are in it when they are not the usual ones.
func (s *Settings) Name() string {
	name := string(s.Kind)
	if s.Kind != Consume {
		name += " " + sizeText(s.Size)
	}
	if s.Rate > 0 {
		name += fmt.Sprintf(" rate%g", s.Rate)
	} else {
		name += fmt.Sprintf(" c%d", s.Concurrency)
	}
	if s.Queues > 0 && s.Queues != 8 {
		name += fmt.Sprintf(" q%d", s.Queues)
	}
	if s.Connections != min(4, s.Concurrency) {
		name += fmt.Sprintf(" n%d", s.Connections)
	}
	if s.Batch > 1 {
		name += fmt.Sprintf(" b%d", s.Batch)
	}
	if s.LiteTopics > 0 {
		name += fmt.Sprintf(" lite%d", s.LiteTopics)
	}
	if s.Kind == Mixed {
		name += fmt.Sprintf(" t%d g%d consumers%d", s.Topics, s.ConsumerGroups, s.Consumers)
	}
	if s.Aliases {
		name += " aliases"
	}
	return name + s.waitingName()
}

func sizeText(n int) string {
	switch {
	case n >= 1<<20 && n%(1<<20) == 0:
		return fmt.Sprintf("%dMiB", n>>20)
	case n >= 1<<10 && n%(1<<10) == 0:
		return fmt.Sprintf("%dKiB", n>>10)
	}
	return fmt.Sprintf("%dB", n)
}
