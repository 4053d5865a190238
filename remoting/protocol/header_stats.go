package protocol

// BrokerStatsHeader is the header of code 315. Source: ViewBrokerStatsDataRequestHeader.
type BrokerStatsHeader struct {
	StatsName string // what is counted
	StatsKey  string // the topic, "TOPIC@GROUP" or cluster to report on
}

func (h *BrokerStatsHeader) visit(v *visitor) {
	v.needText("statsName", &h.StatsName)
	v.needText("statsKey", &h.StatsKey)
}
func (h *BrokerStatsHeader) AppendFields(dst Fields) Fields { return appendFields(h, dst) }
func (h *BrokerStatsHeader) Decode(f Fields) error          { return decodeFields(h, f) }
