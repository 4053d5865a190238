package health

import (
	"time"

	"github.com/raftmq/raftmq/internal/remedy"
)

// Severity says how urgent a finding is.
type Severity string

// The severities, and the status of a report without findings.
const (
	OK       Severity = "ok"
	Warning  Severity = "warning"  // needs attention today
	Critical Severity = "critical" // messages are refused, or may be lost with the next failure
)

// Thresholds are the limits at which the rules fire.
type Thresholds struct {
	Idle             time.Duration // age of the oldest message of a consumer group without consumers
	Behind           time.Duration // age of the oldest message of any consumer group
	GrowthWindow     time.Duration // the lag in its last third is compared with that in its first third
	Growth           int64         // messages by which the lag must have risen
	DeadLetterWindow time.Duration // a dead letter counts as new for this long
	BackupAge        time.Duration
	DiskWindow       time.Duration // the trend of the free space is taken over this period; half of it must have been measured
	DiskHorizon      time.Duration // how far ahead that trend is followed
}

// Defaults returns the thresholds of the console, of raftmq doctor and of the alert rules.
func Defaults() Thresholds {
	return Thresholds{
		Idle:             time.Minute,
		Behind:           15 * time.Minute,
		GrowthWindow:     6 * time.Minute,
		Growth:           100,
		DeadLetterWindow: 10 * time.Minute,
		BackupAge:        26 * time.Hour,
		DiskWindow:       time.Hour,
		DiskHorizon:      6 * time.Hour,
	}
}

const (
	// StalledAfter is the age of a storage call from which a disk counts as not responding.
	StalledAfter = time.Second
	// ContactMax is how long a leader may not hear from a member. It exceeds the heartbeat interval at the largest
	// heartbeat_timeout, which is 6 to 12 seconds.
	ContactMax = 15 * time.Second
	// DiskLowFactor is the multiple of the disk reserve below which free space is low.
	DiskLowFactor = 2
	// DiskBurstDivisor divides DiskWindow and DiskHorizon for a second forecast, which notices a sudden rise in time.
	DiskBurstDivisor = 12
	// RefusalWindow is how long a client that was refused because of a limit causes a finding.
	RefusalWindow = 5 * time.Minute
	// LossWindow is how long the loss of unread messages causes a finding.
	LossWindow = time.Hour
	// RepairWindow is how long a repair of corrupt data causes a finding.
	RepairWindow = time.Hour
	// CertificateNotice is how long before its expiry a certificate causes a finding.
	CertificateNotice = 30 * 24 * time.Hour
)

// Rule is one kind of problem. Its texts have a placeholder {name} for each parameter that they use.
type Rule struct {
	ID       string
	Severity Severity
	Alert    string // the Prometheus alert for the same problem; "" if the metrics do not show it
	Summary  string // what is wrong, and what that means
	Action   string // what to do: first what is safe, then what loses messages, with the loss. The alert has the same text
}

var rules []*Rule

// Rules returns all rules. They must not be modified.
func Rules() []*Rule { return rules }

func rule(id string, severity Severity, alert, summary, action string) *Rule {
	rules = append(rules, &Rule{ID: id, Severity: severity, Alert: alert, Summary: summary, Action: action})
	return rules[len(rules)-1]
}

const (
	checkVotes = "Check that {node} and a majority of the nodes run, and that they reach each other at floating.port."
	startNode  = "Start {node}, or check its machine and network. If it is lost for good, replace it with raftmq node add and raftmq node remove {node}."
	freeDisk   = "Free disk space, or let the consumers catch up. If you lower store.retention instead, older messages are lost, even unread ones."
	checkGroup = "Run raftmq group lag {consumer} to see the lag per queue. Add consumers, or find out why they are slow or fail."
)

// phrases has the texts for the values of some parameters.
var phrases = map[string]map[string]string{
	"cost": {
		"unread": "Unread messages may then be deleted.",
		"sends":  "Sends may then be refused.",
		"oldest": "The oldest messages are then deleted early, or sends are refused.",
	},
	"holder": {
		"pending":    "delayed, scheduled, half or popped messages",
		"compaction": "the last values of compacted topics",
		"archive":    "its upload to the second tier",
		"member":     "a member that has not replicated it yet",
	},
}

// The rules, in the order in which a report lists findings of the same severity.
var (
	GroupDown = rule("group_down", Critical, "RaftmqNoLeader",
		"No node of {group} responds.", "Start its nodes, or check their machines and the network.")
	NoLeader = rule("no_leader", Critical, "RaftmqNoLeader",
		"{group} has no leader, so it accepts no messages.", "An election normally takes seconds. If this lasts, start the missing nodes and check that they can reach each other.")
	NodeDownNoQuorum = rule("node_down_no_quorum", Critical, "RaftmqNoLeader",
		"{node} is down, and {group} has lost its majority. Writes have stopped.",
		"Start {node}, or check its machine and network. If a majority is gone for good, run "+remedy.Recover.Step+"; "+remedy.Recover.Loss+".")
	GroupNotStarted = rule("group_not_started", Critical, "",
		"{group} has not started since its restore began.", "Wait for the restore to end. If this lasts, check the process logs of its nodes.")
	Unregistered = rule("unregistered", Critical, "RaftmqNoBrokers",
		"{node} leads {group} but is not registered at any NameServer, so clients cannot find it.",
		"Check that the NameServers in namesrv.addrs are running and that {node} can reach them.")
	SplitGroup = rule("split_group", Critical, "",
		"{node} leads a separate copy of {group}, apart from the one that {leader} leads.",
		"Stop the nodes of the separate copy, then run raftmq raft rejoin for each. Messages that only that copy has are lost, unless you rescue them from the directory that the command sets aside.")
	DiskFull = rule("disk_full", Critical, "RaftmqDiskFull",
		"The disk of {node} is full, so it refuses sends. Consumers can still read.", freeDisk)
	LogDamaged = rule("log_damaged", Critical, "RaftmqLogDamaged",
		"The log of {node} is corrupt. {group} continues with one replica fewer.", "Check the disk, then rebuild the member with raftmq raft rejoin {node}.")
	DamageRepaired = rule("damage_repaired", Warning, "RaftmqDamageRepaired",
		"{node} has repaired corrupt data of {group} within the last hour. Nothing was lost.",
		"Check the disk of {node}, and replace it if this happens again. raftmq events names the files.")
	MemberFailed = rule("member_failed", Critical, "RaftmqMemberFailed",
		"The member of {group} on {node} has stopped. The node continues with its other broker groups.",
		"If its data is damaged, rebuild it with raftmq raft rejoin {node} --group {group}. Otherwise remove the cause; the node restarts the member by itself.")
	StorageStalled = rule("storage_stalled", Critical, "RaftmqStorageStalled",
		"The disk of {node} is not responding.", "Check the disk and the kernel log. If {node} was the leader, {group} fails over automatically.")
	TierFenced = rule("tier_fenced", Critical, "RaftmqTierFenced",
		"Another copy of {group} owns its archive. This copy refuses sends.",
		"Use the other copy. To fail back, stop the producers, let its backup catch up, and run raftmq cluster promote here. "+
			remedy.TakeOverArchive.For("--group {group}").Sentence())
	TierDamaged = rule("tier_damaged", Critical, "RaftmqTierDamaged",
		"The archive of {group} has a damaged or missing object. Consumers that need its messages cannot go on.",
		"The leader uploads it again if its log has them. Otherwise put the object back and run raftmq tier verify --group {group}. "+
			remedy.SkipObject.Sentence())

	NodeDown = rule("node_down", Warning, "RaftmqNodeDown",
		"{node} is down. One more failure stops writes to {group}.", startNode)
	NodeDownTolerated = rule("node_down_tolerated", Warning, "RaftmqNodeDown",
		"{node} is down. {group} can tolerate {spare}.", startNode)
	FewVoters = rule("few_voters", Warning, "",
		"{group} has no fault tolerance: only {voters} of {expected} members vote.",
		"Start the others; the cluster repairs the empty ones. Bring the rest back with raftmq raft rejoin or raftmq raft add-peer.")
	SharedMachine = rule("shared_machine", Warning, "",
		"Members of {group} share the machine {name}, and would fail together: {nodes}.",
		"Run raftmq cluster balance. If it finds no move, give one of these nodes another machine.")
	SharedZone = rule("shared_zone", Warning, "",
		"{group} would stop with the zone {name}, which has most of its members: {nodes}.",
		"Run raftmq cluster balance. If it finds no move, add a node in another zone; three zones are needed.")
	LostDirectory = rule("lost_directory", Warning, "",
		"{node} runs with an empty data directory and is no longer a member of {group}.",
		"The cluster repairs it by itself. If raftmq cluster moves shows no repair, rebuild it with raftmq raft rejoin {node}.")
	MemberCutOff = rule("member_cut_off", Warning, "RaftmqMemberCutOff",
		"{node} is running, but has no Raft contact with the leader of {group}, so it does not replicate.",
		"Check its process log, that it has the same Raft secret and certificates as the others, and that they reach each other's Raft ports.")
	CredentialsDiffer = rule("credentials_differ", Warning, "RaftmqCredentialsDiffer",
		"The secrets or the certificates of {node} do not match those of {nodes}. New connections fail, so the next failure can stop writes to {group}.",
		"Give all nodes the current secret and certificate files, and reload them, before you restart any.")
	MemberStuck = rule("member_stuck", Warning, "RaftmqMemberStuck",
		"{node} answers heartbeats but does not accept log entries of {group}.", "Check its disk, then its process log.")
	SlowDisk = rule("slow_disk", Warning, "RaftmqMemberUnfit",
		"The disk of {node} is much slower than the others, so {node} leaves the leadership of {group} to them.",
		"Check the disk, and whether its volume is throttled. If another member fails, sends wait for this disk.")
	WrongClock = rule("wrong_clock", Warning, "RaftmqMemberUnfit",
		"The clock of {node} differs from the others, so {node} leaves the leadership of {group} to them.",
		"Synchronize all clocks with chrony or systemd-timesyncd. A correction takes effect after a minute.")
	MemberRefused = rule("member_refused", Warning, "RaftmqMemberRefused",
		"The other members of {group} refuse {node}: it runs on an old copy of its data, or runs twice.", "Stop it and rebuild it with raftmq raft rejoin {node}.")
	NotServing = rule("not_serving", Warning, "RaftmqNotServing",
		"{node} is running but not serving clients of {group} yet.", "This is normal just after a start. Request /readyz?verbose on its admin port to see what it is waiting for.")
	ClientsRefused = rule("clients_refused", Warning, "RaftmqClientsRefused",
		"{node} has refused new clients in the last five minutes, because it has reached {name}.",
		"Look for an application that opens clients and does not close them. Otherwise raise the limit and restart {node}.")
	NameServerMissingLeader = rule("nameserver_missing_leader", Warning, "",
		"NameServer {address} does not know the leader of {group}. Clients that ask only this NameServer cannot find it.", "Check that the NameServer is running and that the brokers can reach it.")
	AdminUnreachable = rule("admin_unreachable", Warning, "RaftmqNodeDown",
		"{node} takes part in {group}, but its admin port {address} does not respond, so its status is unknown.", "Check admin.listen on {node}, and the firewall.")
	AdminSilent = rule("admin_silent", Warning, "RaftmqNodeDown",
		"The admin port {address} does not respond, so the status of that node is unknown.", "Start the node, or check its admin.listen and the firewall.")
	GroupUnreachable = rule("group_unreachable", Warning, "",
		"The health of {group} is unknown, because none of its admin ports can be reached from here.",
		"Check it on one of its own nodes, or set admin.listen there to an address other than loopback.")
	OlderRelease = rule("older_release", Warning, "",
		"The consumer groups, backups and disk trends of {group} were not checked, because {node} runs an older release.", "Upgrade {node}.")
	AdminDenied = rule("admin_denied", Warning, "",
		"The admin port {address} refuses your credentials, so the status of that node is unknown.", "Use the same admin token and the same users on all nodes.")
	AddressTakenOver = rule("address_taken_over", Warning, "RaftmqAddressTakenOver",
		"{nodes} holds the floating address {address} of {node}.",
		"The address returns when {node} is ready. If it runs, check its log, its network interface and floating.port.")
	AddressUnheld = rule("address_unheld", Warning, "RaftmqAddressUnsettled",
		"Nobody holds the floating address {address} of {node}.", checkVotes)
	AddressContested = rule("address_contested", Warning, "RaftmqAddressUnsettled",
		"Several nodes hold the floating address {address}, which can break connections: {nodes}.", checkVotes)
	CatalogBehind = rule("catalog_behind", Warning, "RaftmqCatalogBehind",
		"{group} has been unable to sync with the cluster catalog for {seconds}. It refuses admin changes, and users that were revoked since still work there.",
		"Check that the first broker group of the cluster file has a leader that {group} can reach. Run raftmq cluster adopt only if the log of {group} asks for it.")
	CatalogJoining = rule("catalog_joining", Warning, "RaftmqCatalogBehind",
		"{group} is new and waits for the cluster catalog before it serves clients.",
		"Check that the first broker group of the cluster file is running and upgraded, and that the nodes of {group} have its Raft secret.")
	CatalogNotAdopted = rule("catalog_not_adopted", Warning, "",
		"{group} does not follow the cluster catalog, so it misses admin changes while it is down.", "Run raftmq cluster adopt.")
	TopicResizing = rule("topic_resizing", Warning, "",
		"{group} refuses sends to {topic}, which is being resized.", "Watch or continue it with raftmq topic resize {topic}, or add --cancel.")
	GroupRetiring = rule("group_retiring", Warning, "",
		"{group} is being retired, and gets no new messages.", "Watch or continue it with raftmq cluster retire-group {group}, or add --cancel.")
	ResizeWaiting = rule("resize_waiting", Warning, "",
		"A resize of {topic} waits to begin, and will pause its sends.", "Watch it with raftmq topic resize {topic}, or add --cancel.")
	RetirementWaiting = rule("retirement_waiting", Warning, "",
		"The retirement of {group} waits to begin.", "Watch it with raftmq cluster retire-group {group}, or add --cancel.")
	TierNotConfigured = rule("tier_not_configured", Warning, "RaftmqTierMisconfigured",
		"{group} uses an object store, but {node} has none configured. As the leader it would neither archive nor read archived messages.",
		"Give all nodes the same tier block and release. If you remove the block from all nodes and run "+
			remedy.DiscardArchive.Step+" --group {group}, "+remedy.DiscardArchive.Loss+".")
	TierMisplaced = rule("tier_misplaced", Warning, "RaftmqTierMisconfigured",
		"The archive of {group} is not in the bucket and prefix that {node} uses.", "Correct the tier block of {node}, or copy the archive there.")
	TierFailing = rule("tier_failing", Warning, "RaftmqTierFailing",
		"{node} has had a problem with the object store of {group} for {seconds}.",
		"Run raftmq tier status for the cause, and raftmq doctor on {node} to test the store.")
	TierBehind = rule("tier_behind", Warning, "RaftmqTierBehind",
		"The upload of {group} is {seconds} behind. Its log cannot be removed before it is archived.", "Run raftmq tier status. If it shows no error, raise tier.upload_rate or check the network to the store.")
	TierLarge = rule("tier_large", Warning, "RaftmqTierLarge",
		"The archive of {group} has {count} intervals. It is designed for 100,000, because each takes memory on every member.",
		"Raise tier.interval and store.boundary_size, or add a broker group. If you shorten the longest retention instead, older messages are lost.")
	TooManyUnread = rule("too_many_unread", Warning, "",
		"{group} has over two million unread messages, more than it can copy out of its old log. Topic {topic} has the most, and they hold all later log.",
		"Consume them until fewer than two million are left, or delete a consumer group that nobody uses. To give the messages up, run {release}.")
	LogHeldByConsumer = rule("log_held_by_consumer", Warning, "RaftmqLogHeld",
		"Disk space is running out, and {consumer} has not read messages of topic {topic} that hold the log of {group}.",
		"Start or add consumers. To give the messages up, skip them with raftmq group reset {consumer} --topic {topic} --to last, or delete the consumer group.")
	LogHeldByTopic = rule("log_held_by_topic", Warning, "RaftmqLogHeld",
		"Disk space is running out, and the log of {group} is held by topic {topic}, which no consumer group reads.",
		"Consume the topic. To give the messages up, run {release}.")
	LogHeld = rule("log_held", Warning, "RaftmqLogHeld",
		"Disk space is running out, and the oldest log of {group} is kept for {holder}.", "If this lasts, remove the cause or add disk space.")
	DiskLow = rule("disk_low", Warning, "RaftmqDiskLow",
		"The disk of {node} is nearly full, with {free_bytes} free. Sends are refused below store.disk_reserve plus the room for freeing space.", freeDisk)
	DiskFilling = rule("disk_filling", Warning, "RaftmqDiskFilling",
		"At the current rate, the disk of {node} will be full in {seconds_left}. {cost}", freeDisk)
	DiskAtLimit = rule("disk_at_limit", Warning, "RaftmqDiskFilling",
		"The disk of {node} is at its limit, so unread messages may be deleted at any time.",
		`Let the consumers catch up, or add disk space. To refuse sends instead, set store.when_full to "refuse" and reload.`)
	RetentionTooLong = rule("retention_too_long", Warning, "",
		"At the current rate, the disk of {node} has room for the messages of {seconds_left}, which is less than store.retention.",
		"Older messages are deleted early, as far as store.when_full allows. Add disk space. If you lower store.retention instead, unread messages of that age are lost too.")
	CertificateExpiring = rule("certificate_expiring", Warning, "RaftmqCertificateExpiry",
		"The TLS certificate of {name} ({role}) has the expiry date {date}. After that, connections that verify it fail.",
		"Issue a new one with raftmq config certificate, and overwrite its files. For a CA, see Replace credentials in the manual.")
	BackupOld = rule("backup_old", Warning, "RaftmqBackupOld",
		"The last backup of {group} was taken {hours} ago.", "Check the job that runs raftmq backup create.")
	FileBackupOld = rule("file_backup_old", Warning, "RaftmqFileBackupOld",
		"The last backup file of {group} was written {hours} ago. Only the continuous backup is newer.",
		"Check the job that runs raftmq backup create. If you want no more files, this warning ends after a week.")

	UnreadHidden = rule("unread_hidden", Warning, "",
		"Topic {topic} has {count} that consumers have not read and cannot get.",
		"Give the topic read permission, and as many read queues as write queues. raftmq topic describe {topic} shows them.")
	UnreadGivenUp = rule("unread_given_up", Warning, "",
		"In the last hour, retention or a deletion has given up unread messages in {group}.",
		"Run raftmq events to see the topic or consumer group, and who has changed it.")

	NoConsumer = rule("no_consumer", Warning, "RaftmqNoConsumer",
		"{consumer} has a backlog of {lag} and no consumer. The oldest has waited {seconds}.",
		"Start its consumers. If it is no longer used, delete the consumer group; its offsets, retries and dead letters are then lost.")
	LagGrowing = rule("lag_growing", Warning, "RaftmqLagGrowing",
		"{consumer} is falling behind: its lag grew by {growth} in {seconds}, to {lag}.", checkGroup)
	ConsumersFull = rule("consumers_full", Warning, "",
		"Every gRPC push consumer of {consumer} holds as many messages as raftmq gives it, and the lag grows.",
		"If the instances have idle listener threads, give the threads of one instance to raftmq group create {consumer} --listeners. Otherwise add instances.")
	ConsumerBehind = rule("consumer_behind", Warning, "RaftmqConsumerBehind",
		"{consumer} is {seconds} behind, with a lag of {lag}.", checkGroup)
	RetryBacklog = rule("retry_backlog", Warning, "RaftmqNoConsumer",
		"{consumer} has {count} due for a retry. The oldest has waited {seconds}.", "Start its consumers, or find out why they do not take retries. raftmq group lag {consumer} shows the retry queues.")
	ConsumerPaused = rule("consumer_paused", Warning, "RaftmqConsumerBehind",
		"{consumer} is paused, and has a backlog of {lag}. The oldest has waited {seconds}.", "Resume it in the console or with raftmq group resume {consumer}.")
	DeadLetters = rule("dead_letters", Warning, "RaftmqDeadLetters",
		"{consumer} failed to process {count} in the last {seconds}. See its dead letters.", "Fix the consumer, then resend the dead letters in the console or with raftmq dlq resend {consumer}.")
	MessagesSkipped = rule("messages_skipped", Warning, "RaftmqMessagesSkipped",
		"In {consumer}, {by} skipped {count} of {topic} that {for} subscribed to.",
		"Once all clients subscribe to them, replay them with raftmq group reset {consumer} --topic {topic} --to skipped.")
	InconsistentSubscriptions = rule("inconsistent_subscriptions", Warning, "",
		"The clients of {consumer} have different subscriptions, so messages can be skipped or stay unread.",
		"Give all clients the same subscriptions. raftmq group describe {consumer} lists them.")
)
