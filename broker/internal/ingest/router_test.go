package ingest

import (
	"testing"
	"time"

	"github.com/raftmq/raftmq/remoting/message"
)

// Release 0.8 stored such half messages.
func TestACommitIgnoresAStartDeliverTimeThatIsNoTime(t *testing.T) {
	for _, value := range []string{"soon", "1.5", "2026-01-01 10:00", "99999999999999999999"} {
		properties := message.SetProperty("", message.PropertyStartDeliverTime, value)
		m := message.Message{Topic: "T", Properties: properties}
		staging, _, err := NewRouter(nil, time.Now, message.DelayLevels{}, time.Hour, time.Second).RouteCommit(&m)
		if staging != nil || err != nil || m.Topic != "T" || m.Properties != properties {
			t.Errorf("%q: %v, %v, %+v", value, staging, err, m)
		}
	}
}
