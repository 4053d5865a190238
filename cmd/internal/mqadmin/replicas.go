package mqadmin

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// repeatAtInterval calls show once, or each -i seconds until the program is stopped.
func repeatAtInterval(ctx context.Context, c *call, show func() error) error {
	for {
		if err := show(); err != nil || !c.has('i') || !writable(ctx) {
			return err
		}
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(time.Duration(max(c.number('i', 0), 1)) * time.Second):
		}
	}
}

// haStatus prints how far the followers of leaders are, or how far a follower is.
func haStatus(ctx context.Context, c *call) error {
	return repeatAtInterval(ctx, c, func() error {
		addrs, err := c.leaders(ctx)
		if err != nil {
			return err
		}
		for _, addr := range addrs {
			var s protocol.HAStatus
			if err := c.ask(ctx, addr, protocol.CodeGetBrokerHAStatus, nil, nil, &s); err != nil {
				return err
			}
			printHA(c, addr, &s)
		}
		return nil
	})
}

func printHA(c *call, addr string, s *protocol.HAStatus) {
	if !s.Master {
		f := &s.HAClientRuntimeInfo
		c.printf("\n#MasterAddr\t%s\n#CommitLogMaxOffset\t%d\n#TransferSpeed(KB/s)\t%.2f\n#LastReadTime\t%s\n#LastWriteTime\t%s\n#MasterFlushOffset\t%d\n", f.MasterAddr, f.MaxOffset,
			float64(f.TransferredByteInSecond)/1024, timeText(time.UnixMilli(f.LastReadTimestamp)), timeText(time.UnixMilli(f.LastWriteTimestamp)), f.MasterFlushOffset)
		return
	}
	c.printf("\n#MasterAddr\t%s\n#MasterCommitLogMaxOffset\t%d\n#SlaveNum\t%d\n#InSyncSlaveNum\t%d\n",
		addr, s.MasterCommitLogMaxOffset, len(s.HAConnectionInfo), s.InSyncSlaveNums)
	const columns = "%-32s  %-16v %16v %16v %16v %16v\n"
	c.printf(columns, "#SlaveAddr", "#SlaveAckOffset", "#Diff", "#TransferSpeed(KB/s)", "#Status", "#TransferFromWhere")
	for _, f := range s.HAConnectionInfo {
		status := "Fall Behind"
		if f.InSync {
			status = "OK"
		}
		c.printf(columns, f.Addr, f.SlaveAckOffset, f.Diff, fmt.Sprintf("%.2f", float64(f.TransferredByteInSecond)/1024), status, f.TransferFromWhere)
	}
}

// getBrokerEpoch prints which part of the log each leader wrote, for every member of the broker -b or of the cluster
// -c.
func getBrokerEpoch(ctx context.Context, c *call) error {
	return repeatAtInterval(ctx, c, func() error {
		known := false
		err := c.members(ctx, func(g *client.ClusterBroker, _ int64, addr string) error {
			if c.text('b', g.Name) != g.Name {
				return nil
			}
			known = true
			var e protocol.EpochCache
			if err := c.ask(ctx, addr, protocol.CodeGetBrokerEpochCache, nil, nil, &e); err != nil {
				return err
			}
			c.printf("\n#clusterName\t%s\n#brokerName\t%s\n#brokerAddr\t%s\n#brokerId\t%d", e.ClusterName, e.BrokerName, addr, e.BrokerID)
			for _, epoch := range e.EpochList {
				c.printf("\n#Epoch: EpochEntry{epoch=%d, startOffset=%d, endOffset=%d}", epoch.Epoch, epoch.StartOffset, epoch.EndOffset)
			}
			c.printf("\n")
			return nil
		})
		if err == nil && !known {
			err = fmt.Errorf("no broker is called %s; see: mqadmin clusterList", c.text('b', ""))
		}
		return err
	})
}

// queryController asks the Controller at -a who leads. Each member of a raftmq group is one for its group.
func queryController(ctx context.Context, c *call) (h protocol.ControllerResponseHeader, err error) {
	addr, _, _ := strings.Cut(c.text('a', ""), ";")
	resp, err := c.client.Invoke(ctx, addr, protocol.CodeControllerGetMetadataInfo, nil, nil)
	if err == nil {
		err = h.Decode(resp.Ext)
	}
	if err != nil {
		err = fmt.Errorf("controller %s: %w", addr, err)
	}
	return h, err
}

func getControllerMetaData(ctx context.Context, c *call) error {
	h, err := queryController(ctx, c)
	if err != nil {
		return err
	}
	c.printf("\n#ControllerGroup\t%s\n#ControllerLeaderId\t%s\n#ControllerLeaderAddress\t%s", h.Group, h.LeaderID, h.LeaderAddress)
	for _, peer := range strings.FieldsFunc(h.Peers, func(r rune) bool { return r == ';' }) {
		c.printf("\n#Peer:\t%s", peer)
	}
	c.printf("\n")
	return nil
}

func getSyncStateSet(ctx context.Context, c *call) error {
	return repeatAtInterval(ctx, c, func() error {
		names := protocol.BrokerNames{c.text('b', "")}
		if !c.has('b') {
			groups, err := c.groups(ctx)
			if err != nil {
				return err
			}
			names = nil
			for i := range groups {
				names = append(names, groups[i].Name)
			}
		}

		h, err := queryController(ctx, c)
		if err != nil {
			return err
		}
		var all protocol.BrokerReplicas
		if err := c.ask(ctx, h.LeaderAddress, protocol.CodeControllerGetSyncStateData, nil, names.Encode(), &all); err != nil {
			return err
		}

		for _, name := range slices.Sorted(maps.Keys(all.ReplicasInfoTable)) {
			r := all.ReplicasInfoTable[name]
			c.printf("\n#brokerName\t%s\n#MasterBrokerId\t%d\n#MasterAddr\t%s\n#MasterEpoch\t%d\n#SyncStateSetEpoch\t%d\n#SyncStateSetNums\t%d\n",
				name, r.MasterBrokerID, r.MasterAddress, r.MasterEpoch, r.SyncStateSetEpoch, len(r.InSyncReplicas))
			printReplicas(c, "InSyncReplica", r.InSyncReplicas)
			printReplicas(c, "NotInSyncReplica", r.NotInSyncReplicas)
		}
		return nil
	})
}

func printReplicas(c *call, title string, all []protocol.Replica) {
	for _, r := range all {
		c.printf("\n%s:\tReplicaIdentity{brokerName='%s', brokerId=%d, brokerAddress='%s', alive=%t}\n", title, r.BrokerName, r.BrokerID, r.BrokerAddress, r.Alive)
	}
}

// electMaster hands the leadership of a broker group to one of its members.
func electMaster(ctx context.Context, c *call) error {
	controller, err := queryController(ctx, c)
	if err != nil {
		return err
	}
	h := &protocol.ElectMasterHeader{
		ClusterName: c.text('c', ""),
		BrokerName:  c.text(letterOf("bn"), ""),
		BrokerID:    c.number('b', 0),
	}
	resp, err := c.client.Invoke(ctx, controller.LeaderAddress, protocol.CodeControllerElectMaster, h, nil)
	if err != nil {
		return err
	}
	var elected protocol.ElectMasterResponseHeader
	var group protocol.ElectedGroup
	if err := elected.Decode(resp.Ext); err != nil {
		return err
	}
	if err := group.Decode(resp.Body); err != nil {
		return err
	}
	c.printf("\n#ClusterName\t%s\n#BrokerName\t%s\n#BrokerMasterAddr\t%s\n#MasterEpoch\t%d\n#SyncStateSetEpoch\t%d\n", h.ClusterName, h.BrokerName,
		elected.MasterAddress, elected.MasterEpoch, elected.SyncStateSetEpoch)
	for _, id := range slices.Sorted(maps.Keys(group.BrokerAddrs)) {
		c.printf("\t#Broker\t%d\t%s\n", id, group.BrokerAddrs[id])
	}
	return nil
}
