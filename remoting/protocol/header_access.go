package protocol

import (
	"slices"
	"strings"
)

// splitNames cuts a list at its commas.
func splitNames(list string) []string {
	names := strings.Split(list, ",")
	for i := range names {
		names[i] = strings.TrimSpace(names[i])
	}
	return slices.DeleteFunc(names, func(n string) bool { return n == "" })
}

// UserHeader is the header of codes 3001 to 3004.
type UserHeader struct{ Username string }

func (h *UserHeader) visit(v *visitor) {
	v.text("username", &h.Username)
}
func (h *UserHeader) AppendFields(dst Fields) Fields { return appendFields(h, dst) }
func (h *UserHeader) Decode(f Fields) error          { return decodeFields(h, f) }

// UserListHeader is the header of code 3005. The filter is a part of the names; none is all.
type UserListHeader struct{ Filter string }

func (h *UserListHeader) visit(v *visitor) {
	v.text("filter", &h.Filter)
}
func (h *UserListHeader) AppendFields(dst Fields) Fields { return appendFields(h, dst) }
func (h *UserListHeader) Decode(f Fields) error          { return decodeFields(h, f) }

// ACLHeader is the header of codes 3006 to 3009; the policy type and the resource are 3008's.
type ACLHeader struct{ Subject, PolicyType, Resource string }

func (h *ACLHeader) visit(v *visitor) {
	v.text("subject", &h.Subject)
	v.text("policyType", &h.PolicyType)
	v.text("resource", &h.Resource)
}
func (h *ACLHeader) AppendFields(dst Fields) Fields { return appendFields(h, dst) }
func (h *ACLHeader) Decode(f Fields) error          { return decodeFields(h, f) }

// ACLListHeader is the header of code 3010.
type ACLListHeader struct{ SubjectFilter, ResourceFilter string }

func (h *ACLListHeader) visit(v *visitor) {
	v.text("subjectFilter", &h.SubjectFilter)
	v.text("resourceFilter", &h.ResourceFilter)
}
func (h *ACLListHeader) AppendFields(dst Fields) Fields { return appendFields(h, dst) }
func (h *ACLListHeader) Decode(f Fields) error          { return decodeFields(h, f) }

// PlainAccountHeader is the header of codes 50 and 51: an account as RocketMQ 4 has it. What is empty stays as it is.
type PlainAccountHeader struct {
	AccessKey, SecretKey, WhiteRemoteAddress string
	Admin                                    bool
	DefaultTopicPerm, DefaultGroupPerm       string
	TopicPerms, GroupPerms                   string // orders=PUB|SUB,bills=DENY
}

func (h *PlainAccountHeader) visit(v *visitor) {
	v.needText("accessKey", &h.AccessKey)
	v.text("secretKey", &h.SecretKey)
	v.text("whiteRemoteAddress", &h.WhiteRemoteAddress)
	v.bool("admin", &h.Admin, false)
	v.text("defaultTopicPerm", &h.DefaultTopicPerm)
	v.text("defaultGroupPerm", &h.DefaultGroupPerm)
	v.text("topicPerms", &h.TopicPerms)
	v.text("groupPerms", &h.GroupPerms)
}
func (h *PlainAccountHeader) AppendFields(dst Fields) Fields { return appendFields(h, dst) }
func (h *PlainAccountHeader) Decode(f Fields) error          { return decodeFields(h, f) }

// PlainVersionHeader answers code 52: which version of its accounts a broker of RocketMQ 4 has. The version is a
// DataVersion.
type PlainVersionHeader struct{ Version, BrokerName, BrokerAddr, ClusterName string }

func (h *PlainVersionHeader) visit(v *visitor) {
	v.needText("version", &h.Version)
	v.needText("brokerName", &h.BrokerName)
	v.needText("brokerAddr", &h.BrokerAddr)
	v.needText("clusterName", &h.ClusterName)
}
func (h *PlainVersionHeader) AppendFields(dst Fields) Fields { return appendFields(h, dst) }
func (h *PlainVersionHeader) Decode(f Fields) error          { return decodeFields(h, f) }

// Fields with which a client says who it is. Source: SessionCredentials.
const (
	FieldAccessKey     = "AccessKey"
	FieldSignature     = "Signature"
	FieldSecurityToken = "SecurityToken"
	// FieldSignedDate is there if the client speaks gRPC: then it signed this text alone.
	FieldSignedDate = "SignedDate"
	// FieldOpenStream is in a CHECK_CLIENT_CONFIG with which the gRPC proxy has the signature of an open stream checked
	// again: its date may be of any age.
	FieldOpenStream = "raftmq.openStream"
	// fieldUniqueQuery is added by clients up to V4_9_3 after they have signed.
	fieldUniqueQuery = "_UNIQUE_KEY_QUERY"
	versionSigned    = 399 // V4_9_3
)

// AppendSigned appends the text that a client signs before the body: the values of all fields by their keys.
func AppendSigned(dst []byte, fields Fields, version int32) []byte {
	var room [32]int
	order := room[:0]
	for i := range fields {
		if key := fields[i].Key; key != FieldSignature && (key != fieldUniqueQuery || version > versionSigned) {
			order = append(order, i)
		}
	}
	slices.SortFunc(order, func(a, b int) int { return strings.Compare(fields[a].Key, fields[b].Key) })
	for _, i := range order {
		dst = append(dst, fields[i].Value...)
	}
	return dst
}
