package org.raftmq.compat;

import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.apache.rocketmq.client.hook.SendMessageContext;
import org.apache.rocketmq.client.hook.SendMessageHook;
import org.apache.rocketmq.client.impl.CommunicationMode;
import org.apache.rocketmq.client.producer.DefaultMQProducer;
import org.apache.rocketmq.remoting.exception.RemotingTimeoutException;

/**
 * Records a producer's failed sends, and checks that the client's own behavior explains each of them.
 *
 * <p>The client fails the pending requests of a connection only when it closes the connection itself (NettyConnectManageHandler#close). Version 4.9.8 does not
 * do that after an end of stream. Version 5.x does, unless another thread has already removed the connection from the client's table. A request that was
 * written to a killed process then waits for the whole send timeout, which leaves no time for another attempt. No broker can answer such a request. Every other
 * send that may choose its queue must succeed.
 */
final class FailedSends implements SendMessageHook {
    /** One attempt to send to one address. */
    private static final class Attempt {
        final long began = System.currentTimeMillis();
        String address;
        /** When the connection that this attempt used was last known to be open, or else when the attempt began. */
        long connected;
        long ended;
        Exception failure;

        @Override
        public String toString() {
            return String.format("to %s (connected at %d) from %d to %d: %s", address, connected, began, ended, failure);
        }
    }

    /** A surviving member fails what it had forwarded to the leader that died. It must not go on refusing sends while that member is missing. */
    private static final int PINNED_FAILURES_MAX = 5;

    private final ThreadLocal<Attempt> current = new ThreadLocal<>();
    /** By address: when the latest attempt began, if that attempt succeeded. */
    private final Map<String, Long> answered = new ConcurrentHashMap<>();
    /** By body: the last attempt of each failed send that could choose its queue. */
    private final Map<String, Attempt> retried = new ConcurrentHashMap<>();
    /** By body: the only attempt of each failed send to a given queue. */
    private final Map<String, Attempt> pinned = new ConcurrentHashMap<>();
    private final Set<String> bodies = ConcurrentHashMap.newKeySet();

    FailedSends(DefaultMQProducer producer) {
        producer.getDefaultMQProducerImpl().registerSendMessageHook(this);
    }

    @Override
    public String hookName() {
        return "FailedSends";
    }

    @Override
    public void sendMessageBefore(SendMessageContext context) {
        if (context.getCommunicationMode() == CommunicationMode.SYNC) {
            Attempt attempt = new Attempt();
            attempt.address = context.getBrokerAddr();
            Long last = answered.remove(attempt.address);
            attempt.connected = last == null ? attempt.began : last;
            current.set(attempt);
        }
    }

    @Override
    public void sendMessageAfter(SendMessageContext context) {
        if (context.getCommunicationMode() == CommunicationMode.SYNC) {
            Attempt attempt = current.get();
            attempt.ended = System.currentTimeMillis();
            attempt.failure = context.getException();
            if (attempt.failure == null) {
                answered.put(attempt.address, attempt.began);
            }
        }
    }

    /** Runs a send for which the client chooses the queue, and reports whether it was acknowledged. */
    boolean send(String body, Cluster.Attempt send) throws Exception {
        return run(body, send, retried);
    }

    /** Runs a send to a given queue, which the client does not retry, and reports whether it was acknowledged. */
    boolean sendToQueue(String body, Cluster.Attempt send) throws Exception {
        return run(body, send, pinned);
    }

    private boolean run(String body, Cluster.Attempt send, Map<String, Attempt> failures) throws Exception {
        current.remove();
        try {
            send.run();
            return true;
        } catch (Exception e) {
            Attempt last = current.get();
            if (last == null || last.failure == null) {
                throw e;
            }
            failures.put(body, last);
            bodies.add(body);
            System.err.printf("the send of %s failed: %s%n", body, last);
            return false;
        }
    }

    /** Fails unless a kill explains every failed send. Returns the bodies of the failed sends: each may be stored once, or not at all. */
    Set<String> check(List<Outage> outages) {
        retried.forEach((body, a) -> Case.check(outages.stream().anyMatch(o -> wasWrittenToKilledProcess(a, o)),
            "the send of %s failed, and not by waiting for a killed process: %s; outages: %s", body, a, outages));
        pinned.forEach((body, a) -> Case.check(outages.stream().anyMatch(o -> wasWrittenToKilledProcess(a, o) || o.overlaps(a.began, a.ended)),
            "the send of %s failed while all members ran: %s; outages: %s", body, a, outages));
        long atSurvivors = pinned.values().stream().filter(a -> outages.stream().noneMatch(o -> o.address.equals(a.address) && o.overlaps(a.began, a.ended)
            || wasWrittenToKilledProcess(a, o))).count();
        Case.check(atSurvivors <= PINNED_FAILURES_MAX, "%d sends to a given queue failed at members that were alive: %s", atSurvivors, pinned);
        return bodies;
    }

    private static boolean wasWrittenToKilledProcess(Attempt attempt, Outage outage) {
        return attempt.failure instanceof RemotingTimeoutException && attempt.address.equals(outage.address)
            && attempt.connected <= outage.dead && outage.began <= attempt.ended;
    }
}
