package catalogserver

import (
	"errors"
	"net"
	"slices"

	"github.com/raftmq/raftmq/broker/internal/settings"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/internal/admin/placement"
	"github.com/raftmq/raftmq/internal/identity"
	"github.com/raftmq/raftmq/internal/namesrvkv"
)

// The kinds of records that this release gives a meaning. Records of other kinds are stored and copied like these.
// docs/format/catalog.md has the values.
const (
	KindAccess        = "access"
	KindSetting       = "setting"
	KindConsumerGroup = "consumerGroup"
	KindSubscription  = "subscription"
	KindTopic         = "topic"
	KindBrokerGroup   = "brokerGroup"
)

// IsAccessControl reports whether a record takes part in access decisions. For these the absence of a record matters as
// much as its value, so the records of two broker groups are never merged.
func IsAccessControl(k state.CatalogKey) bool {
	switch k.Kind {
	case KindAccess:
		return !namesrvkv.IsRecord(k.Name)
	case KindSetting:
		return k.Name == settings.KeyAuthentication || k.Name == settings.KeyAuthorization
	}
	return false
}

// Op is what a request asks for.
type Op string

const (
	// OpJoin admits a broker group that has never served.
	OpJoin Op = "join"
	// OpAdopt admits a broker group that has a permit, and merges its Records into the catalog.
	OpAdopt Op = "adopt"
	// OpProbe asks whether the catalog wants an OpOffer from a broker group that does not follow it. Diverged means yes.
	OpProbe Op = "probe"
	// OpOffer hands in a broker group's Copy and the Records of its tables, and returns what replaces the copy.
	OpOffer Op = "offer"
	// OpFetch returns the records that have changed after Revision.
	OpFetch Op = "fetch"
	// OpWatch waits until a fetch would return records, or for WatchTime, and returns the catalog's revision.
	OpWatch Op = "watch"
	// OpChange writes Records. It returns Conflict if it has access texts, and any access text has changed after Revision.
	OpChange Op = "change"
	// OpPlace writes the Placement of a topic. It returns Conflict if the topic has another version than the expected one.
	OpPlace Op = "place"
	// OpFixLayout makes the write queues of a topic its fixed layout, unless it has one or is being resized. It reads only
	// Topic and Version of the Placement.
	OpFixLayout Op = "fixLayout"
	// OpFirstUse reports the topic in Records, which a message has created or given a selector. The first report counts.
	OpFirstUse Op = "firstUse"
	// OpSetState makes the StateChange of a broker group. It returns Conflict if that is in another state than the
	// expected one.
	OpSetState Op = "setState"
	// OpNodeReport passes Body from a node to package nodes, which may wait for WatchTime before it answers.
	OpNodeReport Op = "nodeReport"
	// OpSetPassword sets the password of a super user for someone who knows the Raft secret. Package broker answers it.
	OpSetPassword Op = "setPassword"
)

// Request is a request of a broker group's leader.
type Request struct {
	Op       Op
	Group    string // the broker group that asks
	Epoch    string // the epoch of its copy; not for OpJoin and OpAdopt
	Revision uint64 // the revision of its copy
	// Records of topics have the Created of the sender's copy in an OpChange, or 0 if it lacks them.
	Records []*state.CatalogRecord

	// Releases before 0.8 send none of these.
	Cluster        identity.ClusterID // that its copy names
	Lineage        string
	CatalogLineage string                 // the lineage of the catalog group, as far as its copy knows
	Branch         string                 // the newest in its copy's History
	Target         *state.CatalogRecord   // its copy's record with TargetKey, if a sync is incomplete
	Detached       bool                   // it was restored as a copy of Cluster, and has followed no catalog since
	Full           bool                   // it copies the records of all broker groups
	Partial        bool                   // its copy does not have those yet
	Copy           []*state.CatalogRecord // for OpOffer

	// For OpChange.
	DeleteTopic         string // delete this topic in every broker group
	DeleteSubscriptions string // delete the subscriptions of this consumer group
	// GroupDeletion, if set, is recorded for that consumer group.
	GroupDeletion *GroupDeletion

	Placement   *Placement             // for OpPlace and OpFixLayout
	StateChange *placement.StateChange // for OpSetState
	Body        []byte                 // for OpNodeReport and OpInvite

	Stream func(net.Conn) // for OpOfferStream: gets the connection if it is taken. It is not sent
}

// Response answers a Request.
type Response struct {
	Failure Failure
	Remark  string // explains Failure
	Leader  string // with NotLeader: the Raft address of the leader, if it is known

	SupersededBy string // the request had no effect, because this lineage has replaced the sender's
	Emptied      bool   // the broker group has lost its data, and so may have issued queue offsets before
	Replace      bool   // Records do not continue the sender's copy, but replace it
	KeepTopics   bool   // with Replace: they must not delete a topic

	Epoch    string
	Revision uint64
	Records  []*state.CatalogRecord
	Now      int64    // with Records: the present time by the clock of their stamps
	Complete bool     // Records are all that the broker group copies, without tombstones: what is missing was deleted
	Groups   []string // after OpChange: the broker groups that follow the catalog
	Body     []byte   // after OpNodeReport

	Taken  bool           // after OpOfferStream: the connection now carries the requests of the catalog's leader
	stream func(net.Conn) // gets it on that leader
}

// Failure says why a request was not served. Only after Unknown may it have had an effect.
type Failure string

const (
	NotLeader   Failure = "notLeader"
	Unavailable Failure = "unavailable"
	Conflict    Failure = "conflict"
	Invalid     Failure = "invalid"
	Unknown     Failure = "unknown"
	Diverged    Failure = "diverged" // the sender's copy is no earlier state of this catalog; it must send OpOffer
)

// Error is a request that was not served.
type Error struct {
	Failure Failure
	Remark  string
}

func (e *Error) Error() string { return e.Remark }

// FailureOf returns the Failure of an *Error, and Unavailable for any other error.
func FailureOf(err error) Failure {
	if e := (*Error)(nil); errors.As(err, &e) {
		return e.Failure
	}
	return Unavailable
}

// BrokerGroupKey identifies the record which says that a broker group follows the catalog.
func BrokerGroupKey(group string) state.CatalogKey {
	return state.CatalogKey{Kind: KindBrokerGroup, Scope: group, Name: group}
}

// SubscriptionKey identifies the record which says that a consumer group is subscribed to a topic. Topic names contain
// no slash.
func SubscriptionKey(topic, group string) state.CatalogKey {
	return state.CatalogKey{Kind: KindSubscription, Name: topic + "/" + group}
}

// A log entry of the catalog, or of a copy, has at most this many records and about this many bytes of them.
const (
	batchRecordsMax = 1000
	batchBytesMax   = 256 << 10
)

// UserFirst moves a record that writes a user, if there is one, to the front. A broker group without users allows every
// request, so a change of several entries must not delete the last old user before it has added a new one.
func UserFirst(records []*state.CatalogRecord) {
	at := slices.IndexFunc(records, isUser)
	if at > 0 {
		user := records[at]
		copy(records[1:], records[:at])
		records[0] = user
	}
}

// NextBatch splits records into those for the next log entry and the rest.
func NextBatch(records []*state.CatalogRecord) (batch, rest []*state.CatalogRecord) {
	n := 0
	for size := 0; n < min(len(records), batchRecordsMax) && size < batchBytesMax; n++ {
		size += len(records[n].Name) + len(records[n].Value)
	}
	return records[:n], records[n:]
}
