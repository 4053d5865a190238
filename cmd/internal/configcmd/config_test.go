package configcmd

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/cmd/internal/commandtest"
	"github.com/raftmq/raftmq/config"
)

// raftmq runs a command of this package in the test's process.
var raftmq = commandtest.Family(New).Run

func TestConfigInitWritesWhatValidates(t *testing.T) {
	for _, name := range []string{"cluster.hcl", "cluster.yaml", "cluster.yml"} {
		for _, extra := range [][]string{nil, {"--full"}} {
			file := filepath.Join(t.TempDir(), name)
			r := raftmq(t, nil, append([]string{"config", "init", file, "--hosts", "10.1.0.1,10.1.0.2,10.1.0.3"}, extra...)...)
			if r.Code != 0 || !strings.Contains(r.Stdout, "raft.secret") {
				t.Fatalf("init: %+v", r)
			}
			if r = raftmq(t, nil, "config", "validate", file); r.Code != 0 || r.Stdout != file+": ok, broker groups: 3, nodes: n0 n1 n2\n" {
				t.Errorf("validate: %+v", r)
			}
			c, err := config.Load(config.Source{File: file})
			if err != nil {
				t.Fatal(err)
			}
			if secret, err := c.Brokers[0].Raft.LoadSecret(); err != nil || len(secret) != 64 {
				t.Errorf("secret: %q, %v", secret, err)
			}
			if token, err := c.Admin.LoadToken(); err != nil || len(token) != 64 || c.AdminFrom("n1", "n0") != "10.1.0.1:8082" {
				t.Errorf("n1 reaches the admin port of n0 at %q with token %q, %v", c.AdminFrom("n1", "n0"), token, err)
			}
			if st, err := os.Stat(filepath.Join(filepath.Dir(file), "raft.secret")); err != nil || st.Mode().Perm() != 0o600 {
				t.Errorf("secret file: %v, %v", st.Mode(), err)
			}
			if r = raftmq(t, nil, "config", "init", file); r.Code != 1 || !strings.Contains(r.Stderr, "exists") {
				t.Errorf("init over a file: %+v", r)
			}
		}
	}
}

func TestConfigInitWritesEveryKindOfHost(t *testing.T) {
	file := filepath.Join(t.TempDir(), "cluster.hcl")
	if r := raftmq(t, nil, "config", "init", file, "--hosts", "10.1.0.1, fe80::2, c.example"); r.Code != 0 {
		t.Fatalf("init: %+v", r)
	}
	c, err := config.Load(config.Source{File: file})
	if err != nil || c.Brokers[0].Peers[1].Raft != "[fe80::2]:40911" || c.Namesrv.Addrs[2] != "c.example:9876" {
		t.Errorf("%+v, %v", c, err)
	}
}

func TestConfigInitPrintsAWholeFile(t *testing.T) {
	for _, format := range []string{"hcl", "yaml"} {
		r := raftmq(t, nil, "config", "init", "--format", format)
		file := filepath.Join(t.TempDir(), "c."+format)
		if err := os.WriteFile(file, []byte(r.Stdout), 0o600); err != nil {
			t.Fatal(err)
		}
		if v := raftmq(t, nil, "config", "validate", file); v.Code != 0 {
			t.Errorf("%+v\n%s", v, r.Stdout)
		}
	}
	if r := raftmq(t, nil, "config", "init", "--hosts", "a,b"); r.Code != command.ExitUsage || !strings.Contains(r.Stderr, "2 voters") {
		t.Errorf("an even cluster: %+v", r)
	}
}

func TestConfigValidateReportsEverything(t *testing.T) {
	good, bad := "../../../config/testdata/three-node.hcl", "../../../config/testdata/units.bad.yaml"
	r := raftmq(t, nil, "config", "validate", good, bad)
	if r.Code != command.ExitUsage || !strings.Contains(r.Stdout, good+": ok") || !strings.Contains(r.Stderr, bad+":2:22: ") || !strings.HasSuffix(r.Stderr, "\n3 problems in the configuration\n") {
		t.Errorf("got %+v", r)
	}
}

func TestConfigShow(t *testing.T) {
	file := "../../../config/testdata/three-node.hcl"
	r := raftmq(t, []string{"RAFTMQ_NAMESRV_ADDRS=a:1;b:2"}, "config", "show", file, "--node", "n1")
	for _, want := range []string{`addrs = ["a:1", "b:2"]`, "# RAFTMQ_NAMESRV_ADDRS", `node = "n1"`, "# --node", "# default", "# " + file + ":3"} {
		if r.Code != 0 || !strings.Contains(r.Stdout, want) {
			t.Errorf("no %s in\n%s%s", want, r.Stdout, r.Stderr)
		}
	}
	if r := raftmq(t, []string{"RAFTMQ_NODES=n1"}, "config", "show", file); r.Code != command.ExitUsage || !strings.Contains(r.Stderr, "did you mean RAFTMQ_NODE?") {
		t.Errorf("unknown variable: %+v", r)
	}
}

func TestConfigSaysWhatIsStillToDo(t *testing.T) {
	file := filepath.Join(t.TempDir(), "etc", "cluster.hcl") // /etc/raftmq is not there either
	if r := raftmq(t, nil, "config", "init", file); r.Code != 0 || !strings.Contains(r.Stdout, "its hosts are examples") {
		t.Errorf("init without --hosts: %+v", r)
	}
	if err := os.Remove(filepath.Join(filepath.Dir(file), "raft.secret")); err != nil {
		t.Fatal(err)
	}
	if r := raftmq(t, nil, "config", "validate", file); r.Code != 0 || !strings.Contains(r.Stderr, "warning: broker RaftNode00 cannot start on this machine") {
		t.Errorf("validate without the secret: %+v", r)
	}
	text := "data_dir = \"d\"\nnamesrv {\n  secret_file = \"none.secret\"\n}\n"
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	if r := raftmq(t, nil, "config", "validate", file); r.Code != 0 || !strings.Contains(r.Stderr, "warning: brokers and NameServers cannot start on this machine: namesrv secret: "+filepath.Dir(file)) {
		t.Errorf("validate without the secret of the NameServers: %+v", r)
	}
	text = "tier {\n  bucket = \"raftmq\"\n  endpoint = \"https://s3.example\"\n  region = \"r\"\n  access_key_file = \"none.key\"\n  secret_key_file = \"none.secret\"\n}\n"
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	if r := raftmq(t, nil, "config", "validate", file); r.Code != 0 || !strings.Contains(r.Stderr, "warning: brokers cannot start on this machine: tier access_key: "+filepath.Dir(file)) {
		t.Errorf("validate without the keys of the bucket: %+v", r)
	}
	if r := raftmq(t, nil, "config", "validate", file+".none.hcl"); r.Code != command.ExitUsage || !strings.Contains(r.Stderr, "there is no such file") {
		t.Errorf("validate no file: %+v", r)
	}
}
