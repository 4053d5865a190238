"""Logs in over TLS as the user "shop", and sends one message through the gRPC endpoint in ROCKETMQ_ENDPOINT.

The argument is a directory with the password in shop.password and the cluster's CA in tls/ca.pem.
"""
import os
import sys
from pathlib import Path

from rocketmq import ClientConfiguration, Credentials, Message, Producer

directory = Path(sys.argv[1])
os.environ["GRPC_DEFAULT_SSL_ROOTS_FILE_PATH"] = str(directory / "tls/ca.pem")  # gRPC trusts only this CA
login = Credentials("shop", (directory / "shop.password").read_text().strip())
config = ClientConfiguration(os.environ["ROCKETMQ_ENDPOINT"], login)
producer = Producer(config, ["orders"], tls_enable=True)
producer.startup()
try:
    message = Message()
    message.topic, message.body = "orders", b"order 1018"
    print("sent", producer.send(message).message_id)
finally:
    producer.shutdown()
