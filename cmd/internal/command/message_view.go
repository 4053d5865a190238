package command

import (
	"fmt"
	"time"
	"unicode/utf8"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/internal/msgformat"
	"github.com/raftmq/raftmq/remoting/message"
)

// MessageView is the JSON line of a message.
type MessageView struct {
	Topic      string            `json:"topic,omitempty"` // only from raftmq topic extract
	Broker     string            `json:"broker"`
	Queue      int32             `json:"queue"`
	Offset     int64             `json:"queue_offset"`
	Stored     time.Time         `json:"stored"`
	Properties map[string]string `json:"properties,omitempty"`
	Body       string            `json:"body"`
	Encoding   string            `json:"encoding,omitempty"` // "base64" if the body is not valid UTF-8
	// Unreadable says why the body cannot be shown.
	Unreadable string `json:"unreadable,omitempty"`
	Flag       int32  `json:"flag,omitempty"` // the application's own
}

// ViewMessage decompresses m, and returns its view.
func ViewMessage(q client.Queue, m *message.Message) MessageView {
	v := MessageView{
		Broker:     q.Broker,
		Queue:      q.ID,
		Offset:     int64(m.QueueOffset),
		Stored:     time.UnixMilli(m.StoreTimestamp),
		Flag:       m.Flag,
		Properties: msgformat.Properties(m.Properties),
	}
	if err := client.Decompress(m); err != nil {
		v.Unreadable = fmt.Sprintf("%d bytes, %v", len(m.Body), err)
	} else {
		v.Body = string(m.Body)
	}
	return v
}

// JSON returns the view for JSON output. A body that is not valid UTF-8 is base64-encoded, because JSON would replace
// the invalid bytes.
func (v MessageView) JSON() MessageView {
	if encoding, text := msgformat.Body([]byte(v.Body), utf8.Valid); encoding != msgformat.Text {
		v.Body, v.Encoding = text, encoding
	}
	return v
}

// Text returns the body or, in parentheses, the reason why it is unreadable.
func (v *MessageView) Text() string {
	if v.Unreadable != "" {
		return "(" + v.Unreadable + ")"
	}
	return v.Body
}
