import java.io.PrintWriter;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.apache.rocketmq.acl.common.AclClientRPCHook;
import org.apache.rocketmq.acl.common.SessionCredentials;
import org.apache.rocketmq.client.consumer.DefaultMQPushConsumer;
import org.apache.rocketmq.client.consumer.listener.ConsumeConcurrentlyStatus;
import org.apache.rocketmq.client.consumer.listener.MessageListenerConcurrently;
import org.apache.rocketmq.client.consumer.rebalance.AllocateMessageQueueAveragely;
import org.apache.rocketmq.client.producer.DefaultMQProducer;
import org.apache.rocketmq.common.message.Message;
import org.apache.rocketmq.common.message.MessageExt;

/**
 * A producer or a consumer of the stock client, with its defaults, until the process is told to end. What was acknowledged or consumed goes into a file, a
 * line each. The address of the NameServer is in NAMESRV_ADDR, and the optional login in ROCKETMQ_ACCESS_KEY and ROCKETMQ_SECRET_KEY.
 *
 *   java -cp 'lib/*' Clients.java produce TOPIC FILE NAME   about 100 a second, bodies NAME-1, NAME-2, …; every 50th is delayed by 10 s
 *   java -cp 'lib/*' Clients.java consume TOPIC FILE GROUP  every 100th fails the first time and is consumed when it comes again
 */
public final class Clients {
    private static volatile boolean stopped;

    public static void main(String[] args) throws Exception {
        Thread main = Thread.currentThread();
        Runtime.getRuntime().addShutdownHook(new Thread(() -> {
            stopped = true;
            try {
                main.join(20_000);
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
            }
        }));
        try (PrintWriter out = new PrintWriter(args[2], "UTF-8")) {
            if (args[0].equals("produce")) {
                produce(args[1], args[3], out);
            } else {
                consume(args[1], args[3], out);
            }
        }
    }

    private static AclClientRPCHook login() {
        String user = System.getenv("ROCKETMQ_ACCESS_KEY");
        return user == null ? null : new AclClientRPCHook(new SessionCredentials(user, System.getenv("ROCKETMQ_SECRET_KEY")));
    }

    private static void produce(String topic, String name, PrintWriter out) throws Exception {
        DefaultMQProducer producer = new DefaultMQProducer(name, login());
        producer.start();
        for (int n = 1; !stopped; n++) {
            Message m = new Message(topic, n % 2 == 0 ? "even" : "odd", "key-" + n, (name + "-" + n).getBytes());
            if (n % 50 == 0) {
                m.setDelayTimeLevel(3);
            }
            try {
                producer.send(m);
                out.println(name + "-" + n);
                out.flush();
            } catch (Exception e) { // it was not acknowledged
                System.err.println(name + "-" + n + ": " + e);
            }
            TimeUnit.MILLISECONDS.sleep(10);
        }
        producer.shutdown();
    }

    private static void consume(String topic, String group, PrintWriter out) throws Exception {
        DefaultMQPushConsumer consumer = started(topic, group, out);
        while (!stopped) {
            TimeUnit.MILLISECONDS.sleep(50);
        }
        consumer.shutdown();
    }

    /** Tries again when a busy machine answers late: a consumer whose start fails may consume all the same, until it is shut down. */
    private static DefaultMQPushConsumer started(String topic, String group, PrintWriter out) throws Exception {
        while (true) {
            DefaultMQPushConsumer consumer = new DefaultMQPushConsumer(group, login(), new AllocateMessageQueueAveragely());
            consumer.subscribe(topic, "*");
            consumer.registerMessageListener((MessageListenerConcurrently) (messages, context) -> consumed(messages, out));
            try {
                consumer.start();
                return consumer;
            } catch (Exception e) {
                System.err.println(group + ": " + e);
                consumer.shutdown();
            }
        }
    }

    private static ConsumeConcurrentlyStatus consumed(List<MessageExt> messages, PrintWriter out) {
        for (MessageExt m : messages) {
            String body = new String(m.getBody());
            if (body.endsWith("00") && m.getReconsumeTimes() == 0) {
                return ConsumeConcurrentlyStatus.RECONSUME_LATER;
            }
            synchronized (out) {
                out.println(body);
                out.flush();
            }
        }
        return ConsumeConcurrentlyStatus.CONSUME_SUCCESS;
    }
}
