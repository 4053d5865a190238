import java.io.Closeable;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.apache.rocketmq.client.apis.ClientConfiguration;
import org.apache.rocketmq.client.apis.ClientServiceProvider;
import org.apache.rocketmq.client.apis.StaticSessionCredentialsProvider;
import org.apache.rocketmq.client.apis.consumer.ConsumeResult;
import org.apache.rocketmq.client.apis.consumer.FilterExpression;
import org.apache.rocketmq.client.apis.consumer.LitePushConsumer;
import org.apache.rocketmq.client.apis.consumer.SimpleConsumer;
import org.apache.rocketmq.client.apis.message.Message;
import org.apache.rocketmq.client.apis.message.MessageBuilder;
import org.apache.rocketmq.client.apis.message.MessageView;
import org.apache.rocketmq.client.apis.producer.Producer;
import org.apache.rocketmq.client.apis.producer.Transaction;
import org.apache.rocketmq.client.apis.producer.TransactionResolution;

/**
 * The stock gRPC clients beside those of Clients.java, which describes the files and the login.
 *
 *   GrpcClients produce DIRECTORY PHASE ENDPOINTS   about 6 messages a second
 *   GrpcClients consume DIRECTORY PHASE ENDPOINTS   a concurrent, an ordered and a lite push consumer, and a simple one that ends without a shutdown
 */
public final class GrpcClients {
    private static final List<String> KINDS = List.of("normal", "fifo", "lite", "priority", "timed", "committed", "checked", "rolledback");
    /** The number of message groups, of lite topics and of priorities. */
    private static final int LANES = 3;
    private static final ClientServiceProvider PROVIDER = ClientServiceProvider.loadService();

    private static ClientConfiguration configuration;
    private static Path directory;
    private static String phase;

    public static void main(String[] args) throws Exception {
        directory = Path.of(args[1]);
        phase = args[2];
        configuration = ClientConfiguration.newBuilder().setEndpoints(args[3])
            .setCredentialProvider(new StaticSessionCredentialsProvider(System.getenv("ROCKETMQ_ACCESS_KEY"), System.getenv("ROCKETMQ_SECRET_KEY"))).build();

        if (args[0].equals("produce")) {
            produce();
        } else {
            consume();
        }
    }

    private static void produce() throws Exception {
        Producer producer = started(() -> PROVIDER.newProducerBuilder().setClientConfiguration(configuration)
            .setTopics("orders", "steps", "chat", "jobs", "reminders", "payments")
            .setTransactionChecker(m -> body(m).contains("-rolledback") ? TransactionResolution.ROLLBACK : TransactionResolution.COMMIT).build());

        for (int n = 0; ; n++) {
            if (Files.readString(directory.resolve("phase")).trim().equals(phase)) {
                try {
                    send(producer, KINDS.get(n % KINDS.size()), n);
                } catch (Exception e) {
                    System.err.println("not sent: " + n + ": " + e);
                }
            }
            Thread.sleep(150);
        }
    }

    private static void send(Producer producer, String kind, int n) throws Exception {
        int lane = n % LANES;
        String body = phase + "-" + kind + lane + "-" + n;
        Message m = message(kind, lane).setBody(body.getBytes()).build();

        if (m.getTopic().equals("payments")) {
            Transaction transaction = producer.beginTransaction();
            producer.send(m, transaction);
            if (kind.equals("rolledback")) {
                transaction.rollback();
                return;
            }
            if (kind.equals("committed")) {
                transaction.commit();
            }
        } else {
            producer.send(m);
        }
        record("sent-" + m.getTopic(), body);
    }

    private static MessageBuilder message(String kind, int lane) {
        MessageBuilder m = PROVIDER.newMessageBuilder();
        switch (kind) {
            case "normal":
                return m.setTopic("orders");
            case "fifo":
                return m.setTopic("steps").setMessageGroup("customer-" + lane);
            case "lite":
                return m.setTopic("chat").setLiteTopic("session-" + lane);
            case "priority":
                return m.setTopic("jobs").setPriority(lane);
            case "timed":
                return m.setTopic("reminders").setDeliveryTimestamp(System.currentTimeMillis() + 20_000);
            default:
                return m.setTopic("payments");
        }
    }

    private static void consume() throws Exception {
        push("grpc-push", "orders", "jobs", "reminders", "payments");
        push("grpc-fifo", "steps");
        Executors.newSingleThreadExecutor().submit(() -> insist(GrpcClients::litePush));

        SimpleConsumer simple = insist(() -> PROVIDER.newSimpleConsumerBuilder().setClientConfiguration(configuration).setConsumerGroup("grpc-simple")
            .setSubscriptionExpressions(allOf("orders")).setAwaitDuration(Duration.ofSeconds(5)).build());
        while (true) {
            for (MessageView m : insist(() -> simple.receive(32, Duration.ofSeconds(15)))) {
                if (consume("grpc-simple", m) == ConsumeResult.SUCCESS) {
                    simple.ackAsync(m);
                }
            }
        }
    }

    private static void push(String group, String... topics) throws InterruptedException {
        started(() -> PROVIDER.newPushConsumerBuilder().setClientConfiguration(configuration).setConsumerGroup(group)
            .setSubscriptionExpressions(allOf(topics)).setMessageListener(m -> consume(group, m)).build());
    }

    /** Fails unless a message comes: in 5.2.2, a lite consumer whose start takes over a second never asks for one. */
    private static LitePushConsumer litePush() throws Exception {
        CountDownLatch received = new CountDownLatch(1);
        LitePushConsumer lite = started(() -> PROVIDER.newLitePushConsumerBuilder().setClientConfiguration(configuration).setConsumerGroup("gateways")
            .bindTopic("chat").setMessageListener(m -> {
                received.countDown();
                return consume("gateways", m);
            }).build());
        insist(() -> {
            for (int lane = 0; lane < LANES; lane++) {
                lite.subscribeLite("session-" + lane);
            }
            return null;
        });

        if (!received.await(20, TimeUnit.SECONDS)) {
            lite.close();
            throw new TimeoutException("the lite consumer has received nothing");
        }
        return lite;
    }

    private static Map<String, FilterExpression> allOf(String... topics) {
        return Stream.of(topics).collect(Collectors.toMap(topic -> topic, topic -> FilterExpression.SUB_ALL));
    }

    /** Builds a client that is closed at the end. RocketMQ's proxy would renew the leases of a killed push consumer for minutes. */
    private static <T extends Closeable> T started(Callable<T> build) throws InterruptedException {
        T client = insist(build);
        Runtime.getRuntime().addShutdownHook(new Thread(() -> {
            try {
                client.close();
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
        }));
        return client;
    }

    private static <T> T insist(Callable<T> call) throws InterruptedException {
        while (true) {
            try {
                return call.call();
            } catch (Exception e) {
                System.err.println(e + ": " + e.getCause());
                Thread.sleep(1000);
            }
        }
    }

    private static ConsumeResult consume(String group, MessageView m) {
        if (body(m).contains("-retried-") && m.getDeliveryAttempt() == 1) {
            return ConsumeResult.FAILURE;
        }
        record("consumed-" + group, body(m));
        return ConsumeResult.SUCCESS;
    }

    private static String body(MessageView m) {
        return StandardCharsets.UTF_8.decode(m.getBody()).toString();
    }

    private static synchronized void record(String file, String body) {
        try {
            Files.writeString(directory.resolve(file + "-" + phase), body + "\n", StandardOpenOption.CREATE, StandardOpenOption.APPEND);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
