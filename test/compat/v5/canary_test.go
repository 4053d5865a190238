package v5

import (
	"flag"
	"fmt"
	"slices"
	"strings"
	"testing"
)

var withCanary = flag.Bool("canary", false, "run TestDeploymentsSkipNothing, which kills a leader")

// Two consumer groups of Java push consumers read one topic. In one, a rolling deployment adds a tag. In the other,
// which is ordered, a canary starts, restarts and ends. A leader is killed while the new instances are down.
func TestDeploymentsSkipNothing(t *testing.T) {
	if !*withCanary {
		t.Skip("needs -canary")
	}
	d := driverOf(t, "java")
	topic, rolling, split := d.topic(t, 2), cluster.consumers(t), cluster.consumers(t, "-o", "true")
	for _, group := range []string{rolling, split} {
		cluster.must(t, "group", "create", group, "--route-by-filter", "-n", cluster.namesrv)
	}
	start := func(in *driver, instance, filter string) {
		in.must(t, "push", o{"group": instance, "topic": topic, "filter": filter, "sql": strings.Contains(filter, "'")})
	}
	var releases []*driver
	release := func() *driver {
		next := ownDriver(t, "java", cluster.endpoint, application.ifAuthenticated())
		t.Cleanup(next.kill)
		releases = append(releases, next)
		start(next, rolling, "paid || refunded")
		start(next, split, "env = 'canary'")
		return next
	}
	var sent []string
	send := func() {
		for i := range 60 {
			tag, env, body := []string{"paid", "refunded"}[i%2], []string{"canary", "stable", "stable"}[i%3], fmt.Sprintf("m%03d", len(sent))
			d.must(t, "send", o{"topic": topic, "body": body, "tag": tag, "lane": fmt.Sprint("key", i%7), "properties": o{"env": env}})
			sent = append(sent, body)
		}
	}
	await := func(phase string) {
		for _, group := range []string{rolling, split} {
			eventually(t, func() error {
				got := slices.Concat(d.got(group), d.got(group+"/next"))
				for _, r := range releases {
					got = append(got, r.got(group)...)
				}
				if unique := slices.Compact(bodies(got)); !slices.Equal(unique, sent) {
					return fmt.Errorf("%s: %s got %d of %d messages", phase, group, len(unique), len(sent))
				}
				t.Logf("%s: %s got all %d messages in %d deliveries", phase, group, len(sent), len(got))
				return nil
			})
		}
	}

	start(d, rolling, "paid")
	start(d, split, "env <> 'canary'")
	first := release()
	send()
	await("side by side")

	first.stop()
	leader := cluster.leader(t)
	cluster.must(t, "dev", "kill", leader.ID, "--dir", cluster.dir)
	defer cluster.revive(t, leader)
	send()
	described, _ := cluster.raftmq("group", "describe", split, "-n", cluster.namesrv)
	t.Log(described)
	second := release()
	await("after a restart and a fail-over")

	start(d, rolling+"/next", "paid || refunded")
	start(d, split+"/next", "*")
	second.stop()
	send()
	await("after the end")

	isCanary := func(m message) bool { return m.Properties["env"] == "canary" }
	if trial := slices.Concat(first.got(split), second.got(split)); len(slices.DeleteFunc(trial, isCanary)) > 0 || slices.ContainsFunc(d.got(split), isCanary) {
		t.Error("the traffic was not split by env")
	}
	if slices.ContainsFunc(d.got(rolling), func(m message) bool { return m.Tag != "paid" }) {
		t.Error("the old release got the new tag")
	}
}
