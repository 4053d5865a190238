package org.raftmq.compat;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.util.Arrays;
import java.util.List;
import java.util.Properties;
import org.apache.rocketmq.common.MixAll;
import org.apache.rocketmq.streams.core.RocketMQStream;
import org.apache.rocketmq.streams.core.function.ValueMapperAction;
import org.apache.rocketmq.streams.core.rstream.StreamBuilder;
import org.apache.rocketmq.streams.core.util.Pair;

/**
 * The word count of the examples of RocketMQ Streams. Arguments: the NameServers, the job id and the source topic, whose messages are words separated by commas.
 * It prints "(key=WORD, value=COUNT)" for each word that it counts, and ends with its standard input.
 */
public final class WordCount {
    private WordCount() {}

    public static void main(String[] args) throws Exception {
        StreamBuilder builder = new StreamBuilder(args[1]);
        builder.source(args[2], body -> new Pair<>(null, new String(body, UTF_8)))
            .flatMap((ValueMapperAction<String, List<String>>) line -> Arrays.asList(line.split(",")))
            .keyBy(word -> word)
            .count()
            .toRStream()
            .print();
        Properties properties = new Properties();
        properties.put(MixAll.NAMESRV_ADDR_PROPERTY, args[0]);
        new RocketMQStream(builder.build(), properties).start();
        System.in.readAllBytes();
        Runtime.getRuntime().halt(0);
    }
}
