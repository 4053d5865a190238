package config

import "strings"

// rocketmqKey is a setting of RocketMQ's broker.conf and what has its place here.
type rocketmqKey struct {
	theirs  string // as it is written there, with a usual value
	ours    string // the key here with its blocks; "" if there is none
	written string // the same value as it is written here, or why there is no key
}

// rocketmqKeys are for those who bring their habits and their files: unknown keys are explained by them.
func rocketmqKeys() []rocketmqKey {
	return []rocketmqKey{
		{"brokerClusterName = DefaultCluster", "cluster", `cluster = "DefaultCluster"`},
		{"brokerName = broker-a", `the label of broker "NAME"`, `broker "broker-a" { … }`},
		{"dLegerGroup = broker-a", `the label of broker "NAME"`, `broker "broker-a" { … }`},
		{"dLegerPeers = n0-10.0.0.10:40911;…", `one peer "ID" block per member`, "peer \"n0\" {\n  raft   = \"10.0.0.10:40911\"\n  client = \"10.0.0.10:10911\"\n}"},
		{"dLegerSelfId = n0", "node, or --node", `node = "n0"`},
		{"enableDLegerCommitLog = true", "", "every broker group is a Raft group"},
		{"brokerId = 0", "", "the leader is 0, the others follow in the order of their peer blocks"},
		{"brokerRole = ASYNC_MASTER", "", "the broker group elects its leader"},
		{"enableControllerMode = true", "", "the broker group elects its leader"},
		{"controllerAddr = n0:9877;…", "", "the broker group elects its leader"},
		{"preferredLeaderId = n0", "raft preferred_leader", `preferred_leader = "n0"`},
		{"namesrvAddr = ns1:9876;ns2:9876", "namesrv addrs", `addrs = ["ns1:9876", "ns2:9876"]`},
		{"listenPort = 10911", "the port of peer client", `client = "10.0.0.10:10911"`},
		{"brokerIP1 = 10.0.0.10", "the host of peer client", `client = "10.0.0.10:10911"`},
		{"brokerIP2 = 10.0.0.10", "the host of peer raft", `raft = "10.0.0.10:40911"`},
		{"haListenPort = 10912", "the port of peer raft", `raft = "10.0.0.10:40911"`},
		{"bindAddress = 127.0.0.1", "broker listen", `listen = "127.0.0.1"`},
		{"flushDiskType = ASYNC_FLUSH", "store flush", `flush = "async"`},
		{"storePathRootDir = /data/store", "data_dir", `data_dir = "/data"`},
		{"storePathCommitLog = /data/commitlog", "", "all of a member's files are under data_dir/NODE/GROUP"},
		{"mappedFileSizeCommitLog = 1073741824", "store commitlog_file_size", `commitlog_file_size = "1GiB"`},
		{"fileReservedTime = 48", "store retention", `retention = "48h"`},
		{"deleteWhen = 04", "store delete_at", `delete_at = ["04:00"]`},
		{"diskMaxUsedSpaceRatio = 75", "store disk_free_min", `disk_free_min = "50GiB"`},
		{"maxMessageSize = 4194304", "limits message_size", `message_size = "4MiB"`},
		{"messageDelayLevel = 1s 5s 10s", "delay levels", `levels = "1s 5s 10s"`},
		{"timerMaxDelaySec = 259200", "delay max", `max = "3d"`},
		{"transactionTimeOut = 6000", "transaction check_after", `check_after = "6s"`},
		{"transactionCheckInterval = 30000", "transaction check_interval", `check_interval = "30s"`},
		{"transactionCheckMax = 15", "transaction check_max", "check_max = 15"},
		{"autoCreateTopicEnable = true", "topic auto_create", "auto_create = true"},
		{"defaultTopicQueueNums = 8", "topic default_queues", "default_queues = 8"},
		{"autoCreateSubscriptionGroup = true", "group auto_create", "auto_create = true"},
		{"slaveReadEnable = true", "read from_followers", "from_followers = true"},
		{"accessMessageInMemoryMaxRatio = 40", "read hot_window", `hot_window = "1GiB"`},
		{"registerNameServerPeriod = 30000", "namesrv register_interval", `register_interval = "30s"`},
		{"brokerHeartbeatInterval = 1000", "namesrv heartbeat_interval", `heartbeat_interval = "1s"`},
	}
}

// rocketmqKeyOf finds a key of broker.conf, nil if name is none that we know. RocketMQ once called a key mapedFile….
func rocketmqKeyOf(name string) *rocketmqKey {
	name = strings.Replace(name, "maped", "mapped", 1)
	for _, k := range rocketmqKeys() {
		if strings.EqualFold(k.name(), name) {
			return &k
		}
	}
	return nil
}

func (k *rocketmqKey) name() string {
	name, _, _ := strings.Cut(k.theirs, " ")
	return name
}

func (k *rocketmqKey) hint() string {
	if k.ours == "" {
		return "gone: " + k.written
	}
	between := " "
	if strings.Contains(k.written, "\n") {
		between = "\n"
	}
	return "RocketMQ's " + k.theirs + " is " + k.ours + " here:" + between + k.written
}

// RocketMQKeys are the usual keys of broker.conf, as RocketMQ spells them.
func RocketMQKeys() []string {
	var all []string
	for _, k := range rocketmqKeys() {
		all = append(all, k.name())
	}
	return all
}

// GoneKey says why a key of broker.conf has no place here; "" if it has one, or is not known.
func GoneKey(name string) string {
	if k := rocketmqKeyOf(name); k != nil && k.ours == "" {
		return k.written
	}
	return ""
}
