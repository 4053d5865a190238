package group

import (
	"testing"

	"github.com/raftmq/raftmq/test/harness"
)

func TestMain(m *testing.M) { harness.Main(m) }
