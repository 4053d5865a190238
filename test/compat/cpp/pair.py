"""A producer and a push consumer of the C++ client with their default settings that run while a cluster is disturbed.

They keep a journal, which test/compat/cmd/pair judges. Arguments: namesrv=ADDRESS topic=NAME journal=FILE
duration=SECONDS drain=SECONDS rate=PER_SECOND lanes=N queues=OF_THE_TOPIC. It ends early, with its journal complete, when
it is asked to terminate. The client's C functions, which Python calls, tell no broker and no queue of a stored message.
So with groups=N, for more than one broker group, a message's id stands for its broker.
"""
import json
import os
import signal
import sys
import threading
import time

from rocketmq.client import Message, Producer, PushConsumer
from rocketmq.ffi import dll

options = dict(journal="pair.jsonl", duration="60", drain="90", rate="50", lanes="16", queues="8", groups="1")
options.update(argument.split("=", 1) for argument in sys.argv[1:])
topic, rate, lanes = options["topic"], int(options["rate"]), int(options["lanes"])
name = "pair_cpp_%x_%d" % (time.time_ns(), os.getpid())
stopped = threading.Event()
signal.signal(signal.SIGTERM, lambda *_: stopped.set())


class Ledger:
    """Writes the journal and knows which acknowledged messages have not been delivered yet."""

    def __init__(self, path):
        self.file = open(path, "w")
        self.lock = threading.Lock()
        self.seen, self.open, self.probed = set(), set(), set()

    def add(self, event, **fields):
        line = json.dumps(dict(at=time.time_ns() // 1000, event=event, **fields))
        with self.lock:
            self.file.write(line + "\n")
            if event == "ack" and fields["id"] not in self.seen:
                self.open.add(fields["id"])
            if event == "delivered":
                self.seen.add(fields["id"])
                self.open.discard(fields["id"])

    def delivered(self, message):
        body, queue = message.body.decode(), message.queue_id
        if body == "probe":
            self.probed.add(queue)
        else:
            broker = "" if options["groups"] == "1" else message.id
            self.add("delivered", id=body, broker=broker, queue=queue, offset=dll.GetMessageQueueOffset(message._handle))


def connect(client):
    client.set_namesrv_addr(options["namesrv"])
    if "ROCKETMQ_ACCESS_KEY" in os.environ:
        client.set_session_credentials(os.environ["ROCKETMQ_ACCESS_KEY"], os.environ["ROCKETMQ_SECRET_KEY"], "ALIYUN")


def send(producer, body):
    message = Message(topic)
    message.set_body(body)
    return producer.send_sync(message)


def lane(producer, number, begin, end, ledger):
    """Waits for its answers and does not catch up afterwards."""
    interval = lanes / rate
    due = begin + interval * (number - 1) / lanes
    seq = 0
    while due < end and not stopped.wait(max(0, due - time.monotonic())):
        seq += 1
        began = time.monotonic()
        fields = dict(id="%s-%d-%d" % (name, number, seq), lane=number, seq=seq)
        try:
            result = send(producer, fields["id"])
            fields.update(event="ack", offset=result.offset)
        except Exception as error:
            fields.update(event="error", error=str(error))
        ledger.add(millis=int((time.monotonic() - began) * 1000), **fields)
        due = max(due + interval, time.monotonic())


def main():
    ledger = Ledger(options["journal"])
    consumer = PushConsumer(name + "_c")
    connect(consumer)
    consumer.subscribe(topic, ledger.delivered)
    consumer.start()
    producer = Producer(name + "_p")
    connect(producer)
    if "producer.sendMsgTimeout" in options:
        dll.SetProducerSendMsgTimeout(producer._handle, int(options["producer.sendMsgTimeout"]))
    producer.start()

    # A new group begins at the end of each queue: what counts is sent when a message of each queue has come.
    deadline = time.monotonic() + 60
    while len(ledger.probed) < int(options["queues"]) and not stopped.is_set():
        if time.monotonic() > deadline:
            sys.exit("the consumer has queues %s only" % sorted(ledger.probed))
        send(producer, "probe")
        time.sleep(0.05)

    begin = time.monotonic()
    end = begin + int(options["duration"])
    threads = [threading.Thread(target=lane, args=(producer, n + 1, begin, end, ledger)) for n in range(lanes)]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    ledger.add("end")
    deadline = time.monotonic() + int(options["drain"])
    while ledger.open and time.monotonic() < deadline:
        time.sleep(0.1)
    ledger.file.close()
    os._exit(1 if ledger.open else 0)  # the client waits for threads that are not Python's


main()
