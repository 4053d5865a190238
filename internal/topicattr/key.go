package topicattr

// Selector says how the keys of a topic map to its queues. A topic that is created with a fixed layout begins with
// Hash, or with Undecided if it is compacted. The catalog changes Undecided once, so that two mappings never meet in
// one topic.
type Selector string

const (
	// Jump maps message groups as RocketMQ's proxy does. It applies to all other topics, and always to lite topics.
	Jump Selector = ""
	// Hash maps message groups as Java's SelectMessageQueueByHash does, so that gRPC and 4.x producers agree.
	Hash Selector = "hash"
	// Undecided is Hash for compaction keys too, while every send has named the queue that Hash gives its key.
	Undecided Selector = "undecided"
	// Enforced follows once a send leaves the choice to the broker. A send that names another queue is then refused.
	Enforced Selector = "enforced"
	// Custom follows once a send names another queue. A send that leaves the choice to the broker is then refused. A
	// compacted topic without a fixed layout gets it with its first message, and keeps its queues from then on.
	Custom Selector = "custom"
)

// Queue returns the queue of a key in a layout that has queues. hash is the key's Java hash code.
func (s Selector) Queue(layout Layout, hash int32) (brokerGroup string, queue int32) {
	if n := int32(layout.Total()); s == Jump {
		queue = KeyIndex(hash, n)
	} else {
		queue = max(hash%n, -(hash % n))
	}
	for _, brokerGroup = range layout.Groups() {
		if queue < layout[brokerGroup] {
			break
		}
		queue -= layout[brokerGroup]
	}
	return brokerGroup, queue
}

// KeyIndex chooses one of n queues by jump hashing. When queues are added, a key stays where it is or goes to a new
// one.
//
// Source: Guava's Hashing#consistentHash, so that RocketMQ's own proxy chooses the same queue.
func KeyIndex(hash, n int32) int32 {
	state, chosen := int64(hash), int32(0)
	for {
		state = 2862933555777941757*state + 1
		next := float64(chosen+1) / (float64(int32(uint64(state)>>33)+1) / (1 << 31))
		if next < 0 || next >= float64(n) { // the sum above may overflow, as it does there
			return chosen
		}
		chosen = int32(next)
	}
}
