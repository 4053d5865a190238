package access

import (
	"context"
	"io"
	"strings"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/spf13/cobra"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/console"
	_ "github.com/raftmq/raftmq/internal/bubble"
	"github.com/raftmq/raftmq/internal/netsim"
	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// A broker group that cannot be reached goes on without checks, and that is said.
func TestAGroupThatIsNotSwitchedIsNamed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		net := netsim.New()
		ln, err := net.Host("b0").Listen("b0:10911")
		if err != nil {
			t.Fatal(err)
		}
		ctx, stop := context.WithCancel(t.Context())
		var serving sync.WaitGroup
		defer serving.Wait()
		defer stop()
		agree := func(r *remoting.Request) { r.ReplyCode(protocol.Success, "") }
		serving.Go(func() {
			remoting.NewServer(remoting.ServerOptions{Handler: remoting.HandlerFunc(agree)}).Serve(ctx, ln)
		})
		c, err := client.New(client.Options{Dial: net.Host("tool").Dial})
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		cmd := &cobra.Command{}
		cmd.SetContext(t.Context())
		cmd.SetOut(io.Discard)
		for known, want := range map[string]string{"b0": "", "b0 b1 b1": "broker group b1"} {
			f := &console.Nodes{Members: []console.NodeMember{{MemberView: console.MemberView{Group: "b0", Address: "b0:10911"}}}, Known: strings.Fields(known)}
			err := set(cmd, c, f, true)
			hasWrongText := err != nil && (!strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "b0"))
			if (err == nil) != (want == "") || hasWrongText {
				t.Errorf("known are %s: %v", known, err)
			}
		}
	})
}
