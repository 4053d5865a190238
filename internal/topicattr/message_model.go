package topicattr

import "fmt"

// AttributeMessageModel says whether the gRPC consumers of a consumer group share its messages, or each get them all.
const AttributeMessageModel = "message.model"

// The values of AttributeMessageModel.
const (
	Clustering   = "clustering"
	Broadcasting = "broadcasting"
)

// Broadcasts reports whether a consumer group with these attributes gives every message to each of its instances.
func Broadcasts(attributes map[string]string) bool {
	return attributes[AttributeMessageModel] == Broadcasting
}

// CheckBroadcasting refuses the attributes that have no meaning for a consumer group that broadcasts.
func CheckBroadcasting(attributes map[string]string) error {
	for _, other := range []struct{ name, reason string }{
		{AttributeStart, "each instance starts when it joins"},
		{AttributeFilterGrace, "each instance has its own filter"},
		{AttributeLiteParent, "lite consumers cannot broadcast"},
	} {
		if Broadcasts(attributes) && attributes[other.name] != "" {
			return fmt.Errorf("a consumer group that broadcasts cannot have the setting %s: %s", OfGroups.Named(other.name).Key, other.reason)
		}
	}
	return nil
}

// FiltersMayDiffer reports whether the instances of a consumer group are meant to have different filters.
func FiltersMayDiffer(attributes map[string]string) bool {
	return Broadcasts(attributes) || FilterGrace(attributes) > 0
}
