import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.Callable;
import org.apache.rocketmq.client.apis.ClientConfiguration;
import org.apache.rocketmq.client.apis.ClientServiceProvider;
import org.apache.rocketmq.client.apis.StaticSessionCredentialsProvider;
import org.apache.rocketmq.client.apis.consumer.ConsumeResult;
import org.apache.rocketmq.client.apis.consumer.FilterExpression;
import org.apache.rocketmq.client.apis.consumer.SimpleConsumer;
import org.apache.rocketmq.client.apis.message.MessageView;

/**
 * A push and a simple consumer of the stock gRPC client, beside those of Clients.java. They end without a shutdown, and so leave popped messages behind.
 *
 *   GrpcConsumers ENDPOINTS DIRECTORY PHASE
 */
public final class GrpcConsumers {
    public static void main(String[] args) throws Exception {
        ClientServiceProvider provider = ClientServiceProvider.loadService();
        ClientConfiguration configuration = ClientConfiguration.newBuilder().setEndpoints(args[0])
            .setCredentialProvider(new StaticSessionCredentialsProvider(System.getenv("ROCKETMQ_ACCESS_KEY"), System.getenv("ROCKETMQ_SECRET_KEY"))).build();
        Map<String, FilterExpression> orders = Map.of("orders", FilterExpression.SUB_ALL);

        insist(() -> provider.newPushConsumerBuilder().setClientConfiguration(configuration).setConsumerGroup("grpc-push").setSubscriptionExpressions(orders)
            .setMessageListener(m -> consume(Path.of(args[1], "consumed-grpc-push-" + args[2]), m)).build());
        SimpleConsumer simple = insist(() -> provider.newSimpleConsumerBuilder().setClientConfiguration(configuration).setConsumerGroup("grpc-simple")
            .setSubscriptionExpressions(orders).setAwaitDuration(Duration.ofSeconds(5)).build());

        while (true) {
            for (MessageView m : insist(() -> simple.receive(32, Duration.ofSeconds(15)))) {
                if (consume(Path.of(args[1], "consumed-grpc-simple-" + args[2]), m) == ConsumeResult.SUCCESS) {
                    simple.ackAsync(m);
                }
            }
        }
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

    private static synchronized ConsumeResult consume(Path file, MessageView m) {
        String body = StandardCharsets.UTF_8.decode(m.getBody()).toString();
        if (body.contains("-retried-") && m.getDeliveryAttempt() == 1) {
            return ConsumeResult.FAILURE;
        }
        try {
            Files.writeString(file, body + "\n", StandardOpenOption.CREATE, StandardOpenOption.APPEND);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        return ConsumeResult.SUCCESS;
    }
}
