package raftlog

import (
	"fmt"
	"io"
	"net"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/raftmq/raftmq/internal/vfs"
)

// BenchmarkGroupsFloor measures the copies and fsyncs for 126 messages of 1 KiB in flight, spread over one or nine groups of three members on this machine. It has no
// Raft, broker or client, and its batches are always full. A leader only sends each batch to two followers over TCP, all three write and fsync it, and the
// followers acknowledge it. Unlike Raft, it waits for both followers and has one batch in flight, so it is no strict bound. TMPDIR has to be on the disk that is meant.
func BenchmarkGroupsFloor(b *testing.B) {
	const inFlight = 126
	for _, groups := range []int{1, 9} {
		b.Run(fmt.Sprintf("groups=%d", groups), func(b *testing.B) {
			messages := inFlight / groups
			commits := make([]func() error, groups)
			for i := range commits {
				commits[i] = floorGroup(b, messages<<10)
			}
			var sent atomic.Int64
			var leaders sync.WaitGroup
			b.ResetTimer()
			for _, commit := range commits {
				leaders.Go(func() {
					for sent.Add(int64(messages)) <= int64(b.N) {
						if err := commit(); err != nil {
							b.Error(err)
							return
						}
					}
				})
			}
			leaders.Wait()
			b.StopTimer()
			b.ReportMetric(float64(b.N)/b.Elapsed().Seconds(), "msg/s")
		})
	}
}

// floorGroup starts two followers and returns a function that stores a batch of size bytes on them and on the leader.
func floorGroup(b *testing.B, size int) (commit func() error) {
	followers := []net.Conn{floorFollower(b, size), floorFollower(b, size)}
	store, batch := floorLog(b), make([]byte, size)
	return func() error {
		for _, follower := range followers {
			if _, err := follower.Write(batch); err != nil {
				return err
			}
		}
		if err := store(batch); err != nil {
			return err
		}
		for _, follower := range followers {
			if _, err := follower.Read(batch[:1]); err != nil {
				return err
			}
		}
		return nil
	}
}

// floorFollower returns a connection to a follower that stores batches of size bytes and acknowledges each with one byte. An error closes the connection.
func floorFollower(b *testing.B, size int) net.Conn {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		b.Fatal(err)
	}
	defer ln.Close()
	leader, err := net.Dial("tcp", ln.Addr().String())
	if err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() { leader.Close() })
	conn, err := ln.Accept()
	if err != nil {
		b.Fatal(err)
	}
	store := floorLog(b)
	go func() {
		defer conn.Close()
		for batch := make([]byte, size); ; {
			if _, err := io.ReadFull(conn, batch); err != nil || store(batch) != nil {
				return
			}
			if _, err := conn.Write(batch[:1]); err != nil {
				return
			}
		}
	}()
	return leader
}

// floorLog returns a function that writes and fsyncs a batch. It writes into space that was written before, so that no fsync has metadata to store.
func floorLog(b *testing.B) (store func(batch []byte) error) {
	const fileBytes, pageBytes = 2 << 20, 4 << 10
	file, err := vfs.OS().Create(filepath.Join(b.TempDir(), "log"))
	if err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() { file.Close() })
	for at := int64(0); at < fileBytes; at += pageBytes { // larger writes would make the page cache write back larger units later
		if _, err := file.WriteAt(make([]byte, pageBytes), at); err != nil {
			b.Fatal(err)
		}
	}
	if err := file.Sync(); err != nil {
		b.Fatal(err)
	}
	at := 0
	return func(batch []byte) error {
		if at+len(batch) > fileBytes {
			at = 0
		}
		if _, err := file.WriteAt(batch, int64(at)); err != nil {
			return err
		}
		at += len(batch)
		return file.Sync()
	}
}
