// Package unread tests, on simulated clusters, that ordinary administration makes no unread message disappear:
// changes of queues, deletions, and the last use by which consumer groups are pruned.
package unread
