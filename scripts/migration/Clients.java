import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.List;
import java.util.function.Consumer;
import org.apache.rocketmq.acl.common.AclClientRPCHook;
import org.apache.rocketmq.acl.common.SessionCredentials;
import org.apache.rocketmq.client.consumer.DefaultLitePullConsumer;
import org.apache.rocketmq.client.consumer.DefaultMQPullConsumer;
import org.apache.rocketmq.client.consumer.DefaultMQPushConsumer;
import org.apache.rocketmq.client.consumer.PullResult;
import org.apache.rocketmq.client.consumer.listener.ConsumeConcurrentlyStatus;
import org.apache.rocketmq.client.consumer.listener.ConsumeOrderlyStatus;
import org.apache.rocketmq.client.consumer.listener.MessageListenerConcurrently;
import org.apache.rocketmq.client.consumer.listener.MessageListenerOrderly;
import org.apache.rocketmq.client.producer.LocalTransactionState;
import org.apache.rocketmq.client.producer.TransactionListener;
import org.apache.rocketmq.client.producer.TransactionMQProducer;
import org.apache.rocketmq.client.producer.selector.SelectMessageQueueByHash;
import org.apache.rocketmq.common.consumer.ConsumeFromWhere;
import org.apache.rocketmq.common.message.Message;
import org.apache.rocketmq.common.message.MessageExt;
import org.apache.rocketmq.common.message.MessageQueue;
import org.apache.rocketmq.remoting.protocol.heartbeat.MessageModel;

/**
 * Stock remoting clients for migration-guide.sh, until the process is told to end. Bodies go into the files sent-TOPIC-PHASE and consumed-GROUP-PHASE, a line
 * each. The address of the NameServer is in NAMESRV_ADDR, and the login in ROCKETMQ_ACCESS_KEY and ROCKETMQ_SECRET_KEY.
 *
 *   Clients produce DIRECTORY PHASE   about 10 messages a second, with bodies PHASE-KIND-NUMBER, for as long as DIRECTORY/phase names the phase
 *   Clients consume DIRECTORY PHASE   a concurrent, an orderly, a pop, a broadcasting and a lite pull consumer, and a pull consumer of a light queue
 */
public final class Clients {
    private static final String TOPIC = "orders";
    private static final String LIGHT_QUEUE = "%LMQ%alice";
    private static final List<String> KINDS = List.of(
        "plain", "ordered", "batch", "delayed", "scheduled", "committed", "checked", "rolledback", "retried", "poison", "price", "light", "bulk");

    private static volatile boolean stopped;
    private static Path directory;
    private static String phase;

    public static void main(String[] args) throws Exception {
        Thread main = Thread.currentThread();
        Runtime.getRuntime().addShutdownHook(new Thread(() -> {
            stopped = true;
            try {
                main.join(60_000);
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
            }
        }));

        directory = Path.of(args[1]);
        phase = args[2];
        if (args[0].equals("produce")) {
            produce();
        } else {
            consume();
        }
    }

    private static AclClientRPCHook login() {
        return new AclClientRPCHook(new SessionCredentials(System.getenv("ROCKETMQ_ACCESS_KEY"), System.getenv("ROCKETMQ_SECRET_KEY")));
    }

    private static boolean is(String kind, Message m) {
        return new String(m.getBody()).contains("-" + kind + "-");
    }

    private static synchronized void record(String file, Message m) {
        try {
            Files.writeString(directory.resolve(file + "-" + phase), new String(m.getBody()) + "\n", StandardOpenOption.CREATE, StandardOpenOption.APPEND);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private static void produce() throws Exception {
        TransactionMQProducer producer = new TransactionMQProducer("shop", login());
        producer.setTransactionListener(new TransactionListener() {
            @Override
            public LocalTransactionState executeLocalTransaction(Message m, Object argument) {
                return is("checked", m) ? LocalTransactionState.UNKNOW : outcome(m);
            }

            @Override
            public LocalTransactionState checkLocalTransaction(MessageExt m) {
                return outcome(m);
            }
        });
        producer.start();

        for (int n = 0; !stopped; n++) {
            if (Files.readString(directory.resolve("phase")).trim().equals(phase)) {
                try {
                    send(producer, KINDS.get(n % KINDS.size()), n);
                } catch (Exception e) {
                    System.err.println("not sent: " + n + ": " + e);
                }
            }
            Thread.sleep(100);
        }
        producer.shutdown();
    }

    private static LocalTransactionState outcome(Message m) {
        return is("rolledback", m) ? LocalTransactionState.ROLLBACK_MESSAGE : LocalTransactionState.COMMIT_MESSAGE;
    }

    private static void send(TransactionMQProducer producer, String kind, int n) throws Exception {
        Message m = new Message(TOPIC, kind, "key-" + n, (phase + "-" + kind + "-" + n).getBytes());
        switch (kind) {
            case "ordered":
                producer.send(m, new SelectMessageQueueByHash(), "customer");
                break;
            case "price":
                String key = kind + n % 6;
                m = new Message("prices", kind, key, (phase + "-" + key + "-" + n).getBytes());
                producer.send(m, new SelectMessageQueueByHash(), key);
                break;
            case "light":
                m.setTopic("events");
                m.putUserProperty("INNER_MULTI_DISPATCH", LIGHT_QUEUE);
                producer.send(m);
                break;
            case "batch":
            case "bulk":
                m.setTopic(kind.equals("bulk") ? "bulk" : TOPIC);
                Message second = new Message(m.getTopic(), (phase + "-second-" + n).getBytes());
                producer.send(List.of(m, second));
                record("sent-" + m.getTopic(), second);
                break;
            case "delayed":
                m.setDelayTimeLevel(3);
                producer.send(m);
                break;
            case "scheduled":
                m.setDelayTimeSec(20);
                producer.send(m);
                break;
            case "committed":
            case "checked":
            case "rolledback":
                producer.sendMessageInTransaction(m, null);
                break;
            default:
                producer.send(m);
        }
        if (!kind.equals("rolledback")) {
            record("sent-" + m.getTopic(), m);
        }
    }

    private static void consume() throws Exception {
        List<DefaultMQPushConsumer> consumers = List.of(
            started("billing", c -> c.registerMessageListener(listener("billing"))),
            started("workers", c -> {
                c.setClientRebalance(false); // so that it pops
                c.registerMessageListener(listener("workers"));
            }),
            started("caches", c -> {
                c.setMessageModel(MessageModel.BROADCASTING);
                c.registerMessageListener(listener("caches"));
            }),
            started("ledger", c -> c.registerMessageListener((MessageListenerOrderly) (messages, context) -> {
                record("consumed-ledger", messages.get(0));
                return ConsumeOrderlyStatus.SUCCESS;
            })));
        DefaultLitePullConsumer reports = new DefaultLitePullConsumer("reports", login());
        reports.subscribe(TOPIC, "*");
        reports.subscribe("prices", "*");
        reports.subscribe("bulk", "*");
        reports.setConsumeFromWhere(ConsumeFromWhere.CONSUME_FROM_FIRST_OFFSET);
        reports.start();
        Thread inbox = new Thread(Clients::readLightQueue);
        inbox.start();

        while (!stopped) {
            reports.poll(200).forEach(m -> record("consumed-reports", m));
        }
        reports.shutdown();
        consumers.forEach(DefaultMQPushConsumer::shutdown);
        inbox.join();
    }

    private static void readLightQueue() {
        while (!stopped) {
            DefaultMQPullConsumer inbox = new DefaultMQPullConsumer("inbox", login());
            try {
                inbox.start();
                while (!stopped) {
                    pullLightQueue(inbox);
                    Thread.sleep(1000);
                }
            } catch (Exception e) {
                System.err.println("inbox: " + e);
            }
            inbox.shutdown();
        }
    }

    /** A light queue has no route, so the brokers are those of its parent, as in RocketMQ's example. */
    private static void pullLightQueue(DefaultMQPullConsumer inbox) throws Exception {
        inbox.getDefaultMQPullConsumerImpl().getRebalanceImpl().getmQClientFactory().updateTopicRouteInfoFromNameServer("events");
        for (MessageQueue parent : inbox.fetchSubscribeMessageQueues("events")) {
            MessageQueue queue = new MessageQueue(LIGHT_QUEUE, parent.getBrokerName(), 0);
            PullResult result = inbox.pull(queue, "*", Math.max(0, inbox.fetchConsumeOffset(queue, true)), 32);
            if (result.getMsgFoundList() != null) {
                result.getMsgFoundList().forEach(m -> record("consumed-inbox", m));
            }
            inbox.updateConsumeOffset(queue, result.getNextBeginOffset());
            inbox.getDefaultMQPullConsumerImpl().updateConsumeOffsetToBroker(queue, result.getNextBeginOffset(), false);
        }
    }

    /** Tries again when a busy machine answers late: a consumer whose start fails may consume all the same, until it is shut down. */
    private static DefaultMQPushConsumer started(String group, Consumer<DefaultMQPushConsumer> configure) throws Exception {
        while (true) {
            DefaultMQPushConsumer consumer = new DefaultMQPushConsumer(group, login());
            consumer.subscribe(TOPIC, "*");
            configure.accept(consumer);
            try {
                consumer.start();
                return consumer;
            } catch (Exception e) {
                System.err.println(group + ": " + e);
                consumer.shutdown();
            }
        }
    }

    /** Makes dead letters in billing, and retries in the consumer groups that have them. */
    private static MessageListenerConcurrently listener(String group) {
        return (messages, context) -> {
            MessageExt m = messages.get(0);
            if (group.equals("billing") && is("poison", m)) {
                context.setDelayLevelWhenNextConsume(-1);
                return ConsumeConcurrentlyStatus.RECONSUME_LATER;
            }
            if (!group.equals("caches") && is("retried", m) && m.getReconsumeTimes() == 0) {
                return ConsumeConcurrentlyStatus.RECONSUME_LATER;
            }
            record("consumed-" + group, m);
            return ConsumeConcurrentlyStatus.CONSUME_SUCCESS;
        };
    }
}
