import java.util.Map;
import java.util.Random;
import java.util.Scanner;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.LongAdder;
import org.apache.rocketmq.client.apis.ClientConfiguration;
import org.apache.rocketmq.client.apis.ClientServiceProvider;
import org.apache.rocketmq.client.apis.consumer.ConsumeResult;
import org.apache.rocketmq.client.apis.consumer.FilterExpression;
import org.apache.rocketmq.client.apis.consumer.PushConsumer;
import org.apache.rocketmq.client.apis.producer.Producer;
import org.apache.rocketmq.client.consumer.DefaultMQPushConsumer;
import org.apache.rocketmq.client.consumer.listener.ConsumeConcurrentlyStatus;
import org.apache.rocketmq.client.consumer.listener.MessageListenerConcurrently;
import org.apache.rocketmq.client.producer.DefaultMQProducer;
import org.apache.rocketmq.client.producer.SendStatus;
import org.apache.rocketmq.common.message.Message;

/**
 * Sends messages of 1 KiB synchronously with the stock Java producers. One process serves all runs, because a JVM needs
 * a minute to reach its full speed. Each input line is a command, and its answer begins with "ok" or "error":
 *
 * <pre>
 * remoting NAMESRV TOPIC   starts a producer with its defaults
 * sustained NAMESRV TOPIC  starts that producer, and a push consumer with its defaults in the consumer group TOPIC
 * grpc ENDPOINT TOPIC      starts a producer with its defaults, but without TLS
 * e2e ENDPOINT TOPIC       starts that producer, and a push consumer with its defaults in the consumer group TOPIC
 * send THREADS MILLIS      answers with the acknowledged sends, the failed sends and the seconds that they took
 * close                    stops the clients
 * </pre>
 *
 * With a consumer, the producer stays at most UNCONSUMED_MAX messages ahead. The time then includes the wait for the
 * last message, and one that does not arrive counts as failed.
 */
public class Producers {
    private static final byte[] BODY = new byte[1024];
    private static final int UNCONSUMED_MAX = 1024;
    private static volatile Semaphore window; // null without a consumer
    private static Callable<Boolean> sender;
    private static AutoCloseable closer;

    public static void main(String[] args) {
        new Random(0).nextBytes(BODY);
        for (Scanner in = new Scanner(System.in); in.hasNextLine(); ) {
            try {
                System.out.println("ok " + execute(in.nextLine().split(" ")));
            } catch (Exception e) {
                System.out.println("error " + e + ", caused by " + e.getCause());
            }
        }
        System.exit(0);
    }

    private static String execute(String[] words) throws Exception {
        switch (words[0]) {
            case "remoting" -> startRemoting(words[1], words[2]);
            case "sustained" -> startSustained(words[1], words[2]);
            case "grpc" -> startGrpc(words[1], words[2]);
            case "e2e" -> startEndToEnd(words[1], words[2]);
            case "close" -> close();
            case "send" -> {
                return send(Integer.parseInt(words[1]), Long.parseLong(words[2]));
            }
            default -> throw new IllegalArgumentException(words[0]);
        }
        return "";
    }

    private static void close() throws Exception {
        closer.close();
        window = null;
    }

    private static void startRemoting(String nameServer, String topic) throws Exception {
        DefaultMQProducer producer = new DefaultMQProducer("stock-producer");
        producer.setNamesrvAddr(nameServer);
        producer.start();
        sender = () -> producer.send(new Message(topic, BODY)).getSendStatus() == SendStatus.SEND_OK;
        closer = producer::shutdown;
    }

    private static void startSustained(String nameServer, String topic) throws Exception {
        window = new Semaphore(UNCONSUMED_MAX);
        DefaultMQPushConsumer consumer = new DefaultMQPushConsumer(topic);
        consumer.setNamesrvAddr(nameServer);
        consumer.subscribe(topic, "*");
        consumer.registerMessageListener((MessageListenerConcurrently) (messages, context) -> {
            window.release(messages.size());
            return ConsumeConcurrentlyStatus.CONSUME_SUCCESS;
        });
        consumer.start();
        startRemoting(nameServer, topic);
        attach(consumer::shutdown);
    }

    private static void startGrpc(String endpoint, String topic) throws Exception {
        ClientServiceProvider provider = ClientServiceProvider.loadService();
        Producer producer = provider.newProducerBuilder().setClientConfiguration(withoutTls(endpoint)).setTopics(topic).build();
        sender = () -> producer.send(provider.newMessageBuilder().setTopic(topic).setBody(BODY).build()) != null;
        closer = producer;
    }

    private static void startEndToEnd(String endpoint, String topic) throws Exception {
        window = new Semaphore(UNCONSUMED_MAX);
        PushConsumer consumer = ClientServiceProvider.loadService().newPushConsumerBuilder().setClientConfiguration(withoutTls(endpoint))
            .setConsumerGroup(topic).setSubscriptionExpressions(Map.of(topic, FilterExpression.SUB_ALL))
            .setMessageListener(message -> {
                window.release();
                return ConsumeResult.SUCCESS;
            }).build();
        startGrpc(endpoint, topic);
        attach(consumer);
    }

    /** Waits until a new consumer gets the producer's messages, and has it closed with the producer. */
    private static void attach(AutoCloseable consumer) throws Exception {
        AutoCloseable producer = closer;
        closer = () -> {
            producer.close();
            consumer.close();
        };
        long deadline = System.nanoTime() + TimeUnit.MINUTES.toNanos(1); // a consumer looks for its queues every 20 s
        while (!deliversFromEveryQueue()) {
            if (System.nanoTime() - deadline > 0) {
                close();
                throw new TimeoutException("the consumer did not read all queues within a minute");
            }
        }
    }

    /** Sends more messages than the topic has queues, and reports whether the consumer got them all. */
    private static boolean deliversFromEveryQueue() throws Exception {
        for (int i = 0; i < 64; i++) {
            window.acquire();
            sender.call();
        }
        return missing() == 0;
    }

    private static ClientConfiguration withoutTls(String endpoint) {
        return ClientConfiguration.newBuilder().setEndpoints(endpoint).enableSsl(false).build();
    }

    /** Waits for the messages that the consumer has not got yet, and returns how many did not come. */
    private static int missing() throws InterruptedException {
        if (window == null) {
            return 0;
        }
        int missing = window.tryAcquire(UNCONSUMED_MAX, 5, TimeUnit.SECONDS) ? 0 : UNCONSUMED_MAX - window.availablePermits();
        window = new Semaphore(UNCONSUMED_MAX);
        return missing;
    }

    /** Sends one message, unless the consumer is too far behind. */
    private static void sendOne(LongAdder acknowledged, LongAdder failed) {
        try {
            if (window == null || window.tryAcquire(100, TimeUnit.MILLISECONDS)) {
                (sender.call() ? acknowledged : failed).increment();
            }
        } catch (Exception e) {
            failed.increment();
            if (window != null) {
                window.release();
            }
        }
    }

    private static String send(int threads, long millis) throws InterruptedException {
        LongAdder acknowledged = new LongAdder(), failed = new LongAdder();
        CompletableFuture<Long> deadline = new CompletableFuture<>(); // set once all threads exist
        ExecutorService pool = Executors.newFixedThreadPool(threads);
        for (int i = 0; i < threads; i++) {
            pool.execute(() -> {
                for (long end = deadline.join(); System.nanoTime() - end < 0; ) {
                    sendOne(acknowledged, failed);
                }
            });
        }
        pool.shutdown();
        long start = System.nanoTime();
        deadline.complete(start + TimeUnit.MILLISECONDS.toNanos(millis));
        pool.awaitTermination(1, TimeUnit.HOURS);
        int missing = missing();
        return (acknowledged.sum() - missing) + " " + (failed.sum() + missing) + " " + (System.nanoTime() - start) / 1e9;
    }
}
