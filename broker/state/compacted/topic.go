package compacted

import (
	"strings"

	"github.com/raftmq/raftmq/remoting/message"
)

const (
	// PropertyTombstone, with the value true, marks a message that deletes its key. RocketMQ uses an empty body, which its
	// clients refuse to send.
	PropertyTombstone = "TOMBSTONE"
)

// Key returns the compaction key in the encoded properties of a message, which is the whole value of KEYS, or "" if
// there is none.
func Key(properties string) string {
	key, _ := message.Property(properties, message.PropertyKeys)
	return key
}

// IsTombstone reports whether the encoded properties are those of a message that deletes its key.
func IsTombstone(properties string) bool {
	value, _ := message.Property(properties, PropertyTombstone)
	return strings.EqualFold(value, "true")
}

// Hash returns the 32-bit FNV-1a hash of a key. It is stored with each survivor, so it must never change. Equal hashes
// prove nothing about the keys.
func Hash(key string) uint32 {
	h := uint32(2166136261)
	for i := range len(key) {
		h = (h ^ uint32(key[i])) * 16777619
	}
	return h
}
