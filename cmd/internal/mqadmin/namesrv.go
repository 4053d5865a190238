package mqadmin

import (
	"context"
	"fmt"
	"strings"

	"github.com/raftmq/raftmq/config"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// orderNamespace has the queues of ordered topics by broker.
const orderNamespace = "ORDER_TOPIC_CONFIG"

// onNameServers sends a request to every NameServer, since they do not talk to each other.
func onNameServers(ctx context.Context, c *call, code int32, h protocol.Header, body []byte) error {
	for _, addr := range c.client.NameServers() {
		if err := c.ask(ctx, addr, code, h, body, nil); err != nil {
			return err
		}
	}
	return nil
}

func updateKvConfig(ctx context.Context, c *call) error {
	h := &protocol.PutKVHeader{Namespace: c.text('s', ""), Key: c.text('k', ""), Value: c.text('v', "")}
	if err := onNameServers(ctx, c, protocol.CodePutKVConfig, h, nil); err != nil {
		return err
	}
	c.printf("create or update kv config to namespace success.\n")
	return nil
}

func deleteKvConfig(ctx context.Context, c *call) error {
	if err := onNameServers(ctx, c, protocol.CodeDeleteKVConfig, &protocol.KVHeader{Namespace: c.text('s', ""), Key: c.text('k', "")}, nil); err != nil {
		return err
	}
	c.printf("delete kv config from namespace success.\n")
	return nil
}

func updateOrderConf(ctx context.Context, c *call) error {
	topic, conf := c.text('t', ""), c.text('v', "")
	key := &protocol.KVHeader{Namespace: orderNamespace, Key: topic}

	switch method := c.text('m', ""); method {
	case "get":
		resp, err := c.client.InvokeNameServer(ctx, protocol.CodeGetKVConfig, key, nil)
		if err != nil {
			return err
		}
		conf, _ = resp.Ext.Get("value")
		c.printf("get orderConf success. topic=[%s], orderConf=[%s] \n", topic, conf)
	case "put":
		if conf == "" {
			return fmt.Errorf("%w updateOrderConf: -m put needs the queues: -v BROKER:NUMBER;BROKER:NUMBER", ErrUsage)
		}
		h := &protocol.PutKVHeader{Namespace: orderNamespace, Key: topic, Value: conf}
		if err := onNameServers(ctx, c, protocol.CodePutKVConfig, h, nil); err != nil {
			return err
		}
		c.printf("update orderConf success. topic=[%s], orderConf=[%s]\n", topic, conf)
	case "delete":
		if err := onNameServers(ctx, c, protocol.CodeDeleteKVConfig, key, nil); err != nil {
			return err
		}
		c.printf("delete orderConf success. topic=[%s]\n", topic)
	default:
		return fmt.Errorf("%w updateOrderConf: -m %s: want put, get or delete", ErrUsage, method)
	}
	return nil
}

func getNamesrvConfig(ctx context.Context, c *call) error {
	for _, addr := range c.client.NameServers() {
		resp, err := c.client.Invoke(ctx, addr, protocol.CodeGetNamesrvConfig, nil, nil)
		if err != nil {
			return fmt.Errorf("%s: %w", addr, err)
		}
		c.printf("============%s============\n", addr)
		for line := range strings.Lines(config.PlainText(resp.Body)) {
			if name, value, ok := strings.Cut(strings.TrimSpace(line), "="); ok && !strings.HasPrefix(name, "#") {
				c.printf("%-50s=  %s\n", name, value)
			}
		}
	}
	return nil
}

func updateNamesrvConfig(ctx context.Context, c *call) error {
	key, value := c.text('k', ""), c.text('v', "")
	if err := onNameServers(ctx, c, protocol.CodeUpdateNamesrvConfig, nil, []byte(key+"="+value+"\n")); err != nil {
		return err
	}
	c.printf("update name server config success![%s]\n%s : %s\n", strings.Join(c.client.NameServers(), ", "), key, value)
	return nil
}
