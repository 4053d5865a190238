package admin

import (
	"math"
	"testing"
)

func TestAQuotaThatMatchesNothingCanOnlyBeRemoved(t *testing.T) {
	for text, matches := range map[string]bool{
		" topic:orders": true, "Group:%LMQ%a b": true, "User:shop@example": true,
		"Topic: orders": false, "Topic:orders*": false, "Group:a,b": false, "User:*": false, "User:shop ": false,
	} {
		subject, err := ParseQuotaSubject(text)
		if err != nil {
			t.Fatalf("%q: %v", text, err)
		}
		set, removed := QuotaLimits{LimitConsumeBytes: 1}.Check(subject), QuotaLimits{LimitConsumeBytes: math.Inf(1)}.Check(subject)
		if (set == nil) != matches || removed != nil {
			t.Errorf("%q: setting a limit gives %v, and removing it %v", text, set, removed)
		}
	}
}
