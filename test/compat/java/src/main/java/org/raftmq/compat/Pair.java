package org.raftmq.compat;

import java.beans.Statement;
import java.nio.file.Paths;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import org.apache.rocketmq.client.producer.DefaultMQProducer;
import org.apache.rocketmq.client.producer.SendResult;
import org.apache.rocketmq.common.message.MessageExt;

/**
 * A producer and a push consumer with their default settings that run while a cluster is disturbed and keep a journal;
 * test/compat/cmd/pair judges it. Options: topic=NAME journal=FILE duration=SECONDS drain=SECONDS rate=PER_SECOND lanes=N
 * producer.SETTING=VALUE, shared=GROUP for a consumer that leaves to the broker which queues it reads and how (setConsumeMode).
 * It ends early, with its journal complete, when the process is asked to terminate.
 */
abstract class Pair {
    final String namesrv;
    final String topic;
    final String name = "pair_java_" + Long.toHexString(System.nanoTime()); // the groups' names begin with it
    final Map<String, String> options;
    private final Set<String> seen = ConcurrentHashMap.newKeySet(); // delivered
    private final Set<String> open = ConcurrentHashMap.newKeySet(); // acked; those not seen are waited for
    private final AtomicInteger failed = new AtomicInteger();
    private Journal journal;
    private volatile boolean stopped;
    private volatile boolean finished;

    Pair(String namesrv, Map<String, String> options) {
        this.namesrv = namesrv;
        this.options = options;
        topic = options.get("topic");
    }

    /**
     * Starts the producer, and the consumer, which gives its messages to {@link #delivered}. One setting is not the default:
     * a new group begins at the first message, so that none is passed over.
     */
    abstract void start() throws Exception;

    abstract SendResult send(String body) throws Exception;

    /** Sends the next message of a lane; lanes count from 1. */
    SendResult send(String body, int lane) throws Exception {
        return send(body);
    }

    abstract void shutdown();

    /** Writes an event without details to the journal. */
    final void note(String event) {
        try {
            journal.note(event);
        } catch (java.io.IOException e) {
            throw new IllegalStateException(e);
        }
    }

    /** Gives the producer what the options name: producer.sendLatencyFaultEnable=true. */
    final void configure(DefaultMQProducer producer) throws Exception {
        for (Map.Entry<String, String> option : options.entrySet()) {
            if (option.getKey().startsWith("producer.")) {
                String name = option.getKey().substring("producer.".length());
                String value = option.getValue();
                Object argument = value.matches("\\d+") ? (Object) Integer.valueOf(value) : Boolean.valueOf(value);
                new Statement(producer, "set" + name.substring(0, 1).toUpperCase() + name.substring(1), new Object[] {argument}).execute();
            }
        }
    }

    static Map<String, String> options(List<String> arguments) {
        Map<String, String> options = new HashMap<>();
        for (String argument : arguments) {
            int at = argument.indexOf('=');
            options.put(argument.substring(0, at), argument.substring(at + 1));
        }
        return options;
    }

    private int number(String key, int otherwise) {
        return Integer.parseInt(options.getOrDefault(key, String.valueOf(otherwise)));
    }

    /** Runs the pair and ends the process, since the client leaves threads behind: 0 if everything acknowledged was delivered. */
    final void runAndExit() {
        boolean ok = false;
        try {
            ok = run();
        } catch (Exception e) {
            e.printStackTrace();
        }
        System.exit(ok ? 0 : 1);
    }

    final boolean run() throws Exception {
        Thread main = Thread.currentThread();
        Runtime.getRuntime().addShutdownHook(new Thread(() -> {
            stopped = true;
            while (!finished && main.isAlive()) { // the process ends when this hook does
                pause(50);
            }
        }));
        try (Journal opened = new Journal(Paths.get(options.getOrDefault("journal", "pair-java.jsonl")))) {
            journal = opened;
            start();
            sendAll();
            note("end");
            drain();
            shutdown();
            System.out.printf("{\"acked\":%d,\"failed\":%d,\"open\":%d}%n", open.size(), failed.get(), missing());
        } finally {
            finished = true;
        }
        return missing() == 0;
    }

    final void delivered(MessageExt m, String broker) {
        String id = new String(m.getBody());
        seen.add(id);
        try {
            journal.delivered(id, broker, m.getQueueId(), m.getQueueOffset());
        } catch (java.io.IOException e) {
            throw new IllegalStateException(e);
        }
    }

    private long missing() {
        return open.stream().filter(id -> !seen.contains(id)).count();
    }

    /** Runs the lanes, each of which waits for its answers and does not catch up afterwards. */
    private void sendAll() throws Exception {
        int lanes = number("lanes", 16);
        long interval = 1_000_000_000L * lanes / number("rate", 200);
        long begin = System.nanoTime();
        long end = begin + number("duration", 60) * 1_000_000_000L;
        List<Thread> threads = new ArrayList<>();
        for (int n = 1; n <= lanes; n++) {
            int lane = n;
            Thread thread = new Thread(() -> {
                long next = begin + interval * (lane - 1) / lanes;
                for (int seq = 1; !stopped && next < end; seq++) {
                    pause((next - System.nanoTime()) / 1_000_000);
                    sendOne(lane, seq);
                    next = Math.max(next + interval, System.nanoTime());
                }
            });
            thread.start();
            threads.add(thread);
        }
        for (Thread thread : threads) {
            thread.join();
        }
    }

    private void sendOne(int lane, int seq) {
        String id = name + "-" + lane + "-" + seq;
        long begin = System.nanoTime();
        try {
            try {
                SendResult r = send(id, lane);
                open.add(id);
                journal.acked(id, lane, seq, r.getMessageQueue().getBrokerName(), r.getMessageQueue().getQueueId(),
                    r.getQueueOffset(), (System.nanoTime() - begin) / 1_000_000, r.getSendStatus().name());
            } catch (java.io.IOException e) {
                throw e;
            } catch (Exception e) {
                failed.incrementAndGet();
                journal.failed(id, lane, seq, (System.nanoTime() - begin) / 1_000_000, e);
            }
        } catch (java.io.IOException e) {
            throw new IllegalStateException("the journal cannot be written", e);
        }
    }

    private void drain() {
        long deadline = System.nanoTime() + number("drain", 90) * 1_000_000_000L;
        while (missing() > 0 && System.nanoTime() < deadline) {
            pause(100);
        }
    }

    static void pause(long millis) {
        if (millis <= 0) {
            return;
        }
        try {
            Thread.sleep(millis);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }
}
