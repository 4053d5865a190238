package org.raftmq.compat;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.util.Arrays;
import java.util.List;
import java.util.Properties;
import org.apache.rocketmq.common.MixAll;
import org.apache.rocketmq.streams.core.RocketMQStream;
import org.apache.rocketmq.streams.core.function.ValueMapperAction;
import org.apache.rocketmq.streams.core.rstream.StreamBuilder;
import org.apache.rocketmq.streams.core.running.WorkerThread;
import org.apache.rocketmq.streams.core.topology.TopologyBuilder;
import org.apache.rocketmq.streams.core.util.Pair;
import org.apache.rocketmq.tools.admin.DefaultMQAdminExt;

/**
 * The word count of the examples of RocketMQ Streams. Arguments: the NameServers, the job id and the source topic, whose messages are words separated by commas.
 * It prints "(key=WORD, value=COUNT)" for each word that it counts, and ends with its standard input.
 */
public final class WordCount {
    private WordCount() {}

    public static void main(String[] args) throws Exception {
        System.setProperty("com.rocketmq.remoting.client.connect.timeout", "20000");
        StreamBuilder builder = new StreamBuilder(args[1]);
        builder.source(args[2], body -> new Pair<>(null, new String(body, UTF_8)))
            .flatMap((ValueMapperAction<String, List<String>>) line -> Arrays.asList(line.split(",")))
            .keyBy(word -> word)
            .count()
            .toRStream()
            .print();
        Properties properties = new Properties();
        properties.put(MixAll.NAMESRV_ADDR_PROPERTY, args[0]);
        TopologyBuilder topology = builder.build();
        warmUp(args[0], args[2]);
        // A job ends if a request times out while it creates its topics. It is then started again, as a supervisor would do.
        Thread.setDefaultUncaughtExceptionHandler((thread, e) -> {
            e.printStackTrace();
            if (thread instanceof WorkerThread) {
                new RocketMQStream(topology, properties).start();
            }
        });
        new RocketMQStream(topology, properties).start();
        System.in.readAllBytes();
        Runtime.getRuntime().halt(0);
    }

    /** Loads the client's classes, which on a busy machine takes longer than the fixed timeout of Streams, 1 s. */
    private static void warmUp(String nameServers, String topic) throws Exception {
        DefaultMQAdminExt admin = new DefaultMQAdminExt(60_000);
        admin.setNamesrvAddr(nameServers);
        admin.start();
        admin.examineTopicRouteInfo(topic);
        admin.examineBrokerClusterInfo();
        admin.shutdown();
    }
}
