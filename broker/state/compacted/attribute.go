package compacted

import "github.com/raftmq/raftmq/internal/topicattr"

// The attribute of a compacted topic, for programs that cannot import package topicattr.
const (
	Attribute = topicattr.AttributeCleanup
	Policy    = topicattr.CleanupCompaction
	// SetAttribute is the change of attributes that makes a new topic compacted.
	SetAttribute = "+" + Attribute + "=" + Policy
)

// Is reports whether a topic with these attributes is compacted.
func Is(attributes map[string]string) bool { return attributes[Attribute] == Policy }
