package differences

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// lacks begins a difference that lists facts, separated by "; ".
const lacks = "lacks "

// exception is a difference that stays.
type exception struct {
	row   string // the first cell of its row in docs/compat.md
	probe string // matches the names of the probes
	how   string // matches the start of the difference, or of each fact that is lacking
}

var exceptions = []exception{
	{"A batch marked with 1", `^batch, m "1"|as a batch of a C\+\+ client`, `stored 0 has `},
	{"A delay in a batch", `^batch, delay level 1`, `refused with 13 `},
	{"An empty message in a batch", `^batch.*an empty message`, `refused with 13 `},
	{"A delivery time in the past", `^send, i "(__STARTDELIVERTIME|TIMER_DELIVER_MS)`, `stored 0 has `},
	{"A send to the dead-letter queue of an unknown consumer group", `^send, b "%DLQ%\$newGroup"`, `refused with 17 `},
	{"A pull from a negative offset", `^pull, with a consumer offset, queueOffset "-1"`, `field nextBeginOffset=0$`},
	{"A pull of 0 or fewer messages", `^pull, maxMsgNums "(0|-1)"`, `field nextBeginOffset=1$`},
	{"A subscription of only spaces", `^pull, subscription " "`, `code 0 instead of 20 `},
	{"The consumer offset in an empty queue", `^consumer offset, topic "(idle|%RETRY%billing)"`, `code 0 instead of 22 `},
	{"A commit that is negative, or for a queue that does not exist", `^commit, (commitOffset "-1"|queueId "9")`, `refused with 29 `},
	{"A consumer or a lock without a name", `^(heartbeat, body.clientID|lock, body.(clientId|consumerGroup)) (null|"")$`, `refused with 29 `},
	{"A lock on a queue that does not exist", `^lock, (an unknown topic|body.mqSet \{\}|body.mqSet.(brokerName|topic) )`, `body.lockOKMQSet\[\]`},
	{"A message id with another topic", `^view, an unknown topic`, `code 0 instead of 16 `},
	{"An admin request without a required field", ` absent$`, `refused with 1 \(header field \w+ is missing`},
	{"A setting that raftmq does not have", `^update (another key of the broker|NameServer) config`, `refused with 16 `},
	{"A request that is [not supported](#not-supported)", `^(forbid a group|timer checkpoint|cold data control|read-ahead mode)`, `refused with 3 `},
	{"Broker ids", `^(route, (version|no announcement)|cluster(, (version|language|from the Go|no ann|extFields)|$)|member group)`, `bare broker ids$`},
	{"Fields about RocketMQ's internals", `^(all topics|all groups|all consumer offsets|time span|consume queue|broker status)`,
		`field total(Topic|Group)Num$|body\.(dataVersion|groupTopicMap|pullOffsetTable|filterData|consumeTimeSpanSet\[\]\.\w+Str )|` +
			`body\.table\.(commitLogDiskRatio_|putMessageFailedTimes|scheduleMessageOffset_)`},
}

// explains reports whether e covers the whole difference that a probe has found.
func (e exception) explains(probe request, difference string) bool {
	parts := []string{difference}
	if facts, isList := strings.CutPrefix(difference, lacks); isList {
		parts = strings.Split(facts, "; ")
	}
	how := regexp.MustCompile("^(" + e.how + ")")
	isUnexplained := func(part string) bool { return !how.MatchString(part) }
	isForAdminsOnly := strings.HasPrefix(e.row, "An admin request")
	return regexp.MustCompile(e.probe).MatchString(probe.name) && !slices.ContainsFunc(parts, isUnexplained) && (probe.isAdmin || !isForAdminsOnly)
}

// Invariant 1.
func TestTheManualListsEveryException(t *testing.T) {
	page, err := os.ReadFile("../../docs/compat.md")
	if err != nil {
		t.Fatal(err)
	}
	_, section, _ := strings.Cut(string(page), "\n## Exceptions\n")
	section, _, _ = strings.Cut(section, "\n## ")
	_, table, _ := strings.Cut(section, "|---|\n")

	var listed, known []string
	for line := range strings.Lines(table) {
		if cells := strings.Split(line, " | "); len(cells) == 3 {
			listed = append(listed, strings.TrimPrefix(cells[0], "| "))
		}
	}
	for _, e := range exceptions {
		known = append(known, e.row)
	}
	if !slices.Equal(listed, known) {
		t.Errorf("docs/compat.md lists\n%q, want\n%q", listed, known)
	}
}
