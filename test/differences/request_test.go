package differences

import (
	"encoding/json"
	"fmt"
	"maps"
	"strings"
)

// object is a JSON object. Its strings may hold placeholders such as $newTopic; see side.define.
type object = map[string]any

// absent as a value removes its key.
var absent = &struct{}{}

// verbatim is a header field that is written as its JSON value. All others are written as strings.
type verbatim struct{ value any }

// request is what is sent to both sides. Its methods return changed copies.
type request struct {
	name         string
	code         int32
	toNameServer bool
	isAdmin      bool   // only tools send it
	fromConsumer bool   // it is sent on the connection of the consumer of "billing"
	user         string // who signs it
	fields       object
	body         any    // an object, or a string that is sent as it is
	header       object // replaces keys of the header

	same      []string // fields of the response whose values must be equal too
	readsBack bool     // it is a send whose stored messages are compared
	codeOnly  bool     // what the response holds depends on the product or on the moment
}

func changed(o object, key string, value any) object {
	o = maps.Clone(o)
	if o == nil {
		o = object{}
	}
	o[key] = value
	if value == absent {
		delete(o, key)
	}
	return o
}

func (r request) with(field string, value any) request {
	r.fields = changed(r.fields, field, value)
	return r
}

func (r request) withHeader(key string, value any) request {
	r.header = maps.Clone(r.header)
	if r.header == nil {
		r.header = object{}
	}
	r.header[key] = value
	return r
}

func (r request) withBody(body any) request {
	r.body = body
	return r
}

// as names a variant of r.
func (r request) as(format string, args ...any) request {
	r.name += ", " + fmt.Sprintf(format, args...)
	return r
}

func (r request) readingBack() request {
	r.readsBack = true
	return r
}

func (r request) encodeHeader(opaque int) []byte {
	fields := object{}
	for key, value := range r.fields {
		fields[key] = fmt.Sprint(value)
		if v, ok := value.(verbatim); ok {
			fields[key] = v.value
		}
	}
	header := object{"code": r.code, "language": "JAVA", "version": 401, "opaque": opaque, "flag": 0, "extFields": fields}
	for key, value := range r.header {
		header = changed(header, key, value)
	}
	return []byte(toJSON(header))
}

func (r request) encodeBody() []byte {
	switch body := r.body.(type) {
	case nil:
		return nil
	case string:
		return []byte(body)
	}
	return []byte(toJSON(r.body))
}

func toJSON(value any) string {
	text, err := json.Marshal(value)
	if err != nil {
		panic(err)
	}
	return string(text)
}

// properties encodes pairs of names and values.
func properties(pairs ...string) string {
	var b strings.Builder
	for i, text := range pairs {
		b.WriteString(text)
		b.WriteByte(byte(1 + i%2))
	}
	return b.String()
}
