package command

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/spf13/cobra"
)

func TestEachSideHasItsOwnAddressAndLogin(t *testing.T) {
	home := t.TempDir()
	password := filepath.Join(home, "password")
	if err := os.WriteFile(password, []byte("a-password"), 0o600); err != nil {
		t.Fatal(err)
	}
	plain := []string{"HOME=" + home, "NAMESRV_ADDR=other:1"}
	withUser := append([]string{accessKeyVariable + "=variable", secretKeyVariable + "=another-password"}, plain...)
	contexts := Contexts{file: contextFile(plain), Current: "new", ByName: map[string]Context{
		"new": {Namesrv: "new:1", AccessKey: "context", SecretKeyFile: password}, "open": {Namesrv: "open:1"},
	}}
	if err := contexts.Save(); err != nil {
		t.Fatal(err)
	}
	for _, tt := range []struct {
		environ, args []string
		address, user string
	}{
		{withUser, []string{"new"}, "new:1", "context"},
		{withUser, []string{"open"}, "open:1", ""},
		{withUser, []string{"old:1"}, "old:1", "variable"},
		{plain[:1], []string{"old:1"}, "old:1", ""},
		{plain, []string{"new", "--a-access-key", "flag", "--a-secret-key-file", password}, "new:1", "flag"},
	} {
		var f Client
		var cmd cobra.Command
		f.AddSide(&cmd, Environment{Environ: tt.environ}, "A")
		if err := cmd.ParseFlags(tt.args); err != nil {
			t.Fatal(err)
		}
		if err := f.UseSide(tt.args[0]); err != nil {
			t.Fatal(err)
		}
		login, err := f.Login()
		if address, _ := f.NameServers(); err != nil || address != tt.address || login.AccessKey != tt.user {
			t.Errorf("%v: user %q at %s, %v", tt.args, login.AccessKey, address, err)
		}
	}
}
