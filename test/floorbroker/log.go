package main

import (
	"encoding/binary"
	"net"

	"github.com/raftmq/raftmq/internal/vfs"
)

const ringBytes = 8 << 20

// ringLog is a file that was written before, so that no fsync has metadata to store.
type ringLog struct {
	file vfs.File
	end  uint64 // of the stream that it stores
}

func newRingLog(name string) *ringLog {
	file, err := vfs.OS().Create(name)
	check(err)
	l := &ringLog{file: file}
	for zeros := make([]byte, 64<<10); l.end < ringBytes; { // larger writes would make the page cache handle larger units later
		l.write(zeros)
	}
	check(file.Sync())
	l.end = 0
	return l
}

func (l *ringLog) write(b []byte) {
	for len(b) > 0 {
		at := int(l.end % ringBytes)
		n, err := l.file.WriteAt(b[:min(len(b), ringBytes-at)], int64(at))
		check(err)
		b, l.end = b[n:], l.end+uint64(n)
	}
}

// store appends b durably, and returns the length of the stream.
func (l *ringLog) store(b []byte) uint64 {
	l.write(b)
	check(l.file.Sync())
	return l.end
}

// follow stores what a leader sends, and answers each fsync with the number of bytes that are durable.
func follow(leader net.Conn, l *ringLog) {
	for buf := make([]byte, ringBytes); ; {
		n, err := leader.Read(buf)
		check(err)
		_, err = leader.Write(binary.BigEndian.AppendUint64(buf[:0], l.store(buf[:n])))
		check(err)
	}
}
