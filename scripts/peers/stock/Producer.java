import java.util.Random;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.LongAdder;
import org.apache.rocketmq.client.producer.DefaultMQProducer;
import org.apache.rocketmq.client.producer.SendStatus;
import org.apache.rocketmq.common.message.Message;

/**
 * Sends messages of 1 KiB synchronously with the stock Java producer and its defaults. For each number of threads it prints that number and the
 * acknowledged messages per second. Arguments: NAMESRV TOPIC WARM_UP_SECONDS SECONDS THREADS...
 */
public class Producer {
    private static final int WARM_UP_THREADS = 32;

    public static void main(String[] args) throws Exception {
        DefaultMQProducer producer = new DefaultMQProducer("stock-producer");
        producer.setNamesrvAddr(args[0]);
        producer.start();
        rate(producer, args[1], WARM_UP_THREADS, Integer.parseInt(args[2]));
        for (int i = 4; i < args.length; i++) {
            System.out.printf("threads %s %d%n", args[i], rate(producer, args[1], Integer.parseInt(args[i]), Integer.parseInt(args[3])));
        }
        producer.shutdown();
    }

    private static long rate(DefaultMQProducer producer, String topic, int threads, int seconds) throws InterruptedException {
        byte[] body = new byte[1024];
        new Random(0).nextBytes(body);
        LongAdder acknowledged = new LongAdder(), failed = new LongAdder();
        long end = System.nanoTime() + TimeUnit.SECONDS.toNanos(seconds);
        ExecutorService senders = Executors.newFixedThreadPool(threads);
        for (int i = 0; i < threads; i++) {
            senders.execute(() -> {
                while (System.nanoTime() - end < 0) {
                    (send(producer, new Message(topic, body)) ? acknowledged : failed).increment();
                }
            });
        }
        senders.shutdown();
        senders.awaitTermination(1, TimeUnit.HOURS);
        if (failed.sum() > 0) {
            System.err.printf("%d sends failed with %d threads%n", failed.sum(), threads);
        }
        return acknowledged.sum() / seconds;
    }

    private static boolean send(DefaultMQProducer producer, Message message) {
        try {
            return producer.send(message).getSendStatus() == SendStatus.SEND_OK;
        } catch (Exception e) {
            return false;
        }
    }
}
