package example;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;

import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import org.apache.rocketmq.client.consumer.DefaultMQPushConsumer;
import org.apache.rocketmq.client.consumer.listener.ConsumeConcurrentlyStatus;
import org.apache.rocketmq.client.consumer.listener.MessageListenerConcurrently;
import org.apache.rocketmq.client.producer.DefaultMQProducer;
import org.apache.rocketmq.common.consumer.ConsumeFromWhere;
import org.apache.rocketmq.common.message.Message;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

class OrderTest {
    @RegisterExtension
    static final RaftmqExtension MQ = new RaftmqExtension("--topic", "orders", "--group", "billing");

    @Test
    void orderIsDelivered() throws Exception {
        sendAndReceive(MQ.nameServer());
    }

    static void sendAndReceive(String nameServer) throws Exception {
        var received = new LinkedBlockingQueue<String>();
        var producer = new DefaultMQProducer("shop");
        producer.setNamesrvAddr(nameServer);
        producer.setSendMsgTimeout(30_000); // the first send loads many classes, which is slow on a busy machine
        producer.setMqClientApiTimeout(30_000);
        var consumer = new DefaultMQPushConsumer("billing");
        consumer.setNamesrvAddr(nameServer);
        consumer.setMqClientApiTimeout(30_000);
        consumer.setConsumeFromWhere(ConsumeFromWhere.CONSUME_FROM_FIRST_OFFSET);
        consumer.subscribe("orders", "*");
        consumer.registerMessageListener((MessageListenerConcurrently) (messages, context) -> {
            messages.forEach(m -> received.add(new String(m.getBody(), UTF_8)));
            return ConsumeConcurrentlyStatus.CONSUME_SUCCESS;
        });
        try {
            producer.start();
            producer.send(new Message("orders", "order 1017".getBytes(UTF_8)));
            consumer.start();
            assertEquals("order 1017", received.poll(60, TimeUnit.SECONDS));
        } finally {
            consumer.shutdown();
            producer.shutdown();
        }
    }
}
