package org.raftmq.compat;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.FutureTask;
import org.apache.rocketmq.client.ClientConfig;
import org.apache.rocketmq.client.consumer.DefaultLitePullConsumer;
import org.apache.rocketmq.client.consumer.DefaultMQPushConsumer;
import org.apache.rocketmq.client.consumer.listener.ConsumeConcurrentlyStatus;
import org.apache.rocketmq.client.consumer.listener.ConsumeOrderlyStatus;
import org.apache.rocketmq.client.consumer.listener.MessageListenerConcurrently;
import org.apache.rocketmq.client.consumer.listener.MessageListenerOrderly;
import org.apache.rocketmq.client.consumer.rebalance.AllocateMessageQueueAveragely;
import org.apache.rocketmq.client.producer.DefaultMQProducer;
import org.apache.rocketmq.client.producer.SendResult;
import org.apache.rocketmq.common.consumer.ConsumeFromWhere;
import org.apache.rocketmq.common.message.Message;
import org.apache.rocketmq.remoting.RPCHook;
import org.apache.rocketmq.remoting.protocol.RemotingCommand;

/**
 * The pair of the Java client itself. Further options: poll=MILLIS between route polls; epoch=SECONDS since 1970
 * delays the start so that the polls are in step with that time; kinds=KIND,... runs a pair of each kind, whose name
 * replaces KIND in topic and journal. The kind "plain" has a plain producer and a push consumer. The kinds "push",
 * "orderly", "broadcast" and "lite" have such a consumer, and a producer whose selector keeps each lane on one queue.
 * ROCKETMQ_ACCESS_KEY and ROCKETMQ_SECRET_KEY, if set, are the credentials.
 */
final class StockPair extends Pair {
    private static final int GET_ROUTE = 105;
    private final RPCHook signer = AccessRun.hook(System.getenv().getOrDefault("ROCKETMQ_ACCESS_KEY", ""), System.getenv("ROCKETMQ_SECRET_KEY"));
    private final DefaultMQProducer producer = new DefaultMQProducer(name + "_p", signer);
    private final String kind;
    private Runnable stopConsumer;

    private StockPair(String namesrv, Map<String, String> options, String kind) {
        super(namesrv, options);
        this.kind = kind;
    }

    /** Runs the pairs side by side, and ends the process as {@link #runAndExit} does. */
    static void runAll(String namesrv, Map<String, String> options) {
        List<FutureTask<Boolean>> runs = new ArrayList<>();
        for (String kind : options.getOrDefault("kinds", "plain").split(",")) {
            Map<String, String> own = new HashMap<>(options);
            own.replaceAll((key, value) -> value.replace("KIND", kind));
            StockPair pair = new StockPair(namesrv, own, kind);
            if (runs.isEmpty()) {
                pair.warmUp();
            }
            FutureTask<Boolean> run = new FutureTask<>(pair::run);
            runs.add(run);
            new Thread(run).start();
        }
        boolean ok = true;
        try {
            for (FutureTask<Boolean> run : runs) {
                ok &= run.get();
            }
        } catch (Exception e) {
            e.printStackTrace();
            ok = false;
        }
        System.exit(ok ? 0 : 1);
    }

    /** Loads the classes of a first request with another client. On a busy machine that takes longer than the default timeout, and a consumer would not start. */
    private void warmUp() {
        try (Cluster cluster = new Cluster(namesrv, "warm_up")) {
            Cluster.eventually(0, () -> cluster.producer().fetchPublishMessageQueues(topic)); // a few attempts
        } catch (Exception e) { // the pair's own clients report a lasting problem
            System.err.println("warm-up: " + e);
        }
    }

    @Override
    void start() throws Exception {
        connect(producer);
        configure(producer);
        awaitPollTime();
        producer.start();
        for (int attempt = 1; ; attempt++) {
            try {
                if (kind.equals("lite")) {
                    startLitePull();
                } else {
                    startPush();
                }
                return;
            } catch (IllegalStateException e) { // its first request has timed out on a busy machine
                if (attempt == 3) {
                    throw e;
                }
                e.printStackTrace();
                stopConsumer.run();
            }
        }
    }

    private void awaitPollTime() {
        if (options.containsKey("epoch")) {
            long interval = producer.getPollNameServerInterval();
            pause(Math.floorMod(1000 * Long.parseLong(options.get("epoch")) - System.currentTimeMillis(), interval));
        }
    }

    private void connect(ClientConfig client) {
        client.setNamesrvAddr(namesrv);
        if (options.containsKey("poll")) {
            client.setPollNameServerInterval(Integer.parseInt(options.get("poll")));
        }
    }

    private void startPush() throws Exception {
        DefaultMQPushConsumer consumer = new DefaultMQPushConsumer(name + "_c", new ConsumerHook(), new AllocateMessageQueueAveragely());
        connect(consumer);
        if (options.containsKey("shared")) {
            consumer.setConsumerGroup(options.get("shared"));
            Versions.brokerShares(consumer);
        }
        if (kind.equals("broadcast")) {
            Versions.broadcast(consumer);
        }
        consumer.setConsumeFromWhere(ConsumeFromWhere.CONSUME_FROM_FIRST_OFFSET);
        consumer.subscribe(topic, "*");
        if (kind.equals("orderly")) {
            note("orderly");
            consumer.registerMessageListener((MessageListenerOrderly) (messages, context) -> {
                messages.forEach(m -> delivered(m, context.getMessageQueue().getBrokerName()));
                return ConsumeOrderlyStatus.SUCCESS;
            });
        } else {
            consumer.registerMessageListener((MessageListenerConcurrently) (messages, context) -> {
                messages.forEach(m -> delivered(m, context.getMessageQueue().getBrokerName()));
                return ConsumeConcurrentlyStatus.CONSUME_SUCCESS;
            });
        }
        stopConsumer = consumer::shutdown;
        awaitPollTime();
        consumer.start();
    }

    private void startLitePull() throws Exception {
        DefaultLitePullConsumer consumer = new DefaultLitePullConsumer(name + "_c", new ConsumerHook());
        connect(consumer);
        consumer.setConsumeFromWhere(ConsumeFromWhere.CONSUME_FROM_FIRST_OFFSET);
        consumer.subscribe(topic, "*");
        stopConsumer = consumer::shutdown;
        awaitPollTime();
        consumer.start();
        note("orderly");
        new Thread(() -> {
            while (consumer.isRunning()) {
                consumer.poll().forEach(m -> delivered(m, m.getBrokerName()));
            }
        }).start();
    }

    /** Signs the consumer's requests, and notes its periodic route polls. */
    private final class ConsumerHook implements RPCHook {
        @Override
        public void doBeforeRequest(String address, RemotingCommand request) {
            if (request.getCode() == GET_ROUTE && Thread.currentThread().getName().contains("MQClientFactoryScheduled")) {
                note("poll");
            }
            if (signer != null) {
                signer.doBeforeRequest(address, request);
            }
        }

        @Override
        public void doAfterResponse(String address, RemotingCommand request, RemotingCommand response) {
        }
    }

    @Override
    SendResult send(String body) throws Exception {
        return producer.send(new Message(topic, body.getBytes()));
    }

    @Override
    SendResult send(String body, int lane) throws Exception {
        if (kind.equals("plain")) {
            return send(body);
        }
        // Lanes that follow each other use different thirds of the queues, so three broker groups get messages in turn.
        return producer.send(new Message(topic, body.getBytes()),
            (queues, message, key) -> queues.get(((lane - 1) % 3 * queues.size() / 3 + (lane - 1) / 3) % queues.size()), null);
    }

    @Override
    void shutdown() {
        producer.shutdown();
        stopConsumer.run();
    }
}
