package lite

// fifo is a queue without duplicates. The zero value is empty.
type fifo[T comparable] struct {
	items   []T
	members map[T]struct{}
}

func (q *fifo[T]) len() int { return len(q.items) }

func (q *fifo[T]) has(item T) bool {
	_, ok := q.members[item]
	return ok
}

// push adds item at the end, unless q has it.
func (q *fifo[T]) push(item T) {
	if q.members == nil {
		q.members = map[T]struct{}{}
	}
	if !q.has(item) {
		q.members[item], q.items = struct{}{}, append(q.items, item)
	}
}

// pop removes the first item. q must not be empty.
func (q *fifo[T]) pop() (first T) {
	first, q.items[0] = q.items[0], first
	delete(q.members, first)
	if q.items = q.items[1:]; len(q.items) == 0 {
		*q = fifo[T]{} // a map never shrinks, and this one may have held a million names
	}
	return first
}
