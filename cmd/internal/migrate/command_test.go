package migrate

import (
	"strings"
	"testing"
)

func TestReportShowsErrorsWithoutGoInternals(t *testing.T) {
	const cause, want = "request 28 to a:1: no response in time: context deadline exceeded", "request to a:1: no response in time"
	for name, r := range map[string]*Report{
		"an unknown count":   {Unknown: []string{cause}, leftUnknown: cause},
		"a failed topic":     {Topics: []TopicReport{{Topic: "T", Error: cause}}},
		"a failed migration": {Error: cause},
	} {
		var tables strings.Builder
		r.print(&tables)
		for _, text := range []string{r.line(), tables.String(), r.verdict().Error()} {
			if !strings.HasSuffix(strings.TrimSpace(text), want) {
				t.Errorf("%s: %q does not end with %q", name, text, want)
			}
		}
	}
}

func TestCheckFailsWhileTheOldClusterIsNeeded(t *testing.T) {
	for _, r := range []Report{{complete: true}, {Delayed: 1, complete: true}, {Left: 1, complete: true}} {
		for _, o := range []*options{{}, {dryRun: true}, {check: true}, {check: true, dryRun: true}} {
			if err := o.outcome(&r); (err != nil) != (o.check && r.Left+r.Delayed > 0) {
				t.Errorf("%s with check %t, dry run %t: %v", r.line(), o.check, o.dryRun, err)
			}
		}
	}
}
