package example;

import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIfEnvironmentVariable;

/** Needs Docker, and the name of raftmq's image in TEST_IMAGE. */
@EnabledIfEnvironmentVariable(named = "TEST_IMAGE", matches = ".+")
class ContainerTest {
    @Test
    void orderIsDelivered() throws Exception {
        try (var mq = new RaftmqContainer(System.getenv("TEST_IMAGE"), "orders")) {
            mq.start();
            OrderTest.sendAndReceive(mq.nameServer());
        }
    }
}
