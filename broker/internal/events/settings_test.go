package events

import (
	"slices"
	"strings"
	"testing"

	"github.com/raftmq/raftmq/broker/internal/settings"
	"github.com/raftmq/raftmq/config"
)

// notListed says why a reloadable key, or every key of a block, has no row in reloadable.
var notListed = map[string]string{
	"bootstrap":                "it is among the node's settings",
	"client_views":             "the node layout changes them too, and the routes show them",
	"store.delete_within_hour": "its effect is recorded as store.retention",
	"tier":                     "credentials must not get into the replicated log",
}

func TestEveryReloadableKeyIsRecorded(t *testing.T) {
	keys := config.ReloadableKeys()
	recorded := map[string]bool{}
	for _, r := range reloadable {
		recorded[r.key] = true
		if !slices.Contains(keys, r.key) {
			t.Errorf(`%s is recorded, but its field in package config lacks the tag reload:"true"`, r.key)
		}
	}
	for _, key := range keys {
		block, _, _ := strings.Cut(key, ".")
		if !recorded[key] && notListed[key] == "" && notListed[block] == "" {
			t.Errorf("a reload of %s leaves no event: add it to reloadable in settings.go, or give a reason in notListed", key)
		}
	}
}

func TestReloadRecordsWhatChanged(t *testing.T) {
	before := &settings.Config{AdminLogin: true, NodeSettings: map[string]string{"bootstrap": "false", "tls.plain_clients": "[]"}}
	now := &settings.Config{NodeSettings: map[string]string{"bootstrap": "false", "tls.plain_clients": "[10.1.0.0/16]"}}

	want := []string{"admin.require_login=false", "tls.plain_clients=[10.1.0.0/16]"}
	if got := reloaded(before, now); !slices.Equal(got, want) {
		t.Errorf("recorded %q, want %q", got, want)
	}
	if got := reloaded(now, now); len(got) > 0 {
		t.Errorf("recorded %q without a change", got)
	}
}
