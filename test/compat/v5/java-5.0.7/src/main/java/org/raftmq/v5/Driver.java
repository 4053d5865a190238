package org.raftmq.v5;

import com.google.gson.Gson;
import com.google.gson.annotations.SerializedName;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Scanner;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.apache.rocketmq.client.apis.ClientConfiguration;
import org.apache.rocketmq.client.apis.ClientServiceProvider;
import org.apache.rocketmq.client.apis.StaticSessionCredentialsProvider;
import org.apache.rocketmq.client.apis.consumer.ConsumeResult;
import org.apache.rocketmq.client.apis.consumer.FilterExpression;
import org.apache.rocketmq.client.apis.consumer.PushConsumer;
import org.apache.rocketmq.client.apis.message.MessageView;

/** The driver of the Java client 5.0.7, which lacks much that the other Java driver uses. It runs one push consumer. */
public final class Driver {
    private record Request(int n, @SerializedName("do") String action, String group, String topic, int listeners) {
    }

    private static final PrintStream OUT = System.out;
    private static final Gson GSON = new Gson();

    public static void main(String[] args) {
        System.setOut(System.err); // whatever the client prints
        PushConsumer consumer = null;
        for (Scanner in = new Scanner(System.in); in.hasNextLine(); ) {
            Request r = GSON.fromJson(in.nextLine(), Request.class);
            try {
                switch (r.action) {
                    case "push" -> consumer = push(args[0], r);
                    case "stop" -> consumer.close();
                    default -> throw new IllegalArgumentException("unknown request " + r.action);
                }
                write(Map.of("n", r.n));
            } catch (Exception e) {
                write(Map.of("n", r.n, "error", e.toString()));
            }
        }
        System.exit(0); // the client leaves threads behind
    }

    private static PushConsumer push(String endpoint, Request r) throws Exception {
        Duration timeout = Duration.ofSeconds(Long.parseLong(System.getenv("REQUEST_TIMEOUT")));
        var login = new StaticSessionCredentialsProvider(System.getenv("ROCKETMQ_ACCESS_KEY"), System.getenv("ROCKETMQ_SECRET_KEY"));
        return ClientServiceProvider.loadService().newPushConsumerBuilder()
            .setClientConfiguration(ClientConfiguration.newBuilder().setEndpoints(endpoint).setRequestTimeout(timeout).setCredentialProvider(login).build())
            .setConsumerGroup(r.group)
            .setSubscriptionExpressions(Map.of(r.topic, FilterExpression.SUB_ALL))
            .setConsumptionThreadCount(r.listeners)
            .setMessageListener(m -> consume(r.group, m))
            .build();
    }

    /** Does what the body says: "fails=2" fails twice, "takes=500" takes so many milliseconds. */
    private static ConsumeResult consume(String group, MessageView m) {
        String body = StandardCharsets.UTF_8.decode(m.getBody()).toString();
        boolean fails = m.getDeliveryAttempt() <= number(body, "fails");
        write(Map.of("got", List.of(Map.of("at", System.currentTimeMillis(), "group", group, "body", body, "fails", fails))));
        try {
            Thread.sleep(number(body, "takes"));
        } catch (InterruptedException e) {
            return ConsumeResult.FAILURE;
        }
        return fails ? ConsumeResult.FAILURE : ConsumeResult.SUCCESS;
    }

    private static int number(String body, String name) {
        Matcher found = Pattern.compile(name + "=(\\d+)").matcher(body);
        return found.find() ? Integer.parseInt(found.group(1)) : 0;
    }

    private static void write(Map<String, Object> answer) {
        OUT.println(GSON.toJson(answer));
    }
}
