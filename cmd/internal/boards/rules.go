package boards

import (
	"fmt"
	"io"
	"strings"
	"time"

	"go.yaml.in/yaml/v3"

	"github.com/raftmq/raftmq/internal/benchname"
	"github.com/raftmq/raftmq/internal/health"
)

// alert is one rule. summary and next may use the labels of the series that fires.
type alert struct {
	name     string
	severity string // critical: messages are refused, or may be lost with the next failure; warning: look at it today
	expr     string
	after    string // how long expr has to hold
	summary  string
	next     string // what to do
}

// leaderless asks for the broker groups of the last day that have no leader. One of which no member runs has no series
// of the moment. The last clause matches only series without helm_release, such as those from before the chart set it.
func leaderless(selector string) string {
	return fmt.Sprintf(`max by (%[1]s) (last_over_time(%[2]s[1d])) unless sum by (%[1]s) (%[2]s) > 0 `+
		`unless sum by (namespace, cluster, broker_group) (%[2]s) > 0`, groupLabels, "raftmq_raft_state"+selector)
}

// groupLabels identify a broker group. Helm releases usually share their cluster name. Outside Kubernetes the first
// two labels are absent, and have no effect.
const groupLabels = "namespace, helm_release, cluster, broker_group"

// limits are the thresholds that the console and raftmq doctor use too.
var limits = health.Defaults()

// period writes a duration for PromQL, in whole minutes or hours.
func period(d time.Duration) string {
	if d%time.Hour == 0 {
		return fmt.Sprintf("%dh", d/time.Hour)
	}
	return fmt.Sprintf("%dm", d/time.Minute)
}

// withoutRetries selects the lag series whose growth the console follows.
const withoutRetries = `{topic!~"%RETRY%.*", ` + withoutBenchmarks + `}`

// withoutBenchmarks leaves out the consumer groups of raftmq bench, as package health does.
const withoutBenchmarks = `consumer_group!~"` + benchname.GroupPattern + `"`

const lagAge = `raftmq_consumer_lag_seconds{` + withoutBenchmarks + `}`

// diskLow is true for a disk with little free space for sends. Release 0.9 does not report what it sets aside.
var diskLow = fmt.Sprintf(`(raftmq_disk_free_bytes - raftmq_disk_set_aside_bytes or raftmq_disk_free_bytes) < %d * raftmq_disk_reserve_bytes`, health.DiskLowFactor)

// diskFilling gives the seconds until a disk is full, as health.CheckDiskTrend does. The first alternative that applies
// counts.
func diskFilling() string {
	held := func(divisor time.Duration) string {
		window := limits.DiskWindow / divisor
		return fmt.Sprintf(`raftmq_disk_room_bytes / (deriv(raftmq_disk_held_bytes[%s]) > 0) < %.0f and raftmq_disk_held_bytes offset %.0fs`,
			period(window), (limits.DiskHorizon / divisor).Seconds(), (window / 2).Seconds())
	}
	free := fmt.Sprintf(`clamp_min(((raftmq_disk_free_min_bytes or raftmq_disk_reserve_bytes) - raftmq_disk_free_bytes) / deriv(raftmq_disk_free_bytes[%s]), 0)`+
		` and predict_linear(raftmq_disk_free_bytes[%[1]s], %.0f) < raftmq_disk_reserve_bytes and raftmq_disk_free_bytes offset %s unless %s`,
		period(limits.DiskWindow), limits.DiskHorizon.Seconds(), period(limits.DiskWindow/2), diskLow)
	return fmt.Sprintf(`(raftmq_disk_room_bytes == 0 or (%s) or (%s) or (%s)) unless raftmq_disk_full > 0`, held(health.DiskBurstDivisor), held(1), free)
}

// logHeld selects what holds the log of a broker group for which a disk alert fires.
const logHeld = `raftmq_log_holder{kind!="retention"} and on (` + groupLabels + `) ALERTS{alertname=~"RaftmqDisk(Full|Low|Filling)", alertstate="firing"}`

// lagGrowing compares the thirds of the window, as package health does.
func lagGrowing() string {
	third := limits.GrowthWindow / 3
	lag := "rocketmq_consumer_lag_messages" + withoutRetries + "[" + period(third) + "]"
	return fmt.Sprintf(`min_over_time(%[1]s) - max_over_time(%[1]s offset %[2]s) >= %[4]d and max_over_time(%[1]s) > max_over_time(%[1]s offset %[3]s) unless ignoring (topic) raftmq_consumer_clients == 0`,
		lag, period(2*third), period(third), limits.Growth)
}

// ownNode is the node that has reported the series of an alert.
const ownNode = "{{ $labels.node }}"

// remedy returns the action of a health rule as the text of an alert. node stands for the node that is at fault.
func remedy(r *health.Rule, node string) string {
	return strings.NewReplacer("{node}", node, "{group}", "{{ $labels.broker_group }}", "{consumer}", "{{ $labels.consumer_group }}",
		"{topic}", "{{ $labels.topic }}").Replace(r.Action)
}

// alerts have the worst first.
var alerts = []alert{
	{"RaftmqNoLeader", "critical", leaderless(`{state="leader"}`), "30s",
		"Broker group {{ $labels.broker_group }} has no leader",
		"Sends fail. raftmq cluster status shows which nodes are missing. " + remedy(health.NoLeader, ownNode)},
	{"RaftmqDiskFull", "critical", `raftmq_disk_full > 0`, "0s",
		"{{ $labels.node }} refuses sends because its disk is full",
		"Consumers can still read. " + remedy(health.DiskFull, ownNode)},
	{"RaftmqLogDamaged", "critical", `raftmq_log_damaged > 0`, "0s",
		"The log of {{ $labels.node }} has a corrupt record",
		"The broker group continues with one replica fewer. " + remedy(health.LogDamaged, ownNode)},
	{"RaftmqMemberFailed", "critical", `raftmq_member_failed > 0`, "0s",
		"The member of {{ $labels.broker_group }} on {{ $labels.node }} has stopped",
		"raftmq cluster status shows why. " + remedy(health.MemberFailed, ownNode)},
	{"RaftmqStorageStalled", "critical", fmt.Sprintf(`raftmq_storage_stalled_seconds > %g`, health.StalledAfter.Seconds()), "15s",
		"The disk of {{ $labels.node }} is not responding",
		remedy(health.StorageStalled, ownNode)},
	{"RaftmqNoBrokers", "critical", `raftmq_namesrv_brokers == 0`, "2m",
		"NameServer {{ $labels.instance }} has no registered brokers",
		"Clients get no routes from this NameServer. " + remedy(health.Unregistered, "each broker")},
	{"RaftmqTierFenced", "critical", `raftmq_tier_state{state="fenced"} > 0`, "0s",
		"Another copy of broker group {{ $labels.broker_group }} owns its archive",
		"This copy refuses sends. " + remedy(health.TierFenced, ownNode)},
	{"RaftmqTierDamaged", "critical", `raftmq_tier_damaged_objects > 0`, "0s",
		"The archive of broker group {{ $labels.broker_group }} has a damaged or missing object",
		"Consumers that need its messages cannot go on. " + remedy(health.TierDamaged, ownNode)},
	{"RaftmqNodeDown", "warning", `up{job="raftmq"} == 0`, "1m",
		"Node {{ $labels.instance }} is down",
		"One more failure may stop its broker groups. " + remedy(health.NodeDown, "NODE")},
	{"RaftmqNotServing", "warning", `raftmq_serving == 0`, "2m",
		"{{ $labels.node }} is running but not serving clients",
		remedy(health.NotServing, ownNode)},
	{"RaftmqDamageRepaired", "warning", fmt.Sprintf(`increase(raftmq_damage_repairs_total[%gm]) > 0`, health.RepairWindow.Minutes()), "0s",
		"{{ $labels.node }} has repaired corrupt data",
		"Nothing was lost. " + remedy(health.DamageRepaired, ownNode)},
	{"RaftmqClientsRefused", "warning", fmt.Sprintf(`increase(raftmq_refused_clients_total[%gm]) > 0`, health.RefusalWindow.Minutes()), "0s",
		"{{ $labels.instance }} refuses new clients, because it has reached {{ $labels.limit }}",
		remedy(health.ClientsRefused, "the process")},
	{"RaftmqMemberCutOff", "warning", `raftmq_raft_silent_members > 0`, "1m",
		"A member of {{ $labels.broker_group }} has no Raft contact with its leader",
		"One more failure may stop the broker group. raftmq cluster status names the member. " + remedy(health.MemberCutOff, "NODE")},
	{"RaftmqCredentialsDiffer", "warning", `raftmq_raft_mismatched_members > 0`, "1m",
		"The Raft secret or the certificates of {{ $labels.node }} do not match those of another member of {{ $labels.broker_group }}",
		"The next failure may stop the broker group. " + remedy(health.CredentialsDiffer, ownNode)},
	{"RaftmqMemberStuck", "warning", `raftmq_raft_stuck_members > 0`, "1m",
		"A member of {{ $labels.broker_group }} answers heartbeats but does not accept log entries",
		"raftmq cluster status names the member. " + remedy(health.MemberStuck, "NODE")},
	{"RaftmqMemberUnfit", "warning", `raftmq_raft_unfit_members > 0`, "1m",
		"A member of {{ $labels.broker_group }} has a slow disk or a wrong clock",
		"It leaves the leadership to the others. raftmq doctor names the member and the cause."},
	{"RaftmqMemberRefused", "warning", `raftmq_raft_refused_members > 0`, "1m",
		"{{ $labels.node }} refuses another member of {{ $labels.broker_group }}",
		"The refused member runs on an old copy of its data directory, or runs twice. " + remedy(health.MemberRefused, "NODE")},
	{"RaftmqAddressTakenOver", "warning", `raftmq_floating_stand_in > 0`, "5m",
		"{{ $labels.node }} holds the floating address of {{ $labels.owner }}",
		remedy(health.AddressTakenOver, "{{ $labels.owner }}")},
	{"RaftmqAddressUnsettled", "warning", `raftmq_floating_holders != 1`, "5m",
		"{{ $labels.node }} knows no holder, or several, of the floating address {{ $labels.address }}",
		remedy(health.AddressUnheld, "its owner")},
	{"RaftmqCatalogBehind", "warning", `raftmq_catalog_sync_failing_seconds > 15`, "1m",
		"Broker group {{ $labels.broker_group }} cannot sync with the cluster catalog",
		"It refuses admin changes and misses those made elsewhere, such as revoked users. " + remedy(health.CatalogBehind, ownNode)},
	{"RaftmqTierMisconfigured", "warning", `raftmq_tier_state{state=~"not_configured|misplaced"} > 0 or ` +
		`(raftmq_serving > 0 and on (` + groupLabels + `) raftmq_tier_problem unless raftmq_tier_problem)`, "5m",
		"{{ $labels.node }} lacks the tier of broker group {{ $labels.broker_group }}, or uses another bucket or prefix",
		"raftmq tier status shows each member's state. " + remedy(health.TierNotConfigured, ownNode)},
	{"RaftmqTierFailing", "warning", `raftmq_tier_problem > 0 and ignoring (state) raftmq_tier_state{state=~"failing|starting"} > 0`,
		period(health.TierFailingAfter),
		"{{ $labels.node }} has a problem with the object store of broker group {{ $labels.broker_group }}",
		remedy(health.TierFailing, ownNode)},
	{"RaftmqTierBehind", "warning", fmt.Sprintf(`max by (`+groupLabels+`) (raftmq_tier_upload_lag_seconds) > %g`, health.TierBehindAfter.Seconds()), "5m",
		fmt.Sprintf("The upload of broker group {{ $labels.broker_group }} is more than %g minutes behind", health.TierBehindAfter.Minutes()),
		"The log cannot be removed before it is archived. " + remedy(health.TierBehind, ownNode)},
	{"RaftmqTierLarge", "warning", fmt.Sprintf(`max by (`+groupLabels+`) (raftmq_tier_intervals) > %d`, health.TierIntervalsHigh), "5m",
		"The archive of broker group {{ $labels.broker_group }} is near or above the 100,000 intervals that it is designed for",
		remedy(health.TierLarge, ownNode)},
	{"RaftmqMemberBehind", "warning", `raftmq_raft_lag_entries > 10000`, "5m",
		"{{ $labels.node }} lags behind the leader and is not catching up",
		"Check the member's disk and network. It cannot become leader while it lags."},
	{"RaftmqElections", "warning", `max by (` + groupLabels + `) (changes(raftmq_raft_term[1h])) > 2`, "0s",
		"Broker group {{ $labels.broker_group }} has frequent elections",
		"This is expected after restarts. Otherwise a machine, disk or network is overloaded; see raft.lease_timeout."},
	{"RaftmqSlowFsync", "warning",
		`histogram_quantile(0.99, sum by (` + groupLabels + `, node, le) (rate(raftmq_fsync_seconds_bucket{files="commitlog"}[5m]))) > 0.05`, "10m",
		"The p99 fsync latency of {{ $labels.node }} is above 50 ms",
		"Every acknowledgement waits for an fsync on a majority. Check what else is using the disk."},
	{"RaftmqDiskLow", "warning", diskLow, "5m",
		"The disk of {{ $labels.node }} is nearly full",
		"Sends are refused when only store.disk_reserve and the room for freeing space are left. " + remedy(health.DiskLow, ownNode)},
	{"RaftmqDiskFilling", "warning", diskFilling(), "5m",
		"At the current rate, the disk of {{ $labels.node }} will be full in {{ $value | humanizeDuration }}",
		"The oldest messages are then deleted early, or sends are refused (store.when_full). " + remedy(health.DiskFilling, ownNode)},
	{"RaftmqLogHeld", "warning", logHeld, "0s",
		"The oldest log of {{ $labels.broker_group }} is held by: {{ $labels.kind }} {{ $labels.consumer_group }} {{ $labels.topic }}",
		"Disk space is running out. raftmq doctor names the cause and its remedy."},
	{"RaftmqCertificateExpiry", "warning",
		`(raftmq_certificate_expiry_timestamp_seconds or raftmq_trusted_certificate_expiry_timestamp_seconds) - time() < 30 * 86400`, "5m",
		"A TLS certificate that {{ $labels.instance }} uses has less than 30 days left",
		"It is the process's own, unless the labels role and name say otherwise. " + remedy(health.CertificateExpiring, ownNode)},
	{"RaftmqBackupOld", "warning", fmt.Sprintf(`time() - max by (`+groupLabels+`) (raftmq_last_backup_timestamp_seconds != 0) > %g * 3600`,
		limits.BackupAge.Hours()), "5m",
		fmt.Sprintf("The last complete backup of broker group {{ $labels.broker_group }} is more than %g hours old", limits.BackupAge.Hours()),
		remedy(health.BackupOld, ownNode) +
			" With a second tier, the leader's log has the cause. The rule expects a daily backup, and is silent for a broker group that never had one."},
	{"RaftmqFileBackupOld", "warning", fmt.Sprintf(
		`time() - max by (`+groupLabels+`) (raftmq_last_file_backup_timestamp_seconds != 0) > %g * 3600 < %g * 3600 `+
			`and time() - max by (`+groupLabels+`) (raftmq_last_backup_timestamp_seconds) <= %[1]g * 3600`,
		limits.BackupAge.Hours(), (limits.BackupAge + health.FileBackupsEndAfter).Hours()), "5m",
		"Broker group {{ $labels.broker_group }} has a continuous backup, but no recent backup file",
		remedy(health.FileBackupOld, ownNode)},
	{"RaftmqNoConsumer", "warning", fmt.Sprintf(`%s > %g and ignoring (topic) raftmq_consumer_clients == 0`, lagAge, limits.Idle.Seconds()), "5m",
		"Consumer group {{ $labels.consumer_group }} has a backlog on topic {{ $labels.topic }} and no consumer",
		remedy(health.NoConsumer, ownNode)},
	{"RaftmqLagGrowing", "warning", lagGrowing(), "5m",
		"The lag of consumer group {{ $labels.consumer_group }} on topic {{ $labels.topic }} keeps growing",
		"The consumer group may be paused. " + remedy(health.LagGrowing, ownNode)},
	{"RaftmqConsumerBehind", "warning", fmt.Sprintf(`%s > %g`, lagAge, limits.Behind.Seconds()), "5m",
		fmt.Sprintf("Consumer group {{ $labels.consumer_group }} lags more than %g minutes on topic {{ $labels.topic }}", limits.Behind.Minutes()),
		"The consumer group may be paused. " + remedy(health.ConsumerBehind, ownNode)},
	{"RaftmqMessagesSkipped", "warning", `raftmq_consumer_skipped_messages > 0`, "0s",
		"In consumer group {{ $labels.consumer_group }}, {{ $labels.skipped_by }} skipped {{ $value }} messages that {{ $labels.wanted_by }} subscribed to",
		remedy(health.MessagesSkipped, ownNode)},
	{"RaftmqDeadLetters", "warning", fmt.Sprintf(`increase(%[1]s[%[2]s]) > 0 or (%[1]s unless %[1]s offset %[2]s) > 0`,
		"rocketmq_send_to_dlq_messages_total", period(limits.DeadLetterWindow)), "0s",
		"Consumer group {{ $labels.consumer_group }} has new dead letters",
		"raftmq dlq list {{ $labels.consumer_group }} shows them. " + remedy(health.DeadLetters, ownNode)},
}

// ruleFile is a file of rule_files.
type ruleFile struct {
	Groups []ruleGroup `yaml:"groups"`
}

type ruleGroup struct {
	Name  string `yaml:"name"`
	Rules []rule `yaml:"rules"`
}

type rule struct {
	Alert       string            `yaml:"alert"`
	Expr        string            `yaml:"expr"`
	For         string            `yaml:"for"`
	Labels      map[string]string `yaml:"labels"`
	Annotations map[string]string `yaml:"annotations"`
}

func writeRules(out io.Writer) error {
	group := ruleGroup{Name: "raftmq"}
	for _, a := range alerts {
		group.Rules = append(group.Rules, rule{
			Alert:       a.name,
			Expr:        a.expr,
			For:         a.after,
			Labels:      map[string]string{"severity": a.severity},
			Annotations: map[string]string{"summary": a.summary, "description": a.next},
		})
	}
	if _, err := fmt.Fprintln(out, "# Made by raftmq generate alerts."); err != nil {
		return err
	}
	e := yaml.NewEncoder(out)
	e.SetIndent(2)
	if err := e.Encode(ruleFile{[]ruleGroup{group}}); err != nil {
		return err
	}
	return e.Close()
}
