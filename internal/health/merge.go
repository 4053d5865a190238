package health

import (
	"maps"
	"slices"
	"strconv"
	"strings"
)

// perNode are the rules about a node whose texts also fit several of its broker groups.
var perNode = []*Rule{DiskFull, NodeDown, MemberCutOff, AdminUnreachable, SlowDisk, WrongClock, DiskLow, DiskFilling, DiskAtLimit,
	RetentionTooLong, OlderRelease, CredentialsDiffer, ClientsRefused, DamageRepaired}

// aboutMessages are the other rules without a consumer group whose texts fit several broker groups.
var aboutMessages = []*Rule{LogHeldByTopic, UnreadHidden, UnreadGivenUp}

// backlogs are the ids of the rules about a consumer group's backlog, the most specific first.
var backlogs = []string{ConsumerPaused.ID, NoConsumer.ID, LagGrowing.ID, ConsumerBehind.ID, RetryBacklog.ID}

// Merge makes one finding of those that differ only in their broker group: a node runs members of several, and a
// consumer group reads from several. In a merged finding, the parameter "group" lists the broker groups, counts of
// messages are sums, and the other numbers are the worst. A consumer group has one finding about its backlog.
func Merge(findings []Finding) (merged []Finding) {
	type subject struct{ rule, node, consumer, topic, cost string }
	index := map[subject]int{}
	for _, f := range findings {
		s := subject{f.ID, f.Params["node"], f.Params["consumer"], f.Params["topic"], f.Params["cost"]}
		if slices.Contains(backlogs, f.ID) {
			s.rule = backlogs[0]
		}
		if at, seen := index[s]; seen {
			merged[at].add(f)
			continue
		}
		known := slices.IndexFunc(rules, func(r *Rule) bool { return r.ID == f.ID }) // a rule of a newer release has no text to write again
		if known >= 0 && (s.consumer != "" || slices.Contains(aboutMessages, rules[known]) || slices.Contains(perNode, rules[known])) {
			index[s] = len(merged)
		}
		merged = append(merged, f)
	}
	return merged
}

func (f *Finding) add(other Finding) {
	if f.ID != other.ID { // two rules about one backlog, whose other parameters differ in meaning
		if slices.Index(backlogs, other.ID) < slices.Index(backlogs, f.ID) {
			*f, other = other, *f
		}
		other.Params, other.weight = map[string]string{"group": other.Params["group"], "lag": other.Params["lag"]}, 0
	}
	f.Params = maps.Clone(f.Params)
	f.Summary = ""
	f.weight += other.weight
	for name, text := range other.Params {
		a, _ := strconv.ParseInt(f.Params[name], 10, 64) // 0 for a name
		b, _ := strconv.ParseInt(text, 10, 64)
		switch name {
		case "group", "by", "for", "nodes":
			groups := slices.Sorted(slices.Values(strings.Split(f.Params[name]+", "+text, ", ")))
			f.Params[name] = strings.Join(slices.Compact(groups), ", ")
		case "lag", "growth", "count", "bytes":
			f.Params[name] = number(a + b)
		case "seconds":
			f.Params[name] = number(max(a, b))
		case "hours", "seconds_left", "free_bytes":
			f.Params[name] = number(min(a, b))
		}
	}
}
