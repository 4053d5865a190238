package convert

import (
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"github.com/raftmq/raftmq/config"
)

// load loads a result in both languages, and fails unless both have the same broker groups.
func load(t *testing.T, result *Result) {
	t.Helper()
	for _, format := range []string{"hcl", "yaml"} {
		file := filepath.Join(t.TempDir(), "cluster."+format)
		if err := os.WriteFile(file, result.Text(format), 0o600); err != nil {
			t.Fatal(err)
		}
		loaded, err := config.Load(config.Source{File: file, Env: []string{"HOME=" + t.TempDir()}})
		if err != nil {
			t.Errorf("the result does not load: %v", err)
		} else if got, want := loaded.Brokers[0], result.Config.Brokers[0]; got.Name != want.Name || !reflect.DeepEqual(got.Peers, want.Peers) {
			t.Errorf("%s: loaded %+v, want %+v", format, got, want)
		}
	}
}

func mustConvert(t *testing.T, files ...File) *Result {
	t.Helper()
	result, err := Convert(files, Options{})
	if err != nil {
		t.Fatal(err)
	}
	load(t, result)
	return result
}

func TestRocketMQDefaultsAreCarriedOver(t *testing.T) {
	result := mustConvert(t, broker("a.conf", "a", "0", "10.0.0.10", ""),
		broker("b.conf", "b", "0", "10.0.0.11", "autoCreateTopicEnable=false\nslaveReadEnable=true\ndeleteWhen=02:00\n"),
		broker("c.conf", "c", "0", "10.0.0.12", "autoCreateTopicEnable=yes\nfileReservedTime=0\n"))
	for i, want := range []string{"true false [04:00] 3d", "false true [02:00] 3d", "false false [04:00] 3d"} {
		b := result.Config.Brokers[i]
		if got := fmt.Sprint(b.Topic.AutoCreate, b.Read.FromFollowers, b.Store.DeleteAt, " ", config.FormatDuration(b.Store.Retention)); got != want {
			t.Errorf("%s: %s, want %s", b.Name, got, want)
		}
	}
	for _, want := range []string{"\n  doors = 0\n", "# namesrv doors: ", "# autoCreateTopicEnable: not set for a: ",
		"# flushDiskType: not set: ", "RocketMQ reads it as false"} {
		if text := string(result.Text("hcl")); !strings.Contains(text, want) {
			t.Errorf("%q is not in\n%s", want, text)
		}
	}
}

func TestControllerMode(t *testing.T) {
	for _, id := range []string{"brokerId=-1\n", "brokerId=0\n", ""} {
		var remote, local []File
		for i := range 3 {
			common := id + "brokerName=shop\nenableControllerMode=true\n"
			remote = append(remote, File{fmt.Sprint(i), fmt.Appendf(nil, "%scontrollerAddr=10.0.0.9:9878\nbrokerIP1=10.0.0.1%d\n", common, i)})
			local = append(local, File{fmt.Sprint(i), fmt.Appendf(nil, "%scontrollerAddr=127.0.0.1:9878\nlistenPort=309%d1\n", common, i)})
		}
		for last, files := range map[string][]File{"10.0.0.12:10911": remote, "127.0.0.1:30921": local} {
			if peers := mustConvert(t, files...).Config.Brokers[0].Peers; len(peers) != 3 || peers[2].Client != last {
				t.Errorf("%q: %+v", id, peers)
			}
		}
	}
}

func TestDLedgerMembersWithDifferentBrokerNames(t *testing.T) {
	files := []File{dledger("n0"), dledger("n1"), dledger("n2")}
	files[1].Text = append(files[1].Text, "brokerName=RaftNode01\n"...)
	result := mustConvert(t, files...)
	if groups := result.Config.Brokers; len(groups) != 1 || len(groups[0].Peers) != 3 ||
		!strings.Contains(string(result.Text("hcl")), "RaftNode01: called RaftNode00") {
		t.Errorf("got\n%s", result.Text("hcl"))
	}
}

func TestOneFileOfADLedgerGroupOnOneMachine(t *testing.T) {
	text := "brokerName=g\nenableDLegerCommitLog=true\ndLegerSelfId=n0\ndLegerPeers=n0-127.0.0.1:40911;n1-127.0.0.1:40912;n2-127.0.0.1:40913\n"
	if peers := mustConvert(t, File{"a.conf", []byte(text)}).Config.Brokers[0].Peers; peers[2].Client != "127.0.0.1:10931" {
		t.Errorf("got %+v", peers)
	}
}

// Whatever a key is set to, the result loads, or the error names the file.
func TestResultAlwaysLoads(t *testing.T) {
	values := []string{"", "0", "-1", "007", "true", "0.0.0.0", "10.0.0.1:10911", "10.0.0.1 # host", "${IP}", "%{x}",
		"~/store", `D:\files\store`, "/\xd6\xf7/store"}
	for _, key := range []string{"brokerName", "brokerClusterName", "brokerIP1", "brokerIP2", "listenPort", "haListenPort",
		"dLegerSelfId", "namesrvAddr", "bindAddress", "storePathRootDir"} {
		for _, value := range values {
			t.Run(key+"="+value, func(t *testing.T) {
				result, err := Convert([]File{broker("a.conf", "a", "0", "10.0.0.10", key+"="+value+"\n")}, Options{})
				if err == nil {
					load(t, result)
				} else if !strings.Contains(err.Error(), "a.conf") {
					t.Errorf("the error does not name the file: %v", err)
				}
			})
		}
	}
	if _, err := Convert([]File{{"c.conf", []byte("brokerConfigPaths=/a.conf:/b.conf\n")}}, Options{Hosts: []string{"10.0.0.10"}}); err == nil ||
		!strings.Contains(err.Error(), "broker container") {
		t.Errorf("the file of a container: %v", err)
	}
}
