package org.raftmq.v5;

import com.google.gson.Gson;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import org.apache.rocketmq.client.apis.ClientConfiguration;
import org.apache.rocketmq.client.apis.ClientConfigurationBuilder;
import org.apache.rocketmq.client.apis.StaticSessionCredentialsProvider;

/** The driver of the Java client: reads a request from each line of its input and answers with a line. */
public final class Driver {
    private static final PrintStream OUT = System.out;

    final ClientConfiguration configuration;
    final Map<String, AutoCloseable> clients = new ConcurrentHashMap<>();
    private final Gson gson = new Gson();
    private final Producing producing = new Producing(this);
    private final Consuming consuming = new Consuming(this);

    private Driver(String endpoint) {
        Duration timeout = Duration.ofSeconds(Long.parseLong(System.getenv("REQUEST_TIMEOUT")));
        ClientConfigurationBuilder builder = ClientConfiguration.newBuilder().setEndpoints(endpoint).setRequestTimeout(timeout);
        String user = System.getenv().getOrDefault("ROCKETMQ_ACCESS_KEY", "");
        if (!user.isEmpty()) {
            builder.setCredentialProvider(new StaticSessionCredentialsProvider(user, System.getenv("ROCKETMQ_SECRET_KEY")));
        }
        configuration = builder.build();
    }

    public static void main(String[] args) throws Exception {
        System.setOut(System.err); // whatever the client prints
        new Driver(args[0]).run();
        System.exit(0); // the client leaves threads behind
    }

    private void run() throws Exception {
        ExecutorService pool = Executors.newCachedThreadPool();
        BufferedReader in = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        for (String line = in.readLine(); line != null; line = in.readLine()) {
            Request request = gson.fromJson(line, Request.class);
            pool.execute(() -> answer(request));
        }
        for (AutoCloseable client : clients.values()) {
            pool.execute(() -> close(client));
        }
        pool.shutdown();
        pool.awaitTermination(20, TimeUnit.SECONDS);
    }

    private static void close(AutoCloseable client) {
        try {
            client.close();
        } catch (Exception e) {
            e.printStackTrace();
        }
    }

    private void answer(Request r) {
        Answer a = new Answer();
        try {
            serve(r, a);
        } catch (Throwable e) {
            a.error = e.toString();
        }
        a.n = r.n;
        write(a);
    }

    private void serve(Request r, Answer a) throws Exception {
        switch (r.action) {
            case "send" -> producing.send(r, a);
            case "recall" -> producing.recall(r, a);
            case "push" -> consuming.push(r);
            case "simple" -> consuming.simple(r);
            case "litePush" -> consuming.litePush(r);
            case "liteSimple" -> consuming.liteSimple(r);
            case "subscribe" -> consuming.subscribe(r);
            case "unsubscribe" -> consuming.unsubscribe(r);
            case "receive" -> consuming.receive(r, a);
            case "ack" -> consuming.acknowledge(r);
            case "change" -> consuming.change(r);
            case "stop" -> clients.remove(r.group).close();
            default -> throw new IllegalArgumentException("unknown request " + r.action);
        }
    }

    void write(Answer a) {
        byte[] line = (gson.toJson(a) + "\n").getBytes(StandardCharsets.UTF_8);
        synchronized (OUT) {
            OUT.write(line, 0, line.length);
            OUT.flush();
        }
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
}
