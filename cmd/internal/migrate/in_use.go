package migrate

import "strings"

// NeedsGroup reports whether a migration depends on a consumer group, however long that has been unused. Such a group
// holds the migration's progress, or offsets for consumers that may still run in the old cluster. all has the names
// of the cluster's consumer groups.
func NeedsGroup(name string, all map[string]bool) bool {
	return name == Group || strings.HasPrefix(name, progressPrefix) || all[progressGroup(name)]
}
