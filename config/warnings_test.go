package config

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// oneNode writes a cluster file with these settings at its top and in its store, and returns its path.
func oneNode(t *testing.T, dir, top, store string) string {
	t.Helper()
	file := filepath.Join(dir, "cluster.hcl")
	text := top + "\nbroker \"G\" {\n  peer \"n0\" {\n    raft = \"127.0.0.1:1001\"\n    client = \"127.0.0.1:1011\"\n  }\n  store {\n" + store + "\n  }\n}\n"
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}

func TestDeletionWithinTheHourNeedsASecondWord(t *testing.T) {
	for store, want := range map[string]time.Duration{
		`retention = "72h"`:  72 * time.Hour,
		`retention = "0s"`:   0, // keeps all
		`retention = "1h"`:   time.Hour,
		`retention = "72ms"`: time.Hour,
		"retention = \"72ms\"\ndelete_within_hour = true": 72 * time.Millisecond,
	} {
		l := load(t, Source{File: oneNode(t, t.TempDir(), "", store)}) // also what was a valid file before
		kept, told := l.Brokers[0].Store.KeepFor(), strings.Contains(l.Warnings.Error(), "delete_within_hour = true")
		if kept != want || told != (kept != l.Brokers[0].Store.Retention) {
			t.Errorf("%s: messages are kept for %v, want %v; warnings: %v", store, kept, want, l.Warnings)
		}
	}
}

func TestATinyRetentionSizeKeepsAnInterval(t *testing.T) {
	for store, want := range map[string]Bytes{
		`retention_size = "0B"`:   0, // keeps all
		`retention_size = "2GiB"`: 2 * GiB,
		`retention_size = "1GiB"`: GiB,
		`retention_size = "100B"`: GiB,
		"retention_size = \"4MiB\"\nboundary_size = \"1MiB\"\ncommitlog_file_size = \"1MiB\"": 4 * MiB,
		"retention_size = \"4MiB\"\nboundary_size = \"64MiB\"":                                64 * MiB,
	} {
		l := load(t, Source{File: oneNode(t, t.TempDir(), "", store)})
		kept, told := l.Brokers[0].Store.KeepBytes(), strings.Contains(l.Warnings.Error(), "lower boundary_size")
		if kept != want || told != (kept != l.Brokers[0].Store.RetentionSize) {
			t.Errorf("%s: %v are kept, want %v; warnings: %v", store, kept, want, l.Warnings)
		}
	}
}

// TestDataDir: data_dir is relative to the file, data that lies below the working directory is found all the same, and
// nobody has to guess.
func TestDataDir(t *testing.T) {
	put := func(dir string) {
		if err := os.MkdirAll(filepath.Join(dir, "n0", "G"), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	for _, tt := range []struct {
		name          string
		beside, below bool // where the node has data
		sameDir       bool // the file is in the working directory, named by a link
		want          string
		warns, fails  bool
	}{
		{name: "a new node", want: "beside"},
		{name: "data beside the file", beside: true, want: "beside"},
		{name: "data below the working directory", below: true, want: "below", warns: true},
		{name: "data in both", beside: true, below: true, want: "beside", fails: true},
		{name: "one directory by two paths", below: true, sameDir: true, want: "beside"},
	} {
		for _, written := range []string{"data", ""} { // "": the default
			top, name := "", Default().DataDir
			if written != "" {
				top, name = "data_dir = \""+written+"\"", written
			}
			etc, here := t.TempDir(), t.TempDir()
			if tt.sameDir {
				etc = filepath.Join(t.TempDir(), "link")
				if err := os.Symlink(here, etc); err != nil {
					t.Fatal(err)
				}
			}
			t.Chdir(here)
			if tt.beside {
				put(filepath.Join(etc, name))
			}
			if tt.below {
				put(filepath.Join(here, name))
			}
			l := load(t, Source{File: oneNode(t, etc, top, "")})
			want := map[string]string{"beside": filepath.Join(etc, name), "below": filepath.Join(here, name)}[tt.want]
			if l.DataDir != want || (len(l.Warnings) > 0) != tt.warns || (l.OneDataDir() != nil) != tt.fails {
				t.Errorf("%s, data_dir %q: %s, want %s; warnings %v; %v", tt.name, written, l.DataDir, want, l.Warnings, l.OneDataDir())
			}
			if l := load(t, Source{File: oneNode(t, etc, top, ""), Flags: map[string]Flag{"data_dir": {"--data", "typed"}}}); l.DataDir != "typed" {
				t.Errorf("a flag is relative to where it was typed: %s", l.DataDir)
			}
		}
	}
}

func TestStrayCharactersAroundAPathAreNamed(t *testing.T) {
	file := filepath.Join(t.TempDir(), "c.yaml")
	for value, warns := range map[string]bool{"/var/lib/raftmq": false, "/var/lib/größe": false, "/var/lib/raftmq\u00a0": true, "“/var/lib/raftmq”": true} {
		if err := os.WriteFile(file, []byte("data_dir: "+value+"\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		if l := load(t, Source{File: file}); (len(l.Warnings) > 0) != warns {
			t.Errorf("%q: warnings %v", value, l.Warnings)
		}
	}
}

// TestAMemberMoreThanBefore: the file has an even number of members between raft add-peer and remove-peer.
func TestAMemberMoreThanBefore(t *testing.T) {
	for n, want := range map[int]string{1: "", 2: "warns", 3: "", 4: "warns", 7: "", 8: "warns", 9: "fails"} {
		var text strings.Builder
		text.WriteString("broker \"G\" {\n  vip_channel = false\n")
		for i := range n {
			fmt.Fprintf(&text, "  peer \"n%d\" {\n    raft = \"127.0.0.1:%d\"\n    client = \"127.0.0.1:%d\"\n    admin = \"127.0.0.1:%d\"\n  }\n", i, 1000+i, 2000+i, 3000+i)
		}
		text.WriteString("}\n")
		file := filepath.Join(t.TempDir(), "cluster.hcl")
		if err := os.WriteFile(file, []byte(text.String()), 0o600); err != nil {
			t.Fatal(err)
		}
		got := ""
		if l, err := Load(Source{File: file}); err != nil {
			got = "fails"
		} else if len(l.Warnings) > 0 {
			got = "warns"
		}
		if got != want {
			t.Errorf("%d members: %q, want %q", n, got, want)
		}
	}
}

// TestAMarkBeforeASecretIsNamed: the secret stays what it is, since members of a group whose files all have the mark
// understand each other.
func TestAMarkBeforeASecretIsNamed(t *testing.T) {
	const secret = "0123456789abcdef"
	for mark, warns := range map[string]bool{"": false, "\xef\xbb\xbf": true, "\xff\xfe": true, "\xfe\xff": true} {
		dir := t.TempDir()
		if err := os.WriteFile(filepath.Join(dir, "secret"), []byte(mark+secret+"\r\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		file := filepath.Join(dir, "cluster.hcl")
		text := `namesrv {
  secret_file = "secret"
}
admin {
  token_file = "secret"
}
broker "G" {
  raft {
    secret_file = "secret"
  }
  peer "n0" {
    raft = "127.0.0.1:1001"
    client = "127.0.0.1:1011"
  }
}
`
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		l := load(t, Source{File: file})
		named := strings.Count(l.Warnings.Error(), filepath.Join(dir, "secret")+" begins with a byte-order mark")
		want := 0
		if warns {
			want = 3
		}
		if named != want {
			t.Errorf("%q: %d warnings, want %d: %v", mark, named, want, l.Warnings)
		}
		if got, err := l.Brokers[0].Raft.LoadSecret(); err != nil || string(got) != mark+secret {
			t.Errorf("%q: the secret is %q, %v", mark, got, err)
		}
	}
}
