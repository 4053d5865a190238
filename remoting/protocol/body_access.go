package protocol

import "encoding/json"

// UserInfo is a user: the body of codes 3001 and 3002, and of the answer to 3004. Source: UserInfo. A password is only
// sent to a broker.
type UserInfo struct {
	Password   string `json:"password,omitempty"`
	UserStatus string `json:"userStatus,omitempty"` // enable or disable
	UserType   string `json:"userType,omitempty"`   // Super or Normal
	Username   string `json:"username"`
}

func (u UserInfo) Encode() []byte         { return encode(u) }
func (u *UserInfo) Decode(b []byte) error { return decode(b, u) }

// UserList is the body of the answer to code 3005.
type UserList []UserInfo

func (l UserList) Encode() []byte         { return encode(orEmpty(l)) }
func (l *UserList) Decode(b []byte) error { return decode(b, l) }

// ACLInfo is what a subject may do: the body of codes 3006 and 3007, and of the answer to 3009. Source: AclInfo.
type ACLInfo struct {
	Policies []PolicyInfo `json:"policies"`
	Subject  string       `json:"subject"` // User:name
}

// PolicyInfo has the custom or the default rules of a subject.
type PolicyInfo struct {
	Entries    []PolicyEntryInfo `json:"entries"`
	PolicyType string            `json:"policyType"` // Custom or Default
}

// PolicyEntryInfo is one rule.
type PolicyEntryInfo struct {
	Actions   Names    `json:"actions"`
	Decision  string   `json:"decision"` // Allow or Deny
	Resource  string   `json:"resource"`
	SourceIPs []string `json:"sourceIps,omitzero"` // empty: from anywhere
}

// Names is a list of names; some clients send one text with commas.
type Names []string

func (n *Names) UnmarshalJSON(b []byte) error {
	var one string
	if json.Unmarshal(b, &one) == nil {
		*n = splitNames(one)
		return nil
	}
	return json.Unmarshal(b, (*[]string)(n))
}

func (a ACLInfo) Encode() []byte         { return encode(a) }
func (a *ACLInfo) Decode(b []byte) error { return decode(b, a) }

// ACLList is the body of the answer to code 3010.
type ACLList []ACLInfo

func (l ACLList) Encode() []byte         { return encode(orEmpty(l)) }
func (l *ACLList) Decode(b []byte) error { return decode(b, l) }

// PlainACL is the body of the answer to code 54: the accounts as RocketMQ 4 has them. Source: AclConfig.
type PlainACL struct {
	GlobalWhiteAddrs   []string       `json:"globalWhiteAddrs"`
	PlainAccessConfigs []PlainAccount `json:"plainAccessConfigs"`
}

// PlainAccount is one of them.
type PlainAccount struct {
	AccessKey        string   `json:"accessKey"`
	Admin            bool     `json:"admin"`
	DefaultGroupPerm string   `json:"defaultGroupPerm"`
	DefaultTopicPerm string   `json:"defaultTopicPerm"`
	GroupPerms       []string `json:"groupPerms"`
	TopicPerms       []string `json:"topicPerms"`
}

func (a PlainACL) Encode() []byte         { return encode(a) }
func (a *PlainACL) Decode(b []byte) error { return decode(b, a) }
