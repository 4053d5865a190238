package topicattr

import "testing"

func TestExclusionsAreMutual(t *testing.T) {
	for _, a := range Table {
		for _, b := range Table {
			both := a.Kind | b.Kind
			if first, second := both.Conflict(a.Kind); (first != Normal) != a.Excludes.Is(b.Kind) || (first != Normal && first|second != both) {
				t.Errorf("%s and %s: got the conflict %s, %s", a.Name, b.Name, first, second)
			}
			if first, _ := both.Conflict(both); first != Normal {
				t.Errorf("a topic that is %s and %s already cannot be updated", a.Name, b.Name)
			}
		}
	}
}
