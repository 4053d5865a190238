package process

import (
	"github.com/raftmq/raftmq/config"
	"github.com/raftmq/raftmq/console"
)

// settings are the values that this process uses, and those that the file has by now and that wait for a restart.
func (p *process) settings() []console.Setting {
	used, read := p.config.WithLayout(nil).Settings(), p.lastRead().WithLayout(nil)
	started := map[string]config.Setting{}
	for _, s := range used {
		started[s.Key] = s
	}
	var all []console.Setting
	for _, s := range read.Settings() {
		now := console.Setting{Key: s.Key, Value: s.Value, Origin: s.Origin}
		if old := started[s.Key]; old.Value != s.Value && !p.reloader.takenOver(s.Key) {
			now.Value = old.Value
			now.Origin = old.Origin
			now.Waits = s.Value
		}
		all = append(all, now)
	}
	return all
}

// lastRead returns the configuration of the last reload, or that of the start.
func (p *process) lastRead() *config.Loaded {
	if p.reloader == nil {
		return p.config
	}
	return p.reloader.read.Load()
}

// reloadNow reads the configuration again, as SIGHUP does.
func (p *process) reloadNow() (console.Reloaded, error) {
	if p.reloader == nil {
		return console.Reloaded{}, console.ErrNoReload
	}
	changed, restart, err := p.reloader.reload()
	return console.Reloaded{Changed: changed, Restart: restart}, err
}
