package configcmd

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/config"
	"github.com/raftmq/raftmq/test/harness"
)

const sharedFiles = "admin.password admin.token cluster.hcl namesrv.secret node.env raft.secret tls/ca.pem"

// checkFolder compares a node's folder with the wanted names, and each file with its original.
func checkFolder(t *testing.T, file, node, want, wantEnv string) {
	t.Helper()
	dir := filepath.Dir(file)
	folder := filepath.Join(dir, foldersDir, node)
	var names []string
	err := fs.WalkDir(os.DirFS(folder), ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		names = append(names, name)
		if name == nodeEnvFile {
			return nil
		}
		copied, _ := readFolderFile(filepath.Join(folder, name), name)
		original, err := readFolderFile(filepath.Join(dir, name), name)
		if !reflect.DeepEqual(copied, original) {
			t.Errorf("%s of %s differs from its original in text or permissions", name, node)
		}
		return err
	})
	if err != nil || !slices.Equal(names, slices.Sorted(strings.FieldsSeq(want))) {
		t.Errorf("%s has %v, %v; want %s", node, names, err, want)
	}
	if got := textOf(t, filepath.Join(folder, nodeEnvFile)); got != wantEnv {
		t.Errorf("node.env of %s is %q, want %q", node, got, wantEnv)
	}
}

func TestEachFolderHasOnlyTheKeysOfItsNode(t *testing.T) {
	file := initFile(t, "hcl", "--secure", "--folders")
	for _, node := range []string{"n0", "n1", "n2"} {
		checkFolder(t, file, node, sharedFiles+" tls/namesrv.key tls/namesrv.pem tls/"+node+".key tls/"+node+".pem", "RAFTMQ_NODE="+node+"\n")
		c, err := config.Load(config.Source{File: filepath.Join(filepath.Dir(file), foldersDir, node, "cluster.hcl")})
		if err != nil || c.Bootstrap || missingSecrets(c) != nil {
			t.Errorf("%s: %+v, %v", node, c, err)
		}
	}
}

func TestFoldersFollowChangesAndAddedNodes(t *testing.T) {
	file := initFile(t, "hcl", "--secure")
	dir := filepath.Dir(file)
	run := func(code int, want string, args ...string) {
		t.Helper()
		if r := raftmq(t, nil, append([]string{"config"}, args...)...); r.Code != code || !strings.Contains(r.Stderr, want) {
			t.Fatalf("%q: %+v, want code %d and %q", args, r, code, want)
		}
	}
	write := func(name, text string) {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	const join = "10.0.0.10:40911,10.0.0.11:40911"
	run(command.ExitUsage, "--join", "folders", file, "n3")
	run(command.ExitUsage, "--join", "folders", file, "--join", join)
	run(command.ExitUsage, "--join", "folders", file, "n3", "--join", "10.0.0.10")
	run(command.ExitUsage, "name", "folders", file, "../n3", "--join", join)
	run(command.ExitFailed, "config certificate n3", "folders", file, "n3", "--join", join)
	if exists(filepath.Join(dir, foldersDir)) {
		t.Fatal("a command that failed has written a folder")
	}
	run(0, "", "certificate", "n3", "--hosts", "10.0.0.13", "--dir", filepath.Join(dir, certificatesDir))
	run(0, "", "folders", file, "n3", "--join", join)

	write("raft.secret", config.NewSecret())
	write("s3-access-key", "key")
	write("cluster.hcl", textOf(t, file)+`tier {
  bucket = "raftmq"
  region = "us-east-1"
  endpoint = "https://s3.example.com"
  access_key_file = "s3-access-key"
  secret_key_file = "/run/secrets/s3"
}
`)
	run(0, "also needs /run/secrets/s3", "folders", file)
	checkFolder(t, file, "n3", sharedFiles+" s3-access-key tls/n3.key tls/n3.pem", "RAFTMQ_NODE=n3\nRAFTMQ_JOIN="+join+"\n")
	checkFolder(t, file, "n0", sharedFiles+" s3-access-key tls/n0.key tls/n0.pem tls/namesrv.key tls/namesrv.pem", "RAFTMQ_NODE=n0\n")
	run(command.ExitFailed, "nodes exists", "init", filepath.Join(dir, "second.hcl"), "--hosts", exampleHosts, "--folders")
}

// workstation is a directory with the files and folders of a secure cluster.
type workstation struct {
	t         *testing.T
	file, dir string
}

func newWorkstation(t *testing.T) workstation {
	file := initFile(t, "hcl", "--secure", "--folders")
	return workstation{t, file, filepath.Dir(file)}
}

func (w workstation) folders(code int, stderr string, args ...string) {
	w.t.Helper()
	if r := raftmq(w.t, nil, append([]string{"config", "folders", w.file}, args...)...); r.Code != code || !strings.Contains(r.Stderr, stderr) {
		w.t.Fatalf("%q: %+v, want code %d and %q", args, r, code, stderr)
	}
}

func (w workstation) edit(old, replacement string) {
	w.t.Helper()
	harness.WriteFile(w.t, w.dir, "cluster.hcl", strings.ReplaceAll(textOf(w.t, w.file), old, replacement))
}

func (w workstation) wantEntries(dir, want string) {
	w.t.Helper()
	entries, err := os.ReadDir(filepath.Join(w.dir, dir))
	var names []string
	for _, entry := range entries {
		names = append(names, entry.Name())
	}
	if got := strings.Join(names, " "); err != nil || got != want {
		w.t.Errorf("%s has %q, %v; want %q", dir, got, err, want)
	}
}

func TestFoldersLoseObsoleteSecretsAndRemovedNodes(t *testing.T) {
	w := newWorkstation(t)
	harness.WriteFile(w.t, w.dir, "raft.secret.2", config.NewSecret())
	w.edit(`"raft.secret"`, `"raft.secret.2"`)
	w.folders(0, "")
	checkFolder(t, w.file, "n0", strings.Replace(sharedFiles, "raft.secret", "raft.secret.2", 1)+" tls/namesrv.key tls/namesrv.pem tls/n0.key tls/n0.pem",
		"RAFTMQ_NODE=n0\n")

	for _, node := range []string{"n3", "n4"} {
		if r := raftmq(t, nil, "config", "certificate", node, "--hosts", "10.0.0.13", "--dir", filepath.Join(w.dir, certificatesDir)); r.Code != 0 {
			t.Fatalf("%+v", r)
		}
	}
	w.folders(0, "", "n4", "--join", "10.0.0.10:40911")
	w.edit(`"n2"`, `"n3"`)
	w.folders(0, "")
	w.wantEntries(foldersDir, recordFile+" n0 n1 n3 n4")

	w.folders(command.ExitUsage, "--remove", "--remove")
	w.folders(command.ExitUsage, "no folder", "..", "--remove")
	for _, node := range []string{"n0", "n4", "n4"} {
		w.folders(0, "", node, "--remove")
	}
	w.folders(0, "")
	w.wantEntries(foldersDir, recordFile+" n1 n3")
	w.folders(0, "", "n0")
	w.folders(0, "")
	w.wantEntries(foldersDir, recordFile+" n0 n1 n3")
}

func TestFoldersKeepFilesThatTheCommandDidNotWrite(t *testing.T) {
	w := newWorkstation(t)
	harness.WriteFile(w.t, w.dir, "nodes/n0/variables.env", "own")
	harness.WriteFile(w.t, w.dir, "nodes/n0/admin.token", "changed")
	harness.WriteFile(w.t, w.dir, "raft.secret", config.NewSecret())
	w.folders(command.ExitFailed, "admin.token is not as this command wrote it")
	if textOf(t, filepath.Join(w.dir, "nodes/n1/raft.secret")) == textOf(t, filepath.Join(w.dir, "raft.secret")) {
		t.Error("a command that failed has changed a folder")
	}
	w.folders(0, "admin.token is no longer needed", "n0", "--remove")
	w.wantEntries("nodes/n0", "admin.token variables.env")

	link := filepath.Join(w.dir, "nodes/n1", certificatesDir)
	if err := errors.Join(os.RemoveAll(link), os.Symlink(filepath.Join(w.dir, certificatesDir), link)); err != nil {
		t.Fatal(err)
	}
	w.folders(0, "")
	w.folders(0, "", "n1", "--remove")
	w.wantEntries("nodes/n1", certificatesDir)
	if !exists(filepath.Join(w.dir, certificatesDir, "n1.key")) {
		t.Error("an original was deleted through a link")
	}

	if err := os.Remove(filepath.Join(w.dir, foldersDir, recordFile)); err != nil {
		t.Fatal(err)
	}
	w.folders(0, "", "n2")
	w.folders(command.ExitUsage, "no folder", "n2", "--remove")
}

// A new key that names a file must be added to namedFiles.
func TestFoldersHaveEveryFileThatTheConfigurationCanName(t *testing.T) {
	c := config.Default()
	c.Brokers = []config.Broker{{Peers: []config.Peer{{ID: "n0"}}}}
	var want []string
	var fill func(v reflect.Value, path string)
	fill = func(v reflect.Value, path string) {
		for i := range v.NumField() {
			switch key := v.Type().Field(i).Tag.Get("key"); {
			case strings.HasSuffix(key, "_file"):
				v.Field(i).SetString(path + key)
				want = append(want, path+key)
			case key != "" && v.Field(i).Kind() == reflect.Struct:
				fill(v.Field(i), path+key+".")
			}
		}
	}
	fill(reflect.ValueOf(&c).Elem(), "")
	fill(reflect.ValueOf(&c.Brokers[0]).Elem(), "broker.")
	slices.Sort(want)
	if got := slices.Sorted(slices.Values(namedFiles(&c, "n0"))); !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestConfigInitSaysWhatASilentMachineCosts(t *testing.T) {
	for flags, want := range map[string]bool{
		"":                                      true,
		"--folders --hosts " + exampleHosts:     true,
		"--hosts 10.0.0.10":                     false,
		"--hosts 127.0.0.1,127.0.0.2,::1":       false,
		"--balancer 10.0.0.5":                   false,
		"--floating 10.0.0.2,10.0.0.3,10.0.0.4": false,
	} {
		r := raftmq(t, nil, append([]string{"config", "init", filepath.Join(t.TempDir(), "cluster.hcl")}, strings.Fields(flags)...)...)
		if r.Code != 0 || strings.Contains(r.Stdout, "30 s or more") != want {
			t.Errorf("%q: %+v", flags, r)
		}
	}
}
