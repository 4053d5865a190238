package deadletter

import (
	"encoding/base64"
	"time"

	"github.com/raftmq/raftmq/client"
	view "github.com/raftmq/raftmq/internal/deadletter"
	"github.com/raftmq/raftmq/internal/msgformat"
	"github.com/raftmq/raftmq/remoting/message"
)

// Letter is a dead letter as users see it.
type Letter = view.Letter

// Encodings of a body.
const (
	EncodedText   = msgformat.Text
	EncodedBase64 = msgformat.Base64
	EncodedRaw    = msgformat.Raw
)

// View is a dead letter that came from a queue.
func View(q client.Queue, m *message.Message) Letter {
	p := msgformat.Properties(m.Properties)
	l := Letter{
		ID:         p[message.PropertyUniqueKey],
		Topic:      origin(p),
		Tag:        p[message.PropertyTags],
		Keys:       p[message.PropertyKeys],
		Sent:       time.UnixMilli(m.BornTimestamp),
		Died:       time.UnixMilli(m.StoreTimestamp),
		Attempts:   m.ReconsumeTimes,
		Broker:     q.Broker,
		Queue:      q.ID,
		Offset:     int64(m.QueueOffset),
		Properties: p,
		Flag:       m.Flag,
	}
	if year := l.Sent.Year(); year < 0 || year > 9999 { // the producer states this time, and JSON could not encode it
		l.Sent = time.UnixMilli(0)
	}
	l.SetRaw(m.Body)
	if m.SysFlag&message.FlagCompressed != 0 {
		l.Encoding, l.Body = EncodedRaw, base64.StdEncoding.EncodeToString(m.Body)
	} else {
		l.Encoding, l.Body = msgformat.Body(m.Body, message.IsText)
	}
	return l
}

// origin is the topic that a dead letter was sent to first, "" if it does not say.
func origin(properties map[string]string) string {
	if topic := properties[message.PropertyRetryTopic]; topic != "" {
		return topic
	}
	return properties[message.PropertyDLQOriginTopic]
}
