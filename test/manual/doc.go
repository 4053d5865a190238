// Command manual runs the commands that the manual shows with their output, and checks or records that output.
//
//	go run ./test/manual                       checks all pages
//	go run ./test/manual -record docs/apply.md writes the present output into a page and its translation
//
// scripts/released-manual.sh runs the pages of the last release with this command, and the golden files in testdata.
// Those are transcripts of released output that no page shows.
//
// Package transcript describes the blocks and the comparison. Where the prose says that the consumer prints
// `received …`, the run waits for that line. A consumer and "raftmq server" keep running, as in a second terminal.
//
// Each page, or each part of a long one, gets an empty directory and a dev cluster of real processes. The commands run
// as they are written, so the default ports must be free. TEST_BINARY names the program; otherwise it is built.
// The pages with Java need Java 25 and Maven 3.10.
//
// Pages run one after the other, on one goroutine. A session owns its directory and its processes, and removes both.
package main
