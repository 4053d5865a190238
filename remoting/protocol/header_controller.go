package protocol

// ControllerResponseHeader is the header of the answer to code 1005. Source: GetMetaDataResponseHeader.
type ControllerResponseHeader struct {
	Group         string
	LeaderID      string
	LeaderAddress string
	Leads         bool   // who answers is the leader
	Peers         string // "id:address", separated by semicolons
}

func (h *ControllerResponseHeader) visit(v *visitor) {
	v.needText("group", &h.Group)
	v.needText("controllerLeaderId", &h.LeaderID)
	v.needText("controllerLeaderAddress", &h.LeaderAddress)
	v.alwaysBool("isLeader", &h.Leads)
	v.text("peers", &h.Peers)
}
func (h *ControllerResponseHeader) AppendFields(dst Fields) Fields { return appendFields(h, dst) }
func (h *ControllerResponseHeader) Decode(f Fields) error          { return decodeFields(h, f) }

// ElectMasterHeader is the header of code 1002. Source: ElectMasterRequestHeader.
type ElectMasterHeader struct {
	ClusterName string
	BrokerName  string
	BrokerID    int64 // the id of the member that is to lead
}

func (h *ElectMasterHeader) visit(v *visitor) {
	v.needText("clusterName", &h.ClusterName)
	v.needText("brokerName", &h.BrokerName)
	v.needInt64("brokerId", &h.BrokerID)
}
func (h *ElectMasterHeader) AppendFields(dst Fields) Fields { return appendFields(h, dst) }
func (h *ElectMasterHeader) Decode(f Fields) error          { return decodeFields(h, f) }

// ElectMasterResponseHeader is the header of the answer to code 1002. Epochs are Raft terms.
type ElectMasterResponseHeader struct {
	MasterBrokerID    int64
	MasterAddress     string
	MasterEpoch       int32
	SyncStateSetEpoch int32
}

func (h *ElectMasterResponseHeader) visit(v *visitor) {
	v.needInt64("masterBrokerId", &h.MasterBrokerID)
	v.needText("masterAddress", &h.MasterAddress)
	v.needInt32("masterEpoch", &h.MasterEpoch)
	v.needInt32("syncStateSetEpoch", &h.SyncStateSetEpoch)
}
func (h *ElectMasterResponseHeader) AppendFields(dst Fields) Fields { return appendFields(h, dst) }
func (h *ElectMasterResponseHeader) Decode(f Fields) error          { return decodeFields(h, f) }
