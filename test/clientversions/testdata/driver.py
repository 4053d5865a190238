"""The driver of the Python packages. The argument is "remoting" for those that wrap the C++ client, or "grpc"."""
import json
import os
import sys
import threading
import time
from typing import Any

ADDRESS, NAME = os.environ["ROW_ADDRESS"], os.environ["ROW_NAME"]
USER, PASSWORD = os.environ.get("ROCKETMQ_ACCESS_KEY"), os.environ.get("ROCKETMQ_SECRET_KEY")

out = os.dup(1)
os.dup2(2, 1)  # whatever the client prints
seen: set[str] = set()


def write(answer: dict[str, Any]) -> None:
    os.write(out, (json.dumps(answer) + "\n").encode())


def listen(body: bytes | str) -> bool:
    """Reports a delivery, and returns whether the listener succeeds."""
    text = body if isinstance(body, str) else body.decode(errors="replace")
    fails = text not in seen and "fails=1" in text
    seen.add(text)
    write({"got": [{"body": text, "fails": fails}]})
    return not fails


class ListenerError(Exception):
    """Is false, because the packages raise any other error again in a C callback, whose result is then undefined."""

    def __bool__(self) -> bool:
        return False


class Remoting:
    def __init__(self) -> None:
        from rocketmq import client

        self.client = client
        self.producer = self.connect(client.Producer(NAME))
        self.producer.start()

    def connect(self, user: Any) -> Any:
        (getattr(user, "set_name_server_address", None) or user.set_namesrv_addr)(ADDRESS)
        if USER:
            user.set_session_credentials(USER, PASSWORD, "ALIYUN")
        return user

    def consume(self) -> None:
        def on_message(message: Any) -> int:
            if not listen(message.body):
                raise ListenerError
            return 0  # success, for the package that looks at the result

        self.consumer = self.connect(self.client.PushConsumer(NAME))
        self.consumer.subscribe(NAME, on_message)
        self.consumer.start()

    def send(self, bodies: list[str]) -> None:
        messages = [self.client.Message(NAME) for _ in bodies]
        for message, body in zip(messages, bodies):
            message.set_body(body)
        result = self.producer.send_sync(messages[0]) if len(bodies) == 1 else self.producer.send_batch(messages)
        if result.status != 0:
            raise RuntimeError(result)


class Grpc:
    """Has a simple consumer, because release 5.0 has no other."""

    def __init__(self) -> None:
        import rocketmq

        self.client = rocketmq
        self.config = rocketmq.ClientConfiguration(ADDRESS, rocketmq.Credentials(USER, PASSWORD))
        self.producer: Any = None

    def consume(self) -> None:
        consumer = self.client.SimpleConsumer(self.config, NAME, {NAME: self.client.FilterExpression("*")})
        consumer.startup()
        threading.Thread(target=self.receive, args=(consumer,), daemon=True).start()

    def receive(self, consumer: Any) -> None:
        while True:
            try:
                for message in consumer.receive(16, 15) or []:
                    if listen(message.body):
                        consumer.ack(message)
            except Exception as error:
                print(error, file=sys.stderr)
                time.sleep(1)

    def send(self, bodies: list[str]) -> None:
        if self.producer is None:
            producer = self.client.Producer(self.config, [NAME])
            producer.startup()
            self.producer = producer
        message = self.client.Message()
        message.topic, message.body = NAME, bodies[0].encode()
        self.producer.send(message)


driver = Remoting() if sys.argv[1] == "remoting" else Grpc()
for line in sys.stdin:
    request = json.loads(line)
    try:
        if request["do"] == "push":
            driver.consume()
        else:
            driver.send(request["body"].split(";"))
        write({"n": request["n"]})
    except Exception as error:
        write({"n": request["n"], "error": repr(error)})
os._exit(0)  # the client waits for threads that are not Python's
