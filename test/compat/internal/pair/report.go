package pair

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// Report is the verdict on a run. Times are milliseconds.
type Report struct {
	Sent       int `json:"sent"`
	Acked      int `json:"acked"`
	Failed     int `json:"failed"`      // sends that gave their caller an error, since the first fault: a starved client may fail some while it starts
	FailedFast int `json:"failed_fast"` // those of them that failed without waiting for a timeout, as after a refused connection
	NotOK      int `json:"not_ok"`      // acked with a status other than SEND_OK
	Delivered  int `json:"delivered"`

	Missing     int `json:"missing"`      // acked, never delivered
	Misplaced   int `json:"misplaced"`    // a position holds something else than was acked or delivered there before
	OutOfOrder  int `json:"out_of_order"` // acked by one lane later, stored in the same queue earlier; or given to an orderly consumer after a later one
	StoredTwice int `json:"stored_twice"` // an id at a second position: the client sent it again, since the first fault
	Redelivered int `json:"redelivered"`  // a position delivered again
	Unknown     int `json:"unknown"`      // delivered, though its send failed

	SlowestSend int64   `json:"slowest_send_millis"`
	LongestGap  float64 `json:"longest_gap_millis"` // between two acks, or from the last to the end of sending
	DeliveryGap float64 `json:"longest_delivery_gap_millis"`
	LongestWait float64 `json:"longest_wait_millis"` // from an ack to the first delivery, since the first fault

	Faults  []FaultGap `json:"faults,omitempty"`
	Gaps    Summary    `json:"gaps"` // of the acks, over all faults
	Effects []Effect   `json:"effects,omitempty"`
	Samples []string   `json:"samples,omitempty"`
}

// Lost tells whether a promise was broken: something acknowledged is missing, elsewhere or in another order.
func (r Report) Lost() bool { return r.Missing+r.Misplaced+r.OutOfOrder > 0 }

// position is where a message is stored.
type position struct {
	broker string
	queue  int
	offset int64
}

// position is the same for each name under which the group takes sends: "~GROUP~1" names one of its members.
func (e Event) position() position {
	group := e.Broker
	if name, ok := strings.CutPrefix(group, "~"); ok {
		group = name[:max(strings.LastIndexByte(name, '~'), 0)]
	}
	return position{group, e.Queue, e.Offset}
}

const samplesMax = 20

// fastMillis is less than the time after which a broker stops waiting for a leader (2 s) or a client for an answer (3 s).
const fastMillis = 1000

// judge collects what the events say before they are compared.
type judge struct {
	Report
	acks      []Event
	deliverAt []int64
	early     map[string]bool // sends that ended before the first fault
	failed    map[string]bool
	holds     map[position]string   // what was delivered at a position
	at        map[string][]position // where an id was delivered
	first     map[string]int64      // when it was first
	reached   map[position]int64    // the highest offset delivered in each queue; nil unless the consumer is orderly
}

// Judge reads the events of one or more journals, in any order, and reports.
func Judge(events []Event) Report {
	events = slices.Clone(events)
	slices.SortStableFunc(events, func(a, b Event) int { return cmp.Compare(a.At, b.At) })
	j := judge{early: map[string]bool{}, failed: map[string]bool{}, holds: map[position]string{}, at: map[string][]position{}, first: map[string]int64{}}
	var faults []Event
	var end int64
	calm := slices.ContainsFunc(events, func(e Event) bool { return e.Event == Fault })
	for _, e := range events {
		if calm && (e.Event == Ack || e.Event == Failed) {
			j.early[e.ID] = true
		}
		switch e.Event {
		case Ack:
			j.ack(e)
		case Failed:
			if !calm {
				j.Failed++
				if e.Millis < fastMillis {
					j.FailedFast++
				}
			}
			j.failed[e.ID] = true
			j.SlowestSend = max(j.SlowestSend, e.Millis)
		case Delivered:
			j.delivered(e)
		case Fault:
			faults = append(faults, e)
			calm = false
		case Orderly:
			j.reached = map[position]int64{}
		case End:
			end = max(end, e.At)
		}
	}
	j.Sent = j.Acked + j.Failed
	j.compare()
	j.measure(faults, end)
	j.Effects = effects(events, j.first)
	return j.Report
}

func (j *judge) ack(e Event) {
	j.Acked++
	j.SlowestSend = max(j.SlowestSend, e.Millis)
	if e.Status != "" {
		j.NotOK++
	}
	j.acks = append(j.acks, e)
}

func (j *judge) delivered(e Event) {
	j.deliverAt = append(j.deliverAt, e.At)
	p := e.position()
	held, seen := j.holds[p]
	switch {
	case !seen:
		j.holds[p] = e.ID
		j.checkDeliveryOrder(p)
		if len(j.at[e.ID]) == 0 {
			j.Delivered++
			j.first[e.ID] = e.At
		}
		j.at[e.ID] = append(j.at[e.ID], p)
	case held == e.ID:
		j.Redelivered++
	default:
		j.Misplaced++
		j.sample("%v was delivered as %s and as %s", p, held, e.ID)
	}
}

// checkDeliveryOrder is called for the first delivery of each position.
func (j *judge) checkDeliveryOrder(p position) {
	switch queue := (position{broker: p.broker, queue: p.queue}); {
	case j.reached == nil:
	case p.offset < j.reached[queue]:
		j.OutOfOrder++
		j.sample("%v was delivered after offset %d", p, j.reached[queue])
	default:
		j.reached[queue] = p.offset
	}
}

// compare holds the acknowledgements against the deliveries and against each other.
func (j *judge) compare() {
	type track struct {
		lane   int
		broker string
		queue  int
	}
	slices.SortStableFunc(j.acks, func(a, b Event) int { return cmp.Or(cmp.Compare(a.Lane, b.Lane), cmp.Compare(a.Seq, b.Seq)) })
	last := map[track]Event{}
	for _, e := range j.acks {
		if len(j.at[e.ID]) == 0 {
			j.Missing++
			j.sample("%s was acked at %v and never delivered", e.ID, e.position())
			continue
		}
		if !j.early[e.ID] {
			j.LongestWait = max(j.LongestWait, pause{e.At, j.first[e.ID]}.millis())
		}
		if e.Broker == "" {
			continue // the client does not tell where it is
		}
		if held, ok := j.holds[e.position()]; ok && held != e.ID {
			j.Misplaced++
			j.sample("%s was acked at %v, which holds %s", e.ID, e.position(), held)
		}
		key := track{e.Lane, e.position().broker, e.Queue}
		if before, ok := last[key]; ok && before.Offset >= e.Offset {
			j.OutOfOrder++
			j.sample("%s was acked at %v after %s at %v", e.ID, e.position(), before.ID, before.position())
		}
		last[key] = e
	}
	for id, positions := range j.at {
		if !j.early[id] {
			j.StoredTwice += len(positions) - 1
		}
	}
	for id := range j.failed {
		if len(j.at[id]) > 0 {
			j.Unknown++
		}
	}
}

func (j *judge) sample(format string, args ...any) {
	if len(j.Samples) < samplesMax {
		j.Samples = append(j.Samples, fmt.Sprintf(format, args...))
	}
}
