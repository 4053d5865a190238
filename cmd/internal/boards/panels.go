package boards

// row is a heading of the dashboard with its panels.
type row struct {
	title  string
	panels []panel
}

// panel shows one metric, or what a query of its own asks for.
type panel struct {
	title  string
	metric string // names it
	query  *query // nil: as its kind wants
	number bool   // one number instead of lines
}

// The selectors choose by the dashboard's variables.
const (
	selector        = `{` + chosenGroups + `}`
	releaseSelector = `{` + chosenReleases + `}` // for the metrics of a process

	chosenReleases = `namespace=~"$namespace", helm_release=~"$helm_release"`
	chosenGroups   = chosenReleases + `, cluster=~"$cluster", broker_group=~"$broker_group"`
)

// number is a panel with one number.
func number(title, metric, expr string) panel {
	return panel{title: title, metric: metric, query: &query{expr: expr}, number: true}
}

func lines(title, metric string) panel { return panel{title: title, metric: metric} }

// dashboardRows are in the order in which an operator reads them when something is wrong.
var dashboardRows = []row{
	{"Overview", []panel{
		number("Broker groups without a leader", "raftmq_raft_state",
			`count(`+leaderless(`{`+chosenGroups+`, state="leader"}`)+`) or vector(0)`),
		number("Members not serving", "raftmq_serving", `count(raftmq_serving`+selector+` == 0) or vector(0)`),
		number("Messages in", "rocketmq_messages_in_total", `sum(rate(rocketmq_messages_in_total`+selector+`[$__rate_interval]))`),
		number("Messages out", "rocketmq_messages_out_total", `sum(rate(rocketmq_messages_out_total`+selector+`[$__rate_interval]))`),
		number("Oldest message not consumed", "raftmq_consumer_lag_seconds", `max(raftmq_consumer_lag_seconds`+selector+`)`),
		number("Least free disk", "raftmq_disk_free_bytes", `min(raftmq_disk_free_bytes`+selector+`)`),
	}},
	{"Messages", []panel{
		lines("Messages in", "rocketmq_messages_in_total"),
		lines("Messages out", "rocketmq_messages_out_total"),
		lines("Bytes in", "rocketmq_throughput_in_total"),
		lines("Bytes out", "rocketmq_throughput_out_total"),
		lines("Send latency, p99", "raftmq_put_seconds"),
		lines("Pull latency, p99", "raftmq_pull_seconds"),
		lines("Delayed messages released", "raftmq_delayed_released_total"),
		lines("Scheduled messages", "rocketmq_timing_messages"),
		lines("Open transactions", "rocketmq_half_messages"),
		lines("Duplicate sends", "raftmq_duplicate_sends_total"),
		lines("De-duplication entries", "raftmq_dedup_entries"),
		lines("De-duplication entries dropped early", "raftmq_dedup_evicted_total"),
		lines("Light queues and lite topics", "raftmq_light_queues"),
		lines("Size of light queues", "raftmq_light_queue_bytes"),
		lines("Requests over a limit of light queues", "raftmq_light_queue_refused_total"),
		lines("Client connections", "raftmq_connections"),
		lines("Clients refused at a limit", "raftmq_refused_clients_total"),
		lines("Long polls", "raftmq_parked_pulls"),
		lines("Denied requests", "raftmq_requests_denied_total"),
		lines("Requests delayed by quotas", "raftmq_quota_delayed_total"),
		lines("Requests refused by quotas", "raftmq_quota_refused_total"),
	}},
	{"Topics", []panel{
		lines("Messages in, busiest topics", "raftmq_topic_messages_in_total"),
		lines("Bytes in, busiest topics", "raftmq_topic_bytes_in_total"),
	}},
	{"Consumer groups", []panel{
		lines("Lag in messages", "rocketmq_consumer_lag_messages"),
		lines("Popped, not acknowledged", "rocketmq_consumer_inflight_messages"),
		lines("Ready, in flight and retrying", "raftmq_consumer_backlog_messages"),
		lines("Skipped by another instance's filter", "raftmq_consumer_skipped_messages"),
		lines("Lag in seconds", "raftmq_consumer_lag_seconds"),
		lines("Connected consumers", "raftmq_consumer_clients"),
		lines("Messages out", "raftmq_consumer_messages_out_total"),
		lines("Bytes out", "raftmq_consumer_bytes_out_total"),
		lines("Retries", "raftmq_consumer_retries_total"),
		lines("Dead letters", "rocketmq_send_to_dlq_messages_total"),
	}},
	{"Raft", []panel{
		{title: "Leaders", metric: "raftmq_raft_state",
			query: &query{`raftmq_raft_state{` + chosenGroups + `, state="leader"}`, "{{broker_group}} {{node}}"}},
		lines("Term", "raftmq_raft_term"),
		lines("Members serving", "raftmq_serving"),
		lines("Replication lag in entries", "raftmq_raft_lag_entries"),
		lines("Stuck members", "raftmq_raft_stuck_members"),
		lines("Members unfit to lead", "raftmq_raft_unfit_members"),
		lines("Members without Raft contact", "raftmq_raft_silent_members"),
		lines("Members with other credentials", "raftmq_raft_mismatched_members"),
		lines("Refused members", "raftmq_raft_refused_members"),
		lines("Floating addresses taken over", "raftmq_floating_stand_in"),
		lines("Holders of each floating address", "raftmq_floating_holders"),
		lines("Committed index", "raftmq_raft_commit_index"),
		lines("Applied index", "raftmq_raft_applied_index"),
		lines("Last index", "raftmq_raft_last_index"),
		lines("First index", "raftmq_raft_first_index"),
		lines("Apply latency, p99", "raftmq_apply_seconds"),
	}},
	{"Disk", []panel{
		lines("Free disk", "raftmq_disk_free_bytes"),
		lines("Size of the disk", "raftmq_disk_size_bytes"),
		lines("Disk reserve", "raftmq_disk_reserve_bytes"),
		lines("Free space below which log is removed", "raftmq_disk_free_min_bytes"),
		lines("Held disk space", "raftmq_disk_held_bytes"),
		lines("Space set aside for freeing log", "raftmq_disk_set_aside_bytes"),
		lines("Room until the disk is full", "raftmq_disk_room_bytes"),
		lines("What holds the log", "raftmq_log_holder"),
		lines("Sends refused for lack of space", "raftmq_disk_full"),
		lines("Log", "raftmq_log_bytes"),
		lines("Fsync latency, p99", "raftmq_fsync_seconds"),
		lines("Oldest pending storage call", "raftmq_storage_stalled_seconds"),
		lines("Corrupt logs", "raftmq_log_damaged"),
		lines("Repairs of corrupt data", "raftmq_damage_repairs_total"),
		lines("Failed members", "raftmq_member_failed"),
		lines("Verified in the background", "raftmq_log_scrubbed_bytes_total"),
		lines("Verification passes", "raftmq_log_scrub_passes_total"),
		{title: "Time since the last pass", metric: "raftmq_log_scrubbed_timestamp_seconds",
			query: &query{`time() - (raftmq_log_scrubbed_timestamp_seconds` + selector + ` > 0)`, "{{broker_group}} {{node}}"}},
		{title: "Time since the last backup", metric: "raftmq_last_backup_timestamp_seconds",
			query: &query{`time() - max by (` + groupLabels + `) (raftmq_last_backup_timestamp_seconds` + selector + ` > 0)`, "{{broker_group}}"}},
		{title: "Time since the last backup file", metric: "raftmq_last_file_backup_timestamp_seconds",
			query: &query{`time() - max by (` + groupLabels + `) (raftmq_last_file_backup_timestamp_seconds` + selector + ` > 0)`, "{{broker_group}}"}},
		{title: "Age of a standby's restorable point", metric: "raftmq_standby_restorable_timestamp_seconds",
			query: &query{`time() - max by (` + groupLabels + `) (raftmq_standby_restorable_timestamp_seconds` + selector + ` > 0)`, "{{broker_group}}"}},
		lines("Catalog revision", "raftmq_catalog_revision"),
		lines("Time without a sync with the catalog", "raftmq_catalog_sync_failing_seconds"),
		lines("Key index lag in entries", "raftmq_key_index_lag_entries"),
	}},
	{"Second tier", []panel{
		lines("Members with a problem", "raftmq_tier_problem"),
		lines("State of the tier", "raftmq_tier_state"),
		lines("Damaged or missing objects", "raftmq_tier_damaged_objects"),
		lines("Upload lag", "raftmq_tier_upload_lag_seconds"),
		lines("Log that is not archived", "raftmq_tier_upload_lag_bytes"),
		lines("Size of the archive", "raftmq_tier_archived_bytes"),
		lines("Archived intervals", "raftmq_tier_intervals"),
		lines("Requests to the object store", "raftmq_tier_requests_total"),
		lines("Failed requests to the object store", "raftmq_tier_request_errors_total"),
		lines("Traffic with the object store", "raftmq_tier_request_bytes_total"),
	}},
	{"gRPC", []panel{
		lines("gRPC clients", "raftmq_grpc_clients"),
		lines("gRPC requests", "raftmq_grpc_requests_total"),
		lines("Remoting connections at proxies", "raftmq_proxy_remoting_connections"),
	}},
	{"NameServers and versions", []panel{
		lines("Requests", "raftmq_namesrv_requests_total"),
		lines("Registrations that ended", "raftmq_namesrv_departures_total"),
		lines("Registered members", "raftmq_namesrv_brokers"),
		lines("Topics in the routes", "raftmq_namesrv_topics"),
		lines("Version", "raftmq_build_info"),
		{title: "Time until the certificate expires", metric: "raftmq_certificate_expiry_timestamp_seconds",
			query: &query{`raftmq_certificate_expiry_timestamp_seconds` + releaseSelector + ` - time()`, "{{instance}}"}},
		{title: "Time until other certificates expire", metric: "raftmq_trusted_certificate_expiry_timestamp_seconds",
			query: &query{`min by (role, name) (raftmq_trusted_certificate_expiry_timestamp_seconds` + releaseSelector + `) - time()`, "{{role}} {{name}}"}},
	}},
}
