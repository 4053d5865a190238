//go:build !linux

package vfs

import (
	"errors"
	"os"
)

// Only Linux has these calls. They save time or space, and every caller has a way without them.

func startSync(int, int64, int64) {}

func alone(int) bool { return false }

func removeAll(name string) error { return os.RemoveAll(name) }

func syncAll(int) error { return errors.ErrUnsupported }

func readCached(int, []byte, int64) error { return errors.ErrUnsupported }

func uncached(int, int64, int64) []Span { return nil }

func seekData(int, int64) (at int64, none bool, err error) { return 0, false, errors.ErrUnsupported }

func willNeed(int, int64, int64) {}

func dontNeed(int, int64, int64) {}

func deviceOf(string) uint64 { return 0 }

// ReleaseMapped does nothing; see the Linux version.
func ReleaseMapped(uintptr, int64) {}
