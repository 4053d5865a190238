package cli

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/cmd/internal/dev"
	"github.com/raftmq/raftmq/cmd/internal/invocation"
	"github.com/raftmq/raftmq/config"
	"github.com/raftmq/raftmq/console"
	"github.com/raftmq/raftmq/test/harness"
)

func TestOptionsOfRocketMQsScripts(t *testing.T) {
	for line, want := range map[string]string{
		"/usr/bin/mqnamesrv -c x.hcl": "namesrv -c x.hcl",
		"mqbroker -n ns:9876":         "broker -n ns:9876",
		"mqadmin clusterList":         "mqadmin clusterList",
		"mqbroker --enable-proxy":     "broker",
		"raftmq -p":                   "-p",
	} {
		if got, err := arguments(strings.Fields(line)); err != nil || strings.Join(got, " ") != want {
			t.Errorf("%s: %v, %v", line, got, err)
		}
	}
	for _, line := range []string{"mqbroker -c broker.hcl -p", "mqnamesrv -p"} {
		if _, err := arguments(strings.Fields(line)); invocation.ExitCode(err) != command.ExitUsage {
			t.Errorf("%s: %v", line, err)
		}
	}
}

// TestScriptsUnderASupervisor: the supervisor starts the same program again, whose file may have the script's name, too.
func TestScriptsUnderASupervisor(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("starts processes")
	}
	program, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	for kind, link := range map[string]func(from, to string) error{"symbolic link": os.Symlink, "copy": copyProgram} {
		t.Run(kind, func(t *testing.T) {
			dir := t.TempDir()
			c := dev.NewConfig(1, 1, harness.FreeBase(t))
			c.DataDir, c.Brokers[0].Raft.SecretFile = harness.DataDir(t), ""
			file, script := filepath.Join(dir, "cluster.hcl"), filepath.Join(dir, "mqbroker")
			if err := errors.Join(os.WriteFile(file, config.Write(c, config.Writing{Format: "hcl"}), 0o600), link(program, script)); err != nil {
				t.Fatal(err)
			}
			cmd := exec.Command(script, "-c", file, "--supervise")
			cmd.Env = append(os.Environ(), roleVariable+"=raftmq")
			broker := harness.Start(t, cmd)
			harness.Eventually(t, "the broker answers or ends", func() bool {
				_, err := (console.Client{Address: c.Brokers[0].Peers[0].Admin}).Process(t.Context())
				return err == nil || broker.Running.Err() != nil
			})
			if err := broker.Stop(syscall.SIGINT); err != nil {
				t.Errorf("mqbroker --supervise: %v", err)
			}
		})
	}
}

func copyProgram(from, to string) error {
	b, err := os.ReadFile(from)
	if err != nil {
		return err
	}
	return os.WriteFile(to, b, 0o700)
}

// TestMQAdmin calls the binary by the name mqadmin, against a server. What is wanted are pieces of RocketMQ's output.
func TestMQAdmin(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("starts a process")
	}
	server := startServer(t)
	broker, id := server.Client, ""
	mqadmin := func(args ...string) harness.Result {
		var stdout, stderr strings.Builder
		cmd := exec.CommandContext(t.Context(), harness.Program(t))
		cmd.Args = append([]string{"mqadmin"}, args...)
		cmd.Env = append(os.Environ(), "NAMESRV_ADDR="+server.Namesrv)
		cmd.Stdout, cmd.Stderr = &stdout, &stderr
		_ = cmd.Run()
		return harness.Result{Stdout: stdout.String(), Stderr: stderr.String(), Code: cmd.ProcessState.ExitCode()}
	}
	for _, step := range []struct {
		line string
		want []string // in this order
	}{
		{"clusterList", []string{"#Cluster Name ", "#BID  #Addr ", "#InTPS(LOAD) ", "#ACTIVATED\n", "DefaultCluster ", " 0     " + broker, "true\n"}},
		{"clusterList -m", []string{"#InTotalYest ", "#OutTotalToday\n", "DefaultCluster "}},
		{"brokerStatus -b " + broker, []string{"bootTimestamp                   : ", "putTps "}},
		{"brokerStatus -c DefaultCluster", []string{broker, "bootTimestamp                   : "}},
		{"updateTopic -c DefaultCluster -t Orders -r 2 -w2 -p=6", []string{"create topic to " + broker + " success.\n", "readQueueNums=2, writeQueueNums=2, perm=RW-"}},
		{"topicList", []string{"Orders\n"}},
		{"topicClusterList -t Orders", []string{"DefaultCluster\n"}},
		{"topicRoute -t Orders", []string{"\"brokerAddrs\": {", "\"0\": \"" + broker, "\"writeQueueNums\": 2"}},
		{"sendMessage -t Orders -p first -k order-1 -c paid -b RaftNode00 -i 0", []string{"#Broker Name ", "#MsgId\n", "SEND_OK "}},
		{"sendMessage -t Orders -p second -b RaftNode00 -i 1", []string{"RaftNode00                        1     SEND_OK "}},
		{"topicStatus -t Orders", []string{"#Broker Name ", "#Min Offset ", "#Last Updated\n", "RaftNode00                        0 ", "RaftNode00                        1 "}},
		{"consumeMessage -t Orders", []string{"MSGID: ", "MSGID: ", " print msg finished. "}},
		{"consumeMessage -t Orders -c 1 -b RaftNode00 -i 1 -o 0", []string{"MSGID: ", " BODY: "}},
		{"queryMsgByKey -t Orders -k order-1", []string{"#Message ID ", "#Offset\n", " 0\n"}},
		{"updateSubGroup -c DefaultCluster -g Billing -r 3", []string{"create subscription group to " + broker + " success.\n", "\"retryMaxTimes\":3"}},
		{"setConsumeMode -c DefaultCluster -t Orders -g Billing -m pop", []string{"set consume mode to " + broker + " success.\n", "topic[Orders] group[Billing] consume mode[POP] popShareQueueNum[0]\n"}},
		{"setConsumeMode -b " + broker + " -t Orders -g Billing -m PULL", []string{"consume mode[PULL]"}},
		{"consumerProgress -g Billing -t Orders", []string{"#Topic ", "#Consumer Offset ", "Orders ", "\nConsume TPS: 0.00\nConsume Diff Total: 2\n"}},
		{"resetOffsetByTime -g Billing -t Orders -s now --dry-run", []string{"#would be", "RaftNode00                                0         0                     1", "RaftNode00                                1         0                     1"}},
		{"skipAccumulatedMessage --dry-run -g Billing -t Orders", []string{"#would be", "RaftNode00 "}},
		{"deleteTopic -c DefaultCluster -t Orders --dry-run", []string{"#Max Offset"}},
		{"deleteSubGroup -c DefaultCluster -g Billing --dry-run", []string{"#Consumer Offset "}},
		{"consumerProgress -g Billing -t Orders", []string{"Consume Diff Total: 2\n"}}, // nothing was changed
		{"resetOffsetByTime -g Billing -t Orders -s now", []string{"#brokerName ", "#offset ", "RaftNode00 "}},
		{"consumerProgress -g Billing", []string{"Consume Diff Total: 0\n"}},
		{"consumerProgress", []string{"#Group ", "#Diff Total\n", "Billing ", " OFFLINE "}},
		{"topicList -c", []string{"#Consumer Group ", "Orders ", "Billing"}},
		{"updateBrokerConfig -c DefaultCluster -k fileReservedTime -v 48", []string{"update broker config success, " + broker}},
		{"getBrokerConfig -b " + broker, []string{"fileReservedTime                                  =  48\n"}},
		{"wipeWritePerm -b RaftNode00", []string{"wipe write perm of broker[RaftNode00] in name server[" + server.Namesrv + "] OK, "}},
		{"addWritePerm -b RaftNode00", []string{"add write perm of broker[RaftNode00] "}},
		{"deleteSubGroup -c DefaultCluster -g Billing -r true", []string{"delete subscription group [Billing] ", "delete topic [%RETRY%Billing] from cluster"}},
	} {
		r := mqadmin(strings.Fields(step.line)...)
		rest := r.Stdout
		for _, want := range step.want {
			_, after, found := strings.Cut(rest, want)
			if !found {
				t.Errorf("mqadmin %s: code %d, no %q in\n%s%s", step.line, r.Code, want, r.Stdout, r.Stderr)
				break
			}
			rest = after
		}
		if strings.HasPrefix(step.line, "queryMsgByKey") {
			id = strings.Fields(r.Stdout)[4]
		}
	}
	one := mqadmin("queryMsgByUniqueKey", "-t", "Orders", "-i", id)
	if !strings.Contains(one.Stdout, "Keys:                [order-1]\n") || !strings.Contains(one.Stdout, "Message Body:        first\n") {
		t.Errorf("by unique key: %+v", one)
	}
	if again := mqadmin("queryMsgById", "-i", strings.Fields(one.Stdout)[1]); again.Stdout != one.Stdout {
		t.Errorf("by offset id: %+v, want %s", again, one.Stdout)
	}
	mqadmin("deleteTopic", "-c", "DefaultCluster", "-t", "Orders")
	if r := mqadmin("topicStatus", "-t", "Orders"); r.Code != command.ExitFailed || !strings.Contains(r.Stderr, "there is no such topic: Orders") {
		t.Errorf("of a deleted topic: %+v", r)
	}
	if r := mqadmin("consumerProgress", "-g", "Billing"); r.Code != command.ExitFailed || !strings.HasPrefix(r.Stderr, "error: there is no such consumer group: Billing\nraftmq group list ") {
		t.Errorf("of a deleted group: %+v", r)
	}
	if r := mqadmin("topicList", "-n", broker); r.Code != command.ExitFailed || !strings.Contains(r.Stderr, broker+" (--namesrv) may be a broker") {
		t.Errorf("a broker in place of a NameServer: %+v", r)
	}
	if r := mqadmin("startMonitoring"); r.Code != command.ExitUsage || strings.Count(r.Stderr, "\n") != 2 {
		t.Errorf("a command that is not here: %+v", r)
	}
	if r := mqadmin("updateTopic", "-c", "DefaultCluster", "-t", "Orders", "--dry-run"); r.Code != command.ExitUsage || !strings.Contains(r.Stderr, "has no --dry-run") {
		t.Errorf("a dry run of what has none: %+v", r)
	}
	if r := mqadmin("updateTopic", "-t", "Orders"); r.Code != command.ExitUsage || !strings.Contains(r.Stderr, "-b or -c is missing") {
		t.Errorf("without a cluster: %+v", r)
	}
}
