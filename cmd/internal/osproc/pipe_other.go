//go:build !linux

package osproc

import "os"

// IsAbandoned reports false: only Linux tells the writer of a pipe that the reader has left data unread.
func IsAbandoned(*os.File) bool { return false }
