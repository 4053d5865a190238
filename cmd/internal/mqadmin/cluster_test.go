package mqadmin

import (
	"errors"
	"testing"
)

// Without a broker, a command fails where RocketMQ 5.5's prints an error.
func TestAnEmptyClusterCanBeListed(t *testing.T) {
	for line, want := range map[string]error{
		"clusterList":           nil,
		"clusterList -m":        nil,
		"clusterList -c Other":  errNoBroker,
		"topicList":             nil,
		"topicList -c":          nil,
		"statsAll":              nil,
		"consumerProgress":      nil,
		"brokerStatus -c Other": errNoBroker,
		"listUser -c Other":     errNoBroker,
	} {
		if err := runAt(t, line, nil, "", nil); !errors.Is(err, want) {
			t.Errorf("%s: got %v, want %v", line, err, want)
		}
	}
}
