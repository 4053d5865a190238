package msgsearch

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/internal/admin"
	"github.com/raftmq/raftmq/internal/reqcode"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// CodeSearch has the field topic, and a Query in JSON as its body. The response is an encoded Page.
const CodeSearch int32 = reqcode.SearchMessages

const (
	// MatchesMax is the most messages in a Page.
	MatchesMax = 256
	// fieldProgress is the Progress of a response, in JSON.
	fieldProgress = "progress"
)

// ErrQuery is wrapped by the error for a Query that cannot be carried out.
var ErrQuery = errors.New("invalid search")

// Query selects the messages of a topic that meet all of its conditions.
type Query struct {
	From   time.Time `json:"from,omitzero"`    // stored at or after
	Until  time.Time `json:"until,omitzero"`   // stored at or before
	Tags   string    `json:"tags,omitempty"`   // "a || b"
	SQL    string    `json:"sql,omitempty"`    // an SQL92 expression
	Text   string    `json:"text,omitempty"`   // see Text
	Cursor string    `json:"cursor,omitempty"` // from the previous page; it replaces From and Until
	Limit  int       `json:"limit,omitempty"`  // the most matches in the page; 0 for MatchesMax
	// Floor ends the page before the first match that was stored earlier, because another broker group may have a newer
	// one.
	Floor time.Time `json:"floor,omitzero"`
}

// Progress says how far a search has come in one broker group.
type Progress struct {
	Searched int64  `json:"searched"` // messages, for this page
	Left     int64  `json:"left"`
	Cursor   string `json:"cursor,omitempty"` // "" at the end
	// Next is when the newest of the messages that are left was stored. It is an estimate in the archive, and zero if
	// unknown.
	Next time.Time `json:"next,omitzero"`
	// Unreadable counts the bodies in Searched that could not be decompressed, so that their text was not found.
	Unreadable int64 `json:"unreadable,omitempty"`
}

// Page is the result of one step. It may have no match although messages are left.
type Page struct {
	Progress
	Matches []message.Message // newest first
}

// Encode returns the fields and the body of a response.
func (p *Page) Encode() (ext protocol.Fields, body []byte) {
	for i := range p.Matches {
		body = message.AppendStored(body, &p.Matches[i])
	}
	progress, _ := json.Marshal(p.Progress) // a plain struct always encodes
	return protocol.Fields{{Key: fieldProgress, Value: string(progress)}}, body
}

// Ask returns the next page from a broker group. One that lacks the topic has an empty last page.
func Ask(ctx context.Context, leader admin.Leader, topic string, q Query) (p Page, _ error) {
	body, err := json.Marshal(q)
	if err != nil {
		return p, err
	}
	resp, err := leader.Invoke(ctx, CodeSearch, admin.WithField{Key: "topic", Value: topic}, body)
	switch {
	case client.IsCode(err, protocol.RequestCodeNotSupported):
		return p, fmt.Errorf("searching needs release 0.10 or later: %w", err)
	case client.IsCode(err, protocol.TopicNotExist) && q.Cursor == "":
		return p, nil
	case err != nil:
		return p, err
	}
	for rest := resp.Body; len(rest) > 0; {
		m, size, err := message.DecodeStored(rest)
		if err != nil {
			return p, err
		}
		p.Matches, rest = append(p.Matches, m), rest[size:]
	}
	progress, _ := resp.Ext.Get(fieldProgress)
	err = json.Unmarshal([]byte(progress), &p.Progress)
	return p, err
}
