package migrate

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/test/harness"
)

func TestHousekeepingInTheNewCluster(t *testing.T) {
	allOld, allNew := startTwo(t)
	for i, c := range []struct {
		prefix, command string
		want            []string
	}{
		{message.DLQPrefix, "dlq purge NAME --yes", []string{"after"}},
		{message.DLQPrefix, "mqadmin deleteTopic -c DefaultCluster -t %DLQ%NAME", []string{"after"}},
		{message.DLQPrefix, "group delete NAME --yes", []string{"before", "after"}},
		{"", "topic delete NAME --yes", []string{"before", "after"}},
		{"", "topic trim NAME --to last --yes", []string{"after"}},
	} {
		for _, mirror := range []string{"running", "restarted"} {
			t.Run(c.command+"/"+mirror, func(t *testing.T) {
				old, new := allOld.in(t), allNew.in(t)
				name := fmt.Sprint(mirror, i)
				topic := c.prefix + name
				copyAll := func() { once(t, old.Client, new.Client, topic) }
				if mirror == "running" {
					copyAll = runInSteps(t, old.Client, new.Client, topic)
				}
				old.create(topic, name)
				old.send(topic, "before")
				copyAll()

				new.run(strings.ReplaceAll(c.command, "NAME", name))
				copyAll()
				old.send(topic, "after")
				copyAll()

				first, err := new.MinOffset(t.Context(), new.queue(topic))
				harness.Must(t, err)
				new.reads(name, topic, first)
				if got := bodies(new.unread(name, topic)); !slices.Equal(got, c.want) {
					t.Errorf("the new cluster has %q, want %q", got, c.want)
				}
			})
		}
	}
}

// runInSteps returns a function that lets one running mirror look at both clusters, and waits until nothing is left.
func runInSteps(t *testing.T, from, to *client.Client, topic string) func() {
	m := NewMirror(from, to, Options{Topics: []string{topic}})
	var copiers sync.WaitGroup
	t.Cleanup(copiers.Wait)
	return func() {
		brokers, err := m.start(t.Context(), nil)
		harness.Must(t, err)
		m.launch(t.Context(), &copiers, brokers)
		harness.Eventually(t, "the copy", func() bool { return m.reached() && m.report(t.Context()).Left == 0 })
		harness.Must(t, m.catchUp(t.Context(), brokers))
	}
}
