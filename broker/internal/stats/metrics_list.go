package stats

import (
	"slices"

	"github.com/raftmq/raftmq/internal/metric"
)

// Metrics of this package, under RocketMQ's names where RocketMQ has them (design D28). All carry the labels cluster,
// broker_group and node.
var (
	metricPuts        = counter("rocketmq_messages_in_total", "Messages stored for producers.")
	metricPutBytes    = counter("rocketmq_throughput_in_total", "Bytes of message bodies stored for producers.")
	metricGets        = counter("rocketmq_messages_out_total", "Messages delivered to consumers.")
	metricGetBytes    = counter("rocketmq_throughput_out_total", "Bytes of messages delivered to consumers.")
	metricPutLatency  = histogram("raftmq_put_seconds", "Latency of sends, from request to response.")
	metricPullLatency = histogram("raftmq_pull_seconds", "Latency of pulls that returned messages, including the time spent in a long poll.")
	metricApply       = histogram("raftmq_apply_seconds", "Time to apply one batch of committed entries. Batches are applied one at a time.")
	metricFsync       = histogram("raftmq_fsync_seconds", "Duration of fsync calls, by subdirectory of the member's data directory.", "files")
	metricReleased    = counter("raftmq_delayed_released_total", "Delayed messages released to their topics by this leader.")
	metricConnections = gauge("raftmq_connections", "Open client connections that have sent a heartbeat.")
	metricLongPolls   = gauge("raftmq_parked_pulls", "Long polls: pulls that are waiting for messages.")
	metricState       = gauge("raftmq_raft_state", "1 for the member's current Raft state, 0 for the other states.", "state")
	metricTerm        = gauge("raftmq_raft_term", "Raft term.")
	metricCommit      = gauge("raftmq_raft_commit_index", "Highest committed index known to this member.")
	metricApplied     = gauge("raftmq_raft_applied_index", "Highest applied index.")
	metricLastIndex   = gauge("raftmq_raft_last_index", "Highest index in the log.")
	metricFirstIndex  = gauge("raftmq_raft_first_index", "Lowest retained index.")
	metricRaftLag     = gauge("raftmq_raft_lag_entries", "Entries that the leader has committed and this member has not applied.")
	metricLogBytes    = gauge("raftmq_log_bytes", "Bytes of retained log.")
	metricDamaged     = gauge("raftmq_log_damaged", "1 if a corrupt record was found in this member's log. See the process log and raftmq cluster status.")
	metricRepairs     = counter("raftmq_damage_repairs_total", "Repairs of corrupt records, snapshots and consume queue blocks of this member.")
	metricScrubbed    = counter("raftmq_log_scrubbed_bytes_total", "Bytes of sealed segments that were read and verified in the background.")
	metricScrubPasses = counter("raftmq_log_scrub_passes_total", "Completed background verification passes over all sealed segments.")
	metricScrubbedAt  = gauge("raftmq_log_scrubbed_timestamp_seconds",
		"Time of the last completed verification pass, or 0 if there was none since the process started.")
	metricBackupAt = gauge("raftmq_last_backup_timestamp_seconds", "When the last complete backup of the broker group was recorded, 0 if none was. It is replicated, so every member reports it. Followers learn of a continuous backup once an hour.")
	metricFileAt   = gauge("raftmq_last_file_backup_timestamp_seconds",
		"When the last backup to a file was recorded, 0 if none was. The continuous backup does not count.")
	metricStalled     = gauge("raftmq_storage_stalled_seconds", "Age of the oldest storage call that has not returned.")
	metricSilent      = gauge("raftmq_raft_silent_members", "Members from which this leader has not heard for 15 seconds.")
	metricUnfit       = gauge("raftmq_raft_unfit_members", "Members whose slow disk or wrong clock makes them unfit to lead, as this leader sees them.")
	metricStuck       = gauge("raftmq_raft_stuck_members", "Members that answer this leader's heartbeats but do not accept log entries.")
	metricMismatched  = gauge("raftmq_raft_mismatched_members", "Peers to which this member could not connect again, because secrets or certificates differ.")
	metricRefused     = gauge("raftmq_raft_refused_members", "Peers that this member refuses because they run on an old copy of their data directory, or run twice.")
	metricKeyIndexLag = gauge("raftmq_key_index_lag_entries", "Applied entries that are not yet in the key index.")
	metricReady       = gauge("raftmq_serving", "1 if the member is ready to serve as leader or follower.")
	metricDiskFree    = gauge("raftmq_disk_free_bytes", "Free space of the file system that holds the member's data directory.")
	metricDiskSize    = gauge("raftmq_disk_size_bytes", "Size of the file system that holds the member's data directory.")
	metricDiskReserve = gauge("raftmq_disk_reserve_bytes", "Free bytes below which sends are refused (store.disk_reserve).")
	metricDiskFull    = gauge("raftmq_disk_full", "1 while sends are refused for lack of space.")
	metricDenied      = counter("raftmq_requests_denied_total", "Requests denied by authentication (no_user, unknown_user, disabled_user, wrong_secret) or by authorization (no_rule).", "reason")

	metricDiskHeld    = gauge("raftmq_disk_held_bytes", "Used space of the file system, without preallocated files and without log that has been read or archived.")
	metricDiskRoom    = gauge("raftmq_disk_room_bytes", "By how much the held space can grow until unread messages are deleted or sends are refused.")
	metricDiskFreeMin = gauge("raftmq_disk_free_min_bytes", "Free bytes below which log is removed early: store.disk_free_min as it applies, at least the reserve.")

	metricDiskSetAside = gauge("raftmq_disk_set_aside_bytes", "Free bytes that sends must leave besides the reserve, so that old log can be removed.")

	metricLogHolder = gauge("raftmq_log_holder",
		"1 on the leader for what keeps the oldest log: consumer_group, topic, pending, compaction, archive, member or retention.", "kind", "consumer_group", "topic")

	metricCatalogRevision = gauge("raftmq_catalog_revision", "Revision of the cluster catalog that this member has applied, or 0 if its broker group follows none.")
	metricCatalogFailing  = gauge("raftmq_catalog_sync_failing_seconds", "For how long this leader has been unable to sync with the cluster catalog. 0 while it is in sync, and on followers.")

	metricTierProblem  = gauge("raftmq_tier_problem", "1 while this member cannot use the object store, waits to turn the tier on, is fenced, or misses objects. The raftmq_tier metrics exist only with a tier.")
	metricTierState    = gauge("raftmq_tier_state", "1 for the state that raftmq tier status shows for this member.", "state")
	metricTierDamaged  = gauge("raftmq_tier_damaged_objects", "Damaged or missing objects that the leader has met in its term and that are still needed, up to 100.")
	metricTierLag      = gauge("raftmq_tier_upload_lag_seconds", "Age of the oldest snapshot point that is not archived, or 0 if there is none.")
	metricTierLagBytes = gauge("raftmq_tier_upload_lag_bytes", "Bytes of log after the end of the archive. They cannot be removed.")
	metricTierBytes    = gauge("raftmq_tier_archived_bytes", "Size of the archive's objects that have live messages. It is replicated, so every member reports it.")
	metricTierRecords  = gauge("raftmq_tier_intervals", "Archived intervals that have live messages. Plan for at most 100,000.")
	metricTierRequests = counter("raftmq_tier_requests_total", "Requests to the object store: get, put, delete or list. A listing counts once.", "method")
	metricTierErrors   = counter("raftmq_tier_request_errors_total", "Requests to the object store that failed.", "method")
	metricTierTraffic  = counter("raftmq_tier_request_bytes_total", "Bytes read from (get) and written to (put) the object store.", "method")

	metricDuplicates   = counter("raftmq_duplicate_sends_total", "Duplicate sends that this leader answered with the position of the message already stored.")
	metricDedupEntries = gauge("raftmq_dedup_entries", "Idempotent sends in the de-duplication index.")
	metricDedupEvicted = counter("raftmq_dedup_evicted_total", "Entries evicted from the de-duplication index before their window ended, because limits.dedup_entries was reached. Retries of these sends are stored again.")

	metricLightQueues  = gauge("raftmq_light_queues", "Light queues and lite topics of the broker group. limits.light_queues bounds them.")
	metricLightBytes   = gauge("raftmq_light_queue_bytes", "Encoded size of the names, references and consumer offsets of all light queues and lite topics. Every member keeps them in memory.")
	metricLightRefused = counter("raftmq_light_queue_refused_total", "Requests that this leader refused with code 2017 because of a limit of light queues.")

	metricQuotaDelayed = counter("raftmq_quota_delayed_total", "Sends, pulls and pops that waited because of the subject's quota.", "subject", "direction")
	metricQuotaRefused = counter("raftmq_quota_refused_total", "Requests that were refused with code 215 because of the subject's quota, including dropped one-way sends.", "subject", "direction")

	metricTopicIn      = counter("raftmq_topic_messages_in_total", "Messages stored in the topic. A delayed message counts when it is released.", "topic")
	metricTopicInBytes = counter("raftmq_topic_bytes_in_total", "Bytes of message bodies stored in the topic.", "topic")
	metricOut          = counter("raftmq_consumer_messages_out_total", "Messages of the topic delivered to the consumer group.", "consumer_group", "topic")
	metricOutBytes     = counter("raftmq_consumer_bytes_out_total", "Bytes of the topic's messages delivered to the consumer group.", "consumer_group", "topic")
	metricRetries      = counter("raftmq_consumer_retries_total",
		"Messages that the consumer group failed to process and that will be redelivered.", "consumer_group")
	metricDeadLetters = counter("rocketmq_send_to_dlq_messages_total", "Messages moved to the consumer group's dead-letter queue.", "consumer_group")
	metricConsumerLag = gauge("rocketmq_consumer_lag_messages", "Consumer lag: messages of the topic that the consumer group has not consumed, including those that its filter excludes. Reported by the leader.", "consumer_group", "topic")
	metricConsumers   = gauge("raftmq_consumer_clients", "Connected clients of the consumer group. Reported by the leader.", "consumer_group")
	metricSkipped     = gauge("raftmq_consumer_skipped_messages",
		"Messages that one client skipped although another of its consumer group subscribed to them, until they are replayed or an hour after the last. Reported by the leader.",
		"consumer_group", "topic", "skipped_by", "wanted_by")
	metricConsumerLagAge = gauge("raftmq_consumer_lag_seconds",
		"Age of the oldest message that the consumer group has not consumed, or 0 if there is none.", "consumer_group", "topic")
	metricBacklog = gauge("raftmq_consumer_backlog_messages",
		"Unconsumed messages by state: ready, in_flight, or retrying, which includes retries in back-off. Reported by the leader.", "consumer_group", "topic", "state")
	metricHalf      = gauge("rocketmq_half_messages", "Half messages of open transactions. Reported by the leader.")
	metricScheduled = gauge("rocketmq_timing_messages", "Scheduled messages that have not been released yet. Reported by the leader.")
	metricInFlight  = gauge("rocketmq_consumer_inflight_messages", "Messages of the topic that the consumer group has popped and not yet acknowledged. Reported by the leader.", "consumer_group", "topic")
)

// declaredMetrics lists the metrics in the order in which they are documented.
var declaredMetrics []*metric.Info

// List returns the descriptions of all metrics of a member, in the order in which they are documented.
func List() []metric.Info {
	var all []metric.Info
	for _, m := range declaredMetrics {
		all = append(all, *m)
	}
	return slices.Clip(all)
}

func declare(kind metric.Kind, name, help string, labels []string) *metric.Info {
	m := &metric.Info{Name: name, Kind: kind, Labels: labels, Help: help}
	declaredMetrics = append(declaredMetrics, m)
	return m
}

func counter(name, help string, labels ...string) *metric.Info {
	return declare(metric.Counter, name, help, labels)
}

func gauge(name, help string, labels ...string) *metric.Info {
	return declare(metric.Gauge, name, help, labels)
}

func histogram(name, help string, labels ...string) *metric.Info {
	return declare(metric.Histogram, name, help, labels)
}
