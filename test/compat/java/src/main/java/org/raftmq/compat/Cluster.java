package org.raftmq.compat;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Collectors;
import org.apache.rocketmq.client.ClientConfig;
import org.apache.rocketmq.client.consumer.DefaultMQPushConsumer;
import org.apache.rocketmq.client.impl.MQClientManager;
import org.apache.rocketmq.client.producer.DefaultMQProducer;
import org.apache.rocketmq.client.producer.SendResult;
import org.apache.rocketmq.client.producer.SendStatus;
import org.apache.rocketmq.common.consumer.ConsumeFromWhere;
import org.apache.rocketmq.common.message.Message;
import org.apache.rocketmq.common.message.MessageQueue;

/** The cluster under test as one case sees it: names that no other case uses, and clients that end with the case. */
final class Cluster implements AutoCloseable {
    /** The deadline for a healthy cluster; no case asserts a latency. A client that missed its first rebalance tries again after 20 s. */
    static final long SETTLE = 120_000;
    /** The deadline for a client whose leader is dead: it asks the next one after 33 s, or 30 s later if it asks for the route in vain. */
    static final long FAIL_OVER = 180_000;
    /** Replaces the clients' request timeouts of 3 s, since the machine may be busy with other tests. {@link Pair} proves the defaults. */
    static final int REQUEST_TIMEOUT = 20_000;

    private static final int ATTEMPTS_MIN = 5;
    private static final AtomicLong NAMES = new AtomicLong();
    /** The topic whose route names every broker that creates topics by itself, which is the default. */
    private static final String EVERYWHERE = "TBW102";

    final String namesrv;
    private final String prefix;
    private final Deque<Runnable> closers = new ArrayDeque<>();
    private DefaultMQProducer common;
    private DefaultMQProducer operator;

    Cluster(String namesrv, String caseName) {
        this.namesrv = namesrv;
        this.prefix = "java_" + caseName + "_" + Long.toHexString(System.nanoTime());
    }

    /** What the case does may throw; an action that is tried again until it does not. */
    interface Attempt {
        void run() throws Exception;
    }

    String unique(String kind) {
        return prefix + "_" + kind + "_" + NAMES.incrementAndGet();
    }

    /** A started producer that belongs to the case. */
    DefaultMQProducer producer() throws Exception {
        if (common == null) {
            common = start(new DefaultMQProducer(unique("pg"), Users.PUBLISHER.hook()));
        }
        return common;
    }

    /** The client that creates topics, which the user of the producers may not do. */
    private DefaultMQProducer operator() throws Exception {
        if (Users.OPERATOR.accessKey.isEmpty()) {
            return producer();
        }
        if (operator == null) {
            operator = start(new DefaultMQProducer(unique("pg"), Users.OPERATOR.hook()), adminNamesrv());
        }
        return operator;
    }

    /** The NameServers for admin requests, which a proxy does not relay. */
    String adminNamesrv() {
        return System.getenv().getOrDefault("COMPAT_ADMIN_NAMESRV", namesrv);
    }

    <P extends DefaultMQProducer> P start(P producer) throws Exception {
        return start(producer, namesrv);
    }

    private <P extends DefaultMQProducer> P start(P producer, String namesrv) throws Exception {
        producer.setNamesrvAddr(namesrv);
        producer.setInstanceName(unique("p")); // else all clients of the process share one connection and id
        producer.setSendMsgTimeout(REQUEST_TIMEOUT);
        producer.setMqClientApiTimeout(REQUEST_TIMEOUT);
        producer.start();
        onClose(producer::shutdown);
        extendAdminTimeout(producer);
        return producer;
    }

    /** Replaces the separate timeout of 6 s with which a started client creates topics and asks for queues and offsets. */
    static void extendAdminTimeout(ClientConfig client) {
        MQClientManager.getInstance().getOrCreateMQClientInstance(client).getMQAdminImpl().setTimeoutMillis(REQUEST_TIMEOUT);
    }

    /** A consumer that is not started yet. It begins at the first message, since the topics here are new. */
    DefaultMQPushConsumer consumer(String group, String topic, String tags) throws Exception {
        return prepare(Users.SUBSCRIBER.pushConsumer(group), topic, tags);
    }

    private DefaultMQPushConsumer prepare(DefaultMQPushConsumer consumer, String topic, String tags) throws Exception {
        consumer.setNamesrvAddr(namesrv);
        consumer.setInstanceName(unique("c"));
        consumer.setMqClientApiTimeout(REQUEST_TIMEOUT);
        consumer.setConsumeFromWhere(ConsumeFromWhere.CONSUME_FROM_FIRST_OFFSET);
        consumer.subscribe(topic, tags);
        onClose(consumer::shutdown);
        return consumer;
    }

    /** A started consumer that hands everything to the sink. */
    DefaultMQPushConsumer consume(String group, String topic, String tags, Sink sink) throws Exception {
        return consume(Users.SUBSCRIBER.pushConsumer(group), topic, tags, sink);
    }

    /** The same with a consumer that has settings of its own. */
    DefaultMQPushConsumer consume(DefaultMQPushConsumer consumer, String topic, String tags, Sink sink) throws Exception {
        prepare(consumer, topic, tags).registerMessageListener(sink);
        consumer.start();
        return consumer;
    }

    /** Creates a topic with that many queues on each leader and returns when its route shows them. */
    String topic(int queues) throws Exception {
        String topic = unique("topic");
        eventually(SETTLE, () -> Versions.createTopic(operator(), EVERYWHERE, topic, queues));
        awaitQueues(topic, queues * leaders());
        return topic;
    }

    /** Returns when the groups have so many queues of the topic. Doors, the further names of a group, lead to the same queues. */
    List<MessageQueue> awaitQueues(String topic, int queues) throws Exception {
        List<MessageQueue> found = new ArrayList<>();
        eventually(SETTLE, () -> {
            List<MessageQueue> now = producer().fetchPublishMessageQueues(topic).stream().filter(q -> q.equals(ofGroup(q))).collect(Collectors.toList());
            Case.check(now.size() == queues, "%s has %d queues, want %d", topic, now.size(), queues);
            found.clear();
            found.addAll(now);
        });
        return found;
    }

    /** The number of groups that have a leader. */
    int leaders() throws Exception {
        return groupsWith(EVERYWHERE);
    }

    /** The number of groups with a leader that have the topic. */
    int groupsWith(String topic) throws Exception {
        return (int) producer().fetchPublishMessageQueues(topic).stream().map(q -> ofGroup(q).getBrokerName()).distinct().count();
    }

    /** The queue under the name of its group: a producer also knows the queues of group "a" as those of the doors "~a~1" and "~a~2". */
    static MessageQueue ofGroup(MessageQueue queue) {
        return new MessageQueue(queue.getTopic(), queue.getBrokerName().replaceFirst("^~(.+)~[0-9]+$", "$1"), queue.getQueueId());
    }

    List<SendResult> send(String topic, List<String> bodies) throws Exception {
        List<SendResult> results = new ArrayList<>();
        for (String body : bodies) {
            results.add(send(new Message(topic, body.getBytes())));
        }
        return results;
    }

    SendResult send(Message message) throws Exception {
        SendResult result = producer().send(message);
        Case.check(result.getSendStatus() == SendStatus.SEND_OK, "sent with %s", result);
        return result;
    }

    static List<String> bodies(String prefix, int n) {
        List<String> bodies = new ArrayList<>();
        for (int i = 0; i < n; i++) {
            bodies.add(String.format("%s-%03d", prefix, i));
        }
        return bodies;
    }

    /**
     * Tries until the attempt does not throw. Gives up at an attempt that begins after the deadline, but not before the fifth: the first requests of a JVM load
     * many classes, and can use up the time.
     */
    static void eventually(long millis, Attempt attempt) throws Exception {
        long deadline = System.nanoTime() + millis * 1_000_000;
        for (long count = 1, pause = 20; ; count++, pause = Math.min(pause * 5 / 4, 500)) {
            boolean last = count >= ATTEMPTS_MIN && System.nanoTime() > deadline;
            try {
                attempt.run();
                return;
            } catch (Exception | AssertionError e) {
                if (last) {
                    throw e;
                }
            }
            Thread.sleep(pause);
        }
    }

    void onClose(Runnable closer) {
        closers.push(closer);
    }

    @Override
    public void close() {
        while (!closers.isEmpty()) {
            closers.pop().run();
        }
    }
}
