package history

// findWrongTransactions is K12: what was committed is there once, and what was rolled back is not. A half message whose
// answer was lost may be stored; its producer is asked about it, and decides the same.
func findWrongTransactions(h *History, r *report) {
	copies, read := map[string]int{}, false
	for _, d := range h.Reads {
		if d.Topic == Deals {
			read = true
			for _, s := range d.Seen {
				copies[s.Value]++
			}
		}
	}
	if !read {
		return
	}
	for _, s := range h.Others {
		if s.Topic != Deals {
			continue
		}
		n := copies[s.Value]
		switch {
		case s.RolledBack && n > 0:
			r.add("%s was rolled back and is there %d times", s.Value, n)
		case n > 1:
			r.add("%s was committed once and is there %d times", s.Value, n)
		case n == 0 && !s.RolledBack && s.Outcome == OK && h.Kept:
			r.add("%s was taken at %v and committed, and is not there", s.Value, s.EndAt)
		}
	}
}
