package msgformat

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"unicode/utf16"
	"unicode/utf8"

	"github.com/raftmq/raftmq/internal/usertext"
)

// describing are the fields in which commands and the console say where a message is stored and what happened to it.
var describing = []string{
	"topic", "queue_offset", "offset", "position", "id", "unique_id", "stored", "sent", "sender", "died", "attempts", "deliveries", "size",
	"resent", "resent_unknown", "match",
}

const jsonAdvice = `write what raftmq topic consume -o json prints, or at least {"body": "TEXT"}`

// JSON reads a sequence of objects, each of which may span several lines, or one array of them.
func JSON(in io.Reader) Reader {
	return func(yield func(Draft, error) bool) {
		text := bufio.NewReaderSize(usertext.NewReader(in, ""), readBytes)
		isArray, err := beginsWith(text, '[')
		limited := &limitedReader{in: text}
		d := json.NewDecoder(limited)
		if isArray {
			_, err = d.Token()
		}

		for err == nil {
			limited.start = d.InputOffset()
			if isArray && !d.More() {
				err = endOfArray(d)
				break
			}
			var value json.RawMessage
			var draft Draft
			if err = d.Decode(&value); err == nil {
				draft, err = parseJSON(value)
			} else if isArray && err == io.EOF {
				err = io.ErrUnexpectedEOF
			}
			if err == nil && !yield(draft, nil) {
				return
			}
		}

		if _, ok := errors.AsType[*json.SyntaxError](err); ok {
			err = fmt.Errorf("%w; %s", err, jsonAdvice)
		}
		if err != io.EOF {
			yield(Draft{}, err)
		}
	}
}

// beginsWith skips white space, and reports whether c comes next.
func beginsWith(in *bufio.Reader, c byte) (bool, error) {
	for {
		next, err := in.ReadByte()
		if err != nil {
			return false, err
		}
		if strings.IndexByte(" \t\r\n", next) < 0 {
			return next == c, in.UnreadByte()
		}
	}
}

// endOfArray returns io.EOF if the closing bracket comes next, and nothing after it.
func endOfArray(d *json.Decoder) error {
	if _, err := d.Token(); err == io.EOF {
		return io.ErrUnexpectedEOF
	} else if err != nil {
		return err
	}
	if _, err := d.Token(); err != io.EOF {
		return errors.Join(errors.New("the input goes on after its array; write one array, or only objects"), err)
	}
	return io.EOF
}

// field is a member of a JSON object.
type field struct {
	name  string
	value json.RawMessage
}

// fieldsOf returns the members of a valid JSON value, or false if it is no object. It keeps repeated names. A file is
// read twice, and a json.Decoder for each message would take most of the time.
func fieldsOf(value []byte) (fields []field, isObject bool) {
	if value = bytes.TrimSpace(value); value[0] != '{' {
		return nil, false
	}
	var name []byte
	begin := 1
	depth := 0
	quoted := false
	for i := 0; i < len(value); i++ {
		switch c := value[i]; {
		case quoted && c == '\\':
			i++
		case quoted || c == '"':
			quoted = quoted != (c == '"')
		case c == '{' || c == '[':
			depth++
		case depth > 1 && (c == '}' || c == ']'):
			depth--
		case depth == 1 && c == ':':
			name, begin = bytes.TrimSpace(value[begin:i]), i+1
		case depth == 1 && name != nil && (c == ',' || c == '}'):
			fields, begin = append(fields, field{textOf(name), bytes.TrimSpace(value[begin:i])}), i+1
		}
	}
	return fields, true
}

func parseJSON(value []byte) (Draft, error) {
	fields, isObject := fieldsOf(value)
	if !isObject {
		return Draft{}, fmt.Errorf("it is not a JSON object; %s", jsonAdvice)
	}
	w := written{Draft: Draft{Queue: -1}}
	for _, f := range fields { // as in encoding/json, the last value of a name wins, and repeated properties add up
		if err := w.setJSON(strings.ToLower(f.name), f.value); err != nil {
			return Draft{}, fmt.Errorf("the field %.64s %w", f.name, err)
		}
	}
	return w.draft()
}

// setJSON reads one field. Its error continues the sentence "the field NAME".
func (w *written) setJSON(name string, value json.RawMessage) (err error) {
	if string(value) == "null" {
		return nil
	}
	if slices.Contains(describing, name) {
		w.described = append(w.described, name)
		return nil
	}
	if !utf8.Valid(value) {
		return errNotUTF8
	}
	if err := CheckJSON(value); err != nil {
		return err
	}

	into := func(target any, kind string) error {
		if json.Unmarshal(value, target) != nil {
			return errors.New("is not " + kind)
		}
		return nil
	}
	switch name {
	case "body":
		w.body = textOf(value)
	case "encoding":
		return into(&w.encoding, "a string")
	case "properties":
		return w.addProperties(value)
	case "tag":
		w.tag, err = scalarOf(value)
	case "keys":
		if list := []string(nil); value[0] == '[' && json.Unmarshal(value, &list) == nil {
			if at := slices.IndexFunc(list, func(key string) bool { return strings.Contains(key, " ") }); at >= 0 {
				return fmt.Errorf("has the key %.64q, but a blank separates keys", list[at])
			}
			w.keys = new(strings.Join(list, " "))
			return nil
		}
		w.keys, err = scalarOf(value)
	case "flag":
		return into(&w.Flag, "a whole number of 32 bits")
	case "broker":
		return into(&w.Broker, "a string")
	case "queue":
		return into(&w.Queue, "a whole number")
	case "unreadable":
		if why := textOf(value); why != "" {
			return fmt.Errorf("says that its body could not be read (%.200s)", why)
		}
	case "cut":
		if string(value) != "false" {
			return errors.New("says that it has only the beginning of its body; use raftmq topic consume or raftmq dlq export")
		}
	default:
		return errors.New("is unknown; " + jsonAdvice)
	}
	return err
}

// addProperties reads an object of properties, in which null stands for an empty value.
func (w *written) addProperties(value []byte) error {
	fields, isObject := fieldsOf(value)
	if !isObject {
		return errors.New(`is not an object such as {"NAME": "VALUE"}`)
	}
	all := make(map[string]json.RawMessage, len(fields))
	for _, f := range fields {
		all[f.name] = f.value
	}
	if w.Properties == nil {
		w.Properties = make(map[string]string, len(all))
	}
	for name, value := range all {
		if string(value) == "null" {
			value = json.RawMessage(`""`)
		}
		text, err := scalarOf(value)
		if err != nil {
			return fmt.Errorf("has a value for %.64q that %w", name, err)
		}
		w.Properties[name] = *text
	}
	return nil
}

// scalarOf is textOf for a value that must be a string, a number or a boolean.
func scalarOf(value json.RawMessage) (*string, error) {
	if strings.IndexByte("{[n", value[0]) >= 0 {
		return nil, errors.New("is not a string, a number or a boolean")
	}
	return new(textOf(value)), nil
}

// textOf returns the content of a valid JSON string, and any other value as it was written, without white space.
func textOf(value json.RawMessage) (text string) {
	if value[0] == '"' && bytes.IndexByte(value, '\\') < 0 {
		return string(value[1 : len(value)-1])
	}
	if value[0] == '"' && json.Unmarshal(value, &text) == nil {
		return text
	}
	var compact bytes.Buffer
	_ = json.Compact(&compact, value) // it is valid
	return compact.String()
}

// CheckJSON returns an error if decoding the valid JSON text would replace any of its characters with U+FFFD. The error
// continues a sentence about the text.
func CheckJSON(text []byte) error {
	if !utf8.Valid(text) {
		return errors.New("is not UTF-8; save the input as UTF-8, and write a binary body in base64")
	}
	for {
		at := bytes.IndexByte(text, '\\')
		if at < 0 {
			return nil
		}
		first, length := escapedUnit(text[at:]), 2
		if utf16.IsSurrogate(first) {
			length = 12
			if utf16.DecodeRune(first, escapedUnit(text[at+6:])) == utf8.RuneError {
				return fmt.Errorf("has %s, which is half of a surrogate pair", text[at:at+6])
			}
		}
		text = text[min(at+length, len(text)):]
	}
}

// escapedUnit returns the UTF-16 code unit of the \uXXXX at the start of text, or 0 if there is none.
func escapedUnit(text []byte) rune {
	if len(text) < 6 || !bytes.HasPrefix(text, []byte(`\u`)) {
		return 0
	}
	unit, _ := strconv.ParseUint(string(text[2:6]), 16, 16)
	return rune(unit)
}
