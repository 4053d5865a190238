package pair

// Effect is what one fault cost the application. Times are milliseconds.
type Effect struct {
	Kind string `json:"kind"`
	// Pause is the longest time from the start of a send to the delivery of its message or, if the send failed, of the
	// lane's next acknowledged one. So a consumer's pause also shows while its producer cannot reach the queue.
	Pause       float64 `json:"pause_millis"`
	Invisible   int     `json:"invisible"` // messages that waited for invisibleMillis; Pause leaves them out
	Failed      int     `json:"failed"`
	LastFailure float64 `json:"last_failure_millis"`       // from the fault until the last failed send returned
	PollAge     float64 `json:"poll_age_millis,omitempty"` // from the consumer's last route poll to the fault, if known
}

// invisibleMillis is how long a message stays invisible if its delivery to a gRPC push consumer is lost. Later messages
// overtake it; if they did not, they would show in Pause.
const invisibleMillis = 60_000

// effects returns the effect of each fault among events, which are sorted by time. A send counts for the last fault
// before its end. delivered says when each id was first delivered.
func effects(events []Event, delivered map[string]int64) (all []Effect) {
	type attempt struct {
		began int64
		fault int
	}
	unserved := map[int]attempt{} // each lane's first send since its last acknowledgement
	var faultAt, polledAt int64
	for _, e := range events {
		switch {
		case e.Event == Poll:
			polledAt = e.At
		case e.Event == Fault:
			faultAt, all = e.At, append(all, Effect{Kind: e.Kind})
			if polledAt > 0 {
				all[len(all)-1].PollAge = pause{polledAt, e.At}.millis()
			}
		case len(all) > 0 && (e.Event == Ack || e.Event == Failed):
			first, ok := unserved[e.Lane]
			if !ok {
				first = attempt{e.At - 1000*e.Millis, len(all) - 1}
			}
			delete(unserved, e.Lane)
			effect, latest, end := &all[first.fault], &all[len(all)-1], e.At
			switch {
			case e.Event == Failed:
				unserved[e.Lane] = first
				latest.Failed++
				latest.LastFailure = pause{faultAt, e.At}.millis()
			case e.Broker == "" && pause{first.began, delivered[e.ID]}.millis() >= invisibleMillis:
				effect.Invisible++
			default:
				end = max(end, delivered[e.ID])
			}
			effect.Pause = max(effect.Pause, pause{first.began, end}.millis())
		}
	}
	return all
}
