import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import org.apache.rocketmq.client.consumer.DefaultMQPushConsumer;
import org.apache.rocketmq.client.consumer.listener.ConsumeConcurrentlyStatus;
import org.apache.rocketmq.client.consumer.listener.MessageListenerConcurrently;
import org.apache.rocketmq.client.consumer.rebalance.AllocateMessageQueueAveragely;
import org.apache.rocketmq.client.producer.DefaultMQProducer;
import org.apache.rocketmq.client.producer.SendResult;
import org.apache.rocketmq.client.producer.SendStatus;
import org.apache.rocketmq.common.message.Message;
import org.apache.rocketmq.common.message.MessageExt;
import org.apache.rocketmq.remoting.RPCHook;

/** The driver of rocketmq-client. It compiles with every release from 4.0 on, so it reaches newer parts by reflection. */
public final class Remoting extends Driver {
    private final DefaultMQProducer producer = new DefaultMQProducer(NAME, login());

    private Remoting() throws Exception {
        producer.setNamesrvAddr(ADDRESS);
        producer.start();
    }

    public static void main(String[] args) throws Exception {
        new Remoting().serve();
    }

    private static RPCHook login() throws Exception {
        if (USER == null) {
            return null;
        }
        Class<?> credentials = Class.forName("org.apache.rocketmq.acl.common.SessionCredentials");
        return (RPCHook) Class.forName("org.apache.rocketmq.acl.common.AclClientRPCHook").getConstructor(credentials)
            .newInstance(credentials.getConstructor(String.class, String.class).newInstance(USER, PASSWORD));
    }

    @Override
    void consume() throws Exception {
        DefaultMQPushConsumer consumer = new DefaultMQPushConsumer(NAME, login(), new AllocateMessageQueueAveragely());
        consumer.setNamesrvAddr(ADDRESS);
        consumer.subscribe(NAME, "*");
        consumer.registerMessageListener((MessageListenerConcurrently) (messages, context) -> {
            MessageExt only = messages.get(0);
            boolean succeeds = listen(new String(only.getBody(), StandardCharsets.UTF_8));
            return succeeds ? ConsumeConcurrentlyStatus.CONSUME_SUCCESS : ConsumeConcurrentlyStatus.RECONSUME_LATER;
        });
        consumer.start();
    }

    @Override
    void send(String[] bodies) throws Exception {
        List<Message> messages = new ArrayList<>();
        for (String body : bodies) {
            messages.add(new Message(NAME, body.getBytes(StandardCharsets.UTF_8)));
        }
        SendResult result = bodies.length == 1
            ? producer.send(messages.get(0))
            : (SendResult) DefaultMQProducer.class.getMethod("send", java.util.Collection.class).invoke(producer, messages);
        if (result.getSendStatus() != SendStatus.SEND_OK) {
            throw new IllegalStateException(result.toString());
        }
    }
}
