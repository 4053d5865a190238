package console

import (
	"bytes"
	"fmt"
	"io/fs"
	"os"
	"strings"
	"testing"
)

// tick changes a check box by its label.
func (p *page) tick(label string) {
	p.t.Helper()
	p.clickOn(fmt.Sprintf(`//label[normalize-space()=%s]/input`, literal(label)))
}

const dialogClosed = `!document.querySelector("dialog")`

// showing is an expression that is true while a text is on the screen.
func showing(text string) string { return fmt.Sprintf(`document.body.innerText.includes(%q)`, text) }

// confirm presses the submit button of a dialog, and waits until the dialog has closed.
func (p *page) confirm(verb string) {
	p.t.Helper()
	p.press(verb)
	p.holds(dialogClosed)
}

// within presses a button in the row of a table that begins with a text.
func (p *page) within(row, label string) {
	p.t.Helper()
	p.clickOn(fmt.Sprintf(`//tr[td[1][normalize-space()=%s]]//button[normalize-space()=%s]`, literal(row), literal(label)))
}

// A person makes users whose names could be taken for markup and formulas, has requests checked, and sees who may read
// a topic. No password stays anywhere.
func TestUsersAreMadeAndChecked(t *testing.T) {
	t.Parallel()
	cluster := startGroup(t)
	const rootSecret, shopSecret = "canary-of-root", "canary-of-shop"
	_, followers := cluster.nodes(t)
	p := open(t, followers[0].Admin, "en")
	p.visit("/users")
	p.reads("There are no users, so every client has full access.")
	make := func(name, secret string, super bool) {
		t.Helper()
		p.press("Create user")
		p.fill("Name", name)
		p.fill("Password", secret)
		if super {
			p.tick("Super user (full access)")
		}
		p.confirm("Create user")
		p.reads("Access control is off", name)
	}
	make(bold, rootSecret, true)
	make(formula, shopSecret, false)
	p.within(formula, "Add rule")
	p.fill("Resource", "orders")
	p.fill("Source addresses", "10.0.0.0/8")
	p.confirm("Add rule")
	p.reads("Allow Pub, Sub · Topic:orders · from 10.0.0.0/8")
	cluster.must(t, "topic", "produce", "orders", "-m", "without a user")
	p.reads("Requests that would have been denied in the last 15 minutes", "SEND_MESSAGE_V2")

	p.press("Enable access control")
	p.reads("The client sent no access key", "raftmq acl on")
	p.press("Enable access control")
	p.reads("only a super user may have requests checked")
	p.closeDialog()
	p.press("Sign in")
	p.fill("User", bold)
	p.fill("Password", rootSecret)
	p.confirm("Sign in")
	p.press("Enable access control")
	p.confirm("Enable access control")
	p.reads("Access control is on: a request is denied unless a rule allows it.")

	p.visit("/topics/orders")
	p.openTab("Access")
	p.reads(formula, "Allow Pub, Sub · Topic:orders · from 10.0.0.0/8", "raftmq acl list")

	p.visit("/users")
	p.press("Disable access control")
	p.confirm("Disable access control")
	p.reads("Access control is off")
	for _, name := range []string{formula, bold} {
		p.within(name, "Delete")
		p.confirm("Delete user")
	}
	p.reads("There are no users")
	p.visit("/changes")
	p.reads("user "+bold+" at 127.0.0.1 deleted a user (username="+formula+")", "created ACL rules", "allow Pub,Sub Topic:orders")
	for _, secret := range []string{rootSecret, shopSecret} {
		if file := cluster.holding(t, secret); file != "" {
			t.Errorf("%s holds a password", file)
		}
	}
}

// holding returns a file of the cluster that has a text, "" if none has.
func (g *group) holding(t *testing.T, text string) (found string) {
	t.Helper()
	err := fs.WalkDir(os.DirFS(g.Dir), ".", func(name string, d fs.DirEntry, err error) error {
		if err != nil || !d.Type().IsRegular() {
			return nil // files come and go
		}
		if held, err := os.ReadFile(g.Dir + "/" + name); err == nil && bytes.Contains(held, []byte(text)) {
			found = name
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return found
}

// The values of all nodes and the routes of all NameServers are there, and what is wrong with them is said.
func TestConfigurationAndNameServers(t *testing.T) {
	t.Parallel()
	cluster := startGroup(t)
	leader, followers := cluster.nodes(t)
	p := open(t, followers[0].Admin, "en")
	p.visit("/nameservers")
	p.reads(cluster.Namesrv, "All NameServers return the same routes.", "RaftNode00", "2 followers")
	p.fill("Topic", "orders")
	p.press("Show routes")
	p.reads("4 queues")
	p.visit("/nameservers?topic=" + "%3Cb%3Ebold%3C%2Fb%3E")
	p.reads("No NameServer has a route for this topic")

	p.visit("/configuration")
	p.reads("data_dir", "cluster.hcl:", "--data")
	p.press("Reload configuration")
	p.press("Reload configuration")
	p.reads("Applied: none. Restart needed for: none.")
	cluster.mqadmin(t, "updateBrokerConfig", "-c", "DefaultCluster", "-k", "fileReservedTime", "-v", "48")
	cluster.nodes(t)
	p.visit("/configuration")
	p.reads("Runtime overrides", "fileReservedTime", "48")
	p.visit("/changes")
	p.reads("changed settings: fileReservedTime=48", "reloaded the configuration (node="+followers[0].ID+")")

	cluster.Kill(leader.ID)
	p.visit("/configuration")
	p.reads(strings.TrimPrefix(leader.Admin, "http://"), "connection refused")
	cluster.Start(leader.ID)
}

func TestAdministrationInChinese(t *testing.T) {
	t.Parallel()
	cluster := startGroup(t)
	_, followers := cluster.nodes(t)
	p := open(t, followers[0].Admin, "zh-CN")
	for path, texts := range map[string][]string{
		"/users":         {"还没有用户", "创建用户"},
		"/nameservers":   {"所有 NameServer 的路由一致。", "2 个 Follower"},
		"/configuration": {"显示默认值", "重新加载配置", "data_dir"},
		"/changes":       {"审计日志", "上的客户端创建或修改了", "Topic:orders"},
	} {
		p.visit(path)
		p.reads(texts...)
	}
}
