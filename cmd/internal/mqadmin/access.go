package mqadmin

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/raftmq/raftmq/client"
	terminal "github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/internal/admin"
	"github.com/raftmq/raftmq/internal/loss"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// Users and rules. RocketMQ's tools print passwords; brokers of ours do not have them.

func userInfo(c *call) protocol.UserInfo {
	return protocol.UserInfo{
		Username:   c.text('u', ""),
		Password:   c.text('p', ""),
		UserType:   c.text('t', ""),
		UserStatus: c.text('s', ""),
	}
}

func createUser(ctx context.Context, c *call) error {
	return c.change(ctx, admin.CreateUser(userInfo(c)), "create user to ", " success.")
}

func updateUser(ctx context.Context, c *call) error {
	return c.change(ctx, admin.UpdateUser(userInfo(c)), "update user to ", " success.")
}

func deleteUser(ctx context.Context, c *call) error {
	c.warnIfMissing(ctx, client.ObjectUser, c.text('u', ""))
	return c.change(ctx, admin.DeleteUser(c.text('u', "")), "delete user to ", " success.")
}

const userColumns = "%-16s  %-22s  %-22s  %-22s\n"

// queryFirstLeader decodes the answer of the first leader: all have the same users and rules.
func queryFirstLeader(ctx context.Context, c *call, code int32, header protocol.Header, into interface{ Decode([]byte) error }) error {
	addrs, err := c.leaders(ctx)
	if err != nil {
		return err
	}
	return admin.LeaderAt(c.client, addrs[0]).Query(ctx, code, header, into)
}

func getUser(ctx context.Context, c *call) error {
	var u protocol.UserInfo
	if err := queryFirstLeader(ctx, c, protocol.CodeAuthGetUser, &protocol.UserHeader{Username: c.text('u', "")}, &u); err != nil {
		return err
	}
	if u.Username == "" {
		return fmt.Errorf("there is no user %s", c.text('u', ""))
	}
	printUsers(c, protocol.UserList{u})
	return nil
}

func listUser(ctx context.Context, c *call) error {
	var list protocol.UserList
	err := queryFirstLeader(ctx, c, protocol.CodeAuthListUser, &protocol.UserListHeader{Filter: c.text('f', "")}, &list)
	if err == nil {
		printUsers(c, list)
	}
	return err
}

func printUsers(c *call, list protocol.UserList) {
	c.printf(userColumns, "#UserName", "#Password", "#UserType", "#UserStatus")
	for _, u := range list {
		c.printf(userColumns, terminal.Plain(u.Username), "-", u.UserType, u.UserStatus)
	}
}

func createACL(ctx context.Context, c *call) error { return putACL(ctx, c, "create") }

func updateACL(ctx context.Context, c *call) error { return putACL(ctx, c, "update") }

// putACL is createAcl and updateAcl: a rule takes the place of the old one for its resource.
func putACL(ctx context.Context, c *call, verb string) error {
	list := func(letter byte) []string {
		return strings.FieldsFunc(c.text(letter, ""), func(r rune) bool { return r == ',' || r == ' ' })
	}
	rule := protocol.PolicyEntryInfo{Actions: list('a'), Decision: c.text('d', ""), SourceIPs: list('i')}
	return c.change(ctx, admin.PutRules(c.text('s', ""), rule, list('r')...), verb+" acl to ", " success.")
}

func deleteACL(ctx context.Context, c *call) error {
	return c.change(ctx, admin.DeleteRules(c.text('s', ""), c.text('r', "")), "delete acl to ", " success.")
}

const ruleColumns = "%-16s  %-10s  %-22s  %-20s  %-24s  %-10s\n"

func getACL(ctx context.Context, c *call) error {
	var info protocol.ACLInfo
	err := queryFirstLeader(ctx, c, protocol.CodeAuthGetACL, &protocol.ACLHeader{Subject: c.text('s', "")}, &info)
	if err == nil {
		printRules(c, protocol.ACLList{info})
	}
	return err
}

func listACL(ctx context.Context, c *call) error {
	var list protocol.ACLList
	err := queryFirstLeader(ctx, c, protocol.CodeAuthListACL, &protocol.ACLListHeader{
		SubjectFilter:  c.text('s', ""),
		ResourceFilter: c.text('r', ""),
	}, &list)
	if err == nil {
		printRules(c, list)
	}
	return err
}

func printRules(c *call, list protocol.ACLList) {
	c.printf(ruleColumns, "#Subject", "#PolicyType", "#Resource", "#Actions", "#SourceIp", "#Decision")
	for _, info := range list {
		for _, p := range info.Policies {
			for _, e := range p.Entries {
				c.printf(ruleColumns, terminal.Plain(info.Subject), p.PolicyType, terminal.Plain(e.Resource),
					"["+strings.Join(e.Actions, ", ")+"]", strings.Join(e.SourceIPs, ","), e.Decision)
			}
		}
	}
}

// copyUser copies users from one broker to another. Brokers of RocketMQ tell passwords, ours do not have them.
func copyUser(ctx context.Context, c *call) error {
	from, to := c.text('f', ""), c.text('t', "")
	var list protocol.UserList
	if err := admin.LeaderAt(c.client, from).Query(ctx, protocol.CodeAuthListUser, &protocol.UserListHeader{}, &list); err != nil {
		return err
	}
	wanted := "," + strings.ReplaceAll(c.text('u', ""), " ", "") + ","
	for _, info := range list {
		if c.has('u') && !strings.Contains(wanted, ","+info.Username+",") {
			continue
		}
		if info.Password == "" {
			return fmt.Errorf("%s does not return the password of %s: create the user at %s with createUser", from, info.Username, to)
		}
		if err := admin.CreateUser(info)(ctx, admin.LeaderAt(c.client, to)); err != nil {
			return err
		}
		c.printf("copy user of %s from %s to %s success.\n", info.Username, from, to)
	}
	return nil
}

// copyACL copies rules from one broker to another, whose users there must be.
func copyACL(ctx context.Context, c *call) error {
	from, to := c.text('f', ""), c.text('t', "")
	var list protocol.ACLList
	if err := admin.LeaderAt(c.client, from).Query(ctx, protocol.CodeAuthListACL, &protocol.ACLListHeader{}, &list); err != nil {
		return err
	}
	present := rulesAt(ctx, c, to)

	wanted := "," + strings.ReplaceAll(c.text('s', ""), " ", "") + ","
	for _, info := range list {
		if c.has('s') && !strings.Contains(wanted, ","+info.Subject+",") {
			continue
		}
		if _, err := c.client.Invoke(ctx, to, protocol.CodeAuthCreateACL, &protocol.ACLHeader{Subject: info.Subject}, info.Encode()); err != nil {
			return err
		}
		c.printf("copy acl of %s from %s to %s success.\n", info.Subject, from, to)
		if replaced := replacedRules(info, present); len(replaced) > 0 {
			c.warn(to, terminal.Plain(fmt.Sprintf("the copy has replaced these rules of %s: %s", info.Subject, strings.Join(replaced, "; "))))
		}
	}
	return nil
}

// ruleKey identifies a rule. A new rule replaces the one with the same key.
type ruleKey struct{ subject, policyType, resource string }

// rulesAt describes the rules of a broker. A copy needs no right to list them, so a failure is only a warning.
func rulesAt(ctx context.Context, c *call, addr string) map[ruleKey]string {
	ctx, cancel := loss.WithWarningTimeout(ctx)
	defer cancel()

	var list protocol.ACLList
	if err := admin.LeaderAt(c.client, addr).Query(ctx, protocol.CodeAuthListACL, &protocol.ACLListHeader{}, &list); err != nil {
		c.warn(addr, "the existing rules could not be listed; any for the same user and resource is replaced")
	}

	rules := map[ruleKey]string{}
	for _, info := range list {
		for _, p := range info.Policies {
			for _, e := range p.Entries {
				rules[ruleKey{info.Subject, p.PolicyType, e.Resource}] = describeRule(e)
			}
		}
	}
	return rules
}

// replacedRules returns the present rules that info changes.
func replacedRules(info protocol.ACLInfo, present map[ruleKey]string) (replaced []string) {
	for _, p := range info.Policies {
		for _, e := range p.Entries {
			if was, ok := present[ruleKey{info.Subject, p.PolicyType, e.Resource}]; ok && was != describeRule(e) {
				replaced = append(replaced, was)
			}
		}
	}
	return replaced
}

func describeRule(e protocol.PolicyEntryInfo) string {
	text := e.Decision + " " + strings.Join(slices.Sorted(slices.Values(e.Actions)), ",") + " " + e.Resource
	if len(e.SourceIPs) > 0 {
		text += " from " + strings.Join(e.SourceIPs, ",")
	}
	return text
}
