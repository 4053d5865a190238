package topicattr

// KeyQueue returns the queue of a key in a fixed layout. hash is the key's Java hash code.
func KeyQueue(layout Layout, hash int32) (brokerGroup string, queue int32) {
	queue = KeyIndex(hash, int32(layout.Total()))
	for _, brokerGroup = range layout.Groups() {
		if queue < layout[brokerGroup] {
			break
		}
		queue -= layout[brokerGroup]
	}
	return brokerGroup, queue
}

// KeyIndex chooses one of n queues by jump hashing. When queues are added, a key stays where it is or goes to a new one.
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
