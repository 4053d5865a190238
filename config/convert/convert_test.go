package convert

import (
	"flag"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/raftmq/raftmq/config"
)

var update = flag.Bool("update", false, "rewrite the golden files")

// dledger are the files of a group as they lie on three machines, with what people leave in them.
func dledger(self string) File {
	return File{"broker-" + self + ".conf", []byte(`# one file for each machine
brokerClusterName = RaftCluster
brokerName=RaftNode00
listenPort=30911
namesrvAddr=10.0.0.10:9876;10.0.0.11:9876
storePathRootDir=/data/rmqstore/node00
enableDLegerCommitLog=true
dLegerGroup=RaftNode00
dLegerPeers=n0-10.0.0.10\:40911;n1-10.0.0.11\:40912;n2-10.0.0.12\:40913
dLegerSelfId=` + self + `
sendMessageThreadPoolNums=16
fileReservedTime=48
fileReservedTime=168
preferredLeaderId=n1
`)}
}

// broker is the file of a master or slave.
func broker(file, name, id, ip, more string) File {
	return File{file, []byte("brokerClusterName=DefaultCluster\nbrokerName=" + name + "\nbrokerId=" + id + "\nbrokerIP1=" + ip + "\n" + more)}
}

var clusters = map[string][]File{
	"dledger": {dledger("n0"), dledger("n1"), dledger("n2")},
	"two-groups": {
		broker("broker-a.properties", "broker-a", "0", "10.0.0.10", "deleteWhen=04\nfileReservedTime=48\nbrokerRole=ASYNC_MASTER\nflushDiskType=ASYNC_FLUSH\nmaxMessageSize=16777216\naclEnable=true\n"),
		broker("broker-a-s.properties", "broker-a", "1", "10.0.0.11", "deleteWhen=04\nfileReservedTime=48\nbrokerRole=SLAVE\nflushDiskType=ASYNC_FLUSH\n"),
		broker("broker-b.properties", "broker-b", "0", "10.0.0.11", "listenPort=10921\nmapedFileSizeCommitLog=536870912\nautocreatetopicenable=true\nmessageDelayLevel=1s 5s 10s\ntransactionTimeOut=10000\ntransactionCheckInterval=60000\ntransactionCheckMax=5\ntransactionOpMsgMaxSize=4096\ntraceTopicEnable=true\n"),
		broker("broker-b-s.properties", "broker-b", "1", "10.0.0.10", "listenPort=10921\nbrokerRole=SLAVE\nwhatever=1\n"),
	},
}

// What the reference says to have a place here is taken over, or the remark says why not.
func TestNoKnownKeyIsCalledUnknown(t *testing.T) {
	taken := map[string]bool{}
	for _, s := range settings {
		taken[s.theirs] = true
	}
	for _, key := range config.RocketMQKeys() {
		if why := whyGone(key); !taken[key] && !slices.Contains(used, key) && why == "left out: it has no counterpart" {
			t.Errorf("%s: %s", key, why)
		}
	}
}

// TestConvert holds the result against files, and loads it as a user would.
func TestConvert(t *testing.T) {
	for name, files := range clusters {
		result, err := Convert(files, Options{})
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		for _, format := range []string{"hcl", "yaml"} {
			file := filepath.Join(t.TempDir(), "cluster."+format)
			if err := os.WriteFile(file, result.Text(format), 0o600); err != nil {
				t.Fatal(err)
			}
			if _, err := config.Load(config.Source{File: file}); err != nil {
				t.Errorf("%s does not load:\n%v\n%s", file, err, result.Text(format))
			}
		}
		for i := range result.Config.Brokers {
			result.Config.Brokers[i].Raft.Secret = "a secret of the test, in every run the same"
		}
		if len(result.Config.Namesrv.Secret) < config.SecretBytesMin {
			t.Errorf("%s: the NameServers have no secret", name)
		}
		result.Config.Namesrv.Secret = "a secret of the test, in every run the same"
		result.Config.Admin.Token = "a secret of the test, in every run the same"
		golden := filepath.Join("testdata", name+".hcl")
		if *update {
			if err := os.WriteFile(golden, result.Text("hcl"), 0o644); err != nil {
				t.Fatal(err)
			}
		}
		want, err := os.ReadFile(golden)
		if err != nil {
			t.Fatal(err)
		}
		if got := string(result.Text("hcl")); got != string(want) {
			t.Errorf("%s differs; if that is right: go test ./config/convert -update\n%s", golden, got)
		}
	}
}

func TestFilesThatDisagree(t *testing.T) {
	a := broker("a.conf", "broker-a", "0", "10.0.0.10", "fileReservedTime=48\n")
	for _, c := range []struct {
		name  string
		files []File
		want  []string // all in the error
	}{
		{"a setting of the group", []File{a, broker("b.conf", "broker-a", "1", "10.0.0.11", "fileReservedTime=72\n")},
			[]string{"b.conf:5", "a.conf:5", `"72"`, `"48"`}},
		{"a setting of the cluster", []File{a, {"b.conf", []byte("brokerName=broker-b\nbrokerIP1=10.0.0.11\nbrokerClusterName=Other\n")}},
			[]string{"b.conf:3", "a.conf:1"}},
		{"a file and its copy", []File{a, broker("b.conf", "broker-a", "0", "10.0.0.11", "")}, []string{"b.conf:3", "a.conf:3", "brokerId", "copy"}},
		{"the members of a group", []File{dledger("n0"), {"x.conf", []byte(strings.Replace(string(dledger("n1").Text), "n2-10.0.0.12", "n2-10.0.0.13", 1))}},
			[]string{"x.conf:9", "broker-n0.conf:9"}},
		{"no address", []File{{"a.conf", []byte("brokerName=broker-a\n")}}, []string{"a.conf", "brokerIP1", "--hosts"}},
		{"nothing in it", []File{{"a.conf", []byte("\r\n# nothing\r\n")}}, []string{"a.conf", "no settings"}},
	} {
		_, err := Convert(c.files, Options{})
		if err == nil {
			t.Errorf("%s: no error", c.name)
			continue
		}
		for _, want := range c.want {
			if !strings.Contains(err.Error(), want) {
				t.Errorf("%s: %q is not in\n%v", c.name, want, err)
			}
		}
	}
}

// TestHowFilesAreSaved reads one file as editors, systems and hands write it.
func TestHowFilesAreSaved(t *testing.T) {
	const plain = "# 主机\nbrokerName=broker-a\nbrokerIP1=10.0.0.10\nfileReservedTime=48\n"
	wide := []byte{0xff, 0xfe}
	for _, r := range plain {
		wide = append(wide, byte(r), byte(r>>8))
	}
	for name, text := range map[string]string{
		"as it is":       plain,
		"Windows":        "\ufeff" + strings.ReplaceAll(plain, "\n", "\r\n"),
		"UTF-16":         string(wide),
		"GBK":            strings.ReplaceAll(plain, "主机", "\xd6\xf7\xbb\xfa\\"),
		"colons":         strings.ReplaceAll(plain, "=", " : "),
		"blanks":         strings.ReplaceAll(plain, "=", " \t= "),
		"no sign":        strings.ReplaceAll(plain, "=", " "),
		"a line goes on": strings.ReplaceAll(plain, "=", "=\\\n   "),
		"escapes":        strings.ReplaceAll(plain, "broker-a", `\u0062roker\-a`),
		"other letters":  strings.ReplaceAll(plain, "fileReservedTime", "filereservedtime"),
		"a blank behind": strings.ReplaceAll(plain, "48", "48 "),
		"quotes":         strings.ReplaceAll(plain, "10.0.0.10", `"10.0.0.10" `),
		"a name":         plain + "brokerClusterName = 集群\n",
		"twice":          "fileReservedTime=72\n" + plain,
		"no last line":   strings.TrimSpace(plain),
	} {
		result, err := Convert([]File{{"broker.conf", []byte(text)}}, Options{})
		if err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		file := filepath.Join(t.TempDir(), "cluster.yaml")
		if err := os.WriteFile(file, result.Text("yaml"), 0o600); err != nil {
			t.Fatal(err)
		}
		if _, err := config.Load(config.Source{File: file}); err != nil {
			t.Errorf("%s: does not load: %v", name, err)
		}
		b := result.Config.Brokers[0]
		if b.Name != "broker-a" || b.Peers[0].Client != "10.0.0.10:10911" || config.FormatDuration(b.Store.Retention) != "2d" {
			t.Errorf("%s: read as %q, %+v, retention %v", name, b.Name, b.Peers, b.Store.Retention)
		}
	}
}
