package mqadmin

import (
	"context"
	"fmt"
	"strings"

	"github.com/raftmq/raftmq/internal/admin"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// setConsumeMode says whether a group pulls the messages of a topic or takes them one by one.
func setConsumeMode(ctx context.Context, c *call) error {
	mode := strings.ToUpper(c.text('m', ""))
	if mode != protocol.ModePull && mode != protocol.ModePop {
		return fmt.Errorf("%w setConsumeMode: -m %s: use PULL or POP", ErrUsage, c.text('m', ""))
	}
	m := protocol.RequestMode{
		Topic:         c.text('t', ""),
		ConsumerGroup: c.text('g', ""),
		Mode:          mode,
		ShareQueues:   int32(c.number('q', 0)),
	}
	if err := c.change(ctx, admin.Request(protocol.CodeSetMessageRequestMode, nil, m.Encode()), "set consume mode to ", " success."); err != nil {
		return err
	}
	c.printf("topic[%s] group[%s] consume mode[%s] popShareQueueNum[%d]\n", m.Topic, m.ConsumerGroup, m.Mode, m.ShareQueues)
	return nil
}
