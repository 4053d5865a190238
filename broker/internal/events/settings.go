package events

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/internal/settings"
)

// RecordSettings records the settings that the UPDATE_BROKER_CONFIG request r changed, and who sent it.
func (rec *Recorder) RecordSettings(changed map[string]string, r *rpc.Request) {
	var all []string
	for _, name := range slices.Sorted(maps.Keys(changed)) {
		all = append(all, name+"="+changed[name])
	}
	rec.Record(SettingsChanged, "changed", strings.Join(all, " "), "by", r.Actor(), "from", r.Origin(), "action", actionOf(r))
}

// reloadable lists the options whose change by Broker.Reload is recorded, with their keys in the configuration file.
var reloadable = []struct {
	key   string
	value func(o *settings.Config) any
}{
	{"admin.require_login", func(o *settings.Config) any { return o.AdminLogin }},
	{"admin.stale_users_max", func(o *settings.Config) any { return o.StaleUsersMax }},
	{"admin.allow", func(o *settings.Config) any { return o.AdminAllow }},
	{"group.auto_create", func(o *settings.Config) any { return o.AutoCreateGroup }},
	{"read.from_followers", func(o *settings.Config) any { return o.FollowerReads }},
	{"read.hot_window", func(o *settings.Config) any { return o.HotBytes }},
	{"limits.message_size", func(o *settings.Config) any { return o.MessageBytesMax }},
	{"topic.dedup_window", func(o *settings.Config) any { return o.DedupWindow }},
	{"store.retention", func(o *settings.Config) any { return o.Retention }},
	{"feature_level_max", func(o *settings.Config) any { return o.FeatureLevelMax }},
	{"store.retention_undo", func(o *settings.Config) any { return o.RetentionUndo }},
	{"store.retention_size", func(o *settings.Config) any { return o.RetentionBytes }},
	{"store.disk_free_min", func(o *settings.Config) any { return o.DiskFreeMin }},
	{"store.when_full", whenFull},
	{"store.delete_at", func(o *settings.Config) any { return o.DeleteAt }},
}

// RecordReload records the options that a reload of the configuration file changed. It records nothing if none changed.
func (rec *Recorder) RecordReload(before, now *settings.Config) {
	if all := reloaded(before, now); len(all) > 0 {
		rec.Record(SettingsChanged, "changed", strings.Join(all, " "), "by", "the configuration file")
	}
}

// reloaded returns key=value for each recorded setting that differs.
func reloaded(before, now *settings.Config) (all []string) {
	for _, r := range reloadable {
		if was, is := fmt.Sprint(r.value(before)), fmt.Sprint(r.value(now)); was != is {
			all = append(all, r.key+"="+is)
		}
	}
	for _, key := range slices.Sorted(maps.Keys(now.NodeSettings)) {
		if is := now.NodeSettings[key]; is != before.NodeSettings[key] {
			all = append(all, key+"="+is)
		}
	}
	return all
}

func whenFull(o *settings.Config) any {
	if o.KeepUnread {
		return "refuse"
	}
	return "delete"
}
