package org.raftmq.compat;

import static org.raftmq.compat.Case.check;
import static org.raftmq.compat.Cluster.SETTLE;
import static org.raftmq.compat.Cluster.bodies;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import org.apache.rocketmq.client.consumer.DefaultMQPushConsumer;
import org.apache.rocketmq.client.consumer.listener.ConsumeConcurrentlyContext;
import org.apache.rocketmq.client.consumer.listener.ConsumeConcurrentlyStatus;
import org.apache.rocketmq.client.consumer.listener.ConsumeOrderlyStatus;
import org.apache.rocketmq.client.consumer.listener.MessageListenerOrderly;
import org.apache.rocketmq.client.producer.DefaultMQProducer;
import org.apache.rocketmq.common.UtilAll;
import org.apache.rocketmq.common.consumer.ConsumeFromWhere;
import org.apache.rocketmq.common.message.Message;
import org.apache.rocketmq.common.message.MessageExt;

/** DefaultMQPushConsumer: sharing queues, tags, where to begin, offsets, long polling. */
final class ConsumeCases {
    private ConsumeCases() {
    }

    static List<Case> all() {
        List<Case> cases = new ArrayList<>(Arrays.asList(
            new Case("rebalance", ConsumeCases::rebalance),
            new Case("broadcasting", ConsumeCases::broadcasting),
            new Case("twoGroups", ConsumeCases::twoGroups),
            new Case("tags", ConsumeCases::tags),
            new Case("orderly", ConsumeCases::orderly),
            new Case("resetOffset", ConsumeCases::resetOffset),
            new Case("offsetsKept", ConsumeCases::offsetsKept),
            new Case("fingerprintHeartbeats", ConsumeCases::fingerprintHeartbeats),
            new Case("vipChannel", ConsumeCases::vipChannel),
            new Case("namespace", ConsumeCases::namespace),
            new Case("longPolling", ConsumeCases::longPolling)));
        for (ConsumeFromWhere where : Arrays.asList(ConsumeFromWhere.CONSUME_FROM_FIRST_OFFSET,
            ConsumeFromWhere.CONSUME_FROM_LAST_OFFSET, ConsumeFromWhere.CONSUME_FROM_TIMESTAMP)) {
            String name = where.name().replace("CONSUME_FROM_", "").toLowerCase();
            cases.add(new Case("young_topic_from_" + name, c -> from(c, where, true)));
            cases.add(new Case("empty_topic_from_" + name, c -> from(c, where, false)));
        }
        return cases;
    }

    private static void rebalance(Cluster c) throws Exception {
        String topic = c.topic(8);
        String group = c.unique("g");
        int all = 8 * c.leaders();
        Sink first = new Sink();
        Sink second = new Sink();
        c.consume(group, topic, "*", first);
        awaitShares(c, topic, all, first, all, second, 0);
        DefaultMQPushConsumer joined = c.consume(group, topic, "*", second);
        awaitShares(c, topic, all, first, all / 2, second, all / 2);
        joined.shutdown();
        awaitShares(c, topic, all, first, all, second, 0);
    }

    /** Sends to every queue until the members get the messages of so many queues, none of them both. */
    private static void awaitShares(Cluster c, String topic, int all, Sink first, int a, Sink second, int b) throws Exception {
        Cluster.eventually(SETTLE, () -> {
            first.forget();
            second.forget();
            c.send(topic, bodies("probe", all));
            Cluster.eventually(1000, () -> {
                check(Collections.disjoint(first.queues(), second.queues()), "both members get %s", first.queues());
                check(first.queues().size() == a && second.queues().size() == b, "members have %d and %d queues, want %d and %d",
                    first.queues().size(), second.queues().size(), a, b);
            });
        });
    }

    private static void broadcasting(Cluster c) throws Exception {
        String topic = c.topic(4);
        String group = c.unique("g");
        List<Sink> sinks = Arrays.asList(new Sink(), new Sink());
        for (Sink sink : sinks) {
            DefaultMQPushConsumer consumer = c.consumer(group, topic, "*");
            Versions.broadcast(consumer);
            consumer.registerMessageListener(sink);
            consumer.start();
        }
        List<String> want = bodies("broadcast", 40);
        c.send(topic, want);
        for (Sink sink : sinks) {
            sink.await(SETTLE, want);
        }
    }

    private static void twoGroups(Cluster c) throws Exception {
        String topic = c.topic(4);
        List<String> want = bodies("fan", 40);
        List<Sink> sinks = Arrays.asList(new Sink(), new Sink());
        for (Sink sink : sinks) {
            c.consume(c.unique("g"), topic, "*", sink);
        }
        c.send(topic, want);
        for (Sink sink : sinks) {
            sink.await(SETTLE, want);
        }
    }

    private static void tags(Cluster c) throws Exception {
        int queues = 2;
        String topic = c.topic(queues);
        // "Aa" and "BB" have equal hash codes: the broker lets both pass, the client tells them apart.
        for (String tag : Arrays.asList("A", "B", "C", "Aa", "BB", null)) {
            for (String body : bodies("tag-" + tag, 10)) {
                c.send(new Message(topic, tag, body.getBytes()));
            }
        }
        List<String> ends = bodies("end", queues * c.leaders()); // in each queue: all before it were looked at
        for (String body : ends) {
            c.send(new Message(topic, "end", body.getBytes()));
        }
        awaitTags(c, topic, "A || B || end", ends, "A", "B");
        awaitTags(c, topic, "A||end", ends, "A");
        awaitTags(c, topic, "*", ends, "A", "B", "C", "Aa", "BB", null);
        awaitTags(c, topic, "Aa || end", ends, "Aa");
        awaitTags(c, topic, "end", ends);
    }

    private static void awaitTags(Cluster c, String topic, String expression, List<String> ends, String... tags) throws Exception {
        List<String> want = new ArrayList<>(ends);
        for (String tag : tags) {
            want.addAll(bodies("tag-" + tag, 10));
        }
        Sink sink = new Sink();
        c.consume(c.unique("g"), topic, expression, sink);
        sink.await(SETTLE, want);
    }

    /**
     * Where a new group begins. On a young topic, whose first message is still in memory, the broker answers offset 0
     * whatever the client asks for (ConsumerManageProcessor#queryConsumerOffset); on an empty one the client decides.
     */
    private static void from(Cluster c, ConsumeFromWhere where, boolean young) throws Exception {
        String topic = c.topic(2);
        List<String> want = bodies("from", 10);
        if (young) {
            c.send(topic, want);
        }
        Sink sink = new Sink();
        DefaultMQPushConsumer consumer = c.consumer(c.unique("g"), topic, "*");
        consumer.setConsumeFromWhere(where);
        consumer.setConsumeTimestamp(UtilAll.timeMillisToHumanString3(System.currentTimeMillis() - 60_000));
        consumer.registerMessageListener(sink);
        consumer.start();
        if (!young) {
            awaitStart(consumer, topic, 2 * c.leaders()); // a message that comes earlier lies before the largest offset
            c.send(topic, want);
        }
        sink.await(SETTLE, want);
    }

    /** Returns when a consumer knows where it begins in so many queues of a topic. */
    private static void awaitStart(DefaultMQPushConsumer consumer, String topic, int queues) throws Exception {
        Cluster.eventually(SETTLE, () -> {
            long n = consumer.getDefaultMQPushConsumerImpl().getRebalanceImpl().getProcessQueueTable().keySet().stream().filter(q -> q.getTopic().equals(topic)).count();
            check(n == queues, "the consumer has %d queues, want %d", n, queues);
        });
    }

    private static void orderly(Cluster c) throws Exception {
        String topic = c.topic(2);
        List<String> want = bodies("ordered", 40);
        Sink sink = new Sink();
        DefaultMQPushConsumer consumer = c.consumer(c.unique("g"), topic, "*");
        consumer.registerMessageListener((MessageListenerOrderly) (messages, context) -> {
            messages.forEach(m -> sink.add(m, context.getMessageQueue().toString()));
            return ConsumeOrderlyStatus.SUCCESS;
        });
        consumer.start();
        c.send(topic, want);
        sink.await(SETTLE, want);
        for (String queue : sink.queues()) {
            long last = -1;
            for (Sink.Delivery d : sink.deliveries()) {
                if (d.queue.equals(queue)) {
                    check(d.message.getQueueOffset() > last, "%s came after offset %d", d.message, last);
                    last = d.message.getQueueOffset();
                }
            }
        }
    }

    /** mqadmin sends a running group back to the beginning. */
    private static void resetOffset(Cluster c) throws Exception {
        String topic = c.topic(2);
        String group = c.unique("g");
        List<String> want = bodies("again", 10);
        c.send(topic, want);
        Sink sink = new Sink();
        c.consume(group, topic, "*", sink);
        sink.await(SETTLE, want);
        AtomicInteger resets = new AtomicInteger(); // mqadmin gives up after 5 s, and the broker may have served the request
        Cluster.eventually(SETTLE, () -> {
            resets.incrementAndGet();
            String output = MqAdmin.run(c, "resetOffsetByTime", "-g", group, "-t", topic, "-s", "0");
            check(output.contains(topic), "mqadmin printed %s", output);
        });
        Cluster.eventually(SETTLE, () -> {
            for (String body : want) {
                long times = sink.deliveries().stream().filter(d -> d.body().equals(body)).count();
                check(times >= 2 && times <= 1 + resets.get(), "%s came %d times after %d resets", body, times, resets.get());
            }
        });
    }

    private static void offsetsKept(Cluster c) throws Exception {
        String topic = c.topic(4);
        String group = c.unique("g");
        List<String> old = bodies("before", 40);
        c.send(topic, old);
        Sink sink = new Sink();
        DefaultMQPushConsumer consumer = c.consume(group, topic, "*", sink);
        sink.await(SETTLE, old);
        consumer.setAwaitTerminationMillisWhenShutdown(SETTLE); // a listener that has not returned yet holds its queue's offset back
        consumer.shutdown(); // commits the offsets
        List<String> fresh = bodies("while-away", 20);
        c.send(topic, fresh);
        Sink again = new Sink();
        c.consume(group, topic, "*", again);
        again.await(SETTLE, fresh);
    }

    /** The broker must keep the subscription over heartbeats that leave it out, and learn of a change. */
    private static void fingerprintHeartbeats(Cluster c) throws Exception {
        String topic = c.topic(1);
        Sink sink = new Sink();
        String group = c.unique("g");
        DefaultMQPushConsumer consumer = c.consumer(group, topic, "TagA");
        if (!Versions.fingerprints(consumer)) {
            return;
        }
        consumer.setHeartbeatBrokerInterval(300);
        consumer.registerMessageListener(sink);
        consumer.start();
        Thread.sleep(2000); // several heartbeats
        c.send(new Message(topic, "TagB", "other".getBytes()));
        c.send(new Message(topic, "TagA", "kept".getBytes()));
        sink.await(SETTLE, Collections.singletonList("kept"));
        Thread.sleep(1000); // a pull that is being made just now would still look for the old tags
        consumer.subscribe(topic, "TagA || TagC");
        // The client sends no heartbeat now if another one is under way, and tells it with the next.
        MqAdmin.expect(c, Collections.singletonList("TagA || TagC"), "consumerConnection", "-g", group);
        c.send(new Message(topic, "TagC", "changed".getBytes()));
        sink.await(SETTLE, Arrays.asList("kept", "changed"));
    }

    /** Clients up to 4.4 do so unless told otherwise: all but heartbeats and pulls go to the client port - 2. */
    private static void vipChannel(Cluster c) throws Exception {
        String topic = c.topic(2);
        Sink sink = new Sink();
        DefaultMQPushConsumer consumer = c.consumer(c.unique("g"), topic, "*");
        consumer.setVipChannelEnabled(true);
        consumer.registerMessageListener(sink);
        consumer.start();
        DefaultMQProducer producer = new DefaultMQProducer(c.unique("pg"), Users.PUBLISHER.hook());
        producer.setVipChannelEnabled(true);
        c.start(producer);
        List<String> want = bodies("vip", 10);
        for (String body : want) {
            producer.send(new Message(topic, body.getBytes()));
        }
        sink.await(SETTLE, want);
    }

    /** A namespace stands in the names of topic, group and retry topic, and the application does not see it. */
    private static void namespace(Cluster c) throws Exception {
        String topic = c.unique("topic");
        DefaultMQProducer producer = new DefaultMQProducer(c.unique("pg"), Users.PUBLISHER.hook());
        producer.setNamespace("tenant-1");
        c.start(producer);
        producer.send(new Message(topic, "first".getBytes())); // creates the topic
        Sink sink = new Sink() {
            @Override
            ConsumeConcurrentlyStatus answer(MessageExt message, ConsumeConcurrentlyContext context) {
                context.setDelayLevelWhenNextConsume(1);
                check(message.getTopic().equals(topic), "the topic is called %s", message.getTopic());
                return message.getReconsumeTimes() == 0 ? ConsumeConcurrentlyStatus.RECONSUME_LATER : ConsumeConcurrentlyStatus.CONSUME_SUCCESS;
            }
        };
        String group = c.unique("g");
        Sink before = new Sink();
        DefaultMQPushConsumer first = consumeAsTenant(c, group, topic, before);
        before.await(SETTLE, Collections.singletonList("first"));
        // else the consumer may see the retry topic only at its next look, 30 s later
        Cluster.eventually(SETTLE, () -> check(c.groupsWith("%RETRY%tenant-1%" + group) >= c.groupsWith("tenant-1%" + topic), "a broker group lacks the retry topic"));
        first.setAwaitTerminationMillisWhenShutdown(SETTLE); // else "first" may not be committed, and come again
        first.shutdown();
        producer.send(new Message(topic, "second".getBytes()));
        consumeAsTenant(c, group, topic, sink);
        sink.await(SETTLE, Arrays.asList("second", "second"));
    }

    private static DefaultMQPushConsumer consumeAsTenant(Cluster c, String group, String topic, Sink sink) throws Exception {
        DefaultMQPushConsumer consumer = Users.SUBSCRIBER.pushConsumer(group);
        consumer.setNamespace("tenant-1");
        consumer.setNamesrvAddr(c.namesrv);
        consumer.setInstanceName(c.unique("c"));
        consumer.setMqClientApiTimeout(Cluster.REQUEST_TIMEOUT);
        consumer.setConsumeFromWhere(ConsumeFromWhere.CONSUME_FROM_FIRST_OFFSET);
        consumer.subscribe(topic, "*");
        consumer.registerMessageListener(sink);
        c.onClose(consumer::shutdown);
        consumer.start();
        return consumer;
    }

    /** A waiting consumer gets each message once. The broker's tests assert the latency, in virtual time. */
    private static void longPolling(Cluster c) throws Exception {
        String topic = c.topic(1);
        Sink sink = new Sink();
        c.consume(c.unique("g"), topic, "*", sink);
        List<String> want = new ArrayList<>(Collections.singletonList("warm up"));
        c.send(topic, want);
        sink.await(SETTLE, want);
        for (int i = 0; i < 5; i++) {
            String body = "polled " + i;
            want.add(body);
            c.send(topic, Collections.singletonList(body));
            sink.await(SETTLE, want);
        }
    }
}
