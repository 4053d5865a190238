package console

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// With authentication on, a page asks to sign in, refuses a wrong password, shows a tenant only its own topics with
// live updates, and asks again once the user is deleted.
func TestSignIn(t *testing.T) {
	t.Parallel()
	cluster := startGroup(t)
	const password = "canary-密码"
	file := filepath.Join(t.TempDir(), "password")
	if err := os.WriteFile(file, []byte(password), 0o600); err != nil {
		t.Fatal(err)
	}
	asRoot := func(args ...string) {
		t.Helper()
		cluster.must(t, append(args, "--access-key", "root", "--secret-key-file", file)...)
	}
	cluster.must(t, "topic", "create", "payroll", "--queues", "1")
	cluster.must(t, "user", "create", "root", "--super", "--password-file", file)
	cluster.must(t, "user", "create", "shop", "--password-file", file)
	cluster.must(t, "acl", "allow", "shop", "sub", "Topic:orders*")
	asRoot("acl", "on", "--yes", "--dir", cluster.Dir)
	leader, _ := cluster.nodes(t)

	p := open(t, leader.Admin, "en")
	signIn := func(fields ...string) {
		t.Helper()
		p.visit("/topics")
		p.reads("Authentication is on. Sign in")
		for i := 0; i < len(fields); i += 2 {
			p.fill(fields[i], fields[i+1])
		}
		p.press("Sign in")
	}
	signIn("User", "shop", "Password", "wrong")
	p.reads("the user name or the password is wrong")
	signIn("Admin token", "wrong")
	p.reads("the token is not the one of admin token_file")

	token, err := os.ReadFile(filepath.Join(cluster.Dir, "admin.token"))
	if err != nil {
		t.Fatal(err)
	}
	signIn("Admin token", strings.TrimSpace(string(token)))
	p.reads("orders", "payroll")
	p.press("Admin token")
	p.press("Sign out")
	p.reads("Authentication is on. Sign in")

	signIn("User", "shop", "Password", password)
	p.reads("orders")
	asRoot("topic", "create", "orders-later", "--queues", "1")
	p.reads("orders-later")
	if shown := p.text(); strings.Contains(shown, "payroll") {
		t.Errorf("the tenant is shown a foreign topic:\n%s", shown)
	}
	p.press("Overview") // a tenant's overview leaves out what concerns the cluster, without errors
	p.reads("Busiest topics", "orders-later", "Your consumer groups are healthy")
	p.gone(".notice, .tiles, .charts")
	asRoot("user", "delete", "shop")
	p.reads("Your credentials are no longer valid.")

	chinese := open(t, leader.Admin, "zh-CN")
	chinese.visit("/")
	chinese.reads("已启用身份验证")
	chinese.fill("用户", "shop")
	chinese.fill("密码", "wrong")
	chinese.clickOn(`//button[@type="submit"]`)
	chinese.reads("用户名或密码不正确")
}
