package server

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/raftmq/raftmq/cmd/internal/command"
)

func TestRocketMQsScriptsAndFiles(t *testing.T) {
	const user = `initAuthenticationUser={"username":"root","password":"example-word"}`
	const dledger = "enableDLegerCommitLog=true\ndLegerGroup=a\ndLegerPeers=n0-h0:40911;n1-h1:40911;n2-h2:40911\ndLegerSelfId=n1"
	for _, c := range []struct{ line, broker, proxy, java, want string }{
		{line: "raftmq", want: "not a script"},
		{line: "mqbroker -c cluster.yml --enable-proxy", want: "not a script"},
		{line: "mqnamesrv --listen :1", want: "not a script"},
		{line: "mqnamesrv -c conf/broker.conf", broker: "listenPort=9877", want: "listen=:9877"},
		{line: "mqbroker autoCreateTopicEnable=true &", want: "namesrv=[env:1] grpc= second= "},
		{line: "mqbroker", want: "node=earlier"},
		{line: "mqbroker", java: "-Xmx1g -Duser.home=elsewhere", want: "elsewhere/store/raftmq"},
		{line: "mqbroker -c conf/broker.conf", broker: "namesrvAddr=file:1", want: "namesrv=[file:1]"},
		{line: "mqbroker -c conf/broker.conf -n flag:1", broker: "namesrvAddr=file:1", want: "namesrv=[flag:1]"},
		{line: "mqbroker -c conf/broker.conf", broker: "brokerIP1=127.0.0.1", want: "client=127.0.0.1:10911 at 0.0.0.0:10911"},
		{line: "mqbroker -c conf/broker.conf", broker: dledger, want: "node=n1 client=h1:10911"},
		{line: "mqbroker -c conf/broker.conf", broker: "metricsExporterType=PROM", want: "metrics=:5557"},
		{line: "mqbroker --enable-proxy", proxy: `{"grpcServerPort": 8091}`, want: "grpc=:8091 second=:8080"},
		{line: "mqbroker --enable-proxy", broker: user, proxy: `{"authenticationEnabled": true}`, want: "user=root"},
		{line: "mqproxy -pc conf/rmq-proxy.json", proxy: `{"nameSrvAddr": "json:1", "remotingListenPort": 1}`, want: "[json:1] grpc=:8081 second=:1"},
		{line: "mqproxy", broker: "brokerName=local", proxy: `{"proxyMode": "LOCAL"}`, want: "node=local"},
		{line: "mqbroker --enable-proxy", broker: user, proxy: `{"Authentication_Enabled": "True"}`, want: "user=root"},
		{line: "mqproxy", proxy: "{\"a\": \"//\", \"namesrvAddr\": null, \"GrpcServerPort\": 7, // \"b\n}", want: "[env:1] grpc=:7"},

		{line: "mqbroker -c missing.conf", want: "missing.conf"},
		{line: "mqproxy", proxy: "{\n\"a\": 1 /*\n*/ 2}", want: "rmq-proxy.json:3"},
		{line: "mqproxy", proxy: `{"enableAcl": true}`, want: "anybody would be served"},
		{line: "mqproxy", proxy: `{"authenticationEnabled": 1}`, want: "true or false"},
		{line: "mqbroker", java: "-Dtls.server.mode=enforcing", want: "RAFTMQ_TLS_MODE"},
		{line: "mqbroker --enable-proxy", broker: "aclEnable=true", want: "anybody would be served"},
		{line: "mqbroker --enable-proxy", broker: "authenticationEnabled=true", want: "needs a first super user"},
		{line: "mqbroker --enable-proxy", broker: "brokerId=1", want: "is a slave"},
		{line: "mqbroker --enable-proxy", broker: "brokerRole=SYNC_MASTER", want: "replicates"},
		{line: "mqbroker --enable-proxy", broker: "enableControllerMode=true", want: "no Controller"},
	} {
		t.Run(c.line, func(t *testing.T) {
			t.Chdir(t.TempDir())
			for name, text := range map[string]string{"conf/broker.conf": c.broker, "conf/rmq-proxy.json": c.proxy, "store/raftmq/earlier/node.json": "{}"} {
				if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
					t.Fatal(err)
				}
				if err := os.WriteFile(name, []byte(text), 0o644); err != nil {
					t.Fatal(err)
				}
			}
			environ := []string{"HOME=.", "ROCKETMQ_HOME=.", "NAMESRV_ADDR=env:1", "JAVA_OPT_EXT=" + c.java}
			if got := describeScript(parseScript(command.Environment{Args: strings.Fields(c.line), Environ: environ})); !strings.Contains(got, c.want) {
				t.Errorf("%+v: %s", c, got)
			}
		})
	}
}

func describeScript(s *script) string {
	if s == nil {
		return "not a script"
	}
	p, c, err := s.load()
	if err != nil {
		return err.Error()
	}
	text := fmt.Sprintf("listen=%s namesrv=%v grpc=%s second=%s metrics=%s user=%s data=%s node=%s",
		c.Namesrv.Listen, c.Namesrv.Addrs, c.GRPC.Listen, p.SecondGRPC, p.Metrics, c.Admin.User, filepath.ToSlash(c.DataDir), c.Node)
	for _, g := range c.Groups(c.Node) {
		text += fmt.Sprintf(" client=%s at %s", g.Peer(c.Node).Client, g.ClientListen(g.Peer(c.Node)))
	}
	return text
}
