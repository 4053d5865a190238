package declare

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/config"
	"github.com/raftmq/raftmq/internal/admin"
	"github.com/raftmq/raftmq/internal/loss"
	"github.com/raftmq/raftmq/internal/topicattr"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// override is a setting of mqadmin updateBrokerConfig, which takes precedence over the cluster file.
type override struct {
	Key          string   `key:"key"`
	Value        string   `key:"value"`
	BrokerGroups []string `key:"broker_groups"`
	Keep         bool     `key:"keep"` // the setting stays as it is, even with --prune

	At config.Place
}

func (o *override) validate(report reporter) {
	o.Value = strings.TrimSpace(o.Value)
	report(o.At, "key", unless(o.Key != "" && !strings.ContainsAny(o.Key, "=# \t\n"), "write the name of a setting"))
	if o.Keep {
		report(o.At, "keep", unless(o.Value == "" && o.BrokerGroups == nil, "it leaves the setting as it is, so it takes no value and no broker_groups"))
		report(o.At, "keep", unless(!isAccessSwitch(o.Key), "access control is never pruned, so leave the block out"))
		return
	}
	if isAccessSwitch(o.Key) {
		report(o.At, "value", unless(o.Value == "true" || o.Value == "false", "write true or false"))
		report(o.At, "broker_groups", unless(o.BrokerGroups == nil, "access control is on or off in the whole cluster"))
	}
	report(o.At, "value", unless(o.Value != "" && !strings.Contains(o.Value, "\n"), "write one line; --prune removes a setting that the file lacks"))
	report(o.At, "broker_groups", unless(o.BrokerGroups == nil || len(o.BrokerGroups) > 0, "it is empty; leave it out for all broker groups"))
}

func (c *cluster) readOverrides(ctx context.Context, withPasswords bool) error {
	return c.each(ctx, func(ctx context.Context, leader admin.Leader) error {
		o, err := admin.ReadOverrides(ctx, leader, withPasswords)
		if err != nil {
			return err
		}
		if o == nil {
			c.unlisted = append(c.unlisted, leader.Name)
			return nil
		}
		for key, value := range o.Settings {
			c.overrides.put(key, leader.Name, value)
		}
		for name, hash := range o.PasswordHashes {
			c.hashes.put(name, leader.Name, hash)
		}
		c.namespaces = append(c.namespaces, o.Namespaces...)
		return nil
	})
}

// permissionKey is the setting that takes a broker group out of service, which a copy of the cluster must not inherit.
const permissionKey = "brokerPermission"

// hasClosedGroup reports whether permissionKey stops reads or writes in any broker group.
func (c *cluster) hasClosedGroup() bool {
	return slices.ContainsFunc(sortedKeys(c.overrides[permissionKey]), func(g string) bool { return c.overrides[permissionKey][g] != "6" })
}

// exportOverrides returns a block for each value of each setting.
func (c *cluster) exportOverrides(notes io.Writer) (all []override) {
	for _, key := range sortedKeys(c.overrides) {
		if key == permissionKey && c.hasClosedGroup() {
			fmt.Fprintf(notes, "note: the file leaves out %s, which stops reads or writes in this cluster\n", key)
			continue
		}
		if isAccessSwitch(key) {
			value, _ := c.overrides.first(key)
			all = append(all, override{Key: key, Value: value})
			continue
		}
		holders := map[string][]string{}
		for _, g := range sortedKeys(c.overrides[key]) {
			value := c.overrides[key][g]
			holders[value] = append(holders[value], g)
		}
		for _, value := range sortedKeys(holders) {
			o := override{Key: key, Value: value}
			if len(holders[value]) < len(c.brokers) {
				o.BrokerGroups = holders[value]
			}
			all = append(all, o)
		}
	}
	return all
}

func (p *plan) planOverrides(ctx context.Context) error {
	if p.file.Overrides == nil && p.file.KV == nil {
		return nil
	}
	if err := p.readOverrides(ctx, false); err != nil || p.file.Overrides == nil {
		return err
	}

	wanted := p.wantedOverrides()
	changed := table[string]{} // by broker group and then by key; "" removes the setting
	for _, g := range sortedKeys(p.addrs) {
		keys := wanted[g]
		extra := slices.DeleteFunc(sortedKeys(p.overrides), func(key string) bool {
			return p.overrides[key][g] == "" || keys[key] != "" || isAccessSwitch(key) || p.file.keeps(key)
		})
		for _, key := range slices.Concat(slices.DeleteFunc(sortedKeys(keys), isAccessSwitch), p.ifPruning(kindOverride, extra)) {
			if keys[key] == p.overrides[key][g] {
				p.unchanged++
				continue
			}
			changed.put(g, key, keys[key])
			if err := p.planOverride(ctx, g, key, keys[key]); err != nil {
				return err
			}
		}
	}
	if len(changed) == 0 {
		return nil
	}

	_, err := check(ctx, p, []table[string]{changed}, func(g string, _ []table[string]) admin.ChangeCheck {
		return admin.ChangeCheck{Access: true, Overrides: changed[g]}
	})
	return err
}

// keeps reports whether the file says that a setting stays as it is in the broker groups for which it has no value.
func (f *file) keeps(key string) bool {
	return slices.ContainsFunc(f.Overrides, func(o override) bool { return o.Keep && o.Key == key })
}

// wantedOverrides returns the settings of the file by broker group and then by key.
func (p *plan) wantedOverrides() table[string] {
	wanted, all := table[string]{}, sortedKeys(p.addrs)
	for _, o := range p.file.Overrides {
		if o.Keep {
			continue
		}
		subject, groups := admin.OverrideSubject+o.Key, o.BrokerGroups
		p.declared[subject] = o.At
		if groups == nil {
			groups = all
		}
		for _, g := range groups {
			if !slices.Contains(all, g) {
				p.refuse(subject, "broker_groups", "broker group %s is not one of %s%s", g, strings.Join(all, ", "), command.Suggest(g, all))
			} else if wanted[g][o.Key] != "" {
				p.refuse(subject, "key", "it is declared twice for broker group %s", g)
			}
			wanted.put(g, o.Key, o.Value)
		}
	}
	return wanted
}

func (p *plan) planOverride(ctx context.Context, g, key, value string) error {
	leader, when := admin.RegisteredLeader(p.Client, p.Name, g), putSettings
	hours, _ := strconv.Atoi(value)
	isRetention, isUnlimited := key == "fileReservedTime", value != "" && hours <= 0 // the leader refuses other texts than 0
	exceeds := func(t topic) bool {
		return topicattr.RetentionOf(t.config().Attributes) > time.Duration(hours)*time.Hour
	}
	if isRetention && value != "" && (isUnlimited || !slices.ContainsFunc(p.file.Topics, exceeds)) {
		when, p.retentionFits[g] = putRetention, true
	}

	p.add(when, func(ctx context.Context) error {
		return p.retry(ctx, func(ctx context.Context) error {
			return admin.Request(protocol.CodeUpdateBrokerConfig, nil, []byte(key+"="+value))(ctx, leader)
		})
	}, valueChange(kindOverride, key+" in "+g, p.overrides[key][g], value))

	if !isRetention || isUnlimited {
		return nil
	}
	return p.retry(ctx, func(ctx context.Context) error {
		report, err := admin.CheckLoss(ctx, leader, loss.Query{Scope: loss.Age, Retention: time.Duration(hours) * time.Hour})
		if errors.Is(err, admin.ErrNoLossCheck) {
			p.loses(admin.OverrideSubject+key, "value", "the new retention may expire messages, which brokers before release 0.8 cannot count")
			return nil
		}
		if report.Messages() > 0 {
			p.loses(admin.OverrideSubject+key, "value", "in "+g+", the new retention expires "+report.Summary())
		}
		return err
	})
}
