package convert

import (
	"slices"
	"strings"

	"github.com/raftmq/raftmq/config"
)

// Template is what a cluster on other machines takes over from the files of RocketMQ's brokers.
type Template struct {
	// Result has the broker groups with their settings, but neither peers nor secrets.
	Result
	// Hosts are those that the files name for RocketMQ's brokers.
	Hosts []string
}

// ReadTemplate is Convert without the members, whose addresses the files therefore need not have.
func ReadTemplate(files []File) (*Template, error) {
	c := conversion{config: config.Default()}
	c.readAll(files)
	if len(c.problems) > 0 {
		return nil, c.problems
	}

	c.spell()
	c.takeProxies()
	c.containers()
	c.joinDLedgerGroups()

	var hosts []string
	for _, f := range c.files {
		if b, isNew := c.newGroup(f); isNew {
			c.config.Brokers = append(c.config.Brokers, b)
		}
		hosts = append(hosts, f.value("brokerIP1"))
	}
	for _, s := range settings {
		if s.theirs != "namesrvAddr" && s.theirs != "bindAddress" {
			c.take(&s)
		}
	}
	c.defaults()
	c.dataDir()
	c.dropped()
	if len(c.problems) > 0 {
		return nil, c.problems
	}

	c.config.Namesrv.Doors = config.Default().Namesrv.Doors
	c.remarks = slices.DeleteFunc(c.remarks, func(r Remark) bool { // the caller decides these
		return r.Key == "namesrv doors" || r.Key == "storePathRootDir" || strings.Contains(r.Text, "nothing of the old store")
	})
	return &Template{*c.result(), hosts}, nil
}
