package topic

import (
	"fmt"
	"net"
	"strings"
	"sync"
	"testing"

	"github.com/spf13/cobra"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/internal/admin"
	"github.com/raftmq/raftmq/namesrv"
	"github.com/raftmq/raftmq/remoting/protocol"
)

func TestRoutesAreCompleteOnlyOnceEveryLeaderHasRegistered(t *testing.T) {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	server, err := namesrv.New(namesrv.Options{Listener: ln, ReadyAfter: -1})
	if err != nil {
		t.Fatal(err)
	}
	var running sync.WaitGroup
	running.Go(func() { _ = server.Run(t.Context()) })
	t.Cleanup(running.Wait)
	c, err := client.New(client.Options{NameServers: []string{ln.Addr().String()}})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()

	for i, step := range []struct {
		group string
		id    int64
		want  string
	}{{"a", 0, "<nil>"}, {"b", 1, "queues in b,"}, {"b", 0, "<nil>"}} {
		header := &protocol.RegisterBrokerHeader{ClusterName: "c", BrokerName: step.group, BrokerID: step.id, BrokerAddr: fmt.Sprint("127.0.0.1:", i+1)}
		body := `{"topicConfigSerializeWrapper":{"topicConfigTable":{},"dataVersion":{"counter":1}}}`
		if _, err := c.InvokeNameServer(t.Context(), protocol.CodeRegisterBroker, header, []byte(body)); err != nil {
			t.Fatal(err)
		}
		if err := requireAllBrokers(t.Context(), c); !strings.Contains(fmt.Sprint(err), step.want) {
			t.Errorf("after member %d of %s: %v, want %s", step.id, step.group, err, step.want)
		}

		isPartial := step.id != 0
		var note strings.Builder
		cmd := &cobra.Command{}
		cmd.SetErr(&note)
		command.NoteAbsent(t.Context(), cmd, c)
		if strings.Contains(note.String(), "without b") != isPartial {
			t.Errorf("after member %d of %s, commands note %q", step.id, step.group, &note)
		}
		attempts := 0
		err := admin.Retry(t.Context(), c, func() error {
			if attempts++; attempts > 1 {
				return nil
			}
			return admin.NoTopic("orders")
		})
		if retried := attempts > 1; retried != isPartial {
			t.Errorf("after member %d of %s, an unknown topic gives %v after %d attempts", step.id, step.group, err, attempts)
		}
	}
}
