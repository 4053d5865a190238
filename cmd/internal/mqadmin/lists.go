package mqadmin

import (
	"context"
	"fmt"
	"strings"

	"github.com/raftmq/raftmq/config"
	"github.com/raftmq/raftmq/internal/admin"
	"github.com/raftmq/raftmq/remoting/protocol"
)

func updateTopicList(ctx context.Context, c *call) error {
	var list protocol.TopicConfigList
	if err := readList(c, "topicConfigList", &list); err != nil {
		return err
	}
	return submitList(ctx, c, protocol.CodeUpdateAndCreateTopicList, "topic", len(list.TopicConfigList), list.Encode())
}

func updateSubGroupList(ctx context.Context, c *call) error {
	var list protocol.SubscriptionGroupList
	if err := readList(c, "groupConfigList", &list); err != nil {
		return err
	}
	return submitList(ctx, c, protocol.CodeUpdateAndCreateSubscriptionGroupList, "subscription group", len(list.GroupConfigList), list.Encode())
}

// readList reads the file -f, a JSON list, as the field of a body.
func readList(c *call, field string, body decoder) error {
	src, err := config.ReadFile(c.text('f', ""))
	if err != nil {
		return err
	}
	text := strings.TrimSpace(config.PlainText(src))
	if !strings.HasPrefix(text, "[") {
		return fmt.Errorf("%s: want a JSON list of configurations, [{…}, {…}], as exportMetadata names them", c.text('f', ""))
	}
	if err := body.Decode([]byte(`{"` + field + `":` + text + `}`)); err != nil {
		return fmt.Errorf("%s: %w", c.text('f', ""), err)
	}
	return nil
}

func submitList(ctx context.Context, c *call, code int32, of string, n int, body []byte) error {
	if n == 0 {
		return fmt.Errorf("%s is an empty list", c.text('f', ""))
	}
	return c.change(ctx, admin.Request(code, nil, body), "submit batch of "+of+" config to ", " success, please check the result later.")
}
