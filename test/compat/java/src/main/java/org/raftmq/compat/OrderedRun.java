package org.raftmq.compat;

import java.nio.charset.StandardCharsets;
import java.util.concurrent.atomic.AtomicBoolean;
import org.apache.rocketmq.client.consumer.DefaultMQPushConsumer;
import org.apache.rocketmq.client.consumer.listener.ConsumeOrderlyStatus;
import org.apache.rocketmq.client.consumer.listener.MessageListenerOrderly;
import org.apache.rocketmq.client.producer.DefaultMQProducer;
import org.apache.rocketmq.client.producer.selector.SelectMessageQueueByHash;
import org.apache.rocketmq.common.consumer.ConsumeFromWhere;
import org.apache.rocketmq.common.message.Message;
import org.apache.rocketmq.common.message.MessageExt;

/**
 * An ordered producer and a lagging orderly consumer for resize_test.go, which has the same for Go and judges the output. The lines are "sent KEY N", "failed KEY N"
 * and "consumed KEY N QUEUE". A line on the standard input stops the producer, and the end of the input the program.
 */
final class OrderedRun {
    private OrderedRun() {
    }

    static void run(String namesrv, String topic, String group, int keys, long lagMillis) throws Exception {
        DefaultMQPushConsumer consumer = Users.SUBSCRIBER.pushConsumer(group);
        consumer.setNamesrvAddr(namesrv);
        consumer.setInstanceName(group + "_c");
        consumer.setConsumeFromWhere(ConsumeFromWhere.CONSUME_FROM_FIRST_OFFSET);
        consumer.subscribe(topic, "*");
        consumer.registerMessageListener((MessageListenerOrderly) (messages, context) -> {
            MessageExt m = messages.get(0);
            if (System.currentTimeMillis() < m.getStoreTimestamp() + lagMillis * (m.getQueueId() % 2)) {
                return ConsumeOrderlyStatus.SUSPEND_CURRENT_QUEUE_A_MOMENT;
            }
            String queue = context.getMessageQueue().getBrokerName() + "/" + m.getQueueId();
            System.out.println("consumed " + new String(m.getBody(), StandardCharsets.UTF_8) + " " + queue);
            return ConsumeOrderlyStatus.SUCCESS;
        });
        consumer.setMqClientApiTimeout(20_000); // a cold JVM can use up the default of 3 s
        consumer.start();

        DefaultMQProducer producer = new DefaultMQProducer(group + "_p", Users.PUBLISHER.hook());
        producer.setNamesrvAddr(namesrv);
        producer.setInstanceName(group + "_p");
        producer.setMqClientApiTimeout(20_000); // a cold JVM can use up the default of 3 s
        producer.start();
        AtomicBoolean sending = new AtomicBoolean(true);
        new Thread(() -> produce(producer, topic, keys, sending)).start();
        while (System.in.read() >= 0) {
            sending.set(false);
        }
        System.exit(0); // the client leaves threads behind
    }

    /** Sends to the keys in turn, and repeats a message until it is acknowledged. */
    private static void produce(DefaultMQProducer producer, String topic, int keys, AtomicBoolean sending) {
        int[] sent = new int[keys];
        for (int k = 0; sending.get(); k = (k + 1) % keys) {
            String key = "java" + k;
            String body = key + " " + (sent[k] + 1);
            try {
                Thread.sleep(50);
                producer.send(new Message(topic, body.getBytes(StandardCharsets.UTF_8)), new SelectMessageQueueByHash(), key);
                sent[k]++;
                System.out.println("sent " + body);
            } catch (Exception e) {
                System.out.println("failed " + body);
            }
        }
    }
}
