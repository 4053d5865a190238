"""The driver of the Python client: reads a request from each line of its input and answers with a line."""
import asyncio
import collections
import json
import math
import os
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor

from rocketmq import (ClientConfiguration, ConsumeResult, Credentials, FilterExpression, LitePushConsumer, Message, MessageListener, Producer,
                      PushConsumer, SimpleConsumer, TransactionChecker)
from rocketmq.grpc_protocol import FilterType, TransactionResolution
from rocketmq.v5.client.connection import RpcClient

endpoint = sys.argv[1]
out = os.fdopen(os.dup(1), "w")
os.dup2(2, 1)  # whatever the client prints
writing, starting = threading.Lock(), threading.Lock()
clients, held = {}, []


def write(answer):
    with writing:
        out.write(json.dumps(answer) + "\n")
        out.flush()


def word(body, name, otherwise=""):
    """The value that a body gives to a name, as in "a fails=2"."""
    return next((w[len(name) + 1:] for w in body.split(" ") if w.startswith(name + "=")), otherwise)


def view(group, m):
    return dict(at=time.time_ns() // 1_000_000, group=group, topic=m.topic, id=m.message_id, body=m.body.decode(), tag=m.tag or "", keys=sorted(m.keys),
                lane=m.message_group or "", lite=m.lite_topic or "", priority=m.priority, attempt=m.delivery_attempt, properties=dict(m.properties))


def configuration():
    credentials = Credentials(os.environ.get("ROCKETMQ_ACCESS_KEY", ""), os.environ.get("ROCKETMQ_SECRET_KEY", ""))
    return ClientConfiguration(endpoint, credentials, request_timeout=int(os.environ["REQUEST_TIMEOUT"]))


class Checker(TransactionChecker):
    def check(self, message):
        verdict = word(message.body.decode(), "check")
        return dict(commit=TransactionResolution.COMMIT, rollback=TransactionResolution.ROLLBACK).get(
            verdict, TransactionResolution.TRANSACTION_RESOLUTION_UNSPECIFIED)


def startup(client):
    """Starts a client. If the route arrives very quickly, the client opens its telemetry stream on this thread, which needs the client's event loop."""
    asyncio.set_event_loop(RpcClient.get_channel_io_loop())
    client.startup()


def producer(topic):
    """The producer, which begins with the first message."""
    with starting:
        if "producer" not in clients:
            started = Producer(configuration(), [topic], checker=Checker())
            startup(started)
            clients["producer"] = started
        return clients["producer"]


def send(r):
    """Stores a message. One with a verdict is a transaction; "none" leaves it open."""
    p, verdict = producer(r["topic"]), r.get("verdict")  # which may take longer to start than the message is to wait
    m = Message()
    m.topic, m.body = r["topic"], r["body"].encode()
    if r.get("tag"):
        m.tag = r["tag"]
    if r.get("keys"):
        for key in r["keys"]:
            m.keys = key
    if r.get("lane"):
        m.message_group = r["lane"]
    if "priority" in r:
        m.priority = r["priority"]
    if r.get("lite"):
        m.lite_topic = r["lite"]
    if r.get("after"):
        m.delivery_timestamp = math.ceil(time.time() + r["after"] / 1000)
    for name, value in r.get("properties", {}).items():
        m.add_property(name, value)
    if not verdict:
        receipt = p.send(m)
    else:
        transaction = p.begin_transaction()
        receipt = p.send(m, transaction)
        if verdict == "commit":
            transaction.commit()
        elif verdict == "rollback":
            transaction.rollback()
    return dict(id=receipt.message_id, handle=receipt.recall_handle or "")


def recall(r):
    receipt = producer(r["topic"]).recall_message(r["topic"], r["handle"])
    return dict(id=getattr(receipt, "message_id", str(receipt)))


def subscription(r):
    return {r["topic"]: FilterExpression(r.get("filter", "*"), FilterType.SQL if r.get("sql") else FilterType.TAG)}


class Listener(MessageListener):
    """Does what the bodies say: "fails=2" fails twice, "takes=500" takes so many milliseconds.

    It counts by itself, since the client does not count the attempts of an ordered group.
    """

    def __init__(self, group):
        self.group, self.calls = group, collections.Counter()

    def consume(self, message):
        with starting:
            self.calls[message.message_id] += 1
        body = message.body.decode()
        fails = self.calls[message.message_id] <= int(word(body, "fails", "0"))
        write(dict(got=[dict(view(self.group, message), fails=fails)]))
        time.sleep(int(word(body, "takes", "0")) / 1000)
        return ConsumeResult.FAILURE if fails else ConsumeResult.SUCCESS


def start(r, consumer):
    startup(consumer)
    clients[r["group"]] = consumer
    return {}


def push(r):
    return start(r, PushConsumer(configuration(), r["group"].split("/")[0], Listener(r["group"]), subscription(r),
                                 tls_enable=bool(os.environ.get("DRIVER_TLS")),
                                 consumption_thread_count=r.get("listeners", 20)))


def lite_push(r):
    return start(r, LitePushConsumer(configuration(), r["group"].split("/")[0], r["topic"], Listener(r["group"])))


def subscribe(r):
    """The client only logs a refusal, so this succeeds in any case."""
    clients[r["group"]].subscribe_lite(r["lite"])
    return {}


def unsubscribe(r):
    clients[r["group"]].unsubscribe_lite(r["lite"])
    return {}


def simple(r):
    return start(r, SimpleConsumer(configuration(), r["group"].split("/")[0], subscription(r), await_duration=r["wait"] // 1000))


def receive(r):
    consumer, got = clients[r["group"]], []
    for m in consumer.receive(r["most"], r["lease"] // 1000) or []:
        with writing:
            held.append((consumer, m))
            got.append(dict(view(r["group"], m), ref=len(held)))
    return dict(got=got)


def ack(r):
    consumer, message = held[r["ref"] - 1]
    consumer.ack(message)
    return {}


def change(r):
    consumer, message = held[r["ref"] - 1]
    consumer.change_invisible_duration(message, r["lease"] // 1000)
    return {}


def stop(r):
    clients.pop(r["group"]).shutdown()
    return {}


actions = dict(send=send, recall=recall, push=push, simple=simple, receive=receive, ack=ack, change=change, stop=stop,
               litePush=lite_push, subscribe=subscribe, unsubscribe=unsubscribe)


def serve(r):
    try:
        answer = actions[r["do"]](r)
    except BaseException as error:
        answer = dict(error="%s: %s" % (type(error).__name__, error))
    write(dict(answer, n=r["n"]))


with ThreadPoolExecutor(64) as pool:
    for line in sys.stdin:
        pool.submit(serve, json.loads(line))
ending = [threading.Thread(target=client.shutdown, daemon=True) for client in clients.values()]
for thread in ending:
    thread.start()
for thread in ending:
    thread.join(20)
os._exit(0)  # the client leaves threads behind
