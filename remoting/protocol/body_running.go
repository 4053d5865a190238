package protocol

// ConsumerRunningInfo is what a client says about itself: the answer to code 307. Source: ConsumerRunningInfo.
type ConsumerRunningInfo struct {
	JStack          string                            `json:"jstack,omitempty"` // the stack dump of a Java client that was asked for it
	MQTable         map[MessageQueue]ProcessQueueInfo `json:"mqTable"`
	Properties      map[string]string                 `json:"properties"`
	StatusTable     map[string]ConsumeStatus          `json:"statusTable"` // by topic
	SubscriptionSet []SubscriptionData                `json:"subscriptionSet"`
}

// PropertyConsumeOrderly is "true" for a consumer that consumes in order.
const PropertyConsumeOrderly = "PROP_CONSUMEORDERLY"

// ProcessQueueInfo is a queue as its consumer sees it. Times are in ms.
type ProcessQueueInfo struct {
	CachedMsgCount          int32 `json:"cachedMsgCount"`
	CachedMsgMaxOffset      int64 `json:"cachedMsgMaxOffset"`
	CachedMsgMinOffset      int64 `json:"cachedMsgMinOffset"`
	CachedMsgSizeInMiB      int32 `json:"cachedMsgSizeInMiB"`
	CommitOffset            int64 `json:"commitOffset"`
	Dropped                 bool  `json:"droped"` // as RocketMQ spells it
	LastConsumeTimestamp    int64 `json:"lastConsumeTimestamp"`
	LastLockTimestamp       int64 `json:"lastLockTimestamp"`
	LastPullTimestamp       int64 `json:"lastPullTimestamp"`
	Locked                  bool  `json:"locked"`
	TransactionMsgCount     int32 `json:"transactionMsgCount"`
	TransactionMsgMaxOffset int64 `json:"transactionMsgMaxOffset"`
	TransactionMsgMinOffset int64 `json:"transactionMsgMinOffset"`
	TryUnlockTimes          int64 `json:"tryUnlockTimes"`
}

// ConsumeStatus is how fast a client consumes a topic. Times are in ms, rates in messages a second.
type ConsumeStatus struct {
	ConsumeFailedMsgs int64   `json:"consumeFailedMsgs"` // in the last hour
	ConsumeFailedTPS  float64 `json:"consumeFailedTPS"`
	ConsumeOKTPS      float64 `json:"consumeOKTPS"`
	ConsumeRT         float64 `json:"consumeRT"`
	PullRT            float64 `json:"pullRT"`
	PullTPS           float64 `json:"pullTPS"`
}

func (i ConsumerRunningInfo) Encode() []byte {
	dst := []byte{'{'}
	if i.JStack != "" {
		dst = append(append(append(dst, `"jstack":`...), encode(i.JStack)...), ',')
	}
	dst = appendQueueTable(append(dst, `"mqTable":`...), i.MQTable)
	dst = append(append(dst, `,"properties":`...), encode(orEmptyMap(i.Properties))...)
	dst = append(append(dst, `,"statusTable":`...), encode(orEmptyMap(i.StatusTable))...)
	return append(append(append(dst, `,"subscriptionSet":`...), encode(orEmpty(i.SubscriptionSet))...), '}')
}
func (i *ConsumerRunningInfo) Decode(b []byte) error { return decode(b, i) }

// ConsumeResult is a client's result of consuming one message: the answer to code 309. Source:
// ConsumeMessageDirectlyResult.
type ConsumeResult struct {
	AutoCommit     bool   `json:"autoCommit"`
	ConsumeResult  string `json:"consumeResult"` // CR_SUCCESS, CR_LATER, …
	Order          bool   `json:"order"`
	Remark         string `json:"remark,omitempty"`
	SpentTimeMills int64  `json:"spentTimeMills"`
}

func (r ConsumeResult) Encode() []byte         { return encode(r) }
func (r *ConsumeResult) Decode(b []byte) error { return decode(b, r) }
