package boards

import (
	"fmt"
	"io"
	"time"

	"go.yaml.in/yaml/v3"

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
// of the moment.
func leaderless(selector string) string {
	return `max by (cluster, broker_group) (last_over_time(raftmq_raft_state` + selector +
		`[1d])) unless sum by (cluster, broker_group) (raftmq_raft_state` + selector + `) > 0`
}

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
const withoutRetries = `{topic!~"%RETRY%.*"}`

// diskLow is true for a disk with little free space.
var diskLow = fmt.Sprintf(`raftmq_disk_free_bytes < %d * raftmq_disk_reserve_bytes`, health.DiskLowFactor)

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
const logHeld = `raftmq_log_holder{kind!="retention"} and on (cluster, broker_group) ALERTS{alertname=~"RaftmqDisk(Full|Low|Filling)", alertstate="firing"}`

// lagGrowing compares the thirds of the window, as package health does.
func lagGrowing() string {
	third := limits.GrowthWindow / 3
	lag := "rocketmq_consumer_lag_messages" + withoutRetries + "[" + period(third) + "]"
	return fmt.Sprintf(`min_over_time(%[1]s) - max_over_time(%[1]s offset %[2]s) >= %[4]d and max_over_time(%[1]s) > max_over_time(%[1]s offset %[3]s) unless ignoring (topic) raftmq_consumer_clients == 0`,
		lag, period(2*third), period(third), limits.Growth)
}

// alerts have the worst first.
var alerts = []alert{
	{"RaftmqNoLeader", "critical", leaderless(`{state="leader"}`), "30s",
		"Broker group {{ $labels.broker_group }} has no leader",
		"Sends fail until a majority of the members are running and can reach each other. Run raftmq cluster status to see which are missing."},
	{"RaftmqDiskFull", "critical", `raftmq_disk_full > 0`, "0s",
		"{{ $labels.node }} refuses sends because its disk is full",
		"Free disk space, or lower store.retention and reload. Consumers can still read."},
	{"RaftmqLogDamaged", "critical", `raftmq_log_damaged > 0`, "0s",
		"The log of {{ $labels.node }} has a corrupt record",
		"The broker group continues with one replica fewer. Check the disk, then rebuild the member with raftmq raft rejoin."},
	{"RaftmqMemberFailed", "critical", `raftmq_member_failed > 0`, "0s",
		"The member of {{ $labels.broker_group }} on {{ $labels.node }} has stopped",
		"raftmq cluster status shows why. If its data is damaged, rebuild it with raftmq raft rejoin; otherwise the node restarts it."},
	{"RaftmqStorageStalled", "critical", fmt.Sprintf(`raftmq_storage_stalled_seconds > %g`, health.StalledAfter.Seconds()), "15s",
		"The disk of {{ $labels.node }} is not responding",
		"Check the disk and the kernel log. If the member was the leader, the broker group fails over automatically."},
	{"RaftmqNoBrokers", "critical", `raftmq_namesrv_brokers == 0`, "2m",
		"NameServer {{ $labels.instance }} has no registered brokers",
		"Clients get no routes from this NameServer. Check that the brokers list it in namesrv.addrs and can reach it."},
	{"RaftmqTierFenced", "critical", `raftmq_tier_state{state="fenced"} > 0`, "0s",
		"Another copy of broker group {{ $labels.broker_group }} owns its archive",
		"This copy refuses sends. Stop one of the two copies. To go on with this one, run raftmq tier take-over."},
	{"RaftmqTierDamaged", "critical", `raftmq_tier_damaged_objects > 0`, "0s",
		"The archive of broker group {{ $labels.broker_group }} has a damaged or missing object",
		"Consumers that need its messages cannot go on. The leader uploads it again if its log has them. Otherwise put it back and run raftmq tier verify, or give it up with raftmq tier skip."},
	{"RaftmqNodeDown", "warning", `up{job="raftmq"} == 0`, "1m",
		"Node {{ $labels.instance }} is down",
		"Restart the node. If another node fails, its broker group may lose its majority."},
	{"RaftmqNotServing", "warning", `raftmq_serving == 0`, "2m",
		"{{ $labels.node }} is running but not serving clients",
		"Request /readyz?verbose on the node's admin port to see what it is waiting for."},
	{"RaftmqMemberCutOff", "warning", `raftmq_raft_silent_members > 0`, "1m",
		"A member of {{ $labels.broker_group }} has no Raft contact with its leader",
		"One more failure may stop the broker group. raftmq cluster status names the member. If it runs, check its process log, its Raft secret and the network."},
	{"RaftmqCredentialsDiffer", "warning", `raftmq_raft_mismatched_members > 0`, "1m",
		"The Raft secret or the certificates of {{ $labels.node }} do not match those of another member of {{ $labels.broker_group }}",
		"The next failure may stop the broker group. " + health.CredentialsDiffer.Action},
	{"RaftmqMemberStuck", "warning", `raftmq_raft_stuck_members > 0`, "1m",
		"A member of {{ $labels.broker_group }} answers heartbeats but does not accept log entries",
		"Find the member with raftmq raft list-peers. Check its disk, then its process log."},
	{"RaftmqMemberUnfit", "warning", `raftmq_raft_unfit_members > 0`, "1m",
		"A member of {{ $labels.broker_group }} has a slow disk or a wrong clock",
		"It leaves the leadership to the others. raftmq doctor names the member and the cause."},
	{"RaftmqMemberRefused", "warning", `raftmq_raft_refused_members > 0`, "1m",
		"{{ $labels.node }} refuses another member of {{ $labels.broker_group }}",
		"The refused member runs on an old copy of its data directory, or runs twice. Stop it and rebuild it with raftmq raft rejoin."},
	{"RaftmqAddressTakenOver", "warning", `raftmq_floating_stand_in > 0`, "5m",
		"{{ $labels.node }} holds the floating address of {{ $labels.owner }}",
		"The address returns when its owner is ready. If that node runs, check its log, its network interface and floating.port."},
	{"RaftmqAddressUnsettled", "warning", `raftmq_floating_holders != 1`, "5m",
		"{{ $labels.node }} knows no holder, or several, of the floating address {{ $labels.address }}",
		"Check that its owner and a majority of the nodes run, and that they reach each other at floating.port."},
	{"RaftmqCatalogBehind", "warning", `raftmq_catalog_sync_failing_seconds > 15`, "1m",
		"Broker group {{ $labels.broker_group }} cannot sync with the cluster catalog",
		"It refuses admin changes and misses those made elsewhere, such as revoked users. raftmq cluster status shows the cause."},
	{"RaftmqTierMisconfigured", "warning", `raftmq_tier_state{state=~"not_configured|misplaced"} > 0 or (raftmq_serving > 0 and on (cluster, broker_group) raftmq_tier_problem unless raftmq_tier_problem)`, "5m",
		"{{ $labels.node }} lacks the tier of broker group {{ $labels.broker_group }}, or uses another bucket or prefix",
		"Give all nodes the same tier block and release. raftmq tier status shows each member's state."},
	{"RaftmqTierFailing", "warning", `raftmq_tier_problem > 0 and ignoring (state) raftmq_tier_state{state=~"failing|starting"} > 0`,
		period(health.TierFailingAfter),
		"{{ $labels.node }} has a problem with the object store of broker group {{ $labels.broker_group }}",
		"Run raftmq tier status for the cause, and raftmq doctor on the node to test the store."},
	{"RaftmqTierBehind", "warning", fmt.Sprintf(`max by (cluster, broker_group) (raftmq_tier_upload_lag_seconds) > %g`, health.TierBehindAfter.Seconds()), "5m",
		fmt.Sprintf("The upload of broker group {{ $labels.broker_group }} is more than %g minutes behind", health.TierBehindAfter.Minutes()),
		"The log cannot be removed before it is archived. If raftmq tier status shows no error, raise tier.upload_rate or check the network to the store."},
	{"RaftmqTierLarge", "warning", fmt.Sprintf(`max by (cluster, broker_group) (raftmq_tier_intervals) > %d`, health.TierIntervalsHigh), "5m",
		"The archive of broker group {{ $labels.broker_group }} is near or above the 100,000 intervals that it is designed for",
		"Raise tier.interval and store.boundary_size, shorten the longest retention, or add a broker group."},
	{"RaftmqMemberBehind", "warning", `raftmq_raft_lag_entries > 10000`, "5m",
		"{{ $labels.node }} lags behind the leader and is not catching up",
		"Check the member's disk and network. It cannot become leader while it lags."},
	{"RaftmqElections", "warning", `max by (cluster, broker_group) (changes(raftmq_raft_term[1h])) > 2`, "0s",
		"Broker group {{ $labels.broker_group }} has frequent elections",
		"This is expected after restarts. Otherwise a machine, disk or network is overloaded; see raft.lease_timeout."},
	{"RaftmqSlowFsync", "warning", `histogram_quantile(0.99, sum by (cluster, broker_group, node, le) (rate(raftmq_fsync_seconds_bucket{files="commitlog"}[5m]))) > 0.05`, "10m",
		"The p99 fsync latency of {{ $labels.node }} is above 50 ms",
		"Every acknowledgement waits for an fsync on a majority. Check what else is using the disk."},
	{"RaftmqDiskLow", "warning", diskLow, "5m",
		"The disk of {{ $labels.node }} is nearly full",
		"Sends are refused when less than store.disk_reserve is free. Free disk space, or lower store.retention and reload."},
	{"RaftmqDiskFilling", "warning", diskFilling(), "5m",
		"At the current rate, the disk of {{ $labels.node }} will be full in {{ $value | humanizeDuration }}",
		"The oldest messages are then deleted early, or sends are refused (store.when_full). Free disk space, or lower store.retention and reload."},
	{"RaftmqLogHeld", "warning", logHeld, "0s",
		"The oldest log of {{ $labels.broker_group }} is held by: {{ $labels.kind }} {{ $labels.consumer_group }} {{ $labels.topic }}",
		"Disk space is running out. Have the messages consumed, or give them up. raftmq doctor explains the cause."},
	{"RaftmqCertificateExpiry", "warning",
		`(raftmq_certificate_expiry_timestamp_seconds or raftmq_trusted_certificate_expiry_timestamp_seconds) - time() < 30 * 86400`, "5m",
		"A TLS certificate that {{ $labels.instance }} uses has less than 30 days left",
		"It is the process's own, unless the labels role and name say otherwise. Issue a new one with raftmq config certificate, and overwrite its files. No restart is needed."},
	{"RaftmqBackupOld", "warning", fmt.Sprintf(`time() - max by (cluster, broker_group) (raftmq_last_backup_timestamp_seconds != 0) > %g * 3600`,
		limits.BackupAge.Hours()), "5m",
		fmt.Sprintf("The last complete backup of broker group {{ $labels.broker_group }} is more than %g hours old", limits.BackupAge.Hours()),
		"Check the job that runs raftmq backup create, or with a second tier the leader's log. The rule expects a daily backup, and is silent for a broker group that never had one."},
	{"RaftmqFileBackupOld", "warning", fmt.Sprintf(
		`time() - max by (cluster, broker_group) (raftmq_last_file_backup_timestamp_seconds != 0) > %g * 3600 < %g * 3600 `+
			`and time() - max by (cluster, broker_group) (raftmq_last_backup_timestamp_seconds) <= %[1]g * 3600`,
		limits.BackupAge.Hours(), (limits.BackupAge + health.FileBackupsEndAfter).Hours()), "5m",
		"Broker group {{ $labels.broker_group }} has a continuous backup, but no recent backup file",
		"Check the job that runs raftmq backup create. If you want no more files, this warning ends after a week."},
	{"RaftmqNoConsumer", "warning", fmt.Sprintf(`raftmq_consumer_lag_seconds > %g and ignoring (topic) raftmq_consumer_clients == 0`, limits.Idle.Seconds()), "5m",
		"Consumer group {{ $labels.consumer_group }} has a backlog on topic {{ $labels.topic }} and no consumer",
		"Start its consumers, or delete the consumer group if it is no longer used."},
	{"RaftmqLagGrowing", "warning", lagGrowing(), "5m",
		"The lag of consumer group {{ $labels.consumer_group }} on topic {{ $labels.topic }} keeps growing",
		"Run raftmq group lag {{ $labels.consumer_group }} to see the lag per queue. Resume the consumer group if it is paused. Otherwise add consumers, or find out why they are slow or fail."},
	{"RaftmqConsumerBehind", "warning", fmt.Sprintf(`raftmq_consumer_lag_seconds > %g`, limits.Behind.Seconds()), "5m",
		fmt.Sprintf("Consumer group {{ $labels.consumer_group }} lags more than %g minutes on topic {{ $labels.topic }}", limits.Behind.Minutes()),
		"Run raftmq group lag {{ $labels.consumer_group }} to see the lag per queue. Resume the consumer group if it is paused. Otherwise add consumers or find out why they fail. Delete the consumer group if it is no longer used."},
	{"RaftmqMessagesSkipped", "warning", `raftmq_consumer_skipped_messages > 0`, "0s",
		"In consumer group {{ $labels.consumer_group }}, {{ $labels.skipped_by }} skipped {{ $value }} messages that {{ $labels.wanted_by }} subscribed to",
		"Once all clients subscribe to them, replay them with raftmq group reset {{ $labels.consumer_group }} --topic {{ $labels.topic }} --to skipped."},
	{"RaftmqDeadLetters", "warning", fmt.Sprintf(`increase(%[1]s[%[2]s]) > 0 or (%[1]s unless %[1]s offset %[2]s) > 0`,
		"rocketmq_send_to_dlq_messages_total", period(limits.DeadLetterWindow)), "0s",
		"Consumer group {{ $labels.consumer_group }} has new dead letters",
		"List the dead letters with raftmq dlq list {{ $labels.consumer_group }}. Fix the consumer, then resend them with raftmq dlq resend."},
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
			Alert: a.name, Expr: a.expr, For: a.after, Labels: map[string]string{"severity": a.severity},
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
