# Made by raftmq generate alerts.
groups:
  - name: raftmq
    rules:
      - alert: RaftmqNoLeader
        expr: max by (namespace, helm_release, cluster, broker_group) (last_over_time(raftmq_raft_state{state="leader"}[1d])) unless sum by (namespace, helm_release, cluster, broker_group) (raftmq_raft_state{state="leader"}) > 0 unless sum by (namespace, cluster, broker_group) (raftmq_raft_state{state="leader"}) > 0
        for: 30s
        labels:
          severity: critical
        annotations:
          description: Sends fail. raftmq cluster status shows which nodes are missing. An election normally takes seconds. If this lasts, start the missing nodes and check that they can reach each other.
          summary: Broker group {{ $labels.broker_group }} has no leader
      - alert: RaftmqDiskFull
        expr: raftmq_disk_full > 0
        for: 0s
        labels:
          severity: critical
        annotations:
          description: Consumers can still read. Free disk space, or let the consumers catch up. If you lower store.retention instead, older messages are lost, even unread ones.
          summary: '{{ $labels.node }} refuses sends because its disk is full'
      - alert: RaftmqLogDamaged
        expr: raftmq_log_damaged > 0
        for: 0s
        labels:
          severity: critical
        annotations:
          description: The broker group continues with one replica fewer. Check the disk, then rebuild the member with raftmq raft rejoin {{ $labels.node }}.
          summary: The log of {{ $labels.node }} has a corrupt record
      - alert: RaftmqMemberFailed
        expr: raftmq_member_failed > 0
        for: 0s
        labels:
          severity: critical
        annotations:
          description: raftmq cluster status shows why. If its data is damaged, rebuild it with raftmq raft rejoin {{ $labels.node }} --group {{ $labels.broker_group }}. Otherwise remove the cause; the node restarts the member by itself.
          summary: The member of {{ $labels.broker_group }} on {{ $labels.node }} has stopped
      - alert: RaftmqStorageStalled
        expr: raftmq_storage_stalled_seconds > 1
        for: 15s
        labels:
          severity: critical
        annotations:
          description: Check the disk and the kernel log. If {{ $labels.node }} was the leader, {{ $labels.broker_group }} fails over automatically.
          summary: The disk of {{ $labels.node }} is not responding
      - alert: RaftmqNoBrokers
        expr: raftmq_namesrv_brokers == 0
        for: 2m
        labels:
          severity: critical
        annotations:
          description: Clients get no routes from this NameServer. Check that the NameServers in namesrv.addrs are running and that each broker can reach them.
          summary: NameServer {{ $labels.instance }} has no registered brokers
      - alert: RaftmqTierFenced
        expr: raftmq_tier_state{state="fenced"} > 0
        for: 0s
        labels:
          severity: critical
        annotations:
          description: This copy refuses sends. Use the other copy. To fail back, stop the producers, let its backup catch up, and run raftmq cluster promote here. With raftmq tier take-over --group {{ $labels.broker_group }}, all that the other copy has accepted is lost.
          summary: Another copy of broker group {{ $labels.broker_group }} owns its archive
      - alert: RaftmqTierDamaged
        expr: raftmq_tier_damaged_objects > 0
        for: 0s
        labels:
          severity: critical
        annotations:
          description: Consumers that need its messages cannot go on. The leader uploads it again if its log has them. Otherwise put the object back and run raftmq tier verify --group {{ $labels.broker_group }}. With raftmq tier skip, the object's messages are lost.
          summary: The archive of broker group {{ $labels.broker_group }} has a damaged or missing object
      - alert: RaftmqNodeDown
        expr: up{job="raftmq"} == 0
        for: 1m
        labels:
          severity: warning
        annotations:
          description: One more failure may stop its broker groups. Start NODE, or check its machine and network. If it is lost for good, replace it with raftmq node add and raftmq node remove NODE.
          summary: Node {{ $labels.instance }} is down
      - alert: RaftmqNotServing
        expr: raftmq_serving == 0
        for: 2m
        labels:
          severity: warning
        annotations:
          description: This is normal just after a start. Request /readyz?verbose on its admin port to see what it is waiting for.
          summary: '{{ $labels.node }} is running but not serving clients'
      - alert: RaftmqDamageRepaired
        expr: increase(raftmq_damage_repairs_total[60m]) > 0
        for: 0s
        labels:
          severity: warning
        annotations:
          description: Nothing was lost. Check the disk of {{ $labels.node }}, and replace it if this happens again. raftmq events names the files.
          summary: '{{ $labels.node }} has repaired corrupt data'
      - alert: RaftmqClientsRefused
        expr: increase(raftmq_refused_clients_total[5m]) > 0
        for: 0s
        labels:
          severity: warning
        annotations:
          description: Look for an application that opens clients and does not close them. Otherwise raise the limit and restart the process.
          summary: '{{ $labels.instance }} refuses new clients, because it has reached {{ $labels.limit }}'
      - alert: RaftmqMemberCutOff
        expr: raftmq_raft_silent_members > 0
        for: 1m
        labels:
          severity: warning
        annotations:
          description: One more failure may stop the broker group. raftmq cluster status names the member. Check its process log, that it has the same Raft secret and certificates as the others, and that they reach each other's Raft ports.
          summary: A member of {{ $labels.broker_group }} has no Raft contact with its leader
      - alert: RaftmqCredentialsDiffer
        expr: raftmq_raft_mismatched_members > 0
        for: 1m
        labels:
          severity: warning
        annotations:
          description: The next failure may stop the broker group. Give all nodes the current secret and certificate files, and reload them, before you restart any.
          summary: The Raft secret or the certificates of {{ $labels.node }} do not match those of another member of {{ $labels.broker_group }}
      - alert: RaftmqMemberStuck
        expr: raftmq_raft_stuck_members > 0
        for: 1m
        labels:
          severity: warning
        annotations:
          description: raftmq cluster status names the member. Check its disk, then its process log.
          summary: A member of {{ $labels.broker_group }} answers heartbeats but does not accept log entries
      - alert: RaftmqMemberUnfit
        expr: raftmq_raft_unfit_members > 0
        for: 1m
        labels:
          severity: warning
        annotations:
          description: It leaves the leadership to the others. raftmq doctor names the member and the cause.
          summary: A member of {{ $labels.broker_group }} has a slow disk or a wrong clock
      - alert: RaftmqMemberRefused
        expr: raftmq_raft_refused_members > 0
        for: 1m
        labels:
          severity: warning
        annotations:
          description: The refused member runs on an old copy of its data directory, or runs twice. Stop it and rebuild it with raftmq raft rejoin NODE.
          summary: '{{ $labels.node }} refuses another member of {{ $labels.broker_group }}'
      - alert: RaftmqAddressTakenOver
        expr: raftmq_floating_stand_in > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          description: The address returns when {{ $labels.owner }} is ready. If it runs, check its log, its network interface and floating.port.
          summary: '{{ $labels.node }} holds the floating address of {{ $labels.owner }}'
      - alert: RaftmqAddressUnsettled
        expr: raftmq_floating_holders != 1
        for: 5m
        labels:
          severity: warning
        annotations:
          description: Check that its owner and a majority of the nodes run, and that they reach each other at floating.port.
          summary: '{{ $labels.node }} knows no holder, or several, of the floating address {{ $labels.address }}'
      - alert: RaftmqCatalogBehind
        expr: raftmq_catalog_sync_failing_seconds > 15
        for: 1m
        labels:
          severity: warning
        annotations:
          description: It refuses admin changes and misses those made elsewhere, such as revoked users. Check that the first broker group of the cluster file has a leader that {{ $labels.broker_group }} can reach. Run raftmq cluster adopt only if the log of {{ $labels.broker_group }} asks for it.
          summary: Broker group {{ $labels.broker_group }} cannot sync with the cluster catalog
      - alert: RaftmqTierMisconfigured
        expr: raftmq_tier_state{state=~"not_configured|misplaced"} > 0 or (raftmq_serving > 0 and on (namespace, helm_release, cluster, broker_group) raftmq_tier_problem unless raftmq_tier_problem)
        for: 5m
        labels:
          severity: warning
        annotations:
          description: raftmq tier status shows each member's state. Give all nodes the same tier block and release. If you remove the block from all nodes and run raftmq tier off --discard --group {{ $labels.broker_group }}, messages that only the archive has are lost.
          summary: '{{ $labels.node }} lacks the tier of broker group {{ $labels.broker_group }}, or uses another bucket or prefix'
      - alert: RaftmqTierFailing
        expr: raftmq_tier_problem > 0 and ignoring (state) raftmq_tier_state{state=~"failing|starting"} > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          description: Run raftmq tier status for the cause, and raftmq doctor on {{ $labels.node }} to test the store.
          summary: '{{ $labels.node }} has a problem with the object store of broker group {{ $labels.broker_group }}'
      - alert: RaftmqTierBehind
        expr: max by (namespace, helm_release, cluster, broker_group) (raftmq_tier_upload_lag_seconds) > 1800
        for: 5m
        labels:
          severity: warning
        annotations:
          description: The log cannot be removed before it is archived. Run raftmq tier status. If it shows no error, raise tier.upload_rate or check the network to the store.
          summary: The upload of broker group {{ $labels.broker_group }} is more than 30 minutes behind
      - alert: RaftmqTierLarge
        expr: max by (namespace, helm_release, cluster, broker_group) (raftmq_tier_intervals) > 80000
        for: 5m
        labels:
          severity: warning
        annotations:
          description: Raise tier.interval and store.boundary_size, or add a broker group. If you shorten the longest retention instead, older messages are lost.
          summary: The archive of broker group {{ $labels.broker_group }} is near or above the 100,000 intervals that it is designed for
      - alert: RaftmqMemberBehind
        expr: raftmq_raft_lag_entries > 10000
        for: 5m
        labels:
          severity: warning
        annotations:
          description: Check the member's disk and network. It cannot become leader while it lags.
          summary: '{{ $labels.node }} lags behind the leader and is not catching up'
      - alert: RaftmqElections
        expr: max by (namespace, helm_release, cluster, broker_group) (changes(raftmq_raft_term[1h])) > 2
        for: 0s
        labels:
          severity: warning
        annotations:
          description: This is expected after restarts. Otherwise a machine, disk or network is overloaded; see raft.lease_timeout.
          summary: Broker group {{ $labels.broker_group }} has frequent elections
      - alert: RaftmqSlowFsync
        expr: histogram_quantile(0.99, sum by (namespace, helm_release, cluster, broker_group, node, le) (rate(raftmq_fsync_seconds_bucket{files="commitlog"}[5m]))) > 0.05
        for: 10m
        labels:
          severity: warning
        annotations:
          description: Every acknowledgement waits for an fsync on a majority. Check what else is using the disk.
          summary: The p99 fsync latency of {{ $labels.node }} is above 50 ms
      - alert: RaftmqDiskLow
        expr: (raftmq_disk_free_bytes - raftmq_disk_set_aside_bytes or raftmq_disk_free_bytes) < 2 * raftmq_disk_reserve_bytes
        for: 5m
        labels:
          severity: warning
        annotations:
          description: Sends are refused when only store.disk_reserve and the room for freeing space are left. Free disk space, or let the consumers catch up. If you lower store.retention instead, older messages are lost, even unread ones.
          summary: The disk of {{ $labels.node }} is nearly full
      - alert: RaftmqDiskFilling
        expr: (raftmq_disk_room_bytes == 0 or (raftmq_disk_room_bytes / (deriv(raftmq_disk_held_bytes[5m]) > 0) < 1800 and raftmq_disk_held_bytes offset 150s) or (raftmq_disk_room_bytes / (deriv(raftmq_disk_held_bytes[1h]) > 0) < 21600 and raftmq_disk_held_bytes offset 1800s) or (clamp_min(((raftmq_disk_free_min_bytes or raftmq_disk_reserve_bytes) - raftmq_disk_free_bytes) / deriv(raftmq_disk_free_bytes[1h]), 0) and predict_linear(raftmq_disk_free_bytes[1h], 21600) < raftmq_disk_reserve_bytes and raftmq_disk_free_bytes offset 30m unless (raftmq_disk_free_bytes - raftmq_disk_set_aside_bytes or raftmq_disk_free_bytes) < 2 * raftmq_disk_reserve_bytes)) unless raftmq_disk_full > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          description: The oldest messages are then deleted early, or sends are refused (store.when_full). Free disk space, or let the consumers catch up. If you lower store.retention instead, older messages are lost, even unread ones.
          summary: At the current rate, the disk of {{ $labels.node }} will be full in {{ $value | humanizeDuration }}
      - alert: RaftmqLogHeld
        expr: raftmq_log_holder{kind!="retention"} and on (namespace, helm_release, cluster, broker_group) ALERTS{alertname=~"RaftmqDisk(Full|Low|Filling)", alertstate="firing"}
        for: 0s
        labels:
          severity: warning
        annotations:
          description: Disk space is running out. raftmq doctor names the cause and its remedy.
          summary: 'The oldest log of {{ $labels.broker_group }} is held by: {{ $labels.kind }} {{ $labels.consumer_group }} {{ $labels.topic }}'
      - alert: RaftmqCertificateExpiry
        expr: (raftmq_certificate_expiry_timestamp_seconds or raftmq_trusted_certificate_expiry_timestamp_seconds) - time() < 30 * 86400
        for: 5m
        labels:
          severity: warning
        annotations:
          description: It is the process's own, unless the labels role and name say otherwise. Issue a new one with raftmq config certificate, and overwrite its files. For a CA, see Replace credentials in the manual.
          summary: A TLS certificate that {{ $labels.instance }} uses has less than 30 days left
      - alert: RaftmqBackupOld
        expr: time() - max by (namespace, helm_release, cluster, broker_group) (raftmq_last_backup_timestamp_seconds != 0) > 26 * 3600
        for: 5m
        labels:
          severity: warning
        annotations:
          description: Check the job that runs raftmq backup create. With a second tier, the leader's log has the cause. The rule expects a daily backup, and is silent for a broker group that never had one.
          summary: The last complete backup of broker group {{ $labels.broker_group }} is more than 26 hours old
      - alert: RaftmqFileBackupOld
        expr: time() - max by (namespace, helm_release, cluster, broker_group) (raftmq_last_file_backup_timestamp_seconds != 0) > 26 * 3600 < 194 * 3600 and time() - max by (namespace, helm_release, cluster, broker_group) (raftmq_last_backup_timestamp_seconds) <= 26 * 3600
        for: 5m
        labels:
          severity: warning
        annotations:
          description: Check the job that runs raftmq backup create. If you want no more files, this warning ends after a week.
          summary: Broker group {{ $labels.broker_group }} has a continuous backup, but no recent backup file
      - alert: RaftmqNoConsumer
        expr: raftmq_consumer_lag_seconds{consumer_group!~"raftmq-bench(-versus-[ab])?(-[0-9]+)*"} > 60 and ignoring (topic) raftmq_consumer_clients == 0
        for: 5m
        labels:
          severity: warning
        annotations:
          description: Start its consumers. If it is no longer used, delete the consumer group; its offsets, retries and dead letters are then lost.
          summary: Consumer group {{ $labels.consumer_group }} has a backlog on topic {{ $labels.topic }} and no consumer
      - alert: RaftmqLagGrowing
        expr: min_over_time(rocketmq_consumer_lag_messages{topic!~"%RETRY%.*", consumer_group!~"raftmq-bench(-versus-[ab])?(-[0-9]+)*"}[2m]) - max_over_time(rocketmq_consumer_lag_messages{topic!~"%RETRY%.*", consumer_group!~"raftmq-bench(-versus-[ab])?(-[0-9]+)*"}[2m] offset 4m) >= 100 and max_over_time(rocketmq_consumer_lag_messages{topic!~"%RETRY%.*", consumer_group!~"raftmq-bench(-versus-[ab])?(-[0-9]+)*"}[2m]) > max_over_time(rocketmq_consumer_lag_messages{topic!~"%RETRY%.*", consumer_group!~"raftmq-bench(-versus-[ab])?(-[0-9]+)*"}[2m] offset 2m) unless ignoring (topic) raftmq_consumer_clients == 0
        for: 5m
        labels:
          severity: warning
        annotations:
          description: The consumer group may be paused. Run raftmq group lag {{ $labels.consumer_group }} to see the lag per queue. Add consumers, or find out why they are slow or fail.
          summary: The lag of consumer group {{ $labels.consumer_group }} on topic {{ $labels.topic }} keeps growing
      - alert: RaftmqConsumerBehind
        expr: raftmq_consumer_lag_seconds{consumer_group!~"raftmq-bench(-versus-[ab])?(-[0-9]+)*"} > 900
        for: 5m
        labels:
          severity: warning
        annotations:
          description: The consumer group may be paused. Run raftmq group lag {{ $labels.consumer_group }} to see the lag per queue. Add consumers, or find out why they are slow or fail.
          summary: Consumer group {{ $labels.consumer_group }} lags more than 15 minutes on topic {{ $labels.topic }}
      - alert: RaftmqMessagesSkipped
        expr: raftmq_consumer_skipped_messages > 0
        for: 0s
        labels:
          severity: warning
        annotations:
          description: Once all clients subscribe to them, replay them with raftmq group reset {{ $labels.consumer_group }} --topic {{ $labels.topic }} --to skipped.
          summary: In consumer group {{ $labels.consumer_group }}, {{ $labels.skipped_by }} skipped {{ $value }} messages that {{ $labels.wanted_by }} subscribed to
      - alert: RaftmqDeadLetters
        expr: increase(rocketmq_send_to_dlq_messages_total[10m]) > 0 or (rocketmq_send_to_dlq_messages_total unless rocketmq_send_to_dlq_messages_total offset 10m) > 0
        for: 0s
        labels:
          severity: warning
        annotations:
          description: raftmq dlq list {{ $labels.consumer_group }} shows them. Fix the consumer, then resend the dead letters in the console or with raftmq dlq resend {{ $labels.consumer_group }}.
          summary: Consumer group {{ $labels.consumer_group }} has new dead letters
