package protocol

// BrokerStatsItem is the increase of a counter over a period. Source: BrokerStatsItem.
type BrokerStatsItem struct {
	AvgPT float64 `json:"avgpt"` // in a request
	Sum   int64   `json:"sum"`
	TPS   float64 `json:"tps"` // in a second
}

// BrokerStats is the body of the answer to code 315. Source: BrokerStatsData.
type BrokerStats struct {
	Day    BrokerStatsItem `json:"statsDay"`
	Hour   BrokerStatsItem `json:"statsHour"`
	Minute BrokerStatsItem `json:"statsMinute"`
}

func (s BrokerStats) Encode() []byte         { return encode(s) }
func (s *BrokerStats) Decode(b []byte) error { return decode(b, s) }
