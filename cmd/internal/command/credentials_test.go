package command

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestWhoAsks(t *testing.T) {
	home := t.TempDir()
	write := func(name, text string) string {
		file := filepath.Join(home, name)
		if err := os.MkdirAll(filepath.Dir(file), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return file
	}
	secret, tools := write("secret", "of the file\n"), write("conf/tools.yml", "\ufeffaccessKey: tool\r\nsecretKey: 12345678\r\n")
	write("broken/conf/tools.yml", "accessKey: [canary")
	env := func(kv ...string) []string { return kv }
	for name, c := range map[string]struct {
		flags        Credentials
		environ      []string
		user, secret string
		err          string
	}{
		"nobody":          {},
		"the environment": {environ: env("ROCKETMQ_ACCESS_KEY=e", "ROCKETMQ_SECRET_KEY=s"), user: "e", secret: "s"},
		"flags come first": {flags: Credentials{accessKey: "f", secretFile: secret},
			environ: env("ROCKETMQ_ACCESS_KEY=e", "ROCKETMQ_SECRET_KEY=s"), user: "f", secret: "of the file"},
		"RocketMQ's file":     {environ: env("ROCKETMQ_HOME=" + home), user: "tool", secret: "12345678"},
		"no such file":        {environ: env("ROCKETMQ_HOME=" + home + "/none")},
		"a broken file":       {environ: env("ROCKETMQ_HOME=" + home + "/broken"), err: "tools.yml is invalid"},
		"before the file":     {environ: env("ROCKETMQ_HOME="+home, "ROCKETMQ_ACCESS_KEY=e", "ROCKETMQ_SECRET_KEY=s"), user: "e", secret: "s"},
		"a user alone":        {flags: Credentials{accessKey: "f"}, err: "set ROCKETMQ_SECRET_KEY"},
		"a password alone":    {environ: env("ROCKETMQ_SECRET_KEY=s"), err: "set ROCKETMQ_ACCESS_KEY"},
		"a file that is none": {flags: Credentials{accessKey: "f", secretFile: home + "/none"}, err: "--secret-key-file"},
		"a longer file":       {flags: Credentials{accessKey: "f", secretFile: tools}, err: "more than one line"},
	} {
		l, err := c.flags.Load(c.environ)
		if c.err != "" {
			if err == nil || !strings.Contains(err.Error(), c.err) || strings.Contains(err.Error(), "canary") {
				t.Errorf("%s: %v, want %q", name, err, c.err)
			}
			continue
		}
		if err != nil || l.AccessKey != c.user || l.SecretKey != c.secret {
			t.Errorf("%s: %+v, %v", name, l, err)
		}
	}
}
