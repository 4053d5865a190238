package org.raftmq.v5;

import java.nio.charset.StandardCharsets;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import org.apache.rocketmq.client.apis.message.MessageView;

/** A line that the driver writes: to a request, or of a delivery to a push consumer. */
final class Answer {
    Integer n;
    String error;
    String id;
    String handle;
    List<Message> got;

    static final class Message {
        Integer ref;
        boolean fails;
        final long at = System.currentTimeMillis();
        final String group;
        final String topic;
        final String id;
        final String body;
        final String tag;
        final Collection<String> keys;
        final String lane;
        final String lite;
        final Integer priority;
        final int attempt;
        final Map<String, String> properties;

        Message(String group, MessageView m) {
            this.group = group;
            topic = m.getTopic();
            id = m.getMessageId().toString();
            body = StandardCharsets.UTF_8.decode(m.getBody()).toString();
            tag = m.getTag().orElse(null);
            keys = m.getKeys();
            lane = m.getMessageGroup().orElse(null);
            priority = m.getPriority().orElse(null);
            lite = m.getLiteTopic().orElse(null);
            attempt = m.getDeliveryAttempt();
            properties = m.getProperties();
        }
    }
}
