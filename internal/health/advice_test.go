package health

import (
	"regexp"
	"strings"
	"testing"
)

var (
	lossyStep = regexp.MustCompile(`take-over|raft recover|tier (off|skip)|--force|--discard|--to last|purge|trim|\{release}|backup restore|` +
		`lower store\.retention|[Dd]elete the|(topic|group) delete`)
	statedLoss = regexp.MustCompile(`(is|are)( then)? lost|give (the|its) messages up`)
)

func TestAdviceBeginsWithASafeStepAndStatesEachLoss(t *testing.T) {
	for _, r := range Rules() {
		for i, sentence := range strings.Split(r.Action, ". ") {
			switch step := lossyStep.FindString(sentence); {
			case step == "":
			case i == 0:
				t.Errorf("%s: %q comes before any safe step", r.ID, step)
			case !statedLoss.MatchString(sentence):
				t.Errorf("%s: %q does not say what is lost", r.ID, sentence)
			}
		}
	}
}
