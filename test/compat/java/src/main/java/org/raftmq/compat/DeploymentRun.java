package org.raftmq.compat;

import static org.raftmq.compat.Case.check;
import static org.raftmq.compat.Cluster.FAIL_OVER;

import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.apache.rocketmq.client.consumer.DefaultMQPushConsumer;
import org.apache.rocketmq.common.message.Message;
import org.apache.rocketmq.common.message.MessageQueue;

/**
 * A release that adds a tag starts beside the old one as a canary, restarts, and then replaces it. The program prints "kill", "missed N" and "replay", and
 * waits for a line of input after each. It throws if a message is missing after the replay.
 */
final class DeploymentRun {
    private static final String OLD = "paid";
    private static final String NEW = "paid || refunded";

    private final Cluster cluster;
    private final String topic;
    private final Sink sink = new Sink();
    private final Set<String> sent = new HashSet<>();

    private DeploymentRun(String namesrv, String topic) {
        this.cluster = new Cluster(namesrv, "deployment");
        this.topic = topic;
    }

    static void run(String namesrv, String topic, String group, int queues) {
        try {
            new DeploymentRun(namesrv, topic).run(group, queues);
        } catch (Throwable e) {
            e.printStackTrace();
            System.exit(1);
        }
        System.exit(0); // the client leaves threads behind
    }

    private void run(String group, int count) throws Exception {
        List<MessageQueue> queues = cluster.awaitQueues(topic, count);
        DefaultMQPushConsumer old = cluster.consume(group, topic, OLD, sink);
        DefaultMQPushConsumer canary = cluster.consume(group, topic, NEW, sink);
        send(queues, old, canary);
        ask("kill");
        send(queues, old, canary);
        canary.shutdown();
        canary = cluster.consume(group, topic, NEW, sink);
        send(queues, old, canary);
        old.shutdown();
        send(queues, canary);
        ask("missed " + missing().size());
        ask("replay");
        Cluster.eventually(FAIL_OVER, () -> check(missing().isEmpty(), "missing after the replay: %s", missing()));
    }

    /** Sends both tags to each queue once the consumers have divided the queues, and waits for the tag that all subscribe to. */
    private void send(List<MessageQueue> queues, DefaultMQPushConsumer... consumers) throws Exception {
        for (DefaultMQPushConsumer consumer : consumers) {
            Set<MessageQueue> held = consumer.getDefaultMQPushConsumerImpl().getRebalanceImpl().getProcessQueueTable().keySet();
            Cluster.eventually(FAIL_OVER, () -> check(queues.stream().filter(held::contains).count() == queues.size() / consumers.length, "it holds %s", held));
        }
        for (int i = 0; i < 10; i++) {
            for (MessageQueue queue : queues) {
                String tag = i % 2 == 0 ? "refunded" : "paid";
                String body = tag + sent.size();
                Cluster.eventually(FAIL_OVER, () -> cluster.producer().send(new Message(topic, tag, body.getBytes()), queue));
                sent.add(body);
            }
        }
        Cluster.eventually(FAIL_OVER, () -> check(missing().stream().noneMatch(body -> body.startsWith("paid")), "missing: %s", missing()));
    }

    private Set<String> missing() {
        Set<String> missing = new HashSet<>(sent);
        sink.deliveries().forEach(d -> missing.remove(d.body()));
        return missing;
    }

    private static void ask(String request) throws Exception {
        System.out.println(request);
        System.in.read();
    }
}
