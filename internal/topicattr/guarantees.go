package topicattr

// Consumer is a way to consume a topic.
type Consumer string

const (
	Pull      Consumer = "pull"
	Pop       Consumer = "pop"
	LitePop   Consumer = "lite consumer"
	LightPull Consumer = "light queue pull"
	LightPop  Consumer = "light queue pop"
)

// Consumers lists all ways to consume.
var Consumers = []Consumer{Pull, Pop, LitePop, LightPull, LightPop}

// Guarantees hold for every kind of topic with every Consumer for which it has no Refusal. The contract test checks
// each combination, and the manual lists them.
var Guarantees = []struct{ Name, Promise string }{
	{"retry", "A message that fails is delivered again, and no other message is."},
	{"dead letter", "After its last retry, a message becomes a dead letter."},
	{"resend", "`dlq resend` delivers a dead letter to its consumer group once, however often it is run."},
	{"retention", "Messages expire, except a popped one that is not acknowledged, and the last one of a key in a compacted topic."},
	{"loss event", "If unread messages expire, the event history says how many. Compaction is no loss."},
	{"lag", "`group lag` counts the messages that are not consumed."},
	{"reset", "`group reset` delivers messages again, or skips them."},
	{"order", "A queue is delivered in order, also after a restart. With an ordered pop, no message overtakes one that has failed."},
	{"quota", "Quotas limit sending and consuming."},
	{"restore", "After a restore, consumers continue where they were, and no dead letter is resent a second time."},
}

// ResendRemedies has the consumers that read no retry topic. A resend to their consumer group is refused with this
// advice.
var ResendRemedies = map[Consumer]string{LitePop: "--to topic", LightPop: "group reset"}

// Refusal returns a part of the error with which a topic of kind k refuses a consumer, or "" if it serves it.
func (k Kind) Refusal(c Consumer) string {
	switch {
	case c == LitePop && !k.Is(Lite):
		return "LITE"
	case (c == LightPull || c == LightPop) && k.Is(Compacted):
		return "compacted"
	}
	return ""
}
