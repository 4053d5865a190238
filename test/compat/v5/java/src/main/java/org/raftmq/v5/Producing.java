package org.raftmq.v5;

import java.nio.charset.StandardCharsets;
import java.util.HashMap;
import java.util.Map;
import org.apache.rocketmq.client.apis.ClientServiceProvider;
import org.apache.rocketmq.client.apis.message.Message;
import org.apache.rocketmq.client.apis.message.MessageBuilder;
import org.apache.rocketmq.client.apis.message.MessageView;
import org.apache.rocketmq.client.apis.producer.Producer;
import org.apache.rocketmq.client.apis.producer.RecallReceipt;
import org.apache.rocketmq.client.apis.producer.SendReceipt;
import org.apache.rocketmq.client.apis.producer.Transaction;
import org.apache.rocketmq.client.apis.producer.TransactionResolution;

/** What a producer does. */
final class Producing {
    private final ClientServiceProvider provider = ClientServiceProvider.loadService();
    private final Driver driver;
    private final Map<String, Producer> producers = new HashMap<>();

    Producing(Driver driver) {
        this.driver = driver;
    }

    /** The producer, which begins with the first message. */
    private Producer started(String topic) throws Exception {
        return started("producer", topic);
    }

    private synchronized Producer started(String name, String topic) throws Exception {
        Producer producer = producers.get(name);
        if (producer == null) {
            producer = provider.newProducerBuilder().setClientConfiguration(driver.configuration).setTopics(topic)
                .setTransactionChecker(Producing::check).build();
            producers.put(name, producer);
            driver.clients.put(name, producer);
        }
        return producer;
    }

    private static TransactionResolution check(MessageView m) {
        return switch (Driver.word(StandardCharsets.UTF_8.decode(m.getBody()).toString(), "check", "")) {
            case "commit" -> TransactionResolution.COMMIT;
            case "rollback" -> TransactionResolution.ROLLBACK;
            default -> TransactionResolution.UNKNOWN;
        };
    }

    /** Stores a message. One with a verdict is a transaction; "none" leaves it open. */
    void send(Request r, Answer a) throws Exception {
        SendReceipt receipt;
        if (r.verdict.isEmpty()) {
            receipt = started(r.topic).send(message(r));
        } else {
            Producer p = started("producer for " + r.topic, r.topic); // RocketMQ's proxy asks only those that have named the topic before
            Transaction transaction = p.beginTransaction();
            receipt = p.send(message(r), transaction);
            if (r.verdict.equals("commit")) {
                transaction.commit();
            } else if (r.verdict.equals("rollback")) {
                transaction.rollback();
            }
        }
        a.id = receipt.getMessageId().toString();
        a.handle = receipt.getRecallHandle();
    }

    private Message message(Request r) {
        MessageBuilder m = provider.newMessageBuilder().setTopic(r.topic).setBody(r.body.getBytes(StandardCharsets.UTF_8));
        if (!r.tag.isEmpty()) {
            m.setTag(r.tag);
        }
        if (!r.keys.isEmpty()) {
            m.setKeys(r.keys.toArray(new String[0]));
        }
        if (!r.lane.isEmpty()) {
            m.setMessageGroup(r.lane);
        }
        if (r.priority != null) {
            m.setPriority(r.priority);
        }
        if (!r.lite.isEmpty()) {
            m.setLiteTopic(r.lite);
        }
        if (r.after != 0) {
            m.setDeliveryTimestamp(System.currentTimeMillis() + r.after);
        }
        r.properties.forEach(m::addProperty);
        return m.build();
    }

    void recall(Request r, Answer a) throws Exception {
        RecallReceipt receipt = started(r.topic).recallMessage(r.topic, r.handle);
        a.id = receipt.getMessageId().toString();
    }
}
