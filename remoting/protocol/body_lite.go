package protocol

// The actions of a LiteSubscription. Source: LiteSubscriptionAction.
const (
	LitePartialAdd     = "PARTIAL_ADD"     // subscribes to the lite topics; in an exclusive group it takes them from their owners
	LitePartialRemove  = "PARTIAL_REMOVE"  // unsubscribes from the lite topics
	LiteCompleteAdd    = "COMPLETE_ADD"    // the full sync: the client wants exactly these lite topics; it takes none from another client
	LiteCompleteRemove = "COMPLETE_REMOVE" // the client terminates, and all its subscriptions end
)

// The types of a LiteOffsetOption. Source: OffsetOption.Type.
const (
	LiteOffsetPolicy    = "POLICY"    // Value is one of the policies below
	LiteOffsetAt        = "OFFSET"    // Value is an offset; one outside the lite topic means its nearest end
	LiteOffsetTail      = "TAIL_N"    // the last Value messages
	LiteOffsetTimestamp = "TIMESTAMP" // the first message that was stored at Value (ms) or later
)

// The values of a LiteOffsetOption of type LiteOffsetPolicy.
const (
	LitePolicyLast int64 = 0 // where the consumer group has stopped
	LitePolicyMin  int64 = 1
	LitePolicyMax  int64 = 2
)

// LiteOffsetOption says where a consumer group goes on in a lite topic. Source: OffsetOption.
type LiteOffsetOption struct {
	Type  string `json:"type"`
	Value int64  `json:"value"`
}

// LiteSubscription is one change of a client's subscriptions. Source: LiteSubscriptionDTO.
type LiteSubscription struct {
	Action       string            `json:"action"`
	ClientID     string            `json:"clientId"`
	Group        string            `json:"group"`
	LiteTopics   []string          `json:"liteTopicSet"`
	OffsetOption *LiteOffsetOption `json:"offsetOption,omitempty"` // only with LitePartialAdd; it moves the offset of the whole consumer group
	Topic        string            `json:"topic"`                  // the parent topic
	Version      int64             `json:"version"`                // ignored
}

// LiteSubscriptionRequest is the body of code 200071, which has no header. Source: LiteSubscriptionCtlRequestBody.
//
// Entries take effect in order, each as a whole or not at all, and the first that fails ends the request. It is safe to
// repeat. A subscription creates no lite topic, and a sync that changes nothing writes nothing to the log. The answer
// is 0 with a [LiteSubscriptionResponse], an error that is listed at [PopLiteMessageHeader], 2018 if the client or the
// broker group would have too many subscriptions, 13 for an illegal name of a lite topic, or 604 for an empty request
// and for a partial change in a wildcard group. A removal succeeds even if the topic or the consumer group is gone.
type LiteSubscriptionRequest struct {
	Subscriptions []LiteSubscription `json:"subscriptionSet"`
}

func (r LiteSubscriptionRequest) Encode() []byte {
	all := make([]LiteSubscription, len(r.Subscriptions))
	for i, s := range r.Subscriptions {
		s.LiteTopics = orEmpty(s.LiteTopics)
		all[i] = s
	}
	return encode(LiteSubscriptionRequest{all})
}
func (r *LiteSubscriptionRequest) Decode(b []byte) error { return decode(b, r) }

// LiteSubscriptionResponse is the body of the answer to code 200071. It is this project's own.
type LiteSubscriptionResponse struct {
	// Unsubscribed has the lite topics that a full sync lists although another client of an exclusive group has taken
	// them. The client does not get them, however often it lists them, until it sends LitePartialAdd. It should be told to
	// unsubscribe.
	Unsubscribed []string `json:"unsubscribed"`
}

func (r LiteSubscriptionResponse) Encode() []byte {
	r.Unsubscribed = orEmpty(r.Unsubscribed)
	return encode(r)
}
func (r *LiteSubscriptionResponse) Decode(b []byte) error { return decode(b, r) }

// BrokerLiteInfo is the body of the answer to code 200074. Source: GetBrokerLiteInfoResponseBody.
type BrokerLiteInfo struct {
	QueueCount        int                 `json:"cqTableSize"`
	LightQueues       int                 `json:"currentLmqNum"`
	Clients           int                 `json:"eventMapSize"`
	Groups            map[string][]string `json:"groupMeta"` // the bound consumer groups, by parent topic
	SubscriptionCount int                 `json:"liteSubscriptionCount"`
	LightQueuesMax    int                 `json:"maxLmqNum"`
	OffsetCount       int                 `json:"offsetTableSize"`
	LeaseCount        int                 `json:"orderInfoCount"`
	StoreType         string              `json:"storeType"`
	Expirations       map[string]int      `json:"topicMeta"` // minutes, by parent topic; -1: never
}

func (i BrokerLiteInfo) Encode() []byte {
	i.Groups, i.Expirations = orEmptyMap(i.Groups), orEmptyMap(i.Expirations)
	return encode(i)
}
func (i *BrokerLiteInfo) Decode(b []byte) error { return decode(b, i) }

// ParentTopicInfo is the body of the answer to code 200075, whose header is a TopicHeader. Source:
// GetParentTopicInfoResponseBody.
type ParentTopicInfo struct {
	Groups      []string `json:"groups"`
	LiteTopics  int      `json:"liteTopicCount"`
	LightQueues int      `json:"lmqNum"` // the count of the whole broker group
	Topic       string   `json:"topic"`
	Expiration  int      `json:"ttl"` // minutes; -1: never
}

func (i ParentTopicInfo) Encode() []byte {
	i.Groups = orEmpty(i.Groups)
	return encode(i)
}
func (i *ParentTopicInfo) Decode(b []byte) error { return decode(b, i) }

// LiteSubscriber is a client that receives a lite topic. A wildcard group is listed once, with the client id "*".
// Source: ClientGroup.
type LiteSubscriber struct {
	ClientID string `json:"clientId"`
	Group    string `json:"group"`
}

// LiteTopicInfo is the body of the answer to code 200076. Source: GetLiteTopicInfoResponseBody.
type LiteTopicInfo struct {
	LiteTopic   string           `json:"liteTopic"`
	ParentTopic string           `json:"parentTopic"`
	IsHere      bool             `json:"shardingToBroker"` // this broker group has the lite topic
	Subscribers []LiteSubscriber `json:"subscriber"`
	Offsets     TopicOffset      `json:"topicOffset"`
}

func (i LiteTopicInfo) Encode() []byte {
	i.Subscribers = orEmpty(i.Subscribers)
	return encode(i)
}
func (i *LiteTopicInfo) Decode(b []byte) error { return decode(b, i) }

// LiteClientInfo is the body of the answer to code 200077. Source: GetLiteClientInfoResponseBody.
type LiteClientInfo struct {
	ClientID        string   `json:"clientId"`
	Group           string   `json:"group"`
	LastAccessTime  int64    `json:"lastAccessTime"`  // ms, of its last poll at this leader; 0: none
	LastConsumeTime int64    `json:"lastConsumeTime"` // ms, when this leader last gave it messages; 0: never
	LiteTopicCount  int      `json:"liteTopicCount"`  // -1: the client is unknown
	LightQueues     []string `json:"liteTopicSet"`    // the names of the lite topics' light queues
	ParentTopic     string   `json:"parentTopic"`
}

func (i LiteClientInfo) Encode() []byte {
	i.LightQueues = orEmpty(i.LightQueues)
	return encode(i)
}
func (i *LiteClientInfo) Decode(b []byte) error { return decode(b, i) }

// LiteLag is the lag of a consumer group in one lite topic. Source: LiteLagInfo.
type LiteLag struct {
	Oldest    int64  `json:"earliestUnconsumedTimestamp"` // ms, store time of the first unacknowledged message; -1: unknown
	Lag       int64  `json:"lagCount"`
	LiteTopic string `json:"liteTopic"`
}

// LiteGroupInfo is the body of the answer to code 200078. Source: GetLiteGroupInfoResponseBody.
type LiteGroupInfo struct {
	Oldest      int64          `json:"earliestUnconsumedTimestamp"` // as in LiteLag; -1 also if there is no lag
	Group       string         `json:"group"`
	ByLag       []LiteLag      `json:"lagCountTopK"`
	ByAge       []LiteLag      `json:"lagTimestampTopK"`
	LiteTopic   string         `json:"liteTopic,omitempty"`
	Offsets     *OffsetWrapper `json:"liteTopicOffsetWrapper,omitempty"` // the offsets of LiteTopic, if this broker group has it
	ParentTopic string         `json:"parentTopic"`
	Lag         int64          `json:"totalLagCount"`
}

func (i LiteGroupInfo) Encode() []byte {
	i.ByLag, i.ByAge = orEmpty(i.ByLag), orEmpty(i.ByAge)
	return encode(i)
}
func (i *LiteGroupInfo) Decode(b []byte) error { return decode(b, i) }
