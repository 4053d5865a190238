package wait

// Bell wakes a goroutine that has to look for itself what there is to do: any number of rings that come before it looks
// are one. It is a channel of one slot, to be received from.
type Bell chan struct{}

// NewBell returns a bell that has not rung.
func NewBell() Bell { return make(Bell, 1) }

// Ring never blocks.
func (b Bell) Ring() {
	select {
	case b <- struct{}{}:
	default:
	}
}
