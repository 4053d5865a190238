package org.raftmq.compat;

import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.util.Arrays;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.apache.rocketmq.client.consumer.DefaultMQPushConsumer;
import org.apache.rocketmq.client.consumer.listener.ConsumeConcurrentlyStatus;
import org.apache.rocketmq.client.consumer.listener.MessageListenerConcurrently;
import org.apache.rocketmq.client.producer.DefaultMQProducer;
import org.apache.rocketmq.client.producer.SendResult;
import org.apache.rocketmq.client.producer.SendStatus;
import org.apache.rocketmq.common.consumer.ConsumeFromWhere;
import org.apache.rocketmq.common.message.Message;
import org.apache.rocketmq.common.message.MessageExt;

/**
 * A producer and a push consumer with default settings, for filling disks. Each line of the standard input is a command,
 * and is answered with one line:
 *
 * <pre>
 *   send       sends a message: "ok BROKER", or "failed CAUSE"
 *   start      starts the consumer
 *   stop       stops it
 *   unread     the number of acknowledged messages that the consumer has not received intact
 * </pre>
 */
final class FillRun {
    private static final int BODY_BYTES = 128 << 10;

    private final Set<Integer> acknowledged = ConcurrentHashMap.newKeySet();
    private final Set<Integer> received = ConcurrentHashMap.newKeySet();
    private int sent;

    static void run(String namesrv, String topic, String group) throws Exception {
        FillRun run = new FillRun();
        DefaultMQProducer producer = new DefaultMQProducer("fill", Users.PUBLISHER.hook());
        producer.setNamesrvAddr(namesrv);
        producer.start();
        DefaultMQPushConsumer consumer = null;
        BufferedReader input = new BufferedReader(new InputStreamReader(System.in));
        for (String command; (command = input.readLine()) != null;) {
            Object answer = "ok";
            switch (command) {
                case "send":
                    answer = run.send(producer, topic);
                    break;
                case "start":
                    consumer = run.consume(namesrv, topic, group);
                    break;
                case "stop":
                    consumer.shutdown();
                    break;
                case "unread":
                    answer = run.acknowledged.stream().filter(n -> !run.received.contains(n)).count();
                    break;
                default:
                    answer = "unknown command";
            }
            System.out.println(answer);
        }
        System.exit(0);
    }

    private String send(DefaultMQProducer producer, String topic) {
        int number = sent++;
        try {
            SendResult result = producer.send(new Message(topic, "", Integer.toString(number), body(number)));
            if (result.getSendStatus() != SendStatus.SEND_OK) {
                return "failed " + result.getSendStatus();
            }
            acknowledged.add(number);
            return "ok " + result.getMessageQueue().getBrokerName();
        } catch (Exception e) {
            return "failed " + String.valueOf(e.getCause() == null ? e : e.getCause()).split("\n")[0];
        }
    }

    private DefaultMQPushConsumer consume(String namesrv, String topic, String group) throws Exception {
        DefaultMQPushConsumer consumer = Users.SUBSCRIBER.pushConsumer(group);
        consumer.setNamesrvAddr(namesrv);
        consumer.setConsumeFromWhere(ConsumeFromWhere.CONSUME_FROM_FIRST_OFFSET);
        consumer.subscribe(topic, "*");
        consumer.registerMessageListener((MessageListenerConcurrently) (messages, context) -> {
            for (MessageExt message : messages) {
                int number = Integer.parseInt(message.getKeys());
                if (Arrays.equals(message.getBody(), body(number))) {
                    received.add(number);
                }
            }
            return ConsumeConcurrentlyStatus.CONSUME_SUCCESS;
        });
        consumer.start();
        return consumer;
    }

    /** The body is random, because the client compresses it. */
    private static byte[] body(int number) {
        byte[] body = new byte[BODY_BYTES];
        new Random(number).nextBytes(body);
        return body;
    }
}
