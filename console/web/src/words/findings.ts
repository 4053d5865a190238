// Chinese for the health findings, by rule: what is wrong, and what to do. The API returns English, from internal/health/rules.go.
const startNode = "请启动 {node}，或检查它的机器和网络。如果该节点无法恢复，请用 raftmq raft rejoin {node} 替换它。";
const freeDisk = "请释放磁盘空间，或调低 store.retention 并重新加载配置。";
const checkGroup = "请运行 raftmq group lag {consumer} 查看各队列的堆积。增加消费者，或排查消费缓慢、失败的原因。";

export const findingsInChinese: Record<string, [summary: string, action: string] | undefined> = {
  group_down: ["{group} 的所有节点都无响应。", "请启动它的节点，或检查机器和网络。"],
  no_leader: ["{group} 没有 Leader，无法接收消息。", "选举通常只需几秒。如果一直没有恢复，请启动缺失的节点，并检查节点之间的网络。"],
  node_down_no_quorum: ["{node} 已宕机，{group} 失去多数派，写入已停止。", "请启动 {node}，或检查它的机器和网络。如果多数节点无法恢复，请参阅 raftmq raft recover。"],
  unregistered: ["{node} 是 {group} 的 Leader，但没有在任何 NameServer 上注册，客户端找不到它。", "请检查 namesrv.addrs 中的 NameServer 是否在运行，以及 {node} 能否连接它们。"],
  split_group: ["{node} 是 {group} 另一份独立副本的 Leader，与 {leader} 所在的副本互不相通。", "请停止独立副本的节点，然后对每个节点运行 raftmq raft rejoin。"],
  disk_full: ["{node} 的磁盘已满，发送会被拒绝。消费不受影响。", freeDisk],
  member_failed: ["{group} 在 {node} 上的成员已停止，该节点的其他 Broker 组仍在运行。", "如果数据已损坏，请用 raftmq raft rejoin {node} --group {group} 重建该成员。否则请排除故障原因，节点会自动重启该成员。"],
  log_damaged: ["{node} 的日志已损坏，{group} 少了一个副本。", "请检查磁盘，然后用 raftmq raft rejoin {node} 重建该成员。"],
  storage_stalled: ["{node} 的磁盘无响应。", "请检查磁盘和内核日志。如果 {node} 是 Leader，{group} 会自动进行故障转移。"],
  node_down: ["{node} 已宕机。再有一个节点故障，{group} 将无法写入。", startNode],
  node_down_tolerated: ["{node} 已宕机。{group} 还能容忍 {spare} 个节点故障。", startNode],
  few_voters: ["{group} 已失去容错能力：{expected} 个成员中只有 {voters} 个有投票权。", "请用 raftmq raft rejoin 或 raftmq raft add-peer 恢复其他成员。"],
  lost_directory: ["{node} 的数据目录为空，已不再是 {group} 的成员。", "请用 raftmq raft rejoin {node} 重建它。"],
  member_stuck: ["{node} 能响应心跳，但不再接收 {group} 的日志。", "请先检查它的磁盘，再查看进程日志。"],
  catalog_behind: ["{group} 已有 {seconds} 无法与集群目录同步。它会拒绝管理变更，此后被撤销的用户在那里仍然有效。", "请检查集群文件中的第一个 Broker 组是否有 Leader，以及 {group} 能否连接它。如果该组做过还原或恢复，请运行 raftmq cluster adopt。"],
  catalog_joining: ["{group} 是新建的，取得集群目录之后才会为客户端提供服务。", "请检查集群文件中的第一个 Broker 组是否在运行且已升级，以及 {group} 的节点是否持有它的 Raft 密钥。"],
  catalog_not_adopted: ["{group} 没有跟随集群目录，停机期间会错过管理变更。", "请运行 raftmq cluster adopt。"],
  member_refused: ["{group} 的其他成员拒绝了 {node}：它使用了旧的数据副本，或被重复启动。", "请停止它，然后用 raftmq raft rejoin {node} 重建。"],
  not_serving: ["{node} 正在运行，但尚未为 {group} 的客户端提供服务。", "刚启动时属于正常现象。请求它管理端口的 /readyz?verbose 可以查看它在等待什么。"],
  nameserver_missing_leader: ["NameServer {address} 没有 {group} 的 Leader 信息，只使用该 NameServer 的客户端找不到它。", "请检查该 NameServer 是否在运行，以及 Broker 能否连接它。"],
  admin_unreachable: ["{node} 仍在参与 {group}，但它的管理端口 {address} 无响应，状态未知。", "请检查 {node} 的 admin.listen 和防火墙。"],
  group_unreachable: ["无法从这里连接 {group} 的任何管理端口，它的健康状态未知。", "请在它自己的节点上检查，或将那些节点的 admin.listen 设为非回环地址。"],
  older_release: ["{node} 运行的是旧版本，因此未检查 {group} 的消费者组、备份和磁盘趋势。", "请升级 {node}。"],
  admin_denied: ["管理端口 {address} 拒绝了您的凭据，该节点状态未知。", "请在所有节点上使用相同的管理令牌和用户。"],
  topic_resizing: ["{topic} 正在调整队列数，{group} 拒绝向它发送消息。", "如果没有命令在执行，请用 raftmq topic resize {topic} 继续，或加上 --cancel。"],
  group_retiring: ["{group} 正在退役，不再接收新消息。", "如果没有命令在执行，请用 raftmq cluster retire-group {group} 继续，或加上 --cancel。"],
  tier_fenced: ["{group} 的归档已属于它的另一份还原或恢复出的副本。本副本不再归档，磁盘会逐渐写满。", "请停止两份副本中的一份。如果要继续使用本副本，请运行 raftmq tier take-over --group {group}。"],
  tier_damaged: ["{group} 的归档中有对象损坏或丢失，需要其中消息的消费者无法继续。", "如果日志中仍有这些消息，Leader 会重新上传。否则请放回该对象并运行 raftmq tier verify --group {group}，或用 raftmq tier skip 放弃其中的消息。"],
  tier_not_configured: ["{group} 使用了对象存储，但 {node} 没有配置。它成为 Leader 后既不能归档，也不能读取已归档的消息。", "请让所有节点使用相同的 tier 配置块和版本。如果要关闭对象存储，请从所有节点删除该配置块，然后运行 raftmq tier off --discard --group {group}。"],
  tier_misplaced: ["{node} 使用的存储桶和前缀下没有 {group} 的归档。", "请更正 {node} 的 tier 配置块，或把归档复制到那里。"],
  tier_failing: ["{node} 使用 {group} 的对象存储时出现问题，已持续 {seconds}。", "请运行 raftmq tier status 查看原因，并在 {node} 上运行 raftmq doctor 检查对象存储。"],
  tier_behind: ["{group} 的上传落后了 {seconds}。日志在归档之前不能删除。", "请运行 raftmq tier status。如果没有错误，请调高 tier.upload_rate，或检查到对象存储的网络。"],
  disk_low: ["{node} 的磁盘即将写满，剩余 {free_bytes}。低于 store.disk_reserve 时发送会被拒绝。", freeDisk],
  disk_filling: ["按当前速度，{node} 的磁盘将在 {seconds_left}后写满。{cost}", freeDisk],
  disk_at_limit: ["{node} 的磁盘已达上限，未消费的消息随时可能被删除。", "请让消费者追上进度，或扩容磁盘。如需改为拒绝发送，请将 store.when_full 设为 refuse 并重新加载配置。"],
  log_held_by_consumer: ["磁盘空间即将耗尽，而 {consumer} 尚未消费主题 {topic} 的消息，{group} 的日志因此无法释放。", "请启动或增加消费者。如需放弃这些消息，请用 raftmq group reset {consumer} 跳过，或删除该消费者组。"],
  log_held_by_topic: ["磁盘空间即将耗尽，而 {group} 的日志被主题 {topic} 占用，没有消费者组消费它。", "请消费该主题。如需放弃这些消息，请缩短其保留时间或删除该主题。"],
  log_held: ["磁盘空间即将耗尽，而 {group} 最早的日志因{holder}而保留。", "如果情况持续，请排除原因或扩容磁盘。"],
  backup_old: ["{group} 最近一次备份是在 {hours} 小时前。", "请检查运行 raftmq backup create 的定时任务。"],
  no_consumer: ["{consumer} 堆积了 {lag} 条消息，且没有消费者。最早的消息已等待 {seconds}。", "请启动它的消费者；如果不再使用，请删除该消费者组。"],
  lag_growing: ["{consumer} 的堆积正在增长：{seconds}内增加了 {growth} 条，达到 {lag} 条。", checkGroup],
  consumer_behind: ["{consumer} 的消费延迟为 {seconds}，堆积 {lag} 条消息。", checkGroup],
  retry_backlog: ["{consumer} 有 {count} 条消息等待重试。最早的消息已等待 {seconds}。", "请启动它的消费者，或排查它们为何不消费重试消息。raftmq group lag {consumer} 会显示重试队列。"],
  consumer_paused: ["{consumer} 已暂停，堆积了 {lag} 条消息。最早的消息已等待 {seconds}。", "请在控制台或用 raftmq group resume {consumer} 恢复消费。"],
  dead_letters: ["{consumer} 在最近 {seconds}内产生了 {count} 条死信。", "请修复消费者，然后在控制台或用 raftmq dlq resend {consumer} 重发死信。"],
  inconsistent_subscriptions: ["{consumer} 的客户端订阅关系不一致，部分消息不会被消费。", "请让所有客户端使用相同的订阅关系。raftmq group describe {consumer} 会列出它们。"],
};

/** phrasesInChinese has the texts for the values of the parameters cost and holder. */
export const phrasesInChinese: Record<string, string> = {
  unread: "届时未消费的消息可能被删除。", sends: "届时发送可能被拒绝。", oldest: "届时最早的消息会被提前删除，或发送会被拒绝。",
  pending: "延迟消息、定时消息、半消息或未确认的 POP 消息", compaction: "压实主题的最新值", archive: "尚未上传到对象存储", member: "某个成员尚未复制",
};
