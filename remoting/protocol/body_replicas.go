package protocol

import (
	"maps"
	"slices"
)

// HAStatus is the body of the answer to code 907. Source: HARuntimeInfo.
type HAStatus struct {
	HAClientRuntimeInfo      HAFollower     `json:"haClientRuntimeInfo"` // what a follower says of itself
	HAConnectionInfo         []HAConnection `json:"haConnectionInfo"`    // what the leader says of its followers
	InSyncSlaveNums          int32          `json:"inSyncSlaveNums"`
	Master                   bool           `json:"master"`
	MasterCommitLogMaxOffset int64          `json:"masterCommitLogMaxOffset"`
}

// HAFollower is a follower's replication status. Times are in ms.
type HAFollower struct {
	LastReadTimestamp       int64  `json:"lastReadTimestamp"`
	LastWriteTimestamp      int64  `json:"lastWriteTimestamp"`
	MasterAddr              string `json:"masterAddr,omitempty"`
	MasterFlushOffset       int64  `json:"masterFlushOffset"`
	MaxOffset               int64  `json:"maxOffset"`
	TransferredByteInSecond int64  `json:"transferredByteInSecond"`
}

// HAConnection is a follower's replication status, as its leader sees it. Offsets are positions in the log.
type HAConnection struct {
	Addr                    string `json:"addr"`
	Diff                    int64  `json:"diff"`
	InSync                  bool   `json:"inSync"`
	SlaveAckOffset          int64  `json:"slaveAckOffset"`
	TransferFromWhere       int64  `json:"transferFromWhere"`
	TransferredByteInSecond int64  `json:"transferredByteInSecond"`
}

func (s HAStatus) Encode() []byte {
	s.HAConnectionInfo = orEmpty(s.HAConnectionInfo)
	return encode(s)
}
func (s *HAStatus) Decode(b []byte) error { return decode(b, s) }

// Epoch is a leader's term and the part of the log that it wrote. Source: EpochEntry.
type Epoch struct {
	EndOffset   int64 `json:"endOffset"`
	Epoch       int32 `json:"epoch"`
	StartOffset int64 `json:"startOffset"`
}

// EpochCache is the body of the answer to code 1007. Source: EpochEntryCache.
type EpochCache struct {
	BrokerID    int64   `json:"brokerId"`
	BrokerName  string  `json:"brokerName"`
	ClusterName string  `json:"clusterName"`
	EpochList   []Epoch `json:"epochList"`
	MaxOffset   int64   `json:"maxOffset"`
}

func (c EpochCache) Encode() []byte {
	c.EpochList = orEmpty(c.EpochList)
	return encode(c)
}
func (c *EpochCache) Decode(b []byte) error { return decode(b, c) }

// Replica is one member of a broker group. Source: BrokerReplicasInfo.ReplicaIdentity.
type Replica struct {
	Alive         bool   `json:"alive"`
	BrokerAddress string `json:"brokerAddress"`
	BrokerID      int64  `json:"brokerId"`
	BrokerName    string `json:"brokerName"`
}

// Replicas are the members of a broker group. Epochs are Raft terms. Source: BrokerReplicasInfo.ReplicasInfo.
type Replicas struct {
	InSyncReplicas    []Replica `json:"inSyncReplicas"`
	MasterAddress     string    `json:"masterAddress"`
	MasterBrokerID    int64     `json:"masterBrokerId"`
	MasterEpoch       int32     `json:"masterEpoch"`
	NotInSyncReplicas []Replica `json:"notInSyncReplicas"`
	SyncStateSetEpoch int32     `json:"syncStateSetEpoch"`
}

// BrokerReplicas is the body of the answer to code 1006, by broker name. Source: BrokerReplicasInfo.
type BrokerReplicas struct {
	ReplicasInfoTable map[string]Replicas `json:"replicasInfoTable"`
}

func (r BrokerReplicas) Encode() []byte {
	table := make(map[string]Replicas, len(r.ReplicasInfoTable))
	for name, of := range r.ReplicasInfoTable {
		of.InSyncReplicas, of.NotInSyncReplicas = orEmpty(of.InSyncReplicas), orEmpty(of.NotInSyncReplicas)
		table[name] = of
	}
	return encode(BrokerReplicas{table})
}
func (r *BrokerReplicas) Decode(b []byte) error { return decode(b, r) }

// BrokerNames is the body of code 1006: a bare list.
type BrokerNames []string

func (n BrokerNames) Encode() []byte         { return encode(orEmpty([]string(n))) }
func (n *BrokerNames) Decode(b []byte) error { return decode(b, (*[]string)(n)) }

// ElectedGroup is the body of the answer to code 1002: the addresses of the members by their new ids, bare, as tools
// read them.
type ElectedGroup struct {
	BrokerAddrs map[int64]string `json:"brokerAddrs"`
	BrokerName  string           `json:"brokerName"`
	Cluster     string           `json:"cluster"`
}

func (g ElectedGroup) Encode() []byte {
	g.BrokerAddrs = orEmptyMap(g.BrokerAddrs)
	return encode(g)
}
func (g *ElectedGroup) Decode(b []byte) error { return decode(b, g) }

// sortedKeys lists the keys of a table in the order in which they are printed.
func sortedKeys[V any](table map[string]V) []string { return slices.Sorted(maps.Keys(table)) }
