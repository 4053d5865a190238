package harness

import "testing"

// Tests of several packages look for ports at the same time, long before all of their servers listen.
func TestFreePortsAreGivenOnce(t *testing.T) {
	given := map[int]bool{}
	for range 40 {
		base := FreeBase(t)
		if given[base] {
			t.Fatalf("%d is given twice", base)
		}
		given[base] = true
	}
}
