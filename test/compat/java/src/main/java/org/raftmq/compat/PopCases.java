package org.raftmq.compat;

import static org.raftmq.compat.Case.check;
import static org.raftmq.compat.Cluster.SETTLE;
import static org.raftmq.compat.Cluster.bodies;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import org.apache.rocketmq.client.consumer.DefaultMQPushConsumer;
import org.apache.rocketmq.client.consumer.listener.ConsumeConcurrentlyContext;
import org.apache.rocketmq.client.consumer.listener.ConsumeConcurrentlyStatus;
import org.apache.rocketmq.common.message.MessageExt;

/** DefaultMQPushConsumer that takes messages one by one: the broker shares the queues out, counts deliveries and keeps who has what. */
final class PopCases {
    private PopCases() {
    }

    static List<Case> all() {
        return Collections.singletonList(new Case("pop", PopCases::pop));
    }

    /** Two members of a group share every queue; what one of them fails at comes again. */
    private static void pop(Cluster c) throws Exception {
        DefaultMQPushConsumer first = Users.SUBSCRIBER.pushConsumer(c.unique("g"));
        if (!Versions.brokerShares(first)) {
            return; // 4.x only pulls
        }
        String group = first.getConsumerGroup();
        String topic = c.topic(2);
        MqAdmin.expect(c, Collections.singletonList("success"), "updateSubGroup", "-c", AdminCases.CLUSTER, "-g", group);
        MqAdmin.expect(c, Arrays.asList("success", "POP"), "setConsumeMode", "-c", AdminCases.CLUSTER, "-t", topic, "-g", group, "-m", "POP");
        Sink sink = new Sink() {
            @Override
            ConsumeConcurrentlyStatus answer(MessageExt message, ConsumeConcurrentlyContext context) {
                boolean fails = new String(message.getBody()).endsWith("7") && message.getReconsumeTimes() == 0;
                return fails ? ConsumeConcurrentlyStatus.RECONSUME_LATER : ConsumeConcurrentlyStatus.CONSUME_SUCCESS;
            }
        };
        DefaultMQPushConsumer second = Users.SUBSCRIBER.pushConsumer(group);
        Versions.brokerShares(second);
        c.consume(first, topic, "*", sink);
        c.consume(second, topic, "*", sink);
        List<String> want = new ArrayList<>(bodies("taken", 20));
        c.send(topic, want);
        want.addAll(Arrays.asList("taken-007", "taken-017"));
        sink.await(SETTLE, want);
        for (Sink.Delivery d : sink.deliveries()) {
            check(d.message.getProperty("POP_CK") != null, "%s was pulled", d.body());
            check(d.message.getTopic().equals(topic), "%s came from %s", d.body(), d.message.getTopic());
        }
        MqAdmin.expect(c, Collections.singletonList("Diff Total: 0"), "consumerProgress", "-g", group);
    }
}
