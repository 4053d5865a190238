"""Just enough of the remoting protocol to send messages and pop them."""

import json
import socket
import struct
import time

SEND_MESSAGE, POP_MESSAGE = 10, 200050


class Connection:
    """A connection to one broker, with one request under way at a time."""

    def __init__(self, address: tuple[str, int]) -> None:
        self.stream = socket.create_connection(address, timeout=30).makefile("rwb")

    def invoke(self, code: int, fields: dict[str, object], body: bytes = b"") -> tuple[int, bytes]:
        """Returns the code and the body of the response."""
        texts = {name: str(value) for name, value in fields.items()}
        header = json.dumps({"code": code, "language": "JAVA", "version": 500, "opaque": 1, "flag": 0, "extFields": texts}).encode()
        self.stream.write(struct.pack(">II", 4 + len(header) + len(body), len(header)) + header + body)
        self.stream.flush()

        size, header_size = struct.unpack(">II", self.stream.read(8))
        frame = self.stream.read(size - 4)
        return json.loads(frame[:header_size])["code"], frame[header_size:]

    def send(self, topic: str) -> None:
        fields: dict[str, object] = {
            "producerGroup": "trials",
            "topic": topic,
            "defaultTopic": "TBW102",
            "defaultTopicQueueNums": 4,
            "queueId": 0,
            "sysFlag": 0,
            "bornTimestamp": time.time_ns() // 1_000_000,
            "flag": 0,
        }
        code, _ = self.invoke(SEND_MESSAGE, fields, b"live")
        if code != 0:
            raise RuntimeError(f"a send to {topic} was answered with code {code}")

    def pop(self, group: str, topic: str) -> int:
        """Pops up to 32 messages for an hour, from the start of the topic on, and returns their number."""
        fields: dict[str, object] = {
            "consumerGroup": group,
            "topic": topic,
            "queueId": -1,
            "maxMsgNums": 32,
            "invisibleTime": 3_600_000,
            "pollTime": 0,
            "bornTime": time.time_ns() // 1_000_000,
            "initMode": 0,
            "order": "false",
        }
        _, body = self.invoke(POP_MESSAGE, fields)
        count = at = 0
        while at < len(body):  # each message begins with its size
            at += int.from_bytes(body[at : at + 4], "big")
            count += 1
        return count
