package haproxy

import (
	"os"
	"testing"

	"github.com/raftmq/raftmq/cmd/internal/commandtest"
)

func TestMain(m *testing.M) {
	code := m.Run()
	commandtest.Clean()
	os.Exit(code)
}
