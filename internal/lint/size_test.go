package lint

import (
	"strings"
	"testing"
)

// linesMax is the most lines that a package may have, not counting tests.
const linesMax = 6500

// largePackages have a ceiling of their own. Released API keeps them together; new code belongs in their sub-packages.
var largePackages = map[string]int{"broker/state": 11400, "console": 9000, "raftlog": 8400}

func TestPackagesHaveFewLines(t *testing.T) {
	lines := map[string]int{}
	for _, s := range sources(t) {
		if !s.test {
			lines[s.pkg] += strings.Count(s.text, "\n")
		}
	}
	for pkg := range largePackages {
		if lines[pkg] <= linesMax {
			t.Errorf("%s has %d lines, which is within the limit of %d: remove its exception", pkg, lines[pkg], linesMax)
		}
	}
	for pkg, n := range lines {
		if limit := max(linesMax, largePackages[pkg]); n > limit {
			t.Errorf("%s has %d lines, and the limit is %d: split it by responsibility", pkg, n, limit)
		}
	}
}
