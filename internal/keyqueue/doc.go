// Package keyqueue chooses the queue of a message group or a lite topic, so that the gRPC proxy and raftmq topic produce choose the same one.
package keyqueue
