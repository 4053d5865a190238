package boards

import (
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/raftmq/raftmq/internal/health"
)

// alertsOnly are the alerts without a health rule. They need metrics that the console does not keep.
var alertsOnly = []string{"RaftmqMemberBehind", "RaftmqElections", "RaftmqSlowFsync"}

func TestEachHealthRuleHasItsAlert(t *testing.T) {
	named := slices.Clone(alertsOnly)
	for _, r := range health.Rules() {
		if r.Alert == "" {
			continue
		}
		named = append(named, r.Alert)
		if !slices.ContainsFunc(alerts, func(a alert) bool { return a.name == r.Alert && a.severity == string(r.Severity) }) {
			t.Errorf("rule %s: there is no alert %s with severity %s", r.ID, r.Alert, r.Severity)
		}
	}
	for _, a := range alerts {
		if !slices.Contains(named, a.name) {
			t.Errorf("no health rule names the alert %s", a.name)
		}
	}
}

// An alert has the remedy of one of its health rules, or leaves the choice among them to raftmq doctor.
func TestAlertsHaveTheRemediesOfTheirHealthRules(t *testing.T) {
	placeholder := regexp.MustCompile(`\\?\{\w+\\?}`)
	for _, a := range alerts {
		hasRemedy := slices.ContainsFunc(health.Rules(), func(r *health.Rule) bool {
			return r.Alert == a.name && regexp.MustCompile(placeholder.ReplaceAllString(regexp.QuoteMeta(r.Action), ".+")).MatchString(a.next)
		})
		needsNone := slices.Contains(alertsOnly, a.name) || strings.Contains(a.next, "raftmq doctor names")
		if placeholder.MatchString(a.next) || (!hasRemedy && !needsNone) {
			t.Errorf("%s advises: %s", a.name, a.next)
		}
	}
}

// The series with which TestEachRuleFires makes one alert fire, or none, make the same health rule fire.
func TestHealthRulesAgreeWithAlerts(t *testing.T) {
	for _, name := range []string{"", "RaftmqDiskLow", "RaftmqDiskFilling", "RaftmqStorageStalled", "RaftmqBackupOld", "RaftmqFileBackupOld",
		"RaftmqNoConsumer", "RaftmqLagGrowing", "RaftmqConsumerBehind", "RaftmqDeadLetters"} {
		series, want := maps.Clone(healthy), []string(nil)
		if name != "" {
			series[troubles[name].series], want = troubles[name].values, []string{name}
		}
		var got []string
		for _, f := range judge(t, series) {
			got = append(got, health.Rules()[slices.IndexFunc(health.Rules(), func(r *health.Rule) bool { return r.ID == f.ID })].Alert)
		}
		if !slices.Equal(got, want) {
			t.Errorf("the health rules report %v, the alerts %v", got, want)
		}
	}
}

// judge applies the health rules to series of promtool, at their 180th minute.
func judge(t *testing.T, series map[string]string) []health.Finding {
	const end = 180
	window := func(metric string, length time.Duration) []float64 {
		for name, values := range series {
			if strings.HasPrefix(name, metric+"{") {
				return expand(t, values)[end+1-int(length/time.Minute) : end+1]
			}
		}
		t.Fatalf("there is no series %s", metric)
		return nil
	}
	now := func(metric string) int64 { return int64(window(metric, time.Minute)[0]) }
	free, reserve, setAside := now("raftmq_disk_free_bytes"), now("raftmq_disk_reserve_bytes"), now("raftmq_disk_set_aside_bytes")
	member := health.Member{Serving: true, DiskTotal: 1 << 40, DiskFree: free, DiskReserve: reserve, DiskSetAside: setAside,
		Stalled: time.Duration(now("raftmq_storage_stalled_seconds")) * time.Second}
	deadLetters := window("rocketmq_send_to_dlq_messages_total", limits.DeadLetterWindow)
	return slices.Concat(
		health.CheckNodes([]health.Group{{Leader: &member, Members: []health.Member{member}}}),
		limits.CheckDiskTrend("g", health.Disk{Free: free, Reserve: reserve, SetAside: setAside,
			History: window("raftmq_disk_free_bytes", limits.DiskWindow), Step: time.Minute}),
		limits.CheckBackup("g", time.Unix(now("raftmq_last_backup_timestamp_seconds"), 0), time.Unix(end*60, 0)),
		limits.CheckFileBackup("g", time.Unix(now("raftmq_last_file_backup_timestamp_seconds"), 0),
			time.Unix(now("raftmq_last_backup_timestamp_seconds"), 0), time.Unix(end*60, 0)),
		limits.CheckConsumer(nil, "g", &health.Consumer{
			Active: now("raftmq_consumer_clients") > 0, Lag: now("rocketmq_consumer_lag_messages"),
			LagAge:         time.Duration(now("raftmq_consumer_lag_seconds")) * time.Second,
			NewDeadLetters: int64(slices.Max(deadLetters) - slices.Min(deadLetters)),
			LagHistory:     func() []float64 { return window("rocketmq_consumer_lag_messages", limits.GrowthWindow) },
		}),
	)
}

var progression = regexp.MustCompile(`^(-?\d+)([+-]\d+)x(\d+)$`)

// expand returns the values of promtool's notation, in which "5+2x3" is 5, 7, 9, 11.
func expand(t *testing.T, notation string) (values []float64) {
	for _, part := range strings.Fields(notation) {
		found := progression.FindStringSubmatch(part)
		if found == nil {
			t.Fatalf("%q is not a progression", part)
		}
		first, _ := strconv.ParseFloat(found[1], 64)
		step, _ := strconv.ParseFloat(found[2], 64)
		steps, _ := strconv.Atoi(found[3])
		for i := range steps + 1 {
			values = append(values, first+float64(i)*step)
		}
	}
	return values
}
