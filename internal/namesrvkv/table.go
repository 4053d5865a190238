package namesrvkv

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"net/url"
	"strings"

	"github.com/raftmq/raftmq/internal/reqcode"
)

// The request codes. Both bodies are an encoded Table.
const (
	// CodeTable replaces a NameServer's copy of the entries. The request has the fields of request 104, and VersionField.
	CodeTable int32 = reqcode.KVTable
	// CodeWrite makes the leader store one entry, or delete it if the request has DeleteField. The response has the
	// VersionField of a table with the change.
	CodeWrite int32 = reqcode.KVWrite
)

// The extFields.
const (
	// GroupField in a registration names the broker group that stores the entries. The response has it if the NameServer
	// wants CodeTable from the sender.
	GroupField = "raftmqKVGroup"
	// VersionField is a decimal number that grows with every change of the table. The response to a registration has it if
	// the NameServer has a table from that connection.
	VersionField = "raftmqKVVersion"
	// DeleteField turns CodeWrite into a deletion.
	DeleteField = "raftmqKVDelete"
)

// The limits of a table that a broker group stores. They keep it within one frame.
const (
	EntriesMax = 20_000
	BytesMax   = 8 << 20 // the total size of all namespaces, keys and values
	// ValueBytesMax and recordNameBytesMax follow from the format of the access table.
	ValueBytesMax      = math.MaxUint16 - len(valueMark)
	recordNameBytesMax = 1024
)

// Table has the values by namespace and key. It has no empty namespace.
type Table map[string]map[string]string

// Put adds or replaces an entry.
func (t Table) Put(namespace, key, value string) {
	if t[namespace] == nil {
		t[namespace] = map[string]string{}
	}
	t[namespace][key] = value
}

// Delete removes an entry, if there is one.
func (t Table) Delete(namespace, key string) {
	delete(t[namespace], key)
	if len(t[namespace]) == 0 {
		delete(t, namespace)
	}
}

// Len returns the number of entries.
func (t Table) Len() (n int) {
	for _, entries := range t {
		n += len(entries)
	}
	return n
}

// CheckSize returns an error that names the limit if a broker group must not store the table.
func (t Table) CheckSize() error {
	size := 0
	for namespace, entries := range t {
		for key, value := range entries {
			size += len(namespace) + len(key) + len(value)
		}
	}
	if n := t.Len(); n > EntriesMax || size > BytesMax {
		return fmt.Errorf("the key-value configuration would have %d entries of %d bytes; the limits are %d entries and %d bytes", n, size, EntriesMax, BytesMax)
	}
	return nil
}

// Encode returns the namespace, key and value of each entry, each preceded by its length as a u32. JSON would not
// preserve invalid UTF-8.
func (t Table) Encode() (body []byte) {
	for namespace, entries := range t {
		for key, value := range entries {
			for _, s := range [...]string{namespace, key, value} {
				body = append(binary.BigEndian.AppendUint32(body, uint32(len(s))), s...)
			}
		}
	}
	return body
}

var errBody = errors.New("the key-value entries do not decode")

// Decode is the inverse of Encode. It refuses a table beyond the limits. The result does not alias body.
func Decode(body []byte) (Table, error) {
	t := Table{}
	for n := 0; len(body) > 0; n++ {
		var parts [3]string
		for i := range parts {
			if n >= EntriesMax || len(body) < 4 || uint64(binary.BigEndian.Uint32(body)) > uint64(len(body)-4) {
				return nil, errBody
			}
			end := 4 + int(binary.BigEndian.Uint32(body))
			parts[i], body = string(body[4:end]), body[end:]
		}
		t.Put(parts[0], parts[1], parts[2])
	}
	return t, t.CheckSize()
}

// A broker group stores each entry as a record of its access table, which the cluster catalog shares among all broker
// groups.
const (
	recordPrefix = "KV:"
	valueMark    = "=" // precedes the value, because an empty text deletes a record
)

// IsRecord reports whether a name in the access table is that of an entry.
func IsRecord(name string) bool { return strings.HasPrefix(name, recordPrefix) }

// Record returns the name and the text of an entry in the access table, or an error if either would be too long.
func Record(namespace, key, value string) (name, text string, err error) {
	name = recordPrefix + url.PathEscape(namespace) + "/" + key
	switch {
	case len(name) > recordNameBytesMax:
		err = fmt.Errorf("namespace and key take %d bytes; a broker group stores at most %d", len(name), recordNameBytesMax)
	case len(value) > ValueBytesMax:
		err = fmt.Errorf("the value has %d bytes; a broker group stores at most %d", len(value), ValueBytesMax)
	}
	return name, valueMark + value, err
}

// FromRecords returns the entries among the texts of an access table.
func FromRecords(texts map[string]string) Table {
	t := Table{}
	for name, text := range texts {
		if rest, isEntry := strings.CutPrefix(name, recordPrefix); isEntry {
			escaped, key, _ := strings.Cut(rest, "/")
			namespace, _ := url.PathUnescape(escaped) // Record has escaped it
			t.Put(namespace, key, strings.TrimPrefix(text, valueMark))
		}
	}
	return t
}
