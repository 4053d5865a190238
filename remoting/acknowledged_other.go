//go:build !linux

package remoting

import "syscall"

func acknowledged(syscall.RawConn) (bytes int64, owes bool) { return 0, false }
