package admin

import (
	"context"
	"encoding/json"

	"github.com/raftmq/raftmq/remoting/protocol"
)

// OverridesField in GET_BROKER_CONFIG asks for Overrides as JSON, and the response then has the same field. Releases
// before 0.9 ignore it.
const OverridesField = "raftmqOverrides"

// WithPasswordHashes as the value of OverridesField also asks for the stored forms of all passwords. Only a super user
// who has authenticated gets them, even while access control is off.
const WithPasswordHashes = "withPasswordHashes"

// OverrideSubject precedes the name of a setting in a CheckResult.
const OverrideSubject = "broker_config:"

// Overrides is what administrators have stored in a broker group, and none of RocketMQ's requests lists.
type Overrides struct {
	Settings       map[string]string `json:"settings"`                  // the settings of UPDATE_BROKER_CONFIG
	Namespaces     []string          `json:"namespaces,omitempty"`      // the namespaces of the NameServers' key-value entries
	PasswordHashes map[string][]byte `json:"password_hashes,omitempty"` // by user, each an access.Key
}

// ReadOverrides returns nil if the leader runs a release that cannot list them.
func ReadOverrides(ctx context.Context, leader Leader, withPasswords bool) (*Overrides, error) {
	header := WithField{Key: OverridesField, Value: "true"}
	if withPasswords {
		header.Value = WithPasswordHashes
	}
	resp, err := leader.Invoke(ctx, protocol.CodeGetBrokerConfig, header, nil)
	if err != nil {
		return nil, err
	}
	if _, understood := resp.Ext.Get(OverridesField); !understood {
		return nil, nil
	}
	var o Overrides
	return &o, json.Unmarshal(resp.Body, &o)
}
