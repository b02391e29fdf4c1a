"""Calls the target in its argument until its input ends. test/xds/grpc-client.ts describes the output."""

import functools
import itertools
import os
import sys
import threading
import time

import grpc


def exit_at_end_of_input() -> None:
    sys.stdin.read()
    os._exit(0)


def report(prefix: str, done: threading.Event, call: grpc.Future) -> None:
    error = call.exception()
    result = f"failed {str(error)!r}" if error else call.result().decode()
    os.write(1, f"{prefix} {result}\n".encode())
    done.set()


threading.Thread(target=exit_at_end_of_input, daemon=True).start()
method = grpc.insecure_channel(sys.argv[1]).unary_unary("/test.Backend/Name")
for number in itertools.count():
    finished = threading.Event()
    start = f"{number} {time.time_ns() // 1_000_000}"
    method.future(b"").add_done_callback(functools.partial(report, start, finished))
    if number % 8 == 0:
        finished.wait(0.05)
        time.sleep(0.02)
