package msgsearch

import (
	"bytes"
	"encoding/json"
	"html"
	"iter"
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/encoding/simplifiedchinese"
	"golang.org/x/text/unicode/norm"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/remoting/message"
)

const (
	// escapeDepth is how often JSON within a JSON string is unescaped.
	escapeDepth = 3
	// idPartMin is the shortest part of a message id that matches. A shorter number is in many ids by chance.
	idPartMin = 8
	// The characters that a Match shows around the text.
	beforeMax, afterMax = 40, 120
)

// Text looks for a text in what the application has put into a message, and ignores letter case. That is the body, as
// a person reads it, and the values of the tag, the keys and the application's properties. It also matches a long
// part of an id, and the whole name of an application's property or of the topic that the message has come from. A Text
// is for one goroutine.
type Text struct {
	lower        []byte
	clues        clues
	needsUnicode bool   // it has letters beyond ASCII that have a case or more than one spelling
	isASCII      bool   // otherwise a body may have it in GBK
	hasSymbols   bool   // XML may have it as an entity
	buffer       []byte // reused, since a million copies would keep the garbage collector busy
	unreadable   bool
}

// Match is the place in a message that has the text.
type Match struct {
	Property string `json:"property,omitempty"` // "" for the body
	Before   string `json:"before"`
	Text     string `json:"text"`
	After    string `json:"after"`
}

// NewText returns a Text. An empty one is in every message.
func NewText(text string) *Text {
	text = norm.NFC.String(text)
	hasCase := func(r rune) bool {
		return r > unicode.MaxASCII && (unicode.IsUpper(r) || unicode.IsLower(r) || unicode.SimpleFold(r) != r)
	}
	t := &Text{lower: bytes.ToLower([]byte(text)), isASCII: utf8.RuneCountInString(text) == len(text)}
	t.needsUnicode = strings.ContainsFunc(text, hasCase) || !norm.NFD.IsNormalString(text)
	t.hasSymbols = !t.isASCII || strings.ContainsAny(text, `&<>"'`)
	t.clues = newClues(t.lower, t.needsUnicode)
	return t
}

// IsIn reports whether m contains the text.
func (t *Text) IsIn(m message.Message) bool {
	if len(t.lower) == 0 {
		return true
	}
	_, _, found := t.find(&m)
	return found
}

// TakeUnreadable reports whether a body since the last call could not be decompressed, and was searched as it is
// stored.
func (t *Text) TakeUnreadable() (was bool) {
	was, t.unreadable = t.unreadable, false
	return was
}

// Find returns the first place of the text in m, or nil if there is none or the text is empty.
func (t *Text) Find(m message.Message) *Match {
	if len(t.lower) == 0 {
		return nil
	}
	property, seen, found := t.find(&m)
	if !found {
		return nil
	}
	seen = norm.NFC.Bytes(seen)
	lower := bytes.ToLower(seen) // it has as many characters as seen, but not always as many bytes
	at := bytes.Index(lower, t.lower)
	if at < 0 { // the match ends within a character that was composed
		return nil
	}
	first := utf8.RuneCount(lower[:at])
	match := &Match{Property: property}
	_, seen = cutRunes(seen, first-beforeMax)
	match.Before, seen = cutRunes(seen, min(first, beforeMax))
	match.Text, seen = cutRunes(seen, utf8.RuneCount(t.lower))
	match.After, seen = cutRunes(seen, afterMax)
	if first > beforeMax {
		match.Before = "…" + match.Before
	}
	if len(seen) > 0 {
		match.After += "…"
	}
	return match
}

func cutRunes(text []byte, count int) (head string, rest []byte) {
	for rest = text; count > 0 && len(rest) > 0; count-- {
		_, size := utf8.DecodeRune(rest)
		rest = rest[size:]
	}
	return strings.ToValidUTF8(string(text[:len(text)-len(rest)]), "\ufffd"), rest
}

// find returns the body or the value of a property, in the reading that has the text.
func (t *Text) find(m *message.Message) (property string, seen []byte, found bool) {
	if client.Decompress(m) != nil {
		t.unreadable = true
	}
	if seen, found = t.findIn(m.Body); found {
		return "", seen, true
	}
	for name, value := range message.Properties(m.Properties) {
		switch {
		case isID(name) && (t.equals(value) || t.isLongPartOf(value)):
			return name, []byte(value), true
		case isOrigin(name) && value != m.Topic && t.namesTopic(value):
			return name, []byte(value), true
		case t.equals(name) && isApplications(name) && !message.IsSystemProperty(name):
			return name, []byte(name + "=" + value), true
		case len(value) >= utf8.RuneCount(t.lower) && isApplications(name):
			if seen, found = t.findIn([]byte(value)); found {
				return name, seen, true
			}
		}
	}
	return "", nil, false
}

func (t *Text) equals(text string) bool { return bytes.EqualFold([]byte(text), t.lower) }

func (t *Text) isLongPartOf(id string) bool {
	return len(t.lower) >= idPartMin && t.isInReading([]byte(id))
}

// namesTopic reports whether the text is the name of a topic, with or without its namespace.
func (t *Text) namesTopic(topic string) bool {
	_, short, _ := strings.Cut(topic, "%")
	return t.equals(topic) || t.equals(short)
}

// isOrigin reports whether a property names the topic of a retry, a dead letter or a discarded transaction.
func isOrigin(property string) bool {
	return property == message.PropertyRetryTopic || property == message.PropertyDLQOriginTopic || property == message.PropertyRealTopic
}

func isID(property string) bool {
	return property == message.PropertyUniqueKey || property == message.PropertyOriginMessageID ||
		property == message.PropertyDLQOriginMessageID || property == message.PropertyTransactionID
}

// isApplications reports whether the application chooses the value of a property.
func isApplications(property string) bool {
	switch property {
	case message.PropertyTags, message.PropertyKeys, message.PropertyShardingKey, message.PropertyLiteTopic, message.PropertyMultiDispatch,
		message.PropertyCorrelationID:
		return true
	case "__BORNHOST", "TRANSACTION_CHECK_TIMES", "MIN_OFFSET", "MAX_OFFSET", "CONSUME_START_TIME", "1ST_POP_TIME":
		return false
	}
	return !message.IsSystemProperty(property)
}

func (t *Text) findIn(stored []byte) ([]byte, bool) {
	if t.clues.areIn(t.lowered(stored)) {
		for seen := range t.readings(stored) {
			if t.isInReading(seen) {
				return seen, true
			}
		}
	}
	if t.hasSymbols && hasEntity(stored) {
		seen := []byte(html.UnescapeString(string(stored)))
		return seen, !bytes.Equal(seen, stored) && t.isInReading(seen)
	}
	return nil, false
}

// readings yields stored bytes as they are, without the escapes of JSON, and as GBK.
func (t *Text) readings(stored []byte) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		// The escapes of JSON are no part of its text: the number 0026 is not in "R\u0026D". They can be searched for as
		// such.
		isEscaped := bytes.IndexByte(stored, '\\') >= 0
		isJSON := isEscaped && bytes.IndexByte(t.lower, '\\') < 0 && t.isInReading(stored) && json.Valid(stored)
		if !isJSON && !yield(stored) {
			return
		}
		for text, depth := stored, 0; isEscaped && depth < escapeDepth; depth++ {
			plain := unescapeJSON(text)
			if !yield(plain) {
				return
			}
			text, isEscaped = plain, len(plain) < len(text) && bytes.IndexByte(plain, '\\') >= 0
		}
		if !t.isASCII && !utf8.Valid(stored) { // the console can show a body as GBK
			if text, err := simplifiedchinese.GB18030.NewDecoder().Bytes(stored); err == nil && !bytes.ContainsRune(text, utf8.RuneError) {
				yield(text)
			}
		}
	}
}

func (t *Text) isInReading(text []byte) bool {
	if t.needsUnicode {
		return bytes.Contains(bytes.ToLower(norm.NFC.Bytes(text)), t.lower)
	}
	return bytes.Contains(t.lowered(text), t.lower)
}

// lowered returns a copy of text with its ASCII letters in lower case. The next call overwrites it.
func (t *Text) lowered(text []byte) []byte {
	t.buffer = append(t.buffer[:0], text...)
	return toLowerASCII(t.buffer)
}

// toLowerASCII changes text in place, and returns it.
func toLowerASCII(text []byte) []byte {
	for i, c := range text {
		text[i] = lowerASCII[c]
	}
	return text
}

var lowerASCII = func() (table [256]byte) {
	for c := range table {
		table[c] = byte(c)
		if c <= unicode.MaxASCII {
			table[c] = byte(unicode.ToLower(rune(c)))
		}
	}
	return table
}()
