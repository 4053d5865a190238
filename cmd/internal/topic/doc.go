// Package topic implements raftmq topic, which manages topics and sends and prints messages.
//
// # What it is not
//
// It does not use the admin ports: it talks to NameServers and brokers as any RocketMQ client does. Consumer groups are
// in package group.
//
// # Flow
//
// topic.go lists, describes and deletes topics, and create.go creates or updates one. resize.go expands and resizes.
// produce.go sends arguments or input lines. consume.go reads every
// queue, or joins a consumer group, and passes the messages to the printer of print.go. light.go has what differs for
// light queues and lite topics.
//
// # Invariants
//
//  1. With --group, a message counts as consumed only if it was printed.
//
// # Concurrency
//
// consume reads the queues concurrently. The printer serializes their output.
package topic
