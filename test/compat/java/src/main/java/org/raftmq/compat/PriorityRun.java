package org.raftmq.compat;

import java.nio.charset.StandardCharsets;
import java.util.concurrent.atomic.AtomicBoolean;
import org.apache.rocketmq.client.consumer.DefaultMQPushConsumer;
import org.apache.rocketmq.client.consumer.listener.ConsumeConcurrentlyStatus;
import org.apache.rocketmq.client.consumer.listener.MessageListenerConcurrently;
import org.apache.rocketmq.client.producer.DefaultMQProducer;
import org.apache.rocketmq.common.message.Message;
import org.apache.rocketmq.common.message.MessageExt;

/**
 * A producer of priority messages and a pop consumer with one thread, for v5/priority_test.go, which judges the output. It needs a client that has Message.setPriority.
 * The producer sends a backlog before the consumer starts. A line on the standard input makes it send on, and the next line stops it. The end of the input ends
 * the program. The output lines are "sent BODY PRIORITY QUEUE", "consumed BODY PRIORITY BROKER" and "stopped".
 */
final class PriorityRun {
    private static final int PRIORITIES = 4;

    private PriorityRun() {
    }

    static void run(String namesrv, String topic, String group, int backlog) throws Exception {
        Cluster c = new Cluster(namesrv, "priorities");
        DefaultMQProducer producer = c.producer();
        for (int i = 0; i < backlog; i++) {
            send(producer, topic, i);
        }
        DefaultMQPushConsumer consumer = c.consumer(group, topic, "*");
        Versions.brokerShares(consumer);
        consumer.setConsumeThreadMin(1);
        consumer.setConsumeThreadMax(1);
        consumer.registerMessageListener((MessageListenerConcurrently) (messages, context) -> {
            for (MessageExt m : messages) {
                String body = new String(m.getBody(), StandardCharsets.UTF_8);
                System.out.println("consumed " + body + " " + m.getProperty("_SYS_MSG_PRIORITY_") + " " + context.getMessageQueue().getBrokerName());
            }
            return ConsumeConcurrentlyStatus.CONSUME_SUCCESS;
        });
        consumer.start();

        if (System.in.read() >= 0) {
            AtomicBoolean sending = new AtomicBoolean(true);
            new Thread(() -> sendWhile(sending, producer, topic, backlog)).start();
            while (System.in.read() >= 0) {
                sending.set(false);
            }
        }
        System.exit(0); // the client leaves threads behind
    }

    private static void sendWhile(AtomicBoolean sending, DefaultMQProducer producer, String topic, int first) {
        for (int i = first; sending.get(); i++) {
            try {
                Thread.sleep(20);
                send(producer, topic, i);
            } catch (Exception e) {
                System.err.println("message " + i + " was not acknowledged: " + e);
            }
        }
        System.out.println("stopped");
    }

    private static void send(DefaultMQProducer producer, String topic, int i) throws Exception {
        String body = "remoting-" + i;
        Message m = new Message(topic, body.getBytes(StandardCharsets.UTF_8));
        Message.class.getMethod("setPriority", int.class).invoke(m, i % PRIORITIES); // this file is also compiled with older clients
        int queue = producer.send(m).getMessageQueue().getQueueId();
        System.out.println("sent " + body + " " + i % PRIORITIES + " " + queue);
    }
}
