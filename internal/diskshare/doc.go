// Package diskshare divides the time of one disk among the members of a node (design D55). Commits and consumers
// without a lag never wait for it. Readers of a backlog are slowed down while they delay commits, and housekeeping
// while anybody else needs the disk.
//
// # What it is not
//
// It neither reads nor sleeps, and has no settings: callers report what they did, and ask how long to wait. It does not
// see other processes. Disk space is the business of raftlog/diskspace.
//
// # Flow
//
// A Disk collects the fsyncs and the reads of an interval. If the reads have made the fsyncs slow, it sets a limit
// below their rate. Otherwise it raises the limit, and removes it once nobody reaches it. Reads are paid for
// afterwards, so a read from the page cache costs nothing. Now and then a reader times a small request, which
// tells a local SSD from a network disk (latency.go).
//
// # Invariants
//
//  1. There is no limit on a disk that has no commits, or that has a low latency or a high bandwidth.
//  2. The limit lets readers keep the disk busy for a third of the time, and read twice as fast as the logs grow, so
//     that a consumer can catch up.
//
// # Concurrency
//
// A Disk is safe for concurrent use, and its mutex is a leaf.
package diskshare
