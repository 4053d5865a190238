package org.raftmq.compat;

import static org.raftmq.compat.Case.check;
import static org.raftmq.compat.Cluster.FAIL_OVER;

import com.google.gson.Gson;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.Collectors;
import org.apache.rocketmq.client.consumer.DefaultLitePullConsumer;
import org.apache.rocketmq.client.consumer.DefaultMQPushConsumer;
import org.apache.rocketmq.client.consumer.listener.ConsumeConcurrentlyStatus;
import org.apache.rocketmq.client.consumer.listener.ConsumeOrderlyStatus;
import org.apache.rocketmq.client.consumer.listener.MessageListenerConcurrently;
import org.apache.rocketmq.client.consumer.listener.MessageListenerOrderly;
import org.apache.rocketmq.client.producer.DefaultMQProducer;
import org.apache.rocketmq.common.message.Message;
import org.apache.rocketmq.common.message.MessageExt;
import org.apache.rocketmq.common.message.MessageQueue;

/**
 * Runs clients with their default settings, on requests in the format of the gRPC drivers (test/compat/v5/doc.go).
 *
 * <pre>
 *   {"n":1,"do":"send","topic":"T","tag":"a","body":"b","queues":"all"}    one message to each queue; answer: sent, their times by body
 *   {"n":2,"do":"push","group":"G/1","topic":"T","filter":"a"}             also "orderly", "subscribe", and "assign" with "queues"
 *   {"n":3,"do":"stop","group":"G/1"}
 * </pre>
 *
 * "queues" is all, even or odd by queue id, or first for a single queue. A body that begins with "takes=500 " keeps its
 * consumer busy for so many milliseconds, and one with the word "fails=2" fails in a listener at the first two attempts.
 * A send without "queues" is one call of a producer, see {@link DriverSends}.
 */
final class Driver {
    private static final Gson JSON = new Gson();

    private final DefaultMQProducer producer = new DefaultMQProducer("driver", Users.PUBLISHER.hook());
    private final DriverSends sends = new DriverSends(producer);
    private final Map<String, List<MessageQueue>> queuesByTopic = new ConcurrentHashMap<>();
    private final Map<String, AutoCloseable> consumers = new ConcurrentHashMap<>();

    static void run() throws Exception {
        Driver driver = new Driver();
        driver.producer.start();
        BufferedReader in = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        for (String line = in.readLine(); line != null; line = in.readLine()) {
            DriverRequest request = JSON.fromJson(line, DriverRequest.class);
            new Thread(() -> driver.answer(request)).start();
        }
        System.exit(0); // the client leaves threads behind
    }

    private void answer(DriverRequest request) {
        Map<String, Object> answer = new HashMap<>();
        answer.put("n", request.n());
        try {
            String action = request.action();
            if (action.equals("send") && request.queues() == null) {
                sends.send(request);
            } else if (action.equals("send")) {
                answer.put("sent", send(request));
            } else if (action.equals("stop")) {
                consumers.remove(request.group()).close();
            } else {
                consumers.put(request.group(), action.equals("push") || action.equals("orderly") ? push(request) : litePull(request));
            }
        } catch (Throwable e) {
            answer.put("error", e.toString());
        }
        System.out.println(JSON.toJson(answer));
    }

    private Map<String, Long> send(DriverRequest request) throws Exception {
        Map<String, Long> sent = new HashMap<>();
        for (MessageQueue queue : queues(request)) {
            String body = request.body() + "@" + queue.getBrokerName() + "/" + queue.getQueueId();
            Message message = new Message(queue.getTopic(), request.tag(), body.getBytes(StandardCharsets.UTF_8));
            Cluster.eventually(FAIL_OVER, () -> producer.send(message, queue));
            sent.put(body, System.currentTimeMillis());
        }
        return sent;
    }

    private List<MessageQueue> queues(DriverRequest request) throws Exception {
        String topic = request.topic();
        if (!queuesByTopic.containsKey(topic)) {
            Cluster.eventually(FAIL_OVER, () -> queuesByTopic.put(topic, producer.fetchPublishMessageQueues(topic)));
        }
        List<MessageQueue> all = queuesByTopic.get(topic);
        String which = request.queues();
        if (which.equals("all") || which.equals("first")) {
            return which.equals("all") ? all : all.subList(0, 1);
        }
        check(which.equals("even") || which.equals("odd"), "unknown queues %s", which);
        return all.stream().filter(q -> (q.getQueueId() % 2 == 0) == which.equals("even")).collect(Collectors.toList());
    }

    private AutoCloseable push(DriverRequest request) throws Exception {
        String instance = request.group();
        DefaultMQPushConsumer consumer = Users.SUBSCRIBER.pushConsumer(instance.split("/")[0]);
        consumer.subscribe(request.topic(), request.filter());
        if (request.action().equals("orderly")) {
            consumer.registerMessageListener((MessageListenerOrderly) (messages, context) ->
                report(instance, messages) ? ConsumeOrderlyStatus.SUCCESS : ConsumeOrderlyStatus.SUSPEND_CURRENT_QUEUE_A_MOMENT);
        } else {
            consumer.registerMessageListener((MessageListenerConcurrently) (messages, context) ->
                report(instance, messages) ? ConsumeConcurrentlyStatus.CONSUME_SUCCESS : ConsumeConcurrentlyStatus.RECONSUME_LATER);
        }
        consumer.start();
        return consumer::shutdown;
    }

    private AutoCloseable litePull(DriverRequest request) throws Exception {
        String instance = request.group();
        DefaultLitePullConsumer consumer = new DefaultLitePullConsumer(instance.split("/")[0], Users.SUBSCRIBER.hook());
        if (request.action().equals("assign")) {
            consumer.setSubExpressionForAssign(request.topic(), request.filter());
            consumer.start();
            consumer.assign(queues(request));
        } else {
            consumer.subscribe(request.topic(), request.filter());
            consumer.start();
        }
        AtomicBoolean stops = new AtomicBoolean();
        Thread poller = new Thread(() -> {
            while (!stops.get()) {
                report(instance, consumer.poll());
            }
        });
        poller.start();
        return () -> {
            stops.set(true);
            poller.join();
            consumer.shutdown();
        };
    }

    /** Prints the messages, does what their bodies say, and returns whether all have succeeded. */
    private static boolean report(String instance, Collection<MessageExt> messages) {
        boolean succeeded = true;
        for (MessageExt m : messages) {
            String body = new String(m.getBody(), StandardCharsets.UTF_8);
            boolean fails = m.getReconsumeTimes() < Integer.parseInt(word(body, "fails", "0"));
            succeeded &= !fails;
            System.out.println("{\"got\":[{\"group\":" + Json.text(instance) + ",\"body\":" + Json.text(body) + ",\"fails\":" + fails + "}]}");
            if (body.startsWith("takes=")) {
                work(Long.parseLong(body.split("[= ]")[1]));
            }
        }
        return succeeded;
    }

    /** The value that a body gives to a name, as in "a fails=2". */
    static String word(String body, String name, String otherwise) {
        for (String word : body.split(" ")) {
            if (word.startsWith(name + "=")) {
                return word.substring(name.length() + 1);
            }
        }
        return otherwise;
    }

    private static void work(long millis) {
        try {
            Thread.sleep(millis);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }
}
