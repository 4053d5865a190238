package stats

import (
	"strings"

	"github.com/prometheus/client_golang/prometheus"
)

// rocketMQMetric describes one of RocketMQ's metrics under each of its names. RocketMQ 5.5 appends the unit to a name
// and its manual does not; dashboards exist for both.
type rocketMQMetric []*prometheus.Desc

const (
	byType     = "topic message_type is_system"
	byConsumer = "topic consumer_group is_retry is_system"
	byClient   = "protocol_type=remoting language version"
	onDisk     = "storage_type=local storage_medium=disk"
)

var (
	rmqMessagesIn  = declareRocketMQ("messages_in_total", "", byType, "Messages stored for producers.")
	rmqBytesIn     = declareRocketMQ("throughput_in_total", "", byType, "Bytes of the messages stored for producers.")
	rmqMessageSize = declareRocketMQ("message_size", "", byType, "Sizes of the messages stored for producers, in bytes.")
	rmqMessagesOut = declareRocketMQ("messages_out_total", "", byConsumer, "Messages delivered to consumers.")
	rmqBytesOut    = declareRocketMQ("throughput_out_total", "", byConsumer, "Bytes of the messages delivered to consumers.")
	rmqDeadLetters = declareRocketMQ("send_to_dlq_messages_total", "", "topic consumer_group is_system", "Messages moved to the dead-letter queue.")

	rmqLag             = declareRocketMQ("consumer_lag_messages", "", byConsumer, "Messages that are not consumed yet.")
	rmqInFlight        = declareRocketMQ("consumer_inflight_messages", "", byConsumer, "Messages that are delivered and not acknowledged.")
	rmqReady           = declareRocketMQ("consumer_ready_messages", "", byConsumer, "Messages that wait for their delivery.")
	rmqLagLatency      = declareRocketMQ("consumer_lag_latency", "milliseconds", byConsumer, "Age of the oldest message that is not consumed.")
	rmqQueueingLatency = declareRocketMQ("consumer_queueing_latency", "milliseconds", byConsumer, "Age of the oldest message that was never delivered.")

	rmqHalf          = declareRocketMQ("half_messages", "", "topic", "Half messages of open transactions.")
	rmqCommits       = declareRocketMQ("commit_messages_total", "", "topic", "Committed transactions.")
	rmqRollbacks     = declareRocketMQ("rollback_messages_total", "", "topic", "Transactions that were rolled back.")
	rmqFinishLatency = declareRocketMQ("finish_message_latency", "milliseconds", "topic", "Time until a commit. As in RocketMQ, the values are seconds.")

	rmqTiming        = declareRocketMQ("timing_messages", "", onDisk+" topic", "Scheduled messages that have not been released yet.")
	rmqTimerEnqueued = declareRocketMQ("timer_enqueue_total", "", onDisk+" topic", "Scheduled messages stored for producers.")
	rmqTimerDequeued = declareRocketMQ("timer_dequeue_total", "", onDisk+" topic", "Scheduled messages released to their topic.")
	rmqDelay         = declareRocketMQ("delay_message_latency", "seconds", onDisk+" topic", "Delays that scheduled messages ask for.")

	rmqStorageSize    = declareRocketMQ("storage_size", "bytes", onDisk, "Used space of the file system that holds the member's data.")
	rmqFlushBehind    = declareRocketMQ("storage_flush_behind_bytes", "", onDisk, "Bytes of log that are written and not fsynced.")
	rmqDispatchBehind = declareRocketMQ("storage_dispatch_behind_bytes", "", onDisk, "Always 0: a message is indexed before it is acknowledged.")
	rmqReserveTime    = declareRocketMQ("storage_message_reserve_time", "milliseconds", onDisk, "Age of the oldest retained log.")

	rmqTopics     = declareRocketMQ("topic_number", "", "", "Topics of the broker group.")
	rmqGroups     = declareRocketMQ("consumer_group_number", "", "", "Consumer groups of the broker group.")
	rmqPermission = declareRocketMQ("broker_permission", "", "", "brokerPermission: 2 write, 4 read, 6 both.")
	rmqProducers  = declareRocketMQ("producer_connections", "", byClient, "Connected producers.")
	rmqConsumers  = declareRocketMQ("consumer_connections", "", byClient+" consumer_group consume_mode is_system", "Connected consumers.")

	rmqRPCLatency = declareRocketMQ("rpc_latency", "milliseconds", "protocol_type=remoting request_code response_code is_long_polling result",
		"Time from a client's request to its response.")
	rmqTopicCreation = declareRocketMQ("topic_create_execution_time", "milliseconds", "invocation_status is_system=false", "Time to create or update a topic.")
	rmqGroupCreation = declareRocketMQ("consumer_group_create_execution_time", "milliseconds", "invocation_status", "Time to create or update a consumer group.")
)

var rocketMQMetrics []rocketMQMetric

// declareRocketMQ takes the labels as words. One in the form name=value is constant.
func declareRocketMQ(name, unit, labels, help string) rocketMQMetric {
	var variable []string
	constant := prometheus.Labels{}
	for _, label := range strings.Fields(labels) {
		if key, value, ok := strings.Cut(label, "="); ok {
			constant[key] = value
		} else {
			variable = append(variable, label)
		}
	}
	m := rocketMQMetric{prometheus.NewDesc("rocketmq_"+name, help, variable, constant)}
	if unit != "" {
		m = append(m, prometheus.NewDesc("rocketmq_"+name+"_"+unit, help, variable, constant))
	}
	rocketMQMetrics = append(rocketMQMetrics, m)
	return m
}

var consumeModes = map[string]string{"CONSUME_ACTIVELY": "pull", "CONSUME_PASSIVELY": "push", "CONSUME_POP": "pop"}

// responseNames has the values of the label response_code. Source: ResponseCode.
var responseNames = map[int32]string{
	0: "success", 1: "system_error", 2: "system_busy", 3: "request_code_not_supported", 10: "flush_disk_timeout", 11: "slave_not_available",
	12: "flush_slave_timeout", 13: "message_illegal", 14: "service_not_available", 15: "version_not_supported", 16: "no_permission",
	17: "topic_not_exist", 18: "topic_exist_already", 19: "pull_not_found", 20: "pull_retry_immediately", 21: "pull_offset_moved",
	22: "query_not_found", 23: "subscription_parse_failed", 24: "subscription_not_exist", 25: "subscription_not_latest",
	26: "subscription_group_not_exist", 27: "filter_data_not_exist", 28: "filter_data_not_latest", 29: "invalid_parameter",
	206: "consumer_not_online", 207: "consume_msg_timeout", 208: "no_message", 209: "polling_full", 210: "polling_timeout",
	215: "flow_control", 604: "illegal_operation", 1500: "go_away", 2017: "lmq_quota_exceeded", 2018: "lite_subscription_quota_exceeded",
}
