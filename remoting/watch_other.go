//go:build !linux

package remoting

import (
	"syscall"
	"time"
)

// watch is there for Linux only. Elsewhere each connection keeps its reader.
type watch struct{}

func newWatch(time.Duration) *watch { return nil }

func (*watch) add(*Conn, syscall.RawConn) bool { return false }
func (*watch) forget(*Conn)                    {}
func (*watch) close()                          {}
