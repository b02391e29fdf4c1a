"""The Python clients. ../client-pod.ts describes their input and output."""

import os
import sys
import threading
import time
from collections.abc import Callable

import grpc
import requests
from psycopg_pool import ConnectionPool

INTERVAL_SECONDS = 0.5
DEADLINE_SECONDS = 5
HOST = os.environ["HOST"]
HAS_RECIPE = os.environ["RECIPE"] == "true"

# A request returns the cluster that has responded.
Request = Callable[[], str]


def report(name: str, start: float, result: str) -> None:
    os.write(1, f"{name} {start * 1000:.0f} {time.time() * 1000:.0f} {result}\n".encode())


def repeat(name: str, send: Request) -> None:
    """Starts requests at a fixed rate, also while earlier ones hang."""

    def perform() -> None:
        start = time.time()
        try:
            report(name, start, send())
        except Exception as error:
            report(name, start, f"failed {str(error)!r}")

    while True:
        threading.Thread(target=perform).start()
        time.sleep(INTERVAL_SECONDS)


def get(url: str) -> Request:
    session = requests.Session()

    def send() -> str:
        response = session.get(url, timeout=5)
        response.raise_for_status()
        return response.text

    return send


def connect() -> grpc.Channel:
    options = [
        ("grpc.keepalive_time_ms", 5000),
        ("grpc.keepalive_timeout_ms", 10000),
        ("grpc.http2.ping_timeout_ms", 10000),
        ("grpc.http2.max_pings_without_data", 0),
        ("grpc.min_reconnect_backoff_ms", 4000),  # the connect timeout
    ]
    # Without this option, the clients of this process would share a connection.
    separate = [("grpc.use_local_subchannel_pool", 1)]
    return grpc.insecure_channel(f"{HOST}:9090", separate + (options if HAS_RECIPE else []))


def decode(message: bytes) -> str:
    """Reads a short google.protobuf.StringValue."""
    return message[2:].decode()


def call() -> Request:
    method = connect().unary_unary("/test.Cart/Call")
    return lambda: decode(method(b"", timeout=DEADLINE_SECONDS))


def receive(name: str, path: str) -> None:
    """Reports each message of a stream, and opens it again when it ends."""
    method = connect().unary_stream(path)
    while True:
        try:
            for message in method(b""):
                report(name, time.time(), decode(message))
        except grpc.RpcError as error:
            report(name, time.time(), f"failed {error.details()!r}")
        time.sleep(INTERVAL_SECONDS)


def open_pool() -> ConnectionPool:
    if not HAS_RECIPE:
        return ConnectionPool("host=db.shop.svc.clusterset.local", open=True)
    pool = ConnectionPool(
        "host=db.shop.svc.clusterset.local target_session_attrs=read-write connect_timeout=4"
        " tcp_user_timeout=10000 keepalives_idle=5 keepalives_interval=1",
        reconnect_timeout=3,  # keeps the pauses between attempts short
        open=True,
    )
    return pool


def write() -> Request:
    pool = open_pool()

    def send() -> str:
        with pool.connection(timeout=DEADLINE_SECONDS) as connection:
            return connection.execute("INSERT INTO visits VALUES (1) RETURNING current_setting('cluster_name')").fetchone()[0]

    return send


CLIENTS: dict[str, Callable[[str], None]] = {
    "requests": lambda name: repeat(name, get(f"http://{HOST}:8080")),
    "grpcio": lambda name: repeat(name, call()),
    "grpcio-stream": lambda name: receive(name, "/test.Cart/Stream"),
    "grpcio-quiet-stream": lambda name: receive(name, "/test.Cart/Quiet"),
    "psycopg": lambda name: repeat(name, write()),
}

while os.path.exists(os.environ["WAIT_FILE"]):
    time.sleep(0.1)
for client in sys.argv[1:]:
    threading.Thread(target=CLIENTS[client], args=[client]).start()
threading.Event().wait()
