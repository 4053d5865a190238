package quota

import (
	"encoding/json"
	"maps"
	"math"
	"strings"

	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/internal/admin"
)

// recordPrefix begins the name of a quota in state.Access. The subject follows, and the text is a JSON object of
// admin.QuotaLimits.
const recordPrefix = "Quota:"

// RecordName returns the name of a subject's quota in state.Access.
func RecordName(subject admin.QuotaSubject) string { return recordPrefix + subject.String() }

// DecodeAll returns the quotas among the records.
func DecodeAll(records *state.Access) map[admin.QuotaSubject]admin.QuotaLimits {
	quotas := map[admin.QuotaSubject]admin.QuotaLimits{}
	for name, text := range records.Texts {
		if rest, isQuota := strings.CutPrefix(name, recordPrefix); isQuota {
			if subject, err := admin.ParseQuotaSubject(rest); err == nil {
				quotas[subject] = Decode(text)
			}
		}
	}
	return quotas
}

// Decode returns the limits in the text of a record. A text that is empty or does not decode has none.
func Decode(text string) admin.QuotaLimits {
	var limits admin.QuotaLimits
	if json.Unmarshal([]byte(text), &limits) != nil || limits == nil {
		return admin.QuotaLimits{}
	}
	maps.DeleteFunc(limits, func(_ string, rate float64) bool { return admin.CheckQuotaRate(rate) != nil })
	return limits
}

// Merge applies a valid change to the text of a record. It returns "", which deletes the record, if no limit is left.
func Merge(text string, change admin.QuotaLimits) string {
	limits := Decode(text)
	maps.Copy(limits, change)
	maps.DeleteFunc(limits, func(_ string, rate float64) bool { return math.IsInf(rate, 1) })
	if len(limits) == 0 {
		return ""
	}
	merged, _ := json.Marshal(limits) // finite numbers always encode
	return string(merged)
}
