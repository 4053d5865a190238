package benchname

import "testing"

func TestOnlyGeneratedNamesMatch(t *testing.T) {
	for name, want := range map[string]struct{ topic, group bool }{
		"raftmq-bench":                  {true, true},
		"raftmq-bench-17":               {true, true},
		"raftmq-bench-versus-a":         {true, true},
		"raftmq-bench-mixed-q4-1999":    {topic: true},
		"%RETRY%raftmq-bench-17":        {topic: true},
		"%DLQ%raftmq-bench":             {topic: true},
		"%DLQ%raftmq-bench-mixed":       {},
		"%RETRY%billing":                {},
		"raftmq-benchmark":              {},
		"raftmq-bench-results":          {},
		"raftmq-bench-":                 {},
		"raftmq-bench-mixed-1-original": {},
		"my-raftmq-bench":               {},
		"":                              {},
	} {
		if topic, group := IsTopic(name), IsGroup(name); topic != want.topic || group != want.group {
			t.Errorf("%q: topic %t, consumer group %t, want %+v", name, topic, group, want)
		}
	}
}
