package bundle

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/test/harness"
)

// plants are secrets, each of which stands in one place that a bundle is made from.
var plants = map[string]string{
	"value of the cluster file": "planted-inline-raft-secret-0001",
	"secret file":               "planted-namesrv-secret-file-0002",
	"token file":                "planted-admin-token-file-00003",
	"environment":               "planted environment, pass word 4",
	"address":                   "planted5",
	"log":                       "planted-in-a-log-6",
	"--token-file":              "planted-token-file-of-the-flag-7",
	"a misspelt key":            "planted-behind-a-misspelt-key-8",
}

// unpack returns the files of a bundle.
func unpack(t *testing.T, name string) map[string]string {
	t.Helper()
	b, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	z, err := gzip.NewReader(bytes.NewReader(b))
	if err != nil {
		t.Fatal(err)
	}
	files := map[string]string{}
	for in := tar.NewReader(z); ; {
		h, err := in.Next()
		if err == io.EOF {
			return files
		}
		if err != nil {
			t.Fatal(err)
		}
		text, err := io.ReadAll(in)
		if err != nil {
			t.Fatal(err)
		}
		_, file, _ := strings.Cut(h.Name, "/")
		files[file] = string(text)
	}
}

// bundleOf runs the command and returns the files of the bundle, and what it printed.
func bundleOf(t *testing.T, environ []string, args ...string) (map[string]string, string) {
	t.Helper()
	name := filepath.Join(t.TempDir(), "b.tar.gz")
	cmd := New(command.Environment{Environ: environ})
	var out bytes.Buffer
	cmd.SetOut(&out)
	cmd.SetArgs(append(args, name))
	if err := cmd.ExecuteContext(t.Context()); err != nil {
		t.Fatal(err)
	}
	return unpack(t, name), out.String()
}

// TestNoSecretGetsIn: each secret is also said by a member, in a page that it is asked for, and stands in a log.
func TestNoSecretGetsIn(t *testing.T) {
	var everything strings.Builder
	for place, secret := range plants {
		if place == "a misspelt key" {
			continue // nobody can know it but from the line
		}
		everything.WriteString("said: " + secret + "\n")
	}
	member := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/v1/cluster":
			fmt.Fprintf(w, `{"version":"v1","members":[{"group":"g","node":"n0","id":"n0@aa","role":"leader","waiting":%q}]}`, plants["token file"])
		case "/v1/groups/g/raft":
			fmt.Fprint(w, `{"group":"g","members":[]}`)
		default:
			io.WriteString(w, "useful "+r.URL.Path+"\n"+everything.String())
		}
	}))
	t.Cleanup(member.Close)
	dir := t.TempDir()
	harness.WriteFile(t, dir, "namesrv.secret", plants["secret file"]+"\n")
	harness.WriteFile(t, dir, "admin.token", plants["token file"])
	cluster := fmt.Sprintf(`data_dir = %q
namesrv {
  addrs = ["127.0.0.1:1"]
  secret_file = "namesrv.secret"
}
admin { token_file = "admin.token" }
broker "g" {
  raft { secret = %q }
  peer "n0" {
    raft = "127.0.0.1:20"
    client = "127.0.0.1:30"
  }
}
`, dir, plants["value of the cluster file"])
	log := "useful line\npassword=" + plants["log"] + "\n" + strings.ReplaceAll(everything.String(), "said: "+plants["log"], "")
	log = strings.ReplaceAll(log, plants["address"], "http://bob:"+plants["address"]+"@host")
	environ := []string{"RAFTMQ_LOG_LEVEL=info", "DB_PASSWORD=" + plants["environment"], "NAMESRV_ADDR=http://bob:" + plants["address"] + "@host:1", "PWD=" + dir}
	for name, text := range map[string]string{"a cluster file": cluster, "one that cannot be loaded": cluster + "sekret = \"" + plants["a misspelt key"] + "\""} {
		t.Run(name, func(t *testing.T) {
			files, said := bundleOf(t, environ, "-c", harness.WriteFile(t, dir, "cluster.hcl", text), "--admin", strings.TrimPrefix(member.URL, "http://"),
				"--token-file", harness.WriteFile(t, dir, "other.token", plants["--token-file"]), "--log", harness.WriteFile(t, dir, "broker.log", log))
			files["what was printed"] = said
			for file, text := range files {
				for place, secret := range plants {
					known := place != "log" && place != "address" // those are told by what stands before them
					if strings.Contains(text, secret) && (known || !strings.HasPrefix(file, "nodes/")) {
						t.Errorf("%s has the secret of: %s", file, place)
					}
				}
			}
			for file, want := range map[string]string{
				"nodes/n0/metrics.txt": "useful /metrics", "nodes/n0/goroutines.txt": "useful /v1/goroutines", "logs/broker.log": "useful line",
				"cluster.json": `"n0@aa"`, "version.txt": "go1", "environment.txt": "RAFTMQ_LOG_LEVEL=info", "what was printed": "nodes/n0/metrics.txt",
			} {
				if !strings.Contains(files[file], want) {
					t.Errorf("%s lacks %q:\n%.2000s", file, want, files[file])
				}
			}
			if loads := name == "a cluster file"; strings.Contains(files["config.hcl"], `broker "g"`) != loads ||
				strings.Contains(files["missing.txt"], "config.hcl: ") == loads {
				t.Errorf("configuration: %.500s\nmissing: %s", files["config.hcl"], files["missing.txt"])
			}
		})
	}
}

// TestABundleOfADeadCluster: nothing answers, which the bundle says.
func TestABundleOfADeadCluster(t *testing.T) {
	files, said := bundleOf(t, nil, "--admin", harness.FreeAddress(t))
	if !strings.Contains(files["missing.txt"], "refused") || !strings.Contains(said, "not included: cluster.json: ") || files["machine.txt"] == "" {
		t.Errorf("%v\n%s", files["missing.txt"], said)
	}
}
