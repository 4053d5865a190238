package topicattr

import "testing"

func TestParsePriority(t *testing.T) {
	for text, want := range map[string]int32{"": 0, " ": 0, "0": 0, "3": 3, "2147483647": 1<<31 - 1} {
		if got, err := ParsePriority(text); got != want || err != nil {
			t.Errorf("Parse(%q) = %d, %v, want %d", text, got, err, want)
		}
	}
	for _, text := range []string{"-1", "high", "1.5", "2147483648"} {
		if got, err := ParsePriority(text); got != LowestPriority || err == nil {
			t.Errorf("Parse(%q) = %d, %v, want the lowest priority and an error", text, got, err)
		}
	}
}

func TestQueue(t *testing.T) {
	for _, tt := range []struct {
		name                        string
		priority, read, write, want int32
	}{
		{"a priority is a queue number", 2, 4, 4, 2},
		{"higher priorities share the last queue", 99, 4, 4, 3},
		{"a queue that is being drained gets no message", 7, 8, 4, 3},
		{"a queue that nobody reads gets no message", 7, 4, 8, 3},
		{"a topic that is not read yet keeps its levels", 7, 0, 8, 7},
		{"so does a topic that is no longer written", 7, 8, 0, 7},
		{"a topic without queues has one level", 7, 0, 0, 0},
	} {
		if got := PriorityQueue(tt.priority, PriorityLevels(tt.read, tt.write)); got != tt.want {
			t.Errorf("%s: queue %d, want %d", tt.name, got, tt.want)
		}
	}
}

func TestFactor(t *testing.T) {
	for text, want := range map[string]int{"0": 0, "30": 30, "100": 100, "101": 100, "-1": 100, "half": 100} {
		if got := PriorityFactor(map[string]string{AttributePriorityFactor: text}); got != want {
			t.Errorf("factor %q counts as %d, want %d", text, got, want)
		}
	}
	for range 1000 {
		if DrawPriority(0) || !DrawPriority(PriorityFactor(nil)) {
			t.Fatal("a factor of 0 must never follow priorities, and the default always")
		}
	}
}
