package migrate

import "strings"

// HoldsProgress reports whether a consumer group is one of those in which a migration records its progress.
func HoldsProgress(name string) bool { return name == Group || strings.HasPrefix(name, progressPrefix) }

// NeedsGroup reports whether a migration depends on a consumer group, however long that has been unused. Such a group
// holds the migration's progress, or offsets for consumers that may still run in the old cluster. all has the names
// of the cluster's consumer groups.
func NeedsGroup(name string, all map[string]bool) bool {
	return HoldsProgress(name) || all[progressGroup(name)]
}
