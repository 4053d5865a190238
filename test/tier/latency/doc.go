// Package latency measures what uploads to the second tier cost sends, with three members in one process on real
// sockets and real disks.
//
//	go test ./test/tier/latency -bench . -benchtime 150000x
package latency
