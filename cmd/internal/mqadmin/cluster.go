package mqadmin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/internal/admin"
	"github.com/raftmq/raftmq/internal/loss"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// leaders are the addresses that -b or -c name: one broker's, or those of all leaders of a cluster.
func (c *call) leaders(ctx context.Context) ([]string, error) {
	if c.has('b') {
		return []string{c.text('b', "")}, nil
	}
	groups, err := c.groups(ctx)
	if err != nil {
		return nil, err
	}
	var addrs []string
	for i := range groups {
		if groups[i].Leader() == "" {
			return nil, fmt.Errorf("broker %s has no leader", groups[i].Name)
		}
		addrs = append(addrs, groups[i].Leader())
	}
	return addrs, nil
}

// targets returns the leaders that -b or -c name. They need no retries, because the client follows a fail-over.
func (c *call) targets(ctx context.Context) (l admin.Leaders, err error) {
	addrs, err := c.leaders(ctx)
	for _, addr := range addrs {
		l.All = append(l.All, admin.LeaderAt(c.client, addr))
	}
	return l, err
}

// change runs an operation on the targets. After each success it prints the address between before and after.
func (c *call) change(ctx context.Context, op admin.Operation, before, after string) error {
	leaders, err := c.targets(ctx)
	results := leaders.Change(ctx, op)
	for _, result := range results {
		if result.Err == nil {
			c.printf("%s%s%s\n", before, c.client.LeaderNow(result.Name), after)
		}
	}
	return errors.Join(err, client.JoinFailures(len(results), results.Errors()))
}

var errNoBroker = errors.New("no broker")

// groups are the broker groups of the cluster -c, of all without it. None is errNoBroker.
func (c *call) groups(ctx context.Context) ([]client.ClusterBroker, error) {
	groups, err := c.admin.Cluster(ctx, c.text('c', ""))
	if err != nil {
		return nil, err
	}
	if len(groups) == 0 {
		return nil, fmt.Errorf("%w of cluster %q is registered; see: mqadmin clusterList", errNoBroker, c.text('c', ""))
	}
	slices.SortStableFunc(groups, func(a, b client.ClusterBroker) int { return cmp.Compare(a.Cluster, b.Cluster) })
	return groups, nil
}

// members calls do with each member of the cluster: leaders have id 0.
func (c *call) members(ctx context.Context, do func(g *client.ClusterBroker, id int64, addr string) error) error {
	groups, err := c.groups(ctx)
	if err != nil {
		return err
	}
	var failures []error
	for i := range groups {
		g := &groups[i]
		for _, id := range slices.Sorted(maps.Keys(g.Addrs)) {
			if err := do(g, id, g.Addrs[id]); err != nil {
				failures = append(failures, err)
			}
		}
	}
	return errors.Join(failures...)
}

const (
	clusterTitles  = "%-22s  %-22s  %-4s  %-22s %-16s  %16s  %30s  %-22s  %-11s  %-12s  %-8s  %-10s\n"
	clusterColumns = "%-22s  %-22s  %-4d  %-22s %-16s  %16s  %30s  %-22s  %11s  %-12.2f  %-8.4f  %10s\n"
	totalsColumns  = "%-16s  %-32s %14v %14v %14v %14v\n"
)

// clusterList prints a line for every member, also for one that does not answer, which the error then names.
// An empty list is no error, as in RocketMQ: compose files check a NameServer with it before they start a broker.
// A cluster that -c names must exist.
func clusterList(ctx context.Context, c *call) error {
	return repeatAtInterval(ctx, c, func() error {
		if err := listMembers(ctx, c); c.has('c') || !errors.Is(err, errNoBroker) {
			return err
		}
		return nil
	})
}

func listMembers(ctx context.Context, c *call) error {
	if c.has('m') {
		c.printf(totalsColumns, "#Cluster Name", "#Broker Name", "#InTotalYest", "#OutTotalYest", "#InTotalToday", "#OutTotalToday")
	} else {
		c.printf(clusterTitles, "#Cluster Name", "#Broker Name", "#BID", "#Addr", "#Version", "#InTPS(LOAD)", "#OutTPS(LOAD)", "#Timer(Progress)",
			"#PCWait(ms)", "#Hour", "#SPACE", "#ACTIVATED")
	}
	return c.members(ctx, func(g *client.ClusterBroker, id int64, addr string) error {
		info, err := c.admin.BrokerInfo(ctx, addr)
		if c.has('m') {
			total := func(now, before string) int64 { return number(info[now]) - number(info[before]) }
			c.printf(totalsColumns, g.Cluster, g.Name,
				total("msgPutTotalTodayMorning", "msgPutTotalYesterdayMorning"), total("msgGetTotalTodayMorning", "msgGetTotalYesterdayMorning"),
				total("msgPutTotalTodayNow", "msgPutTotalTodayMorning"), total("msgGetTotalTodayNow", "msgGetTotalTodayMorning"))
			return err
		}
		hours := 0.0
		if first := number(info["earliestMessageTimeStamp"]); first > 0 {
			hours = time.Since(time.UnixMilli(first)).Hours()
		}
		load := func(kind string) string {
			return fmt.Sprintf("%s,%sms", orZero(info[kind+"ThreadPoolQueueSize"]), orZero(info[kind+"ThreadPoolQueueHeadWaitTimeMills"]))
		}
		timer := fmt.Sprintf("%d-%d(%.1fw, %.1f, %.1f)", number(info["timerReadBehind"]), number(info["timerOffsetBehind"]), float(info["timerCongestNum"])/10_000,
			float(info["timerEnqueueTps"]), float(info["timerDequeueTps"]))
		c.printf(clusterColumns, g.Cluster, g.Name, id, addr, info["brokerVersionDesc"], rate(info["putTps"])+"("+load("send")+")",
			rate(info["getTransferredTps"])+"("+load("pull")+"|"+load("ack")+")", timer, orZero(info["pageCacheLockTimeMills"]), hours, float(info["commitLogDiskRatio"]), info["brokerActive"])
		return err
	})
}

// rate is the first of the averages over 10 s, a minute and ten.
func rate(tps string) string {
	first, _, _ := strings.Cut(tps, " ")
	return fmt.Sprintf("%9.2f", float(first))
}

// number and float read what a broker prints; what is missing is 0.
func number(text string) int64 {
	n, _ := strconv.ParseInt(text, 10, 64)
	return n
}

func float(text string) float64 {
	f, _ := strconv.ParseFloat(text, 64)
	return f
}

func orZero(text string) string { return cmp.Or(text, "0") }

func brokerStatus(ctx context.Context, c *call) error {
	show := func(prefix, addr string) error {
		info, err := c.admin.BrokerInfo(ctx, addr)
		for _, name := range slices.Sorted(maps.Keys(info)) {
			c.printf("%s%-32s: %s\n", prefix, name, info[name])
		}
		return err
	}
	if c.has('b') {
		return show("", c.text('b', ""))
	}
	return c.members(ctx, func(_ *client.ClusterBroker, _ int64, addr string) error {
		return show(fmt.Sprintf("%-24s ", addr), addr)
	})
}

func getBrokerConfig(ctx context.Context, c *call) error {
	show := func(title, addr string) error {
		config, err := c.admin.BrokerConfig(ctx, addr)
		if err != nil {
			return err
		}
		c.printf("============%s============\n", title)
		for _, name := range slices.Sorted(maps.Keys(config)) {
			c.printf("%-50s=  %s\n", name, config[name])
		}
		c.printf("\n")
		return nil
	}
	if c.has('b') {
		return show(c.text('b', ""), c.text('b', ""))
	}
	return c.members(ctx, func(g *client.ClusterBroker, id int64, addr string) error {
		role := "Slave"
		if id == 0 {
			role = "Master"
		}
		return show(role+": "+addr, addr)
	})
}

func updateBrokerConfig(ctx context.Context, c *call) error {
	return c.change(ctx, func(ctx context.Context, leader admin.Leader) error {
		warning := expiryWarning(ctx, admin.LeaderAt(c.client, leader.Name), c.text('k', ""), c.text('v', ""))
		if _, err := leader.Invoke(ctx, protocol.CodeUpdateBrokerConfig, nil, []byte(c.text('k', "")+"="+c.text('v', ""))); err != nil {
			return err
		}
		c.warn(c.client.LeaderNow(leader.Name), warning)
		return nil
	}, "update broker config success, ", "")
}

func wipeWritePerm(ctx context.Context, c *call) error {
	return setWritePerm(ctx, c, protocol.CodeWipeWritePermOfBroker, "wipe write perm of broker[%s] in name server[%s] OK, %s\n", "wipeTopicCount")
}

func addWritePerm(ctx context.Context, c *call) error {
	return setWritePerm(ctx, c, protocol.CodeAddWritePermOfBroker, "add write perm of broker[%s] in name server[%s] OK, %s\n", "addTopicCount")
}

// setWritePerm tells every NameServer, since they do not talk to each other.
func setWritePerm(ctx context.Context, c *call, code int32, done, count string) error {
	for _, addr := range c.client.NameServers() {
		resp, err := c.client.Invoke(ctx, addr, code, &protocol.BrokerNameHeader{BrokerName: c.text('b', "")}, nil)
		if err != nil {
			return err
		}
		topics, _ := resp.Ext.Get(count)
		c.printf(done, c.text('b', ""), addr, topics)
	}
	return nil
}

// expiryWarning says which messages a setting of the broker group would expire.
func expiryWarning(ctx context.Context, leader admin.Leader, key, value string) string {
	hours, _ := strconv.Atoi(value)
	if key != "fileReservedTime" || hours <= 0 && value != "" { // 0 keeps everything, and "" returns to store.retention
		return ""
	}
	ctx, cancel := loss.WithWarningTimeout(ctx)
	defer cancel()
	report, err := admin.CheckLoss(ctx, leader, loss.Query{Scope: loss.Age, Retention: time.Duration(hours) * time.Hour})
	if errors.Is(err, admin.ErrNoLossCheck) {
		return ""
	}
	return loss.ExpiryWarning(report, err)
}
