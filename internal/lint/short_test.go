package lint

import (
	"regexp"
	"strings"
	"testing"
)

// CI repeats a test of "make test" without -short only if the test or one of its subtests was skipped. A part that is
// left out in any other way would never run.
func TestShortModeOnlySkips(t *testing.T) {
	notInMakeTest := regexp.MustCompile(`^(test/(catalog|cluster|tier|fulldisk|stages)|cmd/internal/(contract|histories|node/agent))$`)
	short := regexp.MustCompile(`testing\.Short\(\).*\n.*`)
	for _, s := range sources(t) {
		for _, use := range short.FindAllString(s.text, -1) {
			if !strings.Contains(use, ".Skip") && !notInMakeTest.MatchString(s.pkg) {
				t.Errorf("%s does less under -short without a skip; put the long part in a subtest:\n%s", s.path, use)
			}
		}
	}
}
