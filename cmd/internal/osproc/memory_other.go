//go:build !linux

package osproc

// ReleaseStartupMemory does nothing on this system.
func ReleaseStartupMemory() {}
