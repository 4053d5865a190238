package org.raftmq.compat;

import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.util.Arrays;
import java.util.Collections;
import org.apache.rocketmq.client.consumer.DefaultMQPushConsumer;
import org.apache.rocketmq.client.producer.DefaultMQProducer;
import org.apache.rocketmq.client.producer.SendResult;

/** What the API names differently in the 4.x and the 5.x client. */
final class Versions {
    private Versions() {
    }

    /** Heartbeats that name their subscriptions only when these change; returns whether the client has them, which is from 5.1 on. */
    static boolean fingerprints(DefaultMQPushConsumer consumer) throws Exception {
        try {
            DefaultMQPushConsumer.class.getMethod("setUseHeartbeatV2", boolean.class).invoke(consumer, true);
            return true;
        } catch (NoSuchMethodException e) {
            return false;
        }
    }

    /** Leaves the sharing of queues to the broker, which alone can have the client take messages one by one; returns whether the client can, as from 5.0 on. */
    static boolean brokerShares(DefaultMQPushConsumer consumer) throws Exception {
        try {
            DefaultMQPushConsumer.class.getMethod("setClientRebalance", boolean.class).invoke(consumer, false);
            return true;
        } catch (NoSuchMethodException e) {
            return false;
        }
    }

    /** Whether the client can take timed messages back, which is from 5.4 on. */
    static boolean recalls() {
        return Arrays.stream(DefaultMQProducer.class.getMethods()).anyMatch(m -> m.getName().equals("recallMessage"));
    }

    static String recallHandle(SendResult sent) throws Exception {
        return (String) SendResult.class.getMethod("getRecallHandle").invoke(sent);
    }

    static void recall(DefaultMQProducer producer, String topic, String handle) throws Exception {
        try {
            DefaultMQProducer.class.getMethod("recallMessage", String.class, String.class).invoke(producer, topic, handle);
        } catch (InvocationTargetException e) {
            throw (Exception) e.getCause();
        }
    }

    /** setMessageModel(BROADCASTING): the enum moved to another package. */
    @SuppressWarnings({"unchecked", "rawtypes"})
    static void broadcast(DefaultMQPushConsumer consumer) throws Exception {
        for (Method method : DefaultMQPushConsumer.class.getMethods()) {
            if (method.getName().equals("setMessageModel")) {
                method.invoke(consumer, Enum.valueOf((Class) method.getParameterTypes()[0], "BROADCASTING"));
            }
        }
    }

    /** createTopic(key, topic, queues), which has attributes as a fourth argument in 5.x. */
    static void createTopic(DefaultMQProducer producer, String key, String topic, int queues) throws Exception {
        try {
            try {
                DefaultMQProducer.class.getMethod("createTopic", String.class, String.class, int.class)
                    .invoke(producer, key, topic, queues);
            } catch (NoSuchMethodException e) {
                DefaultMQProducer.class.getMethod("createTopic", String.class, String.class, int.class, java.util.Map.class)
                    .invoke(producer, key, topic, queues, Collections.emptyMap());
            }
        } catch (InvocationTargetException e) {
            throw e.getCause() instanceof Exception ? (Exception) e.getCause() : e;
        }
    }
}
