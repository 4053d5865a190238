package auth

import (
	"cmp"
	"encoding/json"
	"strings"

	"github.com/raftmq/raftmq/broker/access"
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/internal/settings"
	"github.com/raftmq/raftmq/broker/internal/users"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// The plain accounts of RocketMQ 4: 50 UPDATE_AND_CREATE_ACL_CONFIG, 51 DELETE_ACL_CONFIG, 52
// GET_BROKER_CLUSTER_ACL_INFO, 53 UPDATE_GLOBAL_WHITE_ADDRS_CONFIG, 54 GET_BROKER_CLUSTER_ACL_CONFIG. They are another
// view of the users and rules of handle_access.go.
//
// Source: PlainPermissionManager. Difference: there are no address whitelists.

// plainAdmin serves RocketMQ 4's requests for the administration of accounts.
type plainAdmin struct {
	*accessAdmin
	config *settings.Config
}

func newPlainAdmin(d *Deps) *plainAdmin { return &plainAdmin{newAccessAdmin(d), d.Config} }

func (a *plainAdmin) Rules() []rpc.Rule {
	return []rpc.Rule{
		{Code: protocol.CodeUpdateAndCreateACLConfig, Class: protocol.Admin, Needs: rpc.OnCluster(access.Update),
			Follower: rpc.FollowerForwards, ChangesCatalog: true, Handle: a.put,
			Note: "No address whitelist; a rule can name its source addresses instead. An administrator is not limited by its permissions. " +
				"Permissions may be in lower case. An entry for a retry topic is stored as an entry for its consumer group"},
		{Code: protocol.CodeDeleteACLConfig, Class: protocol.Admin, Needs: rpc.OnCluster(access.Update),
			Follower: rpc.FollowerForwards, ChangesCatalog: true, Handle: a.delete},
		{Code: protocol.CodeGetBrokerClusterACLInfo, Class: protocol.Admin, Needs: rpc.OnCluster(access.Get),
			Follower: rpc.FollowerForwards, ConfirmLeader: true, Handle: a.version,
			Note: "Returns one version for all accounts"},
		{Code: protocol.CodeUpdateGlobalWhiteAddrsConfig, Class: protocol.Admin, Needs: rpc.OnCluster(access.Update),
			Follower: rpc.FollowerForwards, Handle: a.updateWhitelist,
			Note: "Always refused: there is no global address whitelist"},
		{Code: protocol.CodeGetBrokerClusterACLConfig, Class: protocol.Admin, Needs: rpc.OnCluster(access.Get),
			Follower: rpc.FollowerForwards, ConfirmLeader: true, Handle: a.list,
			Note: "Omits passwords, and rules that RocketMQ 4 cannot express"},
	}
}

var errWhitelist = rpc.Refuse(rpc.ErrBadParameter, "address whitelists are not supported, every request needs a user: restrict a user to addresses with raftmq acl allow or RocketMQ 5's createAcl")

func (a *plainAdmin) updateWhitelist(*rpc.Request) error { return errWhitelist }

// version responds with the version of the access records as the counter. The time of the last change is not stored.
func (a *plainAdmin) version(r *rpc.Request) error {
	version := protocol.DataVersion{Counter: int64(a.State.Access().Version)}
	h := protocol.PlainVersionHeader{
		Version:     string(version.Encode()),
		BrokerName:  a.config.Name,
		BrokerAddr:  a.config.Advertise,
		ClusterName: a.config.Cluster,
	}
	r.Succeed(h.AppendFields(nil), nil)
	return nil
}

// put creates an account, or changes the fields of an existing one that the request sets.
func (a *plainAdmin) put(r *rpc.Request) error {
	var h protocol.PlainAccountHeader
	if err := h.Decode(r.Ext); err != nil {
		return err
	}
	if h.WhiteRemoteAddress != "" {
		return errWhitelist
	}

	info := protocol.UserInfo{Username: h.AccessKey, Password: h.SecretKey, UserType: userNormal}
	if h.Admin {
		info.UserType = userSuper
	}
	records, u := a.State.Access(), users.Record{}
	if text := records.Texts[users.UserPrefix+h.AccessKey]; text != "" {
		if err := json.Unmarshal([]byte(text), &u); err != nil {
			return err
		}
	} else if err := checkUserName(h.AccessKey); err != nil {
		return err
	} else if h.SecretKey == "" {
		return rpc.Refuse(rpc.ErrBadParameter, "The secretKey of the new account %s is blank", h.AccessKey)
	} else {
		h.DefaultTopicPerm = cmp.Or(h.DefaultTopicPerm, "DENY") // as in RocketMQ; setting a default also adds the implicit rules
	}
	if err := a.update(r, &u, &info); err != nil {
		return err
	}

	perms := access.PlainPerms{
		DefaultTopic: h.DefaultTopicPerm,
		DefaultGroup: h.DefaultGroupPerm,
		Topics:       splitList(h.TopicPerms),
		Groups:       splitList(h.GroupPerms),
	}
	rules, err := users.DecodeAccount(records, h.AccessKey).Rules.WithPlain(perms, a.config.Cluster)
	if err != nil {
		return rpc.Refuse(rpc.ErrBadParameter, "%s", err)
	}
	return a.propose(r, records.Version, map[string]string{users.UserPrefix + h.AccessKey: users.EncodeText(u),
		users.RulesPrefix + h.AccessKey: users.EncodeRules(rules)})
}

// splitList splits a comma-separated list. It returns nil for "", which means "not given", and an empty list for ",".
func splitList(text string) []string {
	if text == "" {
		return nil
	}
	return strings.FieldsFunc(text, func(r rune) bool { return r == ',' })
}

func (a *plainAdmin) delete(r *rpc.Request) error {
	var h protocol.PlainAccountHeader
	if err := h.Decode(r.Ext); err != nil {
		return err
	}
	return a.remove(r, h.AccessKey)
}

func (a *plainAdmin) list(r *rpc.Request) error {
	list := protocol.PlainACL{GlobalWhiteAddrs: []string{}, PlainAccessConfigs: []protocol.PlainAccount{}}
	for _, u := range a.auth.Accounts().Sorted() {
		account := protocol.PlainAccount{AccessKey: u.Name, Admin: u.Super}
		account.DefaultTopicPerm, account.TopicPerms = access.Plain(u.Rules.Custom, access.Topic)
		account.DefaultGroupPerm, account.GroupPerms = access.Plain(u.Rules.Custom, access.Group)
		list.PlainAccessConfigs = append(list.PlainAccessConfigs, account)
	}
	return r.SucceedWith(list)
}
