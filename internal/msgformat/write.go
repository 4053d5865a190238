package msgformat

import (
	"encoding/base64"
	"encoding/json"
	"io"
	"strings"
	"unicode/utf8"

	"github.com/raftmq/raftmq/remoting/message"
)

// Encodings of a body.
const (
	Text   = "text"
	Base64 = "base64"
	Raw    = "raw" // base64 of a body whose compression is unknown
)

// exactProperties is the name of an entry that Properties adds. It holds the properties that JSON cannot, in their wire
// form and in base64.
const exactProperties = "__BASE64_PROPERTIES"

// flagProperty is the name of an entry that CSVProperties adds.
const flagProperty = "__FLAG"

// isReserved reports whether a message's own property has the name of one of these entries.
func isReserved(name string) bool { return name == exactProperties || name == flagProperty }

// Body returns a body as it is if isText accepts it, and otherwise in base64. isText must accept only valid UTF-8.
func Body(body []byte, isText func([]byte) bool) (encoding, text string) {
	if isText(body) {
		return Text, string(body)
	}
	return Base64, base64.StdEncoding.EncodeToString(body)
}

// Properties returns a stored message's properties for JSON output. JSON replaces invalid UTF-8, so properties that
// have any are repeated in an extra entry, from which the readers restore them. So are those whose name JSON could then
// confuse with another.
func Properties(stored string) map[string]string {
	all := message.ParseProperties(stored)
	if utf8.ValidString(stored) && !strings.Contains(stored, exactProperties) && !strings.Contains(stored, flagProperty) {
		return all
	}
	var exact []byte
	for name, value := range message.Properties(stored) {
		mayCollide := strings.ContainsRune(name, utf8.RuneError) // true of an invalid name too
		isLossy := mayCollide || !utf8.ValidString(value) || isReserved(name)
		if isLossy && all[name] == value {
			exact = message.AppendProperty(exact, name, value)
		}
	}
	if len(exact) > 0 {
		all[exactProperties] = base64.StdEncoding.EncodeToString(exact)
	}
	return all
}

// NewEncoder returns the encoder that writes each message as one line of JSON.
func NewEncoder(out io.Writer) *json.Encoder {
	e := json.NewEncoder(out)
	e.SetEscapeHTML(false)
	return e
}
