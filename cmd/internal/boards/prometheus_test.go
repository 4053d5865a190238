package boards

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/internal/wait"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/test/harness"
)

func TestMain(m *testing.M) { harness.Main(m) }

// TestQueriesAreAnswered has a real Prometheus scrape a real broker with a NameServer, while a consumer group works and
// gives up a message. Each query of the dashboard has data in the end, and each rule is evaluated without an error.
func TestQueriesAreAnswered(t *testing.T) {
	prometheus, dir, web := tool(t, "prometheus"), harness.DataDir(t), harness.FreeAddress(t)
	harness.MustRun(t, "config", "init", filepath.Join(dir, "cluster.hcl"), "--hosts", "127.0.0.1", "--tls")
	harness.Must(t, os.Mkdir(filepath.Join(dir, "tier"), 0o700))
	server := harness.StartServer(t, "RAFTMQ_TIER_DIRECTORY="+dir, "RAFTMQ_TIER_PREFIX=tier",
		"RAFTMQ_TLS_CERT_FILE="+filepath.Join(dir, "tls", "n0.pem"), "RAFTMQ_TLS_KEY_FILE="+filepath.Join(dir, "tls", "n0.key"),
		"RAFTMQ_TLS_CA_FILE="+filepath.Join(dir, "tls", "ca.pem"))
	proxyAdmin := harness.FreeAddress(t)
	harness.Start(t, harness.Command(t, "proxy", "-n", server.Namesrv, "--admin", proxyAdmin,
		"--listen", harness.FreeAddress(t), "--remoting-listen", fmt.Sprint("127.0.0.1:", harness.FreeBase(t))))

	for name, text := range map[string]string{
		"rules.yaml": written(t, writeRules),
		"prometheus.yaml": fmt.Sprintf("global: {scrape_interval: 1s, evaluation_interval: 1s}\nrule_files: [rules.yaml]\nscrape_configs:\n- job_name: raftmq\n  static_configs: [{targets: [%q, %q]}]\n",
			server.Admin, proxyAdmin),
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	harness.Start(t, exec.Command(prometheus, "--config.file", filepath.Join(dir, "prometheus.yaml"),
		"--storage.tsdb.path", filepath.Join(dir, "tsdb"), "--web.listen-address", web))

	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	go work(ctx, t, server.Namesrv)
	go askForRoutes(ctx, t, server.GRPC)
	harness.Eventually(t, "a backup is taken", func() bool { return harness.Run(t, "backup", "create", dir, "--admin", server.Admin).Code == 0 })
	go disagree(ctx, t, server.Namesrv)
	go exceedQuota(ctx, t, server.Namesrv)
	harness.Eventually(t, "a quota is set", func() bool {
		return harness.Run(t, "quota", "set", "Topic:limited", "--send-messages", "10", "-n", server.Namesrv).Code == 0
	})

	open := map[string]error{}
	for _, expr := range expressions(t) {
		open[strings.NewReplacer("$namespace", ".*", "$helm_release", ".*", "$cluster", ".*", "$broker_group", ".*", "$__rate_interval", "10s").Replace(expr)] = nil
	}
	if len(open) < len(metrics) {
		t.Fatalf("%d queries for %d metrics", len(open), len(metrics))
	}
	// These need a network of their own. TestFloatingAddress reads them.
	maps.DeleteFunc(open, func(expr string, _ error) bool { return strings.Contains(expr, "raftmq_floating_") })
	// This one needs a standby. TestStandbyReplacesARunningClusterOnlyOnRequest reads it.
	maps.DeleteFunc(open, func(expr string, _ error) bool { return strings.Contains(expr, "raftmq_standby_") })
	if wait.Until(ctx, func() bool {
		for expr := range open {
			if open[expr] = answered(ctx, web, expr); open[expr] == nil {
				delete(open, expr)
			}
		}
		return len(open) == 0
	}) != nil {
		for expr, err := range open {
			t.Errorf("%s: %v", expr, err)
		}
	}
	// Prometheus evaluates the rules on a schedule of its own, so the alert can be later than the data.
	harness.Eventually(t, "RaftmqDeadLetters fires", func() bool {
		return answered(ctx, web, `ALERTS{alertname="RaftmqDeadLetters",alertstate="firing"}`) == nil
	})
	checkRules(t, web)
}

// exceedQuota sends bursts to the topic "limited" until ctx ends. With a quota of ten messages a second, some of each
// burst wait and the rest are refused.
func exceedQuota(ctx context.Context, t *testing.T, nameServer string) {
	c, err := client.New(client.Options{NameServers: []string{nameServer}})
	if err != nil {
		t.Error(err)
		return
	}
	defer c.Close()
	producer := c.NewProducer(client.ProducerOptions{})
	tick := time.NewTicker(time.Second)
	defer tick.Stop()
	for {
		for range 40 {
			producer.SendAsync(&client.Message{Topic: "limited", Body: []byte("x")}, func(client.SendResult, error) {})
		}
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
	}
}

// work sends and consumes until ctx ends. Some messages come again, and then are given up.
func work(ctx context.Context, t *testing.T, nameServer string) {
	c, err := client.New(client.Options{NameServers: []string{nameServer}})
	if err != nil {
		t.Error(err)
		return
	}
	defer c.Close()
	producer := c.NewProducer(client.ProducerOptions{})
	send := func(i int) {
		m := &client.Message{Topic: "orders", Tags: "new", Body: []byte(strconv.Itoa(i))}
		if i%10 == 0 {
			m.DelayLevel = 1
		}
		_, _ = producer.Send(ctx, m) // the broker may not have started yet
	}
	send(1)
	consumer, err := c.NewPushConsumer(client.ConsumerOptions{
		Group: "billing", Subscriptions: []client.Subscription{{Topic: "orders"}}, From: client.FromFirst, MaxReconsumeTimes: 1,
		Handle: func(_ context.Context, _ client.Queue, messages []*message.Message) client.Result {
			if bytes.HasSuffix(messages[0].Body, []byte("3")) {
				return client.ReconsumeLater
			}
			return client.Consumed
		},
	})
	if err != nil {
		t.Error(err)
		return
	}
	go func() { _ = consumer.Run(ctx) }()
	tick := time.NewTicker(20 * time.Millisecond)
	defer tick.Stop()
	for i := 2; ctx.Err() == nil; i++ {
		send(i)
		<-tick.C
	}
}

// disagree runs two instances of a consumer group, of which one skips the messages that the other subscribes to.
func disagree(ctx context.Context, t *testing.T, nameServer string) {
	for _, tag := range []string{"old", "new"} {
		c, err := client.New(client.Options{NameServers: []string{nameServer}})
		if err != nil {
			t.Error(err)
			return
		}
		defer c.Close()
		consumer, err := c.NewPushConsumer(client.ConsumerOptions{
			Group: "shipping", Subscriptions: []client.Subscription{{Topic: "orders", Tags: tag}},
			Handle: func(context.Context, client.Queue, []*message.Message) client.Result { return client.Consumed },
		})
		if err != nil {
			t.Error(err)
			return
		}
		go func() { _ = consumer.Run(ctx) }()
	}
	<-ctx.Done()
}

// askForRoutes does what a client of RocketMQ 5 begins with, until ctx ends.
func askForRoutes(ctx context.Context, t *testing.T, address string) {
	conn, err := grpc.NewClient(address, grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		t.Error(err)
		return
	}
	defer conn.Close()
	asked := metadata.AppendToOutgoingContext(ctx, "x-mq-client-id", "board")
	tick := time.NewTicker(200 * time.Millisecond)
	defer tick.Stop()
	for ctx.Err() == nil {
		_, _ = pb.NewMessagingServiceClient(conn).QueryRoute(asked, &pb.QueryRouteRequest{Topic: &pb.Resource{Name: "orders"}}) // the broker may not have started yet
		<-tick.C
	}
}

// answered reports why Prometheus has no data for an expression.
func answered(ctx context.Context, prometheus, expr string) error {
	var answer struct {
		Status, Error string
		Data          struct{ Result []json.RawMessage }
	}
	err := ask(ctx, prometheus, "/api/v1/query?query="+url.QueryEscape(expr), &answer)
	switch {
	case err != nil:
		return err
	case answer.Status != "success":
		return fmt.Errorf("%s: %s", answer.Status, answer.Error)
	case len(answer.Data.Result) == 0:
		return fmt.Errorf("no data")
	}
	return nil
}

// checkRules looks whether Prometheus could evaluate all rules.
func checkRules(t *testing.T, prometheus string) {
	t.Helper()
	var answer struct {
		Data struct {
			Groups []struct {
				Rules []struct{ Name, Health, LastError, State string }
			}
		}
	}
	if err := ask(t.Context(), prometheus, "/api/v1/rules", &answer); err != nil || len(answer.Data.Groups) != 1 ||
		len(answer.Data.Groups[0].Rules) != len(alerts) {
		t.Fatalf("rules = %+v, %v", answer, err)
	}
	for _, r := range answer.Data.Groups[0].Rules {
		if r.Health != "ok" || (r.Name == "RaftmqDeadLetters" && r.State != "firing") {
			t.Errorf("rule %s is %s %s: %s", r.Name, r.Health, r.State, r.LastError)
		}
	}
}

func ask(ctx context.Context, address, path string, answer any) error {
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+address+path, nil)
	if err != nil {
		return err
	}
	resp, err := http.DefaultClient.Do(r)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	return json.NewDecoder(resp.Body).Decode(answer)
}
