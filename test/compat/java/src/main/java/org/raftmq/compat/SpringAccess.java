package org.raftmq.compat;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import org.apache.rocketmq.common.consumer.ConsumeFromWhere;
import org.apache.rocketmq.spring.annotation.RocketMQMessageListener;
import org.apache.rocketmq.spring.core.RocketMQListener;
import org.apache.rocketmq.spring.core.RocketMQTemplate;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.annotation.Import;

/** An application with rocketmq-spring-boot-starter whose user is in its properties. It speaks TLS. */
final class SpringAccess extends AccessClient {
    private static volatile SpringAccess listening; // for the listener, which Spring makes

    private final ConfigurableApplicationContext context;
    private final RocketMQTemplate template;

    SpringAccess(String namesrv, String user, String password, String group, String topic) {
        String name = "access_" + Long.toHexString(System.nanoTime());
        List<String> properties = new ArrayList<>(Arrays.asList("--logging.level.root=off", "--spring.main.banner-mode=off",
            "--rocketmq.name-server=" + namesrv, "--rocketmq.producer.group=" + name, "--rocketmq.producer.instance-name=" + name,
            "--rocketmq.producer.send-message-timeout=20000", "--rocketmq.producer.tls-enable=true"));
        if (!user.isEmpty()) {
            properties.addAll(Arrays.asList("--rocketmq.producer.access-key=" + user, "--rocketmq.producer.secret-key=" + password));
        }
        Class<?> application = Sender.class;
        if (!group.isEmpty()) {
            listening = this;
            application = Listener.class;
            properties.addAll(Arrays.asList("--access.topic=" + topic, "--access.group=" + group, "--access.user=" + user, "--access.password=" + password));
        }
        context = new SpringApplicationBuilder(application).registerShutdownHook(false).run(properties.toArray(new String[0]));
        template = context.getBean(RocketMQTemplate.class);
    }

    @Override
    String send(String topic, String body) {
        return template.syncSend(topic, body).getSendStatus().name();
    }

    @Override
    public void close() {
        context.close();
    }

    /** Only sends. */
    @EnableAutoConfiguration
    @Import(SpringCases.ProducerTimeout.class)
    public static class Sender {
    }

    /** Listens, too. */
    @EnableAutoConfiguration
    @Import(SpringCases.ProducerTimeout.class)
    @RocketMQMessageListener(topic = "${access.topic}", consumerGroup = "${access.group}", accessKey = "${access.user}", secretKey = "${access.password}",
        tlsEnable = "true", consumeFromWhere = ConsumeFromWhere.CONSUME_FROM_FIRST_OFFSET)
    public static class Listener extends SpringCases.Listener implements RocketMQListener<String> {
        @Override
        public void onMessage(String body) {
            listening.came.add(body);
        }
    }
}
