// Command emptygrpc is a gRPC server for `raftmq bench receive` that does no work: it validates nothing, has no broker,
// and keeps only the ids of messages. Its speed is the limit that grpc-go and the load generator set for raftmq.
// scripts/speed.sh runs it.
//
//	emptygrpc ADDRESS
package main
