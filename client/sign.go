package client

import (
	"crypto/hmac"
	"crypto/sha1" //nolint:gosec // what RocketMQ's brokers check
	"encoding/base64"

	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// signer returns the function that signs requests with a user's keys, or nil if there is no user.
func signer(accessKey, secretKey string) func(*remoting.Command) {
	if accessKey == "" {
		return nil
	}
	return func(c *remoting.Command) {
		fields := make(protocol.Fields, 0, len(c.Ext)+2)
		for _, f := range c.Ext {
			if f.Key != protocol.FieldAccessKey && f.Key != protocol.FieldSignature {
				fields = append(fields, f)
			}
		}
		fields = append(fields, protocol.Field{Key: protocol.FieldAccessKey, Value: accessKey})
		h := hmac.New(sha1.New, []byte(secretKey))
		h.Write(protocol.AppendSigned(nil, fields, c.Version))
		h.Write(c.Body)
		c.Ext = append(fields, protocol.Field{
			Key:   protocol.FieldSignature,
			Value: base64.StdEncoding.EncodeToString(h.Sum(nil)),
		})
	}
}
