package upgrade

import (
	"fmt"
	"slices"
	"testing"
)

// The model replaces the pods as a StatefulSet does. Their numbers cross 10, where the order of the names differs.
func TestARolloutIsHeldUpExactlyIfItTakesAMajorityAway(t *testing.T) {
	for size := 3; size <= 7; size++ {
		for mask := range 1 << size {
			var voters, down []string
			for i := range size {
				voters = append(voters, fmt.Sprint("mq-", 8+i))
				if mask>>i&1 == 1 {
					down = append(down, voters[i])
				}
			}
			if size-len(down) <= size/2 {
				continue // it has no leader
			}
			stops, stillDown := false, slices.Clone(down)
			for _, pod := range slices.Backward(voters) {
				stillDown = slices.DeleteFunc(stillDown, func(other string) bool { return other == pod })
				stops = stops || size-len(stillDown)-1 <= size/2
			}
			if got := fatalRestart(voters, down); (got != "") != stops {
				t.Errorf("%v without %v: %q, but in the model it stops: %v", voters, down, got, stops)
			}
		}
	}
	if fatalRestart([]string{"mq-0"}, nil) != "" {
		t.Error("a single member can never be upgraded")
	}
}
