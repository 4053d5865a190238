package access

import (
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/cmd/internal/commandtest"
	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
	"github.com/raftmq/raftmq/test/harness"
)

// operator is the administrator among the accounts in testdata.
const operator = "operator"

var importArguments = []string{"acl", "import", rocketMQ4 + "/conf/plain_acl.yml", rocketMQ4 + "/conf/acl/team.yml"}

// importedBroker is a running broker that has imported the accounts of a decisionTable and checks requests.
type importedBroker struct {
	table       *decisionTable
	cluster     *harness.Cluster
	addr        string
	output      string                    // of the import
	credentials []string                  // flags for the operator
	clients     map[string]*client.Client // by account
	stored      map[string]*strings.Replacer
}

func startImportedBroker(t *testing.T, table *decisionTable) *importedBroker {
	b := &importedBroker{table: table, cluster: commandtest.NewCluster(t, 1), clients: map[string]*client.Client{}, stored: map[string]*strings.Replacer{}}
	b.output = b.cluster.MustClient(importArguments...)
	b.credentials = []string{"--access-key", operator, "--secret-key-file", writePlain(t, []byte(table.secrets[operator]))}
	harness.MustRun(t, append([]string{"acl", "on", "--yes", "--dir", b.cluster.Dir}, b.credentials...)...)
	for account, secret := range table.secrets {
		c, err := client.New(client.Options{NameServers: []string{b.cluster.Namesrv}, AccessKey: account, SecretKey: secret, Timeout: time.Minute})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = c.Close() })
		b.clients[account] = c
	}
	brokers, err := b.clients[operator].Admin().Cluster(t.Context(), "")
	if err != nil || len(brokers) != 1 {
		t.Fatalf("brokers %v, %v", brokers, err)
	}
	b.addr = brokers[0].Leader()
	for _, topic := range table.topics {
		switch topic {
		case message.ScheduleTopic:
			b.stored[topic] = b.store(t, table.topics[0], "DELAY\x0118\x02")
		case message.HalfTopic:
			b.stored[topic] = b.store(t, table.topics[0], halfProperties)
		default:
			if message.IsDLQTopic(topic) { // a send does not create it
				b.administer("topic", "create", topic, "--queues", "1")
			}
			b.stored[topic] = b.store(t, topic, "")
		}
	}
	return b
}

func (b *importedBroker) administer(args ...string) {
	b.cluster.MustClient(slices.Concat(args, b.credentials)...)
}

const halfProperties = "TRAN_MSG\x01true\x02PGROUP\x01producers\x02"

// store sends a message as the operator, and returns the values of $OFFSET and $QUEUE_OFFSET for it.
func (b *importedBroker) store(t *testing.T, topic, properties string) *strings.Replacer {
	header := &protocol.SendMessageHeader{ProducerGroup: "producers", Topic: topic, DefaultTopic: message.AutoCreateKey,
		DefaultTopicQueueNums: 1, Properties: properties}
	var sent protocol.SendMessageResponseHeader
	resp, err := b.clients[operator].Invoke(t.Context(), b.addr, protocol.CodeSendMessage, header, []byte("body"))
	if err == nil {
		err = sent.Decode(resp.Ext)
	}
	_, at, bad := message.ParseOffsetID(sent.MsgID)
	if err != nil || bad != nil {
		t.Errorf("storing a message in %s: %v, %v", topic, err, bad)
	}
	return strings.NewReplacer("$OFFSET", strconv.FormatInt(int64(at), 10), "$QUEUE_OFFSET", strconv.FormatInt(sent.QueueOffset, 10))
}

// storedTopic is the topic whose permissions apply to a request. Nobody can send to the topics of scheduled and half
// messages, or start a transaction on a retry topic, so those requests locate a message that was sent to orders.
func storedTopic(d decision) string {
	if (d.is("33 36 37") && message.IsForbiddenTarget(d.topic)) || (d.is("37") && message.IsRetryTopic(d.topic)) {
		return "orders"
	}
	return d.topic
}

// allows sends a request and reports whether it passes the broker's access check. It may still fail afterwards.
func (b *importedBroker) allows(t *testing.T, d decision) bool {
	text := strings.NewReplacer("$TOPIC", d.topic, "$GROUP", d.group).Replace(b.table.templates[d.request])
	if d.is("37") { // a transaction ends only once
		text = b.store(t, storedTopic(d), halfProperties).Replace(text)
	} else if d.topic != "" {
		text = b.stored[d.topic].Replace(text)
	}
	resp := b.send(t, d.account, requestCode(d.request), text)
	if resp.Code == protocol.RequestCodeNotSupported || strings.Contains(resp.Remark, "signature") || strings.Contains(resp.Remark, "User:"+d.account+" is") {
		t.Errorf("%+v did not reach the rules: %s", d, resp.Remark)
	}
	return resp.Code != protocol.NoPermission || !strings.Contains(resp.Remark, "has no permission to access")
}

// send sends a request in the notation of requests.txt.
func (b *importedBroker) send(t *testing.T, account string, code int32, text string) *remoting.Command {
	var header rawHeader
	var body []byte
	for _, word := range strings.Fields(text) {
		if key, value, _ := strings.Cut(word, "="); word[0] != '{' {
			header = append(header, protocol.Field{Key: key, Value: value})
		} else {
			body = []byte(word)
		}
	}
	resp, err := b.clients[account].Invoke(t.Context(), b.addr, code, header, body)
	if resp == nil {
		t.Errorf("%s: %s: %v", account, text, err)
		return &remoting.Command{}
	}
	return resp
}

type rawHeader protocol.Fields

func (h rawHeader) AppendFields(dst protocol.Fields) protocol.Fields { return append(dst, h...) }
func (rawHeader) Decode(protocol.Fields) error                       { return nil }

func (b *importedBroker) checkOtherCodesAreNotServed(t *testing.T) {
	for code := range protocol.CodeBatchAckMessage + 1000 {
		if _, known := protocol.Lookup(code); !known || b.table.has(code) {
			continue
		}
		if resp := b.send(t, operator, code, ""); resp.Code != protocol.RequestCodeNotSupported {
			t.Errorf("the broker serves code %d: add it to requests.txt", code)
		}
	}
}

func (table *decisionTable) has(code int32) bool {
	return slices.ContainsFunc(table.requests, func(request string) bool { return requestCode(request) == code })
}
