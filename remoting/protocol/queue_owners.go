package protocol

// GroupInstancesResponse is the body of the answer to CodeGetGroupInstances.
type GroupInstancesResponse struct {
	GroupInstances
	// Owners lists the queues that an instance consumes. It is nil in the answers of brokers before release 0.10.
	Owners []QueueOwner `json:"owners"`
}

// QueueOwner names the instance that pulls a queue, or commits its offset.
type QueueOwner struct {
	Queue  MessageQueue `json:"queue"`
	Client string       `json:"client"`
}

// Encode implements Body.
func (g GroupInstancesResponse) Encode() []byte {
	g.Owners = orEmpty(g.Owners)
	return encode(g)
}

// Decode reads what Encode wrote.
func (g *GroupInstancesResponse) Decode(b []byte) error { return decode(b, g) }
