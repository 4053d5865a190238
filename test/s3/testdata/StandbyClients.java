import org.apache.rocketmq.acl.common.AclClientRPCHook;
import org.apache.rocketmq.acl.common.SessionCredentials;
import org.apache.rocketmq.client.consumer.DefaultMQPushConsumer;
import org.apache.rocketmq.client.consumer.listener.ConsumeConcurrentlyStatus;
import org.apache.rocketmq.client.consumer.listener.MessageListenerConcurrently;
import org.apache.rocketmq.client.consumer.rebalance.AllocateMessageQueueAveragely;
import org.apache.rocketmq.client.producer.DefaultMQProducer;
import org.apache.rocketmq.common.consumer.ConsumeFromWhere;
import org.apache.rocketmq.common.message.Message;

/** A producer and a push consumer of the topic "orders", with default timing. Arguments: NAMESRV USER PASSWORD. */
public class StandbyClients {
    public static void main(String[] args) throws Exception {
        AclClientRPCHook login = new AclClientRPCHook(new SessionCredentials(args[1], args[2]));
        DefaultMQPushConsumer consumer = new DefaultMQPushConsumer("running", login, new AllocateMessageQueueAveragely());
        consumer.setNamesrvAddr(args[0]);
        consumer.setConsumeFromWhere(ConsumeFromWhere.CONSUME_FROM_FIRST_OFFSET);
        consumer.subscribe("orders", "*");
        consumer.registerMessageListener((MessageListenerConcurrently) (messages, context) -> {
            messages.forEach(m -> System.out.println("received " + new String(m.getBody()) + " " + System.currentTimeMillis()));
            return ConsumeConcurrentlyStatus.CONSUME_SUCCESS;
        });
        consumer.start();

        DefaultMQProducer producer = new DefaultMQProducer("shop", login);
        producer.setNamesrvAddr(args[0]);
        producer.start();
        for (int n = 0; ; n++) {
            try {
                producer.send(new Message("orders", ("order-" + n).getBytes()));
                System.out.println("sent order-" + n + " " + System.currentTimeMillis());
                Thread.sleep(20);
            } catch (Exception e) {
                System.err.println(e);
                Thread.sleep(500);
            }
        }
    }
}
