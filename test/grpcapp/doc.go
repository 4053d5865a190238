// Package grpcapp has applications that use the gRPC protocol as the SDKs of RocketMQ 5 do, and a Ledger that says
// which promises to them were broken.
//
// # What it is not
//
// It is no SDK. The real ones cannot run in virtual time; package test/compat/v5 runs them against processes.
//
// # Flow
//
// A Client (client.go) holds the connection, the telemetry stream and the heartbeat. Producers (producer.go) and
// consumers (consumer.go) use one each, and record what they send, receive and are asked in the Ledger (ledger.go).
// A Team (team.go) has push consumers with slow listeners, and measures how they share their work.
//
// # Concurrency
//
// Everything may be used from any goroutine. All goroutines of a Client have ended when Close returns.
package grpcapp
