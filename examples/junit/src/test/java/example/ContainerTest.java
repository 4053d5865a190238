package example;

import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIfEnvironmentVariable;

/** Needs Docker, and the name of raftmq's image in RAFTMQ_IMAGE. */
@EnabledIfEnvironmentVariable(named = "RAFTMQ_IMAGE", matches = ".+")
class ContainerTest {
    @Test
    void orderIsDelivered() throws Exception {
        try (var mq = new RaftmqContainer(System.getenv("RAFTMQ_IMAGE"), "orders")) {
            mq.start();
            OrderTest.sendAndReceive(mq.nameServer());
        }
    }
}
