package schedule

// These hooks are for a test of package broker, which runs a whole broker group and must reach a limit that would take
// too long to reach with requests.

// PruneAbove makes Timers drop ended messages from a heap as soon as it has more than n entries. It holds until the
// next pruning.
func (t *Timers) PruneAbove(n int) { t.pruneAt = [2]int{n, n} }

// HeapLen returns the number of entries in the heap of wall-clock delivery times.
func (t *Timers) HeapLen() int { return len(t.byWall) }
