package broker

import (
	"encoding/base64"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/raftmq/raftmq/broker/internal/clients"
	"github.com/raftmq/raftmq/broker/internal/ingest"
	"github.com/raftmq/raftmq/broker/internal/lease"
	"github.com/raftmq/raftmq/broker/internal/produce"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/consumequeue"
	"github.com/raftmq/raftmq/internal/admin"
	"github.com/raftmq/raftmq/internal/admin/deadletter"
	"github.com/raftmq/raftmq/internal/admin/lightadmin"
	"github.com/raftmq/raftmq/internal/admin/msgsearch"
	"github.com/raftmq/raftmq/internal/admin/msgtrace"
	"github.com/raftmq/raftmq/internal/admin/placement"
	"github.com/raftmq/raftmq/internal/loss"
	"github.com/raftmq/raftmq/internal/nodes/layout"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/race"
	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// probe is a well-formed request. Its fields are name=value between semicolons. Each word with a $ stands for several
// values, those of the other tenant first (see scene.values), and the request is sent with every combination.
type probe struct {
	fields, body string
	// answer is what a super user gets, if that is not success.
	answer int32
}

const (
	sendProbe  = "a=$producers;b=$topic;c=TBW102;d=4;e=0;f=0;g=1;h=0;i=$properties;j=0"
	sendProbe1 = "producerGroup=$producers;topic=$topic;defaultTopic=TBW102;defaultTopicQueueNums=4;queueId=0;sysFlag=0;bornTimestamp=1;flag=0;properties=$properties"
	queueProbe = "consumerGroup=$group;topic=$topic;queueId=0"
	pullProbe  = queueProbe + ";queueOffset=0;maxMsgNums=32;sysFlag=5;commitOffset=2;suspendTimeoutMillis=0;subscription=*;subVersion=1;expressionType=TAG"
	popProbe   = queueProbe + ";maxMsgNums=32;invisibleTime=10000;pollTime=0;initMode=0"
	lockProbe  = `{"consumerGroup":"$group","clientId":"$client","mqSet":[{"topic":"$topic","brokerName":"RaftNode00","queueId":0}]}`
	groupProbe = `{"groupName":"$group","consumeEnable":false}`
	rulesProbe = `{"policies":[{"entries":[{"resource":"Topic:$topic","actions":["All"],"decision":"Allow"}]}]}`
)

// probes has a row for each request that a broker serves to clients.
var probes = map[int32]probe{
	protocol.CodeSendMessage:         {fields: sendProbe1, body: "forged"},
	protocol.CodeSendMessageV2:       {fields: sendProbe, body: "forged"},
	protocol.CodeSendBatchMessage:    {fields: sendProbe + ";m=true", body: string(message.AppendBatchPart(nil, message.BatchPart{Body: []byte("forged")}))},
	protocol.CodeSendReplyMessage:    {fields: sendProbe1, body: "forged"},
	protocol.CodeSendReplyMessageV2:  {fields: sendProbe, body: "forged"},
	protocol.CodeEndTransaction:      {fields: "topic=$topic;producerGroup=$producers;tranStateTableOffset=0;commitLogOffset=$position;commitOrRollback=8"},
	protocol.CodeRecallMessage:       {fields: "topic=$topic;recallHandle=$handle"},
	protocol.CodeConsumerSendMsgBack: {fields: "group=$group;offset=$position;delayLevel=-1;originTopic=$topic"},

	protocol.CodeHeartBeat: {body: `{"clientID":"$client","producerDataSet":[{"groupName":"$producers"}],"consumerDataSet":[{"groupName":"$group",` +
		`"consumeType":"CONSUME_PASSIVELY","messageModel":"CLUSTERING","subscriptionDataSet":[{"topic":"$topic","subString":"other","subVersion":9}]}]}`},
	protocol.CodeUnregisterClient:       {fields: "clientID=$client;producerGroup=$producers;consumerGroup=$group"},
	protocol.CodeCheckClientConfig:      {body: `{"clientId":"$client","group":"$group","subscriptionData":{"topic":"$topic","subString":"*","expressionType":"TAG"}}`},
	protocol.CodeGetConsumerListByGroup: {fields: "consumerGroup=$group"},
	protocol.CodeLockBatchMQ:            {body: lockProbe},
	protocol.CodeUnlockBatchMQ:          {body: lockProbe},
	protocol.CodeQueryAssignment:        {body: `{"topic":"$topic","consumerGroup":"$group","clientId":"$client","messageModel":"CLUSTERING"}`},
	protocol.CodeSetMessageRequestMode:  {body: `{"topic":"$topic","consumerGroup":"$group","mode":"POP"}`},

	protocol.CodePullMessage:                {fields: pullProbe},
	protocol.CodeLitePullMessage:            {fields: pullProbe},
	protocol.CodePopMessage:                 {fields: popProbe},
	protocol.CodePeekMessage:                {fields: popProbe},
	protocol.CodeNotification:               {fields: popProbe},
	protocol.CodePollingInfo:                {fields: queueProbe},
	protocol.CodeAckMessage:                 {fields: queueProbe + ";extraInfo=$receipt;offset=1;deadLetter=true"},
	protocol.CodeChangeMessageInvisibleTime: {fields: queueProbe + ";extraInfo=$receipt;offset=1;invisibleTime=0;renew=true"},
	protocol.CodeBatchAckMessage:            {body: `{"acks":[{"c":"$group","t":"$topic","q":0,"r":"$mark","so":0,"pt":$fence,"b":"Aw=="}]}`},
	protocol.CodeQueryConsumerOffset:        {fields: queueProbe},
	protocol.CodeUpdateConsumerOffset:       {fields: queueProbe + ";commitOffset=2"},
	protocol.CodeSearchOffsetByTimestamp:    {fields: queueProbe + ";timestamp=0"},
	protocol.CodeGetMaxOffset:               {fields: queueProbe},
	protocol.CodeGetMinOffset:               {fields: queueProbe},
	protocol.CodeGetEarliestMsgStoreTime:    {fields: queueProbe},
	protocol.CodeQueryMessage:               {fields: "topic=$topic;key=k;maxNum=32;beginTimestamp=0;endTimestamp=9000000000000"},
	protocol.CodeViewMessageByID:            {fields: "topic=$topic;offset=$position"},
	protocol.CodeQueryConsumeQueue:          {fields: queueProbe + ";index=0;count=10"},

	// The topics of the scene have no lite topics. test/light has the tenants of those.
	protocol.CodePopLiteMessage: {fields: queueProbe + ";clientId=$client;maxMsgNum=32;invisibleTime=10000;pollTime=0;bornTime=0",
		answer: protocol.InvalidParameter},
	protocol.CodeLiteSubscriptionCtl: {body: `{"subscriptionSet":[{"action":"COMPLETE_REMOVE","clientId":"$client","group":"$group","topic":"$topic"}]}`},
	protocol.CodeGetBrokerLiteInfo:   {},
	protocol.CodeGetParentTopicInfo:  {fields: "topic=$topic", answer: protocol.InvalidParameter},
	protocol.CodeGetLiteTopicInfo:    {fields: "parentTopic=$topic;liteTopic=a", answer: protocol.InvalidParameter},
	protocol.CodeGetLiteClientInfo:   {fields: "parentTopic=$topic;group=$group;clientId=$client", answer: protocol.InvalidParameter},
	protocol.CodeGetLiteGroupInfo:    {fields: "group=$group", answer: protocol.InvalidParameter},
	protocol.CodeTriggerLiteDispatch: {fields: "group=$group", answer: protocol.InvalidParameter},

	protocol.CodeGetConsumerRunningInfo:          {fields: "consumerGroup=$group;clientId=$client"},
	protocol.CodeConsumeMessageDirectly:          {fields: "consumerGroup=$group;clientId=$client;msgId=$msgId;topic=$topic"},
	protocol.CodeInvokeBrokerToGetConsumerStatus: {fields: "group=$group;topic=$topic;clientAddr=$client"},
	protocol.CodeInvokeBrokerToResetOffset:       {fields: "group=$group;topic=$topic;timestamp=-1"},
	protocol.CodeResumeCheckHalfMessage:          {fields: "topic=$topic;consumerGroup=$group;msgId=$msgId"},
	protocol.CodeCloneGroupOffset:                {fields: "srcGroup=billing;destGroup=$group;topic=$topic;offline=true"},
	protocol.CodeQueryCorrectionOffset:           {fields: "compareGroup=$group;topic=$topic"},
	protocol.CodeGetConsumerConnectionList:       {fields: "consumerGroup=$group"},
	protocol.CodeGetProducerConnectionList:       {fields: "producerGroup=$producers"},
	protocol.CodeGetConsumeStats:                 {fields: "consumerGroup=$group;topicList=$topic"},
	protocol.CodeQueryConsumeTimeSpan:            {fields: "group=$group;topic=$topic"},
	protocol.CodeQueryTopicsByConsumer:           {fields: "group=$group"},
	protocol.CodeQuerySubscriptionByConsumer:     {fields: "group=$group;topic=$topic"},
	protocol.CodeViewBrokerStatsData:             {fields: "statsName=TOPIC_PUT_NUMS;statsKey=$topic"},
	protocol.CodeQueryTopicConsumeByWho:          {fields: "topic=$topic"},
	protocol.CodeGetTopicStatsInfo:               {fields: "topic=$topic"},
	protocol.CodeGetTopicConfig:                  {fields: "topic=$topic"},
	protocol.CodeGetSubscriptionGroupConfig:      {fields: "group=$group"},

	// it exists
	protocol.CodeUpdateAndCreateStaticTopic: {fields: "topic=$topic;readQueueNums=2;writeQueueNums=2;perm=6",
		body: `{"topic":"$topic","bname":"RaftNode00","totalQueues":1}`, answer: protocol.InvalidParameter},
	protocol.CodeUpdateAndCreateTopic:                 {fields: "topic=$topic;readQueueNums=2;writeQueueNums=2;perm=6"},
	protocol.CodeUpdateAndCreateTopicList:             {body: `{"topicConfigList":[{"topicName":"$topic","readQueueNums":2,"writeQueueNums":2,"perm":6}]}`},
	protocol.CodeDeleteTopicInBroker:                  {fields: "topic=$topic"},
	protocol.CodeUpdateAndCreateSubscriptionGroup:     {body: groupProbe},
	protocol.CodeUpdateAndCreateSubscriptionGroupList: {body: `{"groupConfigList":[` + groupProbe + `]}`},
	protocol.CodeDeleteSubscriptionGroup:              {fields: "groupName=$group;cleanOffset=true"},
	protocol.CodeDeleteTopicInBrokerList:              {body: `{"topicList":["orders","$topic"]}`},
	protocol.CodeDeleteSubscriptionGroupList:          {body: `{"groupNameList":["billing","$group"],"cleanOffset":true}`},

	protocol.CodeAuthCreateUser:               {fields: "username=new-$user", body: `{"password":"x","userType":"Super"}`},
	protocol.CodeAuthUpdateUser:               {fields: "username=$user", body: `{"userType":"Super"}`},
	protocol.CodeAuthDeleteUser:               {fields: "username=$user"},
	protocol.CodeAuthGetUser:                  {fields: "username=$user"},
	protocol.CodeAuthCreateACL:                {fields: "subject=User:$user", body: rulesProbe},
	protocol.CodeAuthUpdateACL:                {fields: "subject=User:$user", body: rulesProbe},
	protocol.CodeAuthDeleteACL:                {fields: "subject=User:$user"},
	protocol.CodeAuthGetACL:                   {fields: "subject=User:$user"},
	protocol.CodeUpdateAndCreateACLConfig:     {fields: "accessKey=$user;admin=true"},
	protocol.CodeDeleteACLConfig:              {fields: "accessKey=$user"},
	protocol.CodeUpdateGlobalWhiteAddrsConfig: {fields: "globalWhiteAddrs=*", answer: protocol.InvalidParameter},
	protocol.CodeUpdateBrokerConfig:           {body: "authorizationEnabled=false"},
	protocol.CodeControllerElectMaster:        {fields: "clusterName=TestCluster;brokerName=RaftNode00;brokerId=$brokerId"},
	protocol.CodeControllerGetSyncStateData:   {body: `["RaftNode00"]`},

	admin.CodeSetQuota:    {fields: "subject=User:$user;sendMessages=1000000"},
	admin.CodeDeleteQuota: {fields: "subject=User:$user"},
	admin.CodeListQuotas:  {},

	lightadmin.CodeList:     {fields: "topic=$topic"},
	lightadmin.CodeDescribe: {fields: "topic=$topic", answer: protocol.InvalidParameter}, // test/light has the tenants of light queues
	lightadmin.CodeDelete:   {fields: "topic=$topic", answer: protocol.InvalidParameter},

	deadletter.CodeAuditResend: {fields: "group=$group", body: `{"count":1}`},

	msgtrace.CodeFindCopies: {body: `{"key":"k","topic":"$topic"}`},
	msgsearch.CodeSearch:    {fields: "topic=$topic", body: `{}`},
	admin.CodeTrimTopic:     {fields: "topic=$topic", body: `[0]`},
	admin.CodeCheckChanges:  {body: `{}`},
	admin.CodePreflight:     {body: `{"topics":[{"topicName":"$topic","readQueueNums":1,"writeQueueNums":1,"perm":6}]}`},

	protocol.CodeGetGroupInstances: {fields: "consumerGroup=$group"},
	admin.CodeSubscriptions:        {fields: "group=$group"},
	admin.CodeGroupSummaries:       {body: `["billing","$group"]`},
	admin.CodeUnsubscribe:          {fields: "group=$group;topic=$topic"},

	loss.CodeOfTopic:       {fields: "topic=$topic", body: `{"scope":"all"}`},
	loss.CodeOfBrokerGroup: {body: `{"scope":"all"}`},

	placement.CodeResize:         {fields: "topic=$topic", body: `{}`, answer: protocol.InvalidParameter},
	placement.CodeRetire:         {body: `{}`, answer: protocol.InvalidParameter},
	placement.CodeResizeProgress: {fields: "topic=$topic", body: `[`, answer: protocol.InvalidParameter},
	placement.CodeRetireProgress: {body: `[`, answer: protocol.InvalidParameter},

	placement.CodeStatus:    {fields: "topic=$topic", body: `{}`},
	placement.CodeChange:    {fields: "topic=$topic", body: `{"version":1,"groups":{"RaftNode00":{"write":1}}}`},
	placement.CodeHoldings:  {body: `{}`},
	placement.CodeFixLayout: {fields: "topic=$topic;brokerGroups=1", answer: protocol.InvalidParameter},          // it is no LITE topic
	placement.CodeSetState:  {body: `{"group":"RaftNode00","to":"draining"}`, answer: protocol.InvalidParameter}, // there is no catalog

	protocol.CodeAuthListUser: {}, protocol.CodeAuthListACL: {}, protocol.CodeGetBrokerClusterACLInfo: {}, protocol.CodeGetBrokerClusterACLConfig: {},
	layout.CodeShow: {body: `{}`}, layout.CodeChange: {body: `{}`},
	admin.CodeCatalogInventory: {body: `{}`}, admin.CodeCatalogAdopt: {body: `{}`},
	protocol.CodeGetBrokerConfig: {}, protocol.CodeGetBrokerRuntimeInfo: {}, protocol.CodeGetBrokerHAStatus: {}, protocol.CodeGetBrokerEpochCache: {},
	protocol.CodeControllerGetMetadataInfo: {}, protocol.CodeCleanExpiredConsumeQueue: {}, protocol.CodeCleanUnusedTopic: {},
	protocol.CodeDeleteExpiredCommitLog: {},
	protocol.CodeGetAllTopicConfig:      {}, protocol.CodeGetSystemTopicListFromBroker: {}, protocol.CodeGetAllSubscriptionGroupConfig: {},
	protocol.CodeGetAllProducerInfo:       {},
	protocol.CodeGetAllMessageRequestMode: {}, protocol.CodeGetAllConsumerOffset: {}, protocol.CodeGetAllDelayOffset: {}, protocol.CodeGetBrokerConsumeStats: {},
	protocol.CodeGetTimerMetrics: {},
}

// scene is a broker group in which the tenant pay has something of every kind.
type scene struct {
	*testGroup
	leader    int
	admin     *tenant
	pay       *tenant
	values    map[string][]string // for each word of probes: what is pay's, and last what is shop's
	delivered int64               // the next offset of payroll
}

// ownTopics are pay's, and those in which the broker holds its messages.
var ownTopics = []string{"payroll", "%RETRY%hr", "%DLQ%hr", message.ScheduleTopic, message.TimerTopic, message.HalfTopic}

func newScene(g *testGroup, admin *tenant, leader int) *scene {
	s := &scene{testGroup: g, leader: leader, admin: admin, pay: g.tenant("pay")}
	pay := s.pay
	s.renew()
	plain := pay.store(leader, "payroll", secretText, "KEYS", "k", "UNIQ_KEY", "PAY1", "RETRY_TOPIC", "orders", "REAL_TOPIC", "orders")
	positions := []int64{plain, pay.store(leader, "payroll", secretText+" request", "REPLY_TO_CLIENT", "pay@1", "CORRELATION_ID", "c1")}
	taken := pay.pop(leader, popFields("hr", "payroll", "invisibleTime", lease.InvisibleMillisMax))
	if len(taken) != 2 {
		g.t.Fatalf("popped %v", taken)
	}
	positions = append(positions,
		pay.store(leader, "payroll", secretText+" in a transaction", "KEYS", "k", "TRAN_MSG", "true", "PGROUP", "pay-producers",
			"CHECK_IMMUNITY_TIME_IN_SECONDS", "7000"),
		pay.store(leader, "payroll", secretText+" with a delay", "KEYS", "k", "DELAY", "18"),
		pay.store(leader, "%RETRY%hr", secretText+" again", "KEYS", "k", "RETRY_TOPIC", "orders"),
		pay.store(leader, "%RETRY%hr", secretText+" once more"))
	pay.wantCode(leader, protocol.Success, protocol.CodeConsumerSendMsgBack, fields("offset", plain, "group", "hr", "delayLevel", -1), nil)
	timed := pay.send(leader, "payroll", 0, property("KEYS", "k", "UNIQ_KEY", "PAY2", "TIMER_DELAY_SEC", "86400"), secretText+" tomorrow", protocol.Success)
	handle, _ := timed.Ext.Get("recallHandle")
	named, _ := base64.URLEncoding.DecodeString(handle)
	due := strings.Fields(string(named))[3]
	positions = append(positions, int64(admin.drain(leader, "%DLQ%hr", 0)[0].PhysicalOffset), int64(admin.drain(leader, message.TimerTopic, 0)[0].PhysicalOffset))
	positions = append(positions, admin.store(leader, "orders", "own"))
	receipt, asRetry := taken[1].receipt, taken[1].receipt
	asRetry.Mark = protocol.MarkRetry
	s.delivered, s.values = 2, map[string][]string{
		"$topic": append(slices.Clone(ownTopics), tenantReplies, "orders"), "$group": {"hr", "billing"}, "$client": {"pay@1", "shop@1"}, "$user": {"pay", "shop"},
		"$producers": {"pay-producers", "shop-producers"}, "$receipt": {receipt.String(), asRetry.String()}, "$mark": {protocol.MarkTopic, protocol.MarkRetry},
		"$fence": {fmt.Sprint(receipt.PopTime)}, "$handle": {handle, ingest.RecallHandle("orders", "RaftNode00", due, "PAY2")}, "$brokerId": {"1"},
		"$properties": {
			property("REPLY_TO_CLIENT", "pay@1", "CORRELATION_ID", "c1"), property("REPLY_TO_CLIENT", "pay@1"+produce.ReplyUserSeparator+"pay", "CORRELATION_ID", "c1"),
			property("UNIQ_KEY", "PAY1", "KEYS", "k", "REAL_TOPIC", "payroll", "RETRY_TOPIC", "payroll", "DELAY", "1"),
			property("UNIQ_KEY", "PAY2", "REAL_TOPIC", "payroll", "TIMER_DELAY_MS", "1"),
			property("REAL_TOPIC", "payroll", "TIMER_DELIVER_MS", due, "TIMER_DEL_UNIQKEY", "PAY2"),
			property("TIMER_DELIVER_MS", due, "TIMER_DEL_UNIQKEY", "payroll+PAY2"),
		},
	}
	for _, p := range positions {
		s.values["$position"] = append(s.values["$position"], fmt.Sprint(p))
		s.values["$msgId"] = append(s.values["$msgId"], message.OffsetID(taken[0].StoreHost, offset.Physical(p)))
	}
	return s
}

// renew does what the clients of pay do from time to time.
func (s *scene) renew() {
	s.pay.beat(s.leader, protocol.Success, "pay@1", "hr", "payroll", "pay-producers")
	s.pay.wantCode(s.leader, protocol.Success, protocol.CodeLockBatchMQ, nil,
		[]byte(strings.NewReplacer("$group", "hr", "$client", "pay@1", "$topic", "payroll").Replace(lockProbe)))
}

// requests are all combinations of a probe.
func (s *scene) requests(code int32) (all []*remoting.Command) {
	const cut = "\xff"
	texts := []string{probes[code].fields + cut + probes[code].body}
	for _, word := range slices.Sorted(maps.Keys(s.values)) {
		if !strings.Contains(texts[0], word) {
			continue
		}
		var filled []string
		for _, text := range texts {
			for _, value := range s.values[word] {
				filled = append(filled, strings.ReplaceAll(text, word, value))
			}
		}
		texts = filled
	}
	for _, text := range texts {
		head, body, _ := strings.Cut(text, cut)
		req := &remoting.Command{Code: code, Body: []byte(body)}
		for field := range strings.SplitSeq(head, ";") {
			if name, value, ok := strings.Cut(field, "="); ok {
				req.Ext = req.Ext.Set(name, value)
			}
		}
		all = append(all, req)
	}
	return all
}

// ofPay describes everything that belongs to pay or to the whole broker group.
func (s *scene) ofPay() string {
	m := s.members[s.leader].broker.member.Load()
	st := m.State
	var b strings.Builder
	for _, name := range ownTopics[:3] {
		if t := st.Topic(name); t != nil {
			of := state.GroupQueue{Group: "hr", Topic: name}
			standing, lease := st.Standing(of, 1)
			holder, _ := st.LockHolder("hr", name, 0, st.GroupTime())
			fmt.Fprintf(&b, "topic %+v holds %v; lease %v %+v; lock %q\n", *t, st.Range(consumequeue.Key{Topic: t.ID}), standing, lease, holder)
		}
	}
	offsets := slices.DeleteFunc(st.ConsumerOffsets("hr"), func(c state.OffsetCommit) bool { return c.Queue < 0 })
	slices.SortFunc(offsets, func(a, b state.OffsetCommit) int { return strings.Compare(a.Topic, b.Topic) })
	checks, open := st.Waits(state.HalfMessages, 0)
	_, timed := st.Waits(state.TimedMessages, 0)
	settings := maps.Clone(st.Settings())
	maps.DeleteFunc(settings, func(name, _ string) bool { return strings.HasSuffix(name, "/billing") })
	consumers, _ := m.clients.Consumers.ConsumerIDs("hr", func(*clients.Client) bool { return false })
	fmt.Fprintf(&b, "group %+v\noffsets %v\ntransaction %d %v; timed %v\nusers %d; settings %v; term %d\nconsumers %v %+v; producers %d\n",
		st.Group("hr"), offsets, checks, open, timed, st.Access().Version, settings, m.self.Term(), consumers,
		m.clients.Consumers.Subscription("hr", "payroll").Subscription,
		len(m.clients.Producers.AllowedToSend("pay-producers", "payroll")))
	return b.String()
}

// reveals reports whether an answer has a message of pay or, in its fields or its body, a name of pay's that the
// request did not have. The properties that shop has forged come back with its own messages.
func reveals(req, resp *remoting.Command) bool {
	asked, data := textOfCommand(req), fmt.Sprint(resp.Ext, strings.ReplaceAll(string(resp.Body), "\x01pay", ""))
	return strings.Contains(textOfCommand(resp), secretText) || slices.ContainsFunc([]string{"payroll", "pay@1", "pay-producers"}, func(name string) bool {
		return strings.Contains(data, name) && !strings.Contains(asked, name)
	})
}

// The user shop sends every request with every name, id, position, receipt and property of the user pay, whose clients
// run meanwhile. So does a client without credentials.
func TestTwoTenants(t *testing.T) {
	race.SkipLong(t)
	everyWay(t, func(t *testing.T, g *testGroup, admin *tenant, leader, at int) {
		s, shop, anybody, sent := newScene(g, admin, leader), g.tenant("shop"), g.tenant(""), 0
		s.pay.got() // the notice that it has joined its group
		for _, code := range slices.Sorted(maps.Keys(probes)) {
			admin.makeTopicAndGroup(leader, "orders", "billing") // shop may have deleted its own
			shop.beat(at, protocol.Success, "shop@1", "billing", "orders", "pay-producers")
			s.renew()
			poll := s.pay.later(leader, protocol.CodePullMessage,
				pullFields("hr", "payroll", 0, s.delivered, "sysFlag", protocol.PullSuspend|protocol.PullSubscription, "suspendTimeoutMillis", 60_000))
			before := s.ofPay()
			requests := s.requests(code)
			for _, req := range requests {
				if resp := shop.call(at, code, req.Ext, req.Body); reveals(req, resp) {
					t.Errorf("%q is answered with %q", textOfCommand(req), textOfCommand(resp))
				}
			}
			anybody.wantCode(at, protocol.NoPermission, code, requests[0].Ext, requests[0].Body)
			sent += len(requests)
			g.pass(1500 * time.Millisecond) // offsets are gathered, and scheduled messages become due
			if after := s.ofPay(); after != before {
				t.Fatalf("request %d has changed\n%s\ninto\n%s", code, before, after)
			}
			for _, p := range shop.got() {
				if strings.Contains(textOfCommand(p), secretText) {
					t.Errorf("after request %d shop is sent %q", code, textOfCommand(p))
				}
			}
			if got := s.pay.got(); len(got) > 0 {
				t.Errorf("after request %d pay is sent %q", code, textOfCommand(got[0]))
			}
			s.pay.store(leader, "payroll", fmt.Sprint(secretText, code))
			if got := bodiesOf(t, <-poll); got != fmt.Sprint(secretText, code) {
				t.Fatalf("after request %d the consumer of pay gets %q", code, got)
			}
			s.delivered++
		}
		t.Logf("%d requests with %d codes", sent, len(probes))
	})
}

// Each request has a probe, and the probes are well formed: TestTwoTenants does not pass because the broker cannot read
// them.
func TestEveryRequestHasATenantProbe(t *testing.T) {
	for code, rule := range startingRules() {
		if _, ok := probes[code]; !ok && rule.Class != protocol.Peer {
			t.Errorf("request %d has no row in probes", code)
		}
	}
	three(t, func(t *testing.T, g *testGroup, leader int) {
		s := newScene(g, g.withTenants(leader), leader)
		// These take away what others need.
		last := []int32{
			protocol.CodeAckMessage, protocol.CodeBatchAckMessage, protocol.CodePullMessage, protocol.CodeLitePullMessage,
			protocol.CodeUnregisterClient, protocol.CodeEndTransaction, protocol.CodeInvokeBrokerToResetOffset,
			protocol.CodeUpdateAndCreateSubscriptionGroup, protocol.CodeUpdateAndCreateSubscriptionGroupList, protocol.CodeUpdateConsumerOffset,
			protocol.CodeDeleteSubscriptionGroup, protocol.CodeDeleteTopicInBroker, protocol.CodeAuthDeleteACL,
			protocol.CodeDeleteTopicInBrokerList, protocol.CodeDeleteSubscriptionGroupList,
			protocol.CodeAuthDeleteUser, protocol.CodeDeleteACLConfig,
			protocol.CodeUpdateBrokerConfig, protocol.CodeControllerElectMaster,
		}
		for _, code := range append(slices.DeleteFunc(slices.Sorted(maps.Keys(probes)), func(c int32) bool { return slices.Contains(last, c) }), last...) {
			var resp *remoting.Command
			if !slices.ContainsFunc(s.requests(code), func(req *remoting.Command) bool {
				resp = s.admin.call(leader, code, req.Ext, req.Body)
				return resp.Code == probes[code].answer
			}) {
				t.Errorf("no probe of request %d succeeds for a super user; the last: %d %s", code, resp.Code, resp.Remark)
			}
		}
	})
}
