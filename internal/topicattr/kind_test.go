package topicattr

import (
	"testing"
	"time"
)

func TestExclusionsAreMutual(t *testing.T) {
	for _, a := range Table {
		for _, b := range Table {
			both := a.Kind | b.Kind
			if first, second := both.Conflict(a.Kind); (first != Normal) != a.Excludes.Is(b.Kind) || first != Normal && first|second != both {
				t.Errorf("%s and %s: got the conflict %s, %s", a.Name, b.Name, first, second)
			}
			if first, _ := both.Conflict(both); first != Normal {
				t.Errorf("a topic that is %s and %s already cannot be updated", a.Name, b.Name)
			}
		}
	}
}

func TestAChangeNamesOnlyItsAttributes(t *testing.T) {
	yes, no, hour, zero, negative := true, false, time.Hour, time.Duration(0), time.Duration(-1)
	for want, c := range map[string]Change{
		"": {},
		"+message.type=LITE,+retention=1h,+lite.topic.expiration=60":        {Type: TypeLite, Retention: &hour, LiteExpiration: &hour},
		"+cleanup.policy=COMPACTION,+dedup.window=0s,+follower.aliases=off": {Compacted: &yes, DedupWindow: &zero, FollowerAliases: &no},
		"-dedup.window,-retention,-reserve.time,-follower.aliases":          {DedupWindow: &negative, Retention: &zero, FollowerAliases: &yes},
	} {
		if got := c.String(); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
