import java.nio.charset.StandardCharsets;
import java.util.Map;
import org.apache.rocketmq.client.apis.ClientConfiguration;
import org.apache.rocketmq.client.apis.ClientServiceProvider;
import org.apache.rocketmq.client.apis.StaticSessionCredentialsProvider;
import org.apache.rocketmq.client.apis.consumer.ConsumeResult;
import org.apache.rocketmq.client.apis.consumer.FilterExpression;
import org.apache.rocketmq.client.apis.producer.Producer;

/** The driver of rocketmq-client-java, which sends no batches. */
public final class Grpc extends Driver {
    private final ClientServiceProvider provider = ClientServiceProvider.loadService();
    private final ClientConfiguration config = ClientConfiguration.newBuilder()
        .setEndpoints(ADDRESS)
        .setCredentialProvider(new StaticSessionCredentialsProvider(USER, PASSWORD))
        .build();
    private Producer producer;

    public static void main(String[] args) {
        new Grpc().serve();
    }

    @Override
    void consume() throws Exception {
        provider.newPushConsumerBuilder()
            .setClientConfiguration(config)
            .setConsumerGroup(NAME)
            .setSubscriptionExpressions(Map.of(NAME, FilterExpression.SUB_ALL))
            .setMessageListener(m -> listen(StandardCharsets.UTF_8.decode(m.getBody()).toString()) ? ConsumeResult.SUCCESS : ConsumeResult.FAILURE)
            .build();
    }

    @Override
    void send(String[] bodies) throws Exception {
        if (producer == null) {
            producer = provider.newProducerBuilder().setClientConfiguration(config).setTopics(NAME).build();
        }
        producer.send(provider.newMessageBuilder().setTopic(NAME).setBody(bodies[0].getBytes(StandardCharsets.UTF_8)).build());
    }
}
