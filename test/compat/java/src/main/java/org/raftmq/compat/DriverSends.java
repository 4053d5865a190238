package org.raftmq.compat;

import static org.raftmq.compat.Case.check;

import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.List;
import org.apache.rocketmq.client.producer.DefaultMQProducer;
import org.apache.rocketmq.client.producer.LocalTransactionState;
import org.apache.rocketmq.client.producer.SendResult;
import org.apache.rocketmq.client.producer.SendStatus;
import org.apache.rocketmq.client.producer.TransactionListener;
import org.apache.rocketmq.client.producer.TransactionMQProducer;
import org.apache.rocketmq.client.producer.selector.SelectMessageQueueByHash;
import org.apache.rocketmq.common.message.Message;
import org.apache.rocketmq.common.message.MessageExt;

/** The sends of {@link Driver} for which the client chooses the queue: plain ones, and those with "lane", "after" or "verdict". */
final class DriverSends implements TransactionListener {
    /** The first delay levels, in milliseconds. */
    private static final List<Integer> DELAYS = Arrays.asList(1_000, 5_000, 10_000, 30_000);

    private final DefaultMQProducer producer;
    private TransactionMQProducer transactional;

    DriverSends(DefaultMQProducer producer) {
        this.producer = producer;
    }

    void send(DriverRequest request) throws Exception {
        Message message = new Message(request.topic(), request.body().getBytes(StandardCharsets.UTF_8));
        if (request.after() != null) {
            int level = DELAYS.indexOf(request.after()) + 1;
            check(level > 0, "the delay must be one of %s", DELAYS);
            message.setDelayTimeLevel(level);
        }

        SendResult result;
        if (request.verdict() != null) {
            result = transactional().sendMessageInTransaction(message, request.verdict());
        } else if (request.lane() != null) {
            result = producer.send(message, new SelectMessageQueueByHash(), request.lane());
        } else {
            result = producer.send(message);
        }
        check(result.getSendStatus() == SendStatus.SEND_OK, "the status is %s", result.getSendStatus());
    }

    private synchronized TransactionMQProducer transactional() throws Exception {
        if (transactional == null) {
            transactional = new TransactionMQProducer("driver-transactions", Users.PUBLISHER.hook());
            transactional.setTransactionListener(this);
            transactional.start();
        }
        return transactional;
    }

    @Override
    public LocalTransactionState executeLocalTransaction(Message message, Object verdict) {
        return state((String) verdict);
    }

    @Override
    public LocalTransactionState checkLocalTransaction(MessageExt message) {
        return state(Driver.word(new String(message.getBody(), StandardCharsets.UTF_8), "check", ""));
    }

    private static LocalTransactionState state(String verdict) {
        switch (verdict) {
            case "commit":
                return LocalTransactionState.COMMIT_MESSAGE;
            case "rollback":
                return LocalTransactionState.ROLLBACK_MESSAGE;
            default:
                return LocalTransactionState.UNKNOW;
        }
    }
}
