package compat

import (
	"bufio"
	"crypto/hmac"
	"crypto/sha1"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/apache/rocketmq-client-go/v2/primitive"
	mqtt "github.com/eclipse/paho.mqtt.golang"

	"github.com/raftmq/raftmq/test/compat/internal/frame"
)

const (
	mqttUser   = "device"
	mqttSecret = "device-secret"
)

// TestMQTT has Paho clients publish and subscribe through rocketmq-mqtt on two broker groups, one of which loses its leader. Authentication is off, because
// the gateway cannot send credentials.
func TestMQTT(t *testing.T) {
	if *lightWith == "" {
		t.Skip("needs -light VERSION")
	}
	classPath := buildGateway(t)
	reserveJVMs(t, 1)
	c := newOwnCluster(t, clusterOptions{sharedGroups: 1})
	for _, line := range []string{ // as in docs/light-queues.md
		"topic create sensors", "topic create mqtt-retry", "topic create mqtt-events",
		"mqadmin updateKvConfig -s LMQ -k LMQ_CONNECT_NODES -v 127.0.0.1",
		"mqadmin updateKvConfig -s LMQ -k ALL_FIRST_TOPICS -v sensors",
		"mqadmin updateKvConfig -s LMQ -k sensors -v sensors/+",
	} {
		eventually(t, settle, func() error {
			_, err := c.run(t.Context(), strings.Fields(line)...)
			return err
		})
	}
	g := c.startGateway(classPath)

	exact, session := newInbox("sensors/kitchen"), newInbox("sensors/+")
	g.subscribe("exact", true, exact)
	device := g.subscribe("device@1", false, session)
	publisher := g.connect("publisher", true, nil)
	g.publish(publisher, "before", exact, session)

	fromRocketMQ := primitive.NewMessage("sensors", []byte("rocketmq"))
	fromRocketMQ.WithProperty("INNER_MULTI_DISPATCH", "%LMQ%sensors%hall%,%LMQ%sensors%+%")
	if _, err := c.newProducer(t).SendSync(t.Context(), fromRocketMQ); err != nil {
		t.Fatal(err)
	}
	session.await(t, "sensors/hall", "rocketmq")

	device.Disconnect(1000)
	eventually(t, catchUp, func() error { return c.hasOffset("%LMQ%sensors%+%", "%LMQ%device@1") })
	c.kill(c.node(0))
	missed := g.publish(publisher, "offline", exact)
	g.subscribe("device@1", false, session)
	g.publish(publisher, "after", exact, session) // a resumed session pulls from one broker group at once, and from the others at their next message
	session.await(t, "sensors/kitchen", missed...)
}

// hasOffset returns an error unless every broker group has stored an offset of a consumer group in a light queue.
func (c *ownCluster) hasOffset(queue, group string) error {
	for _, addr := range c.leaders(c.t) {
		answer, err := frame.Call(addr, frame.Header{Code: 14, ExtFields: fieldsOf("topic", queue, "consumerGroup", group, "queueId", 0, "setZeroIfNotFound", false)}, nil)
		if err != nil || answer.Code != 0 {
			return fmt.Errorf("the offset of %s at %s: %+v, %v", group, addr, answer, err)
		}
	}
	return nil
}

// buildGateway returns the class path of rocketmq-mqtt. It skips the test if the source cannot be fetched and MQTT_SOURCE does not name it.
func buildGateway(t *testing.T) string {
	build := exec.Command(filepath.Join(filepath.Dir(compatJava), "mqtt-gateway.sh"))
	build.Stderr = os.Stderr
	out, err := build.Output()
	if exit, ok := errors.AsType[*exec.ExitError](err); ok && exit.ExitCode() == 3 && os.Getenv("MQTT_SOURCE") == "" {
		t.Skip("cannot fetch rocketmq-mqtt; set MQTT_SOURCE to a clone of it")
	}
	if err != nil {
		t.Fatal(err)
	}
	return strings.TrimSpace(string(out))
}

// gateway is a running rocketmq-mqtt without its meta server, which keeps only retained and will messages.
type gateway struct {
	t    *testing.T
	addr string
}

func (c *ownCluster) startGateway(classPath string) *gateway {
	t, home := c.t, c.t.TempDir()
	ports := unusedPorts(t, 3)
	for name, text := range map[string]string{
		"connect.conf": fmt.Sprintf("mqttPort=%d\nmqttWsPort=%d\nrpcListenPort=%d\n", ports[0], ports[1], ports[2]),
		"service.conf": fmt.Sprintf("username=%s\nsecretKey=%s\nNAMESRV_ADDR=%s\neventNotifyRetryTopic=mqtt-events\nclientRetryTopic=mqtt-retry\ncsRpcPort=%d\nmetaAddr=%s\n",
			mqttUser, mqttSecret, c.namesrvList(), ports[2], refusingAddress(t)),
		"logback.xml": `<configuration><root level="OFF"/></configuration>`,
	} {
		if err := os.WriteFile(filepath.Join(home, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	eventually(t, catchUp, func() error { return launchGateway(t, home, classPath) }) // on a busy machine its first request may time out, which it does not survive
	return &gateway{t, fmt.Sprint("tcp://127.0.0.1:", ports[0])}
}

// launchGateway returns when the gateway has started, or has failed to and was killed.
func launchGateway(t *testing.T, home, classPath string) error {
	command := exec.CommandContext(t.Context(), "java", "-Xmx512m", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-Xverify:none", "-Duser.home="+home,
		"--add-opens=java.base/java.lang=ALL-UNNAMED", "--add-opens=java.base/java.nio=ALL-UNNAMED",
		"-cp", home+":"+classPath, "org.apache.rocketmq.mqtt.cs.starter.Startup")
	out, _ := command.StdoutPipe() // fails only after Start
	command.Stderr = command.Stdout
	if err := command.Start(); err != nil {
		t.Fatal(err)
	}
	lines := bufio.NewScanner(out)
	for lines.Scan() && !strings.HasPrefix(lines.Text(), `Exception in thread "main"`) {
		if strings.HasPrefix(lines.Text(), "start rocketmq mqtt") {
			go io.Copy(io.Discard, out)
			t.Cleanup(func() { command.Wait() })
			return nil
		}
	}
	command.Process.Kill()
	err := fmt.Errorf("the gateway has not started: %s, %w", lines.Text(), command.Wait())
	t.Log(err)
	return err
}

func unusedPorts(t *testing.T, count int) (ports []int) {
	for range count {
		ln, err := net.Listen("tcp", ":0")
		if err != nil {
			t.Fatal(err)
		}
		defer ln.Close()
		ports = append(ports, ln.Addr().(*net.TCPAddr).Port)
	}
	return ports
}

// refusingAddress returns an address that refuses connections until the test ends. An idle connection to the port keeps the kernel from assigning it to
// another listener.
func refusingAddress(t *testing.T) string {
	t.Helper()
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer ln.Close()
	dialed, err := net.Dial("tcp", ln.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { dialed.Close() })
	accepted, err := ln.Accept()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { accepted.Close() })
	return ln.Addr().String()
}

func outcome(token mqtt.Token) error {
	if !token.WaitTimeout(10 * time.Second) {
		return errors.New("the gateway does not answer")
	}
	return token.Error()
}

// connect returns a connected client. in may be nil.
func (g *gateway) connect(id string, cleanSession bool, in *inbox) mqtt.Client {
	g.t.Helper()
	signature := hmac.New(sha1.New, []byte(mqttSecret))
	signature.Write([]byte(id))
	options := mqtt.NewClientOptions().AddBroker(g.addr).SetClientID(id).SetCleanSession(cleanSession).SetProtocolVersion(4).SetMaxReconnectInterval(time.Second).
		SetUsername(mqttUser).SetPassword(base64.StdEncoding.EncodeToString(signature.Sum(nil)))
	if in != nil {
		options.SetDefaultPublishHandler(in.add)
	}
	var client mqtt.Client
	eventually(g.t, catchUp, func() error {
		client = mqtt.NewClient(options)
		return outcome(client.Connect())
	})
	g.t.Cleanup(func() { client.Disconnect(0) })
	return client
}

func (g *gateway) subscribe(id string, cleanSession bool, in *inbox) mqtt.Client {
	g.t.Helper()
	client := g.connect(id, cleanSession, in)
	eventually(g.t, catchUp, func() error { return outcome(client.Subscribe(in.filter, 1, nil)) })
	return client
}

// publish sends messages with QoS 1, each until it is acknowledged, and waits until the inboxes have them.
func (g *gateway) publish(client mqtt.Client, prefix string, inboxes ...*inbox) []string {
	g.t.Helper()
	all := bodies(prefix, 40)
	for _, body := range all {
		eventually(g.t, catchUp, func() error { return outcome(client.Publish("sensors/kitchen", 1, false, body)) })
	}
	for _, in := range inboxes {
		in.await(g.t, "sensors/kitchen", all...)
	}
	return all
}

// inbox collects what the subscribers of one topic filter receive.
type inbox struct {
	filter string
	topics sync.Map // the MQTT topic, by body
}

func newInbox(filter string) *inbox { return &inbox{filter: filter} }

func (in *inbox) add(_ mqtt.Client, m mqtt.Message) {
	in.topics.Store(string(m.Payload()), strings.TrimSuffix(m.Topic(), "/"))
}

func (in *inbox) await(t *testing.T, topic string, bodies ...string) {
	t.Helper()
	eventually(t, catchUp, func() error {
		for _, body := range bodies {
			if got, _ := in.topics.Load(body); got != topic {
				return fmt.Errorf("the subscribers of %s have %s from topic %v, want %s", in.filter, body, got, topic)
			}
		}
		return nil
	})
}
