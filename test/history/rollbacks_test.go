package history

import "testing"

// rolledBack adds a message that a restore keeps, one that it loses and one after it at the offset given. The consumer
// reads the values given.
func rolledBack(h *History, offset int64, read ...string) {
	send := func(value string, offset int64) {
		s := &Send{Span: h.Begin(), Topic: "restored", Value: value, Offset: offset, Outcome: OK}
		h.End(&s.Span)
		h.Send(s)
	}
	h.Consumes("survivor", "restored")
	send("kept", 0)
	backup := h.Begin().Begin
	send("lost", 1)
	h.RolledBack(backup)
	send("new", offset)
	for _, value := range read {
		h.Read(&Read{Group: "survivor", Topic: "restored", Seen: []Seen{{Value: value}}})
	}
}

func init() {
	for name, spoil := range map[string]func(*History){
		"a message from after a restore is skipped":    func(h *History) { rolledBack(h, 9, "kept", "lost") },
		"a message from before a backup is skipped":    func(h *History) { rolledBack(h, 9, "lost", "new") },
		"a restore issues an offset for a second time": func(h *History) { rolledBack(h, 1, "kept", "new") },
	} {
		one := spoiled[0]
		one.name, one.checker, one.spoil = name, "K30", spoil
		spoiled = append(spoiled, one)
	}
}

func TestWhatARestoreLosesNeedNotBeDelivered(t *testing.T) {
	h := New()
	rolledBack(h, 9, "kept", "new")
	if found := h.Check(); len(found) > 0 {
		t.Error(found)
	}
}
