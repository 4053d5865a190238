package org.raftmq.compat;

import static org.raftmq.compat.Case.check;
import static org.raftmq.compat.Cluster.FAIL_OVER;

import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import org.apache.rocketmq.client.consumer.DefaultMQPullConsumer;
import org.apache.rocketmq.client.consumer.DefaultMQPushConsumer;
import org.apache.rocketmq.client.consumer.PullResult;
import org.apache.rocketmq.client.consumer.listener.ConsumeConcurrentlyContext;
import org.apache.rocketmq.client.consumer.listener.ConsumeConcurrentlyStatus;
import org.apache.rocketmq.client.consumer.store.ReadOffsetType;
import org.apache.rocketmq.client.consumer.store.RemoteBrokerOffsetStore;
import org.apache.rocketmq.client.impl.factory.MQClientInstance;
import org.apache.rocketmq.common.message.Message;
import org.apache.rocketmq.common.message.MessageExt;
import org.apache.rocketmq.common.message.MessageQueue;

/**
 * A producer and a push, a pop and a pull consumer of one light queue, set up as in RocketMQ's examples. Halfway it prints "kill" and waits for a line of input.
 * It throws if a message is lost.
 */
final class LightRun {
    private final Cluster cluster;
    private final String parent;
    private final String queue;
    private final Set<MessageQueue> queues = new HashSet<>();
    private final List<String> sent = new ArrayList<>();
    private final ScheduledExecutorService routes = Executors.newSingleThreadScheduledExecutor();

    private LightRun(String namesrv, String parent, String queue) {
        this.cluster = new Cluster(namesrv, "light");
        this.parent = parent;
        this.queue = queue;
    }

    /** The request mode of popGroup must be POP. */
    static void run(String namesrv, String parent, String queue, String popGroup) {
        try {
            new LightRun(namesrv, parent, queue).run(popGroup);
        } catch (Throwable e) {
            e.printStackTrace();
            System.exit(1);
        }
        System.exit(0); // the client leaves threads behind
    }

    private void run(String popGroup) throws Exception {
        for (MessageQueue q : cluster.producer().fetchPublishMessageQueues(parent)) {
            queues.add(new MessageQueue(queue, Cluster.ofGroup(q).getBrokerName(), 0));
        }
        send("before");
        Sink pushed = new Sink();
        DefaultMQPushConsumer push = start(Users.SUBSCRIBER.pushConsumer(cluster.unique("g")), pushed);
        Sink popped = new Sink() {
            @Override
            ConsumeConcurrentlyStatus answer(MessageExt message, ConsumeConcurrentlyContext context) {
                boolean fails = new String(message.getBody()).equals("before-007") && message.getReconsumeTimes() == 0;
                return fails ? ConsumeConcurrentlyStatus.RECONSUME_LATER : ConsumeConcurrentlyStatus.CONSUME_SUCCESS;
            }
        };
        DefaultMQPushConsumer pop = Users.SUBSCRIBER.pushConsumer(popGroup);
        check(Versions.brokerShares(pop), "this client cannot pop");
        start(pop, popped);
        awaitAll(pushed);
        awaitAll(popped);

        System.out.println("kill");
        check(System.in.read() >= 0, "the input has ended");
        send("after");
        awaitAll(pushed);
        awaitAll(popped);
        Cluster.eventually(FAIL_OVER, () -> check(popped.deliveries().stream().anyMatch(d -> d.body().equals("before-007") && d.message.getReconsumeTimes() > 0),
            "the failed message was not popped again"));
        check(popped.deliveries().stream().allMatch(d -> d.message.getProperty("POP_CK") != null), "a message was pulled and not popped");
        checkOffsets(push, popGroup);
        checkPulls();
    }

    /** Every other message is not listed, so that the offsets of the parent differ from those of the light queue. */
    private void send(String prefix) throws Exception {
        for (String body : Cluster.bodies(prefix, 40)) {
            Message listed = new Message(parent, body.getBytes());
            listed.putUserProperty("INNER_MULTI_DISPATCH", queue + "_other," + queue);
            Cluster.eventually(FAIL_OVER, () -> cluster.send(listed));
            sent.add(body);
            Cluster.eventually(FAIL_OVER, () -> cluster.send(new Message(parent, "unlisted".getBytes())));
        }
    }

    /** A light queue has no route, so the application lends it that of the parent. The type of a route has another package in 4.x. */
    @SuppressWarnings({"unchecked", "rawtypes"})
    private void followParent(MQClientInstance client) {
        Runnable follow = () -> {
            client.updateTopicRouteInfoFromNameServer(parent);
            Map table = client.getTopicRouteTable();
            if (table.get(parent) != null) {
                table.put(queue, table.get(parent));
            }
        };
        follow.run();
        routes.scheduleWithFixedDelay(follow, 1, 1, TimeUnit.SECONDS);
    }

    private DefaultMQPushConsumer start(DefaultMQPushConsumer consumer, Sink sink) throws Exception {
        cluster.consume(consumer, queue, "*", sink);
        MQClientInstance client = consumer.getDefaultMQPushConsumerImpl().getmQClientFactory();
        followParent(client);
        consumer.getDefaultMQPushConsumerImpl().updateTopicSubscribeInfo(queue, queues);
        client.sendHeartbeatToAllBrokerWithLock();
        client.rebalanceImmediately();
        return consumer;
    }

    private void awaitAll(Sink sink) throws Exception {
        Cluster.eventually(FAIL_OVER, () -> Sink.same(sink.deliveries().stream().map(Sink.Delivery::body).distinct().collect(Collectors.toList()), sent));
    }

    /** Both consumer groups must arrive at the end of the light queue in every broker group, and not beyond it. */
    private void checkOffsets(DefaultMQPushConsumer push, String popGroup) throws Exception {
        MQClientInstance client = push.getDefaultMQPushConsumerImpl().getmQClientFactory();
        for (MessageQueue q : queues) {
            Cluster.eventually(FAIL_OVER, () -> {
                long end = push.maxOffset(q);
                long own = push.getDefaultMQPushConsumerImpl().getOffsetStore().readOffset(q, ReadOffsetType.READ_FROM_MEMORY);
                long pushed = new RemoteBrokerOffsetStore(client, push.getConsumerGroup()).readOffset(q, ReadOffsetType.READ_FROM_STORE);
                long popped = new RemoteBrokerOffsetStore(client, popGroup).readOffset(q, ReadOffsetType.READ_FROM_STORE);
                check(end > 0 && own == end && pushed == end && popped == end, "%s ends at %d, the offsets are %d, %d and %d", q, end, own, pushed, popped);
            });
        }
    }

    private void checkPulls() throws Exception {
        DefaultMQPullConsumer pull = new DefaultMQPullConsumer(cluster.unique("g"), Users.SUBSCRIBER.hook());
        pull.setNamesrvAddr(cluster.namesrv);
        pull.setInstanceName(cluster.unique("c"));
        pull.start();
        followParent(pull.getDefaultMQPullConsumerImpl().getRebalanceImpl().getmQClientFactory());
        Sink pulled = new Sink();
        for (MessageQueue q : queues) {
            for (long at = pull.minOffset(q), end = pull.maxOffset(q); at < end; ) {
                PullResult result = pull.pull(q, "*", at, 32, Cluster.REQUEST_TIMEOUT);
                for (MessageExt m : result.getMsgFoundList() == null ? new ArrayList<MessageExt>() : result.getMsgFoundList()) {
                    check(m.getProperty("INNER_MULTI_QUEUE_OFFSET").endsWith("," + at++), "%s is not at offset %d", m, at - 1);
                    pulled.add(m, q.toString());
                }
            }
        }
        awaitAll(pulled);
    }
}
