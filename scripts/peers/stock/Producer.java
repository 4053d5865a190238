import java.util.Random;
import java.util.Scanner;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.LongAdder;
import org.apache.rocketmq.client.producer.DefaultMQProducer;
import org.apache.rocketmq.client.producer.SendStatus;
import org.apache.rocketmq.common.message.Message;

/**
 * Sends messages of 1 KiB synchronously with the stock Java producer and its defaults. Each input line "NAMESRV TOPIC THREADS SECONDS" starts a run, and
 * the answer is one line with the acknowledged messages per second. One process serves all runs, because a JVM needs a minute to reach its full speed.
 */
public class Producer {
    public static void main(String[] args) throws Exception {
        Scanner in = new Scanner(System.in);
        while (in.hasNext()) {
            DefaultMQProducer producer = new DefaultMQProducer("stock-producer");
            producer.setNamesrvAddr(in.next());
            String topic = in.next();
            int threads = in.nextInt(), seconds = in.nextInt();
            producer.start();
            rate(producer, topic, threads, 1); // fetches the route and connects
            long rate = rate(producer, topic, threads, seconds);
            producer.shutdown();
            System.out.println(rate);
        }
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
