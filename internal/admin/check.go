package admin

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"

	"github.com/raftmq/raftmq/internal/reqcode"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// CodeCheckChanges takes a ChangeCheck and returns a CheckResult, as JSON. It changes nothing. Releases before 0.8 do
// not support it.
const CodeCheckChanges int32 = reqcode.CheckChanges

// ChangeCheck asks a leader whether it would accept changes from this user.
type ChangeCheck struct {
	Topics    []protocol.TopicConfig             `json:"topics,omitempty"` // as in a list of topics to create or update
	Groups    []protocol.SubscriptionGroupConfig `json:"groups,omitempty"`
	Users     []UserCheck                        `json:"users,omitempty"`
	Deletions []string                           `json:"deletions,omitempty"`  // Topic:NAME or Group:NAME
	Access    bool                               `json:"access,omitempty"`     // any rule or quota changes
	NewTopics int                                `json:"new_topics,omitempty"` // in all, for the limit on topics
	Overrides map[string]string                  `json:"overrides,omitempty"`  // settings of UPDATE_BROKER_CONFIG; releases before 0.9 ignore them

	UnmetRetention string `json:"-"` // Preflight sends it as protocol.UnmetRetentionField, like the change itself
}

// UserCheck is a user that is to be created, changed or deleted.
type UserCheck struct {
	Name  string `json:"name"`
	Super bool   `json:"super,omitempty"`
	Salt  string `json:"salt,omitempty"`
	Proof []byte `json:"proof,omitempty"` // the PasswordProof of the wanted password
}

// PasswordProof lets a broker compare a password without receiving it. key is the access.Key of the password.
func PasswordProof(key []byte, salt string) []byte {
	mac := hmac.New(sha256.New, key)
	mac.Write([]byte(salt))
	return mac.Sum(nil)
}

// CheckResult is the answer to a ChangeCheck.
type CheckResult struct {
	Refusals        map[string]string            `json:"refusals"`               // by Topic:NAME, Group:NAME, User:NAME or OverrideSubject+NAME
	GroupAttributes map[string]map[string]string `json:"group_attributes"`       // by consumer group, as they would be stored
	SamePassword    map[string]bool              `json:"same_password"`          // by user
	TakesHashes     bool                         `json:"takes_hashes,omitempty"` // PutUserWithHash works; not before release 0.9
}

// CheckChanges sends a ChangeCheck, and adds the answer to result.
func CheckChanges(ctx context.Context, leader Leader, check ChangeCheck, result *CheckResult) error {
	return leader.InvokeJSON(ctx, CodeCheckChanges, nil, check, result)
}
