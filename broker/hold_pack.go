package broker

import "strings"

// pack makes a pull small that is about to wait: its strings let go of the header that they came in.
func (p *parked) pack() {
	h := &p.pull.header
	h.ConsumerGroup, h.Topic = p.pull.group.Name, p.pull.topic.Name
	h.Subscription, h.ExpressionType = strings.Clone(h.Subscription), strings.Clone(h.ExpressionType)
	p.r.Pack()
}
