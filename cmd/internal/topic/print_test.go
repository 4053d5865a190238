package topic

import (
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/spf13/cobra"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/cmd/internal/command"
	_ "github.com/raftmq/raftmq/internal/bubble"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/remoting/message"
)

func TestUnprintedMessagesAreNotConsumed(t *testing.T) {
	cmd := &cobra.Command{}
	cmd.SetOut(io.Discard)
	p := newPrinter(t.Context(), cmd, false, 2, 0, func() {})
	for i, want := range []client.Result{client.Consumed, client.Consumed, client.HandleAgain} {
		if got := p.handle(t.Context(), client.Queue{}, []*message.Message{{}}); got != want {
			t.Errorf("message %d of --count 2: %v, want %v", i+1, got, want)
		}
	}
}

func TestUnreadableBodyIsExplained(t *testing.T) {
	v := command.ViewMessage(client.Queue{Broker: "b"}, &message.Message{Body: []byte("xyz"), SysFlag: message.FlagCompressed})
	if v.Body != "" || !strings.HasPrefix(v.Text(), "(3 bytes, compressed body: ") {
		t.Errorf("%+v, %s", v, v.Text())
	}
}

func TestBinaryBodyIsBase64InJSON(t *testing.T) {
	for body, want := range map[string]string{"订单": `"body":"订单"}`, "\xb6\xa9\xb5\xa5": `"body":"tqm1pQ==","encoding":"base64"}`} {
		var out strings.Builder
		cmd := &cobra.Command{}
		cmd.SetOut(&out)
		newPrinter(t.Context(), cmd, true, 0, 0, func() {}).print(client.Queue{}, &message.Message{Body: []byte(body)})
		if !strings.HasSuffix(out.String(), want+"\n") {
			t.Errorf("%q: %s", body, out.String())
		}
	}
}

func TestRetryWarningsAreRateLimited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var out strings.Builder
		cmd := &cobra.Command{}
		cmd.SetErr(&out)
		p := newPrinter(t.Context(), cmd, false, 0, 0, func() {})
		for i := range 20 {
			p.warnRetry(fmt.Errorf("port %d refused", i))
			time.Sleep(time.Second)
		}
		if out.String() != "retrying: port 0 refused\nretrying: port 10 refused\n" {
			t.Errorf("noted:\n%s", out.String())
		}
	})
}

// A queue of an unavailable broker group is retried for as long as other queues are being read. If none is, the command
// fails.
func TestUnavailableQueueIsRetried(t *testing.T) {
	for name, reading := range map[string]bool{"others are read": true, "none is read": false} {
		synctest.Test(t, func(t *testing.T) {
			var noted strings.Builder
			cmd := &cobra.Command{}
			cmd.SetErr(&noted)
			p, began := newPrinter(t.Context(), cmd, false, 0, 0, func() {}), time.Now()
			p.reading.Store(reading)
			at, err := p.begin(t.Context(), func() (offset.Queue, error) {
				if time.Since(began) < time.Minute {
					return 0, errors.New("no leader")
				}
				return 7, nil
			}, func() {})
			if (err == nil) != reading || (reading && at != 7) || !strings.Contains(noted.String(), "no leader") {
				t.Errorf("%s: at %d, %v, noted %q", name, at, err, noted.String())
			}
		})
	}
}

type slowWriter struct{}

func (slowWriter) Write(b []byte) (int, error) {
	time.Sleep(time.Minute)
	return len(b), nil
}

func TestASlowReaderIsNoIdleTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		root := &cobra.Command{Run: func(cmd *cobra.Command, _ []string) {
			stopped, began := make(chan struct{}), time.Now()
			p := newPrinter(cmd.Context(), cmd, false, 0, 5*time.Second, func() { close(stopped) })
			time.Sleep(4 * time.Second)
			p.print(client.Queue{}, &message.Message{})
			<-stopped
			if time.Since(began) != 69*time.Second {
				t.Errorf("stopped after %v", time.Since(began))
			}
		}}
		if err := command.Execute(t.Context(), root, command.Environment{Args: []string{"raftmq"}, Stdout: slowWriter{}}); err != nil {
			t.Error(err)
		}
	})
}

func TestAnUnreadableMessageIsNeitherCommittedNorPrintedRaw(t *testing.T) {
	for group, want := range map[string]string{"billing": "group reset billing --topic T --queue b/2 --to 8", "": "1 messages could not be read"} {
		var out strings.Builder
		cmd := &cobra.Command{}
		cmd.SetOut(&out)
		cmd.SetErr(io.Discard)
		p := newPrinter(t.Context(), cmd, false, 0, 0, func() {})
		p.group, p.raw = group, new("\n")
		m := &message.Message{Body: []byte("xyz"), SysFlag: message.FlagCompressed, QueueOffset: 7}
		consumed := p.handle(t.Context(), client.Queue{Topic: "T", Broker: "b", ID: 2}, []*message.Message{m}) == client.Consumed
		if err := p.outcome(nil); consumed != (group == "") || out.Len() > 0 || err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("consumer group %q: consumed %t, printed %q: %v", group, consumed, &out, err)
		}
	}
}
