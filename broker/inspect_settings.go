package broker

import "github.com/raftmq/raftmq/broker/internal/settings"

// Override is a setting that was changed with an admin request. It applies to all members of the broker group and takes
// precedence over their configuration files.
type Override struct {
	Name  string `json:"name"` // RocketMQ's name of the setting
	Value string `json:"value"`
	Key   string `json:"key"` // last part of the configuration key that it overrides; empty if there is no such key
}

// overridable lists the settings that an admin request can change, with their keys in the configuration file.
var overridable = []Override{
	{Name: settings.KeyPermission}, {Name: settings.KeyAuthentication}, {Name: settings.KeyAuthorization},
	{Name: settings.KeyAutoTopic, Key: "topic.auto_create"}, {Name: settings.KeyAutoGroup, Key: "group.auto_create"},
	{Name: settings.KeyFollowerReads, Key: "read.from_followers"},
	{Name: settings.KeyRetention, Key: "store.retention"}, {Name: settings.KeyDeleteWhen, Key: "store.delete_at"},
}

// Overrides returns the overrides that are in effect.
func (i *Inspector) Overrides() []Override {
	current := i.state.Settings()
	all := []Override{}
	for _, o := range overridable {
		if value, ok := current[o.Name]; ok {
			o.Value = value
			all = append(all, o)
		}
	}
	return all
}
