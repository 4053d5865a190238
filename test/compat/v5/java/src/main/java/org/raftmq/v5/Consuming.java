package org.raftmq.v5;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.apache.rocketmq.client.apis.ClientServiceProvider;
import org.apache.rocketmq.client.apis.consumer.ConsumeResult;
import org.apache.rocketmq.client.apis.consumer.ConsumeResultSuspend;
import org.apache.rocketmq.client.apis.consumer.FilterExpression;
import org.apache.rocketmq.client.apis.consumer.FilterExpressionType;
import org.apache.rocketmq.client.apis.consumer.LitePushConsumer;
import org.apache.rocketmq.client.apis.consumer.LiteSimpleConsumer;
import org.apache.rocketmq.client.apis.consumer.OffsetOption;
import org.apache.rocketmq.client.apis.consumer.SimpleConsumer;
import org.apache.rocketmq.client.apis.message.MessageView;

/** What consumers do. */
final class Consuming {
    /** A message that a SimpleConsumer or a LiteSimpleConsumer has. The two share no interface. */
    private record Held(AutoCloseable consumer, MessageView message) {
    }

    private final ClientServiceProvider provider = ClientServiceProvider.loadService();
    private final Driver driver;
    private final Set<String> suspended = ConcurrentHashMap.newKeySet();
    private final List<Held> held = new ArrayList<>();

    Consuming(Driver driver) {
        this.driver = driver;
    }

    private static Map<String, FilterExpression> subscription(Request r) {
        return Map.of(r.topic, new FilterExpression(r.filter, r.sql ? FilterExpressionType.SQL92 : FilterExpressionType.TAG));
    }

    void push(Request r) throws Exception {
        driver.clients.put(r.group, provider.newPushConsumerBuilder().setClientConfiguration(driver.configuration).setConsumerGroup(r.group.split("/")[0])
            .setSubscriptionExpressions(subscription(r)).setConsumptionThreadCount(r.listeners).setMessageListener(m -> consume(r.group, m)).build());
    }

    void litePush(Request r) throws Exception {
        driver.clients.put(r.group, provider.newLitePushConsumerBuilder().setClientConfiguration(driver.configuration)
            .setConsumerGroup(r.group.split("/")[0]).bindTopic(r.topic).setMessageListener(m -> consume(r.group, m)).build());
    }

    void liteSimple(Request r) throws Exception {
        driver.clients.put(r.group, provider.newLiteSimpleConsumerBuilder().setClientConfiguration(driver.configuration)
            .setConsumerGroup(r.group.split("/")[0]).bindTopic(r.topic).setAwaitDuration(Duration.ofMillis(r.wait)).build());
    }

    void subscribe(Request r) throws Exception {
        OffsetOption from = switch (r.from) {
            case "min" -> OffsetOption.MIN_OFFSET;
            case "max" -> OffsetOption.MAX_OFFSET;
            case "offset" -> OffsetOption.ofOffset(r.at);
            case "tail" -> OffsetOption.ofTailN(r.at);
            case "time" -> OffsetOption.ofTimestamp(r.at);
            default -> null;
        };
        AutoCloseable consumer = driver.clients.get(r.group);
        if (consumer instanceof LiteSimpleConsumer simple) {
            simple.subscribeLite(r.lite, from);
        } else {
            ((LitePushConsumer) consumer).subscribeLite(r.lite, from);
        }
    }

    void unsubscribe(Request r) throws Exception {
        AutoCloseable consumer = driver.clients.get(r.group);
        if (consumer instanceof LiteSimpleConsumer simple) {
            simple.unsubscribeLite(r.lite);
        } else {
            ((LitePushConsumer) consumer).unsubscribeLite(r.lite);
        }
    }

    /** Does what the body says: "fails=2" fails twice, "takes=500" takes so many milliseconds, "suspends=500" suspends once for so many. */
    private ConsumeResult consume(String group, MessageView m) {
        Answer.Message seen = new Answer.Message(group, m);
        String body = seen.body;
        seen.fails = m.getDeliveryAttempt() <= Integer.parseInt(Driver.word(body, "fails", "0"));
        Answer a = new Answer();
        a.got = List.of(seen);
        driver.write(a);
        long pause = Long.parseLong(Driver.word(body, "suspends", "0"));
        if (pause > 0 && suspended.add(m.getMessageId().toString())) {
            return ConsumeResultSuspend.of(Duration.ofMillis(pause));
        }
        try {
            Thread.sleep(Long.parseLong(Driver.word(body, "takes", "0")));
        } catch (InterruptedException e) {
            return ConsumeResult.FAILURE;
        }
        return seen.fails ? ConsumeResult.FAILURE : ConsumeResult.SUCCESS;
    }

    void simple(Request r) throws Exception {
        SimpleConsumer consumer = provider.newSimpleConsumerBuilder().setClientConfiguration(driver.configuration).setConsumerGroup(r.group.split("/")[0])
            .setSubscriptionExpressions(subscription(r)).setAwaitDuration(Duration.ofMillis(r.wait)).build();
        driver.clients.put(r.group, consumer);
    }

    void receive(Request r, Answer a) throws Exception {
        AutoCloseable consumer = driver.clients.get(r.group);
        Duration lease = Duration.ofMillis(r.lease);
        a.got = new ArrayList<>();
        for (MessageView m : consumer instanceof LiteSimpleConsumer lite ? lite.receive(r.most, lease) : ((SimpleConsumer) consumer).receive(r.most, lease)) {
            Answer.Message seen = new Answer.Message(r.group, m);
            synchronized (held) {
                held.add(new Held(consumer, m));
                seen.ref = held.size();
            }
            a.got.add(seen);
        }
    }

    private Held held(int ref) {
        synchronized (held) {
            return held.get(ref - 1);
        }
    }

    void acknowledge(Request r) throws Exception {
        Held of = held(r.ref);
        if (of.consumer instanceof LiteSimpleConsumer lite) {
            lite.ack(of.message);
        } else {
            ((SimpleConsumer) of.consumer).ack(of.message);
        }
    }

    void change(Request r) throws Exception {
        Held of = held(r.ref);
        if (of.consumer instanceof LiteSimpleConsumer lite) {
            lite.changeInvisibleDuration(of.message, Duration.ofMillis(r.lease));
        } else {
            ((SimpleConsumer) of.consumer).changeInvisibleDuration(of.message, Duration.ofMillis(r.lease));
        }
    }
}
