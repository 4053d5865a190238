package org.raftmq.compat;

import static org.raftmq.compat.Case.check;
import static org.raftmq.compat.Cluster.SETTLE;
import static org.raftmq.compat.Cluster.bodies;

import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import org.apache.rocketmq.client.consumer.DefaultMQPushConsumer;
import org.apache.rocketmq.client.consumer.listener.ConsumeOrderlyStatus;
import org.apache.rocketmq.client.consumer.listener.MessageListenerOrderly;
import org.apache.rocketmq.client.producer.SendResult;
import org.apache.rocketmq.common.message.Message;
import org.apache.rocketmq.common.message.MessageExt;

/** Features in which one user acts on another's messages or connections. They run with "extra", and need the path of raftmq in TEST_BINARY. */
final class RightsCases {
    private RightsCases() {
    }

    static List<Case> all() {
        return Arrays.asList(
            new Case("orderlyDeadLetterIsResent", RightsCases::orderlyDeadLetterIsResent),
            new Case("orderlyHandOver", RightsCases::orderlyHandOver),
            new Case("mqadmin_relays", RightsCases::relays));
    }

    /** Starts an orderly consumer that gives a message up after it has failed twice. */
    private static DefaultMQPushConsumer consumeOrderly(Cluster c, String group, String topic, Sink sink, Predicate<MessageExt> fails) throws Exception {
        DefaultMQPushConsumer consumer = c.consumer(group, topic, "*");
        consumer.setMaxReconsumeTimes(1);
        consumer.setAwaitTerminationMillisWhenShutdown(SETTLE); // else the last message may not be committed, and come again
        consumer.registerMessageListener((MessageListenerOrderly) (messages, context) -> {
            sink.add(messages.get(0), context.getMessageQueue().toString());
            return fails.test(messages.get(0)) ? ConsumeOrderlyStatus.SUSPEND_CURRENT_QUEUE_A_MOMENT : ConsumeOrderlyStatus.SUCCESS;
        });
        consumer.start();
        return consumer;
    }

    /** An orderly consumer composes its dead letters itself. Although it may not publish to the topic, an administrator can send them back there. */
    private static void orderlyDeadLetterIsResent(Cluster c) throws Exception {
        String topic = c.topic(1);
        String group = c.unique("g");
        Sink sink = new Sink();
        consumeOrderly(c, group, topic, sink, message -> message.getProperty("DEAD_LETTER") == null);
        Message poison = new Message(topic, "T", "k", "poison".getBytes());
        poison.putUserProperty("mine", "kept");
        c.send(poison);
        Cluster.eventually(SETTLE, () -> check(raftmq(c, "dlq", "list", group).contains("poison"), "no dead letter"));
        raftmq(c, "dlq", "resend", group, "--to", "topic");
        Cluster.eventually(SETTLE, () -> check(sink.deliveries().stream().map(d -> d.message).anyMatch(m -> m.getProperty("DEAD_LETTER") != null
            && "poison".equals(new String(m.getBody())) && "kept".equals(m.getUserProperty("mine")) && "T".equals(m.getTags())), "it was not delivered again"));
    }

    /** A consumer that shuts down unlocks its queues and unregisters, and the next one goes on behind its last message. */
    private static void orderlyHandOver(Cluster c) throws Exception {
        String topic = c.topic(2);
        String group = c.unique("g");
        Sink sink = new Sink();
        List<String> want = new ArrayList<>();
        for (String turn : Arrays.asList("first", "second")) {
            c.send(topic, bodies(turn, 8));
            want.addAll(bodies(turn, 8));
            DefaultMQPushConsumer consumer = consumeOrderly(c, group, topic, sink, message -> false);
            sink.await(SETTLE, want);
            consumer.shutdown();
        }
    }

    /** The broker relays an administrator's requests to a consumer of another user. */
    private static void relays(Cluster c) throws Exception {
        String topic = c.topic(1);
        String group = c.unique("g");
        Sink sink = new Sink();
        String client = c.consume(group, topic, "*", sink).buildMQClientId();
        SendResult sent = c.send(new Message(topic, "direct".getBytes()));
        sink.await(SETTLE, Collections.singletonList("direct"));
        MqAdmin.expect(c, Arrays.asList("#Consumer Properties#", "#Consumer MQ Detail#", topic), "consumerStatus", "-g", group, "-i", client);
        List<String> direct = new ArrayList<>(Arrays.asList(MqAdmin.queryMsgById(sent.getOffsetMsgId(), topic)));
        direct.addAll(Arrays.asList("-g", group, "-d", client));
        MqAdmin.expect(c, Collections.singletonList("CR_SUCCESS"), direct.toArray(new String[0]));
        check(sink.deliveries().size() > 1, "the consumer was not given the message again");
    }

    /** Runs a command of the raftmq program as the super user, and returns what it printed. */
    private static String raftmq(Cluster c, String... args) throws Exception {
        List<String> line = new ArrayList<>(Arrays.asList(args));
        line.add(0, System.getenv().getOrDefault("TEST_BINARY", "raftmq"));
        line.addAll(Arrays.asList("-n", c.adminNamesrv(), "-o", "json"));
        Process process = new ProcessBuilder(line).redirectErrorStream(true).start();
        try (BufferedReader reader = new BufferedReader(new InputStreamReader(process.getInputStream(), StandardCharsets.UTF_8))) {
            String output = reader.lines().collect(Collectors.joining("\n"));
            check(process.waitFor() == 0, "%s: %s", line, output);
            return output;
        }
    }
}
