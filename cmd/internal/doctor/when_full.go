package doctor

import (
	"strings"

	"github.com/raftmq/raftmq/config"
)

// whenFull warns of the broker groups in which a full disk deletes unread messages although nobody has chosen that.
func whenFull(r *report, c *config.Loaded) {
	var groups []string
	for _, b := range c.Brokers {
		if b.Store.WhenFull == "delete" && c.Origin("broker."+b.Name+".store.when_full") == "default" {
			groups = append(groups, b.Name)
		}
	}
	if len(groups) > 0 {
		r.warn("cluster file", strings.Join(groups, ","), "store.when_full is not set, so a full disk deletes the oldest messages, even unread ones",
			`set store.when_full = "refuse" to refuse sends instead, or "delete" if that is what you want`)
	}
}
