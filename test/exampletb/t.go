package exampletb

import (
	"fmt"
	"os"
	"slices"
	"testing"
)

// T has the methods of testing.TB that package brokertest calls. The others panic.
type T struct {
	testing.TB
	cleanups []func()
}

// Close runs the functions given to Cleanup, the last one first.
func (t *T) Close() {
	for _, cleanup := range slices.Backward(t.cleanups) {
		cleanup()
	}
	t.cleanups = nil
}

// Cleanup registers a function for Close.
func (t *T) Cleanup(f func()) { t.cleanups = append(t.cleanups, f) }

// Helper does nothing.
func (t *T) Helper() {}

// Errorf panics with the message.
func (t *T) Errorf(format string, args ...any) { panic(fmt.Sprintf(format, args...)) }

// Fatalf panics with the message.
func (t *T) Fatalf(format string, args ...any) { panic(fmt.Sprintf(format, args...)) }

// TempDir returns a new directory, which Close removes.
func (t *T) TempDir() string {
	dir, err := os.MkdirTemp("", "example")
	if err != nil {
		panic(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) }) // a leftover does no harm
	return dir
}
