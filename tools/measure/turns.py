#!/usr/bin/env python3
"""Measure on-demand engines with three mock models, of which one fits into memory.

    turns.py AUTOGLM [ROUNDS]

Each round sends 3,000 tasks to the mock servers directly, model by model: that is the best order.
Then a node gets the same tasks interleaved, once undisturbed and once with a kill -9. Last, an
interactive request for another model interrupts a backlog.
"""
import concurrent.futures
import contextlib
import fcntl
import http.client
import http.server
import json
import os
import pathlib
import re
import socket
import subprocess
import sys
import tempfile
import threading
import time
import urllib.request
from collections.abc import Callable, Iterator
from typing import Any

MODELS = ["a", "b", "c"]
TASKS = 3000
SLOTS = 8
LOAD_SECONDS = 2.0
ANSWER_SECONDS = 0.04
SLOW_SECONDS = 1.0  # of the answers that the interactive request waits for
TOLERANCE = 1.1


def mock(port: str, model: str, folder: str) -> None:
    """Serve a model. A prompt is the number of seconds that its answer takes."""
    memory = open(os.path.join(folder, "memory"), "w")
    fcntl.flock(memory, fcntl.LOCK_EX | fcntl.LOCK_NB)  # It fails if another model is loaded.
    with open(os.path.join(folder, "loads"), "a") as log:
        print(model, file=log)
    time.sleep(LOAD_SECONDS)
    slots = threading.Semaphore(SLOTS)

    class Handler(http.server.BaseHTTPRequestHandler):
        protocol_version = "HTTP/1.1"
        disable_nagle_algorithm = True

        def reply(self, status: int, body: Any) -> None:
            data = json.dumps(body).encode()
            self.send_response(status)
            self.send_header("Content-Length", str(len(data)))
            self.end_headers()
            self.wfile.write(data)

        def do_GET(self) -> None:
            self.reply(200 if self.path == "/health" else 404, {})

        def do_POST(self) -> None:
            request = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
            with slots:
                time.sleep(float(request["messages"][-1]["content"]))
            self.reply(200, {"model": model, "choices": [{"message": {"content": model}, "finish_reason": "stop"}]})

        def log_message(self, format: str, *args: Any) -> None:
            pass

    http.server.ThreadingHTTPServer.request_queue_size = 128
    http.server.ThreadingHTTPServer(("127.0.0.1", int(port)), Handler).serve_forever()


def mock_command(port: str, model: str, folder: str) -> list[str]:
    return [sys.executable, "-B", os.path.abspath(__file__), "--mock", port, model, folder]


def free_port() -> int:
    with socket.create_server(("127.0.0.1", 0)) as free:
        return int(free.getsockname()[1])


def call(url: str, body: Any = None) -> Any:
    data = json.dumps(body).encode() if body else None
    with urllib.request.urlopen(urllib.request.Request(url, data, {"Content-Type": "application/json"})) as response:
        return json.load(response)


def wait_until(condition: Callable[[], Any], every: float = 0.02, seconds: float = 300) -> None:
    end = time.monotonic() + seconds
    while time.monotonic() < end:
        with contextlib.suppress(OSError):
            if condition():
                return
        time.sleep(every)
    raise SystemExit(f"a condition did not hold after {seconds} s")


class Node:
    """A node with these settings, and its data in a folder."""

    def __init__(self, binary: str, folder: str, settings: dict[str, Any]) -> None:
        address = f"127.0.0.1:{free_port()}"
        config = pathlib.Path(folder, "autoglm.yaml")
        config.write_text(json.dumps(settings))
        self.url = f"http://{address}"
        self.command = [binary, "serve", "--config", str(config), "--http", address, "--data-dir", os.path.join(folder, "data"),
                        "--log-level", "warn"]

    def start(self) -> None:
        self.process = subprocess.Popen(self.command)
        wait_until(self.ready, seconds=1800)  # It may download models.

    def ready(self) -> bool:
        if self.process.poll() is not None:
            raise SystemExit("the node did not start")
        return bool(call(self.url + "/readyz"))

    def __enter__(self) -> "Node":
        self.start()
        return self

    def __exit__(self, *error: Any) -> None:
        self.process.terminate()
        self.process.wait()

    def ended(self) -> int:
        tasks = call(self.url + "/v1/status")["tasks"]
        if tasks["failed"]:
            raise SystemExit(f"{tasks['failed']} tasks failed")
        return int(tasks["completed"])

    def failed_loads(self) -> int:
        with urllib.request.urlopen(self.url + "/metrics") as response:
            return sum(int(n) for n in re.findall(r'engine_loads_total\{.*"failed"\} (\d+)', response.read().decode()))


@contextlib.contextmanager
def mock_node(binary: str) -> Iterator[tuple[Node, pathlib.Path]]:
    """Yield a node and its log of loads. Each server is the child of a shell, like the workers of vLLM."""
    with tempfile.TemporaryDirectory() as folder:
        engines = [{"url": "command", "name": m, "models": [m], "on_demand": True, "concurrency": SLOTS,
                    "command": ["sh", "-c", '"$@"; exit', "sh", *mock_command("{{.Port}}", m, folder)]} for m in MODELS]
        with Node(binary, folder, {"engines": engines}) as node:
            yield node, pathlib.Path(folder, "loads")
            if node.failed_loads():
                raise SystemExit("a load failed: two models were in memory at once")


def chat(model: str, seconds: float) -> dict[str, Any]:
    return {"model": model, "messages": [{"role": "user", "content": str(seconds)}]}


def directly(model: str, tasks: int) -> tuple[float, float]:
    """Load a model and ask it without a node. Return the time of the load, and the whole time."""
    port = free_port()

    def ask(count: int) -> None:
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", port)) as connection:
            for _ in range(count):
                connection.request("POST", "/v1/chat/completions", json.dumps(chat(model, ANSWER_SECONDS)).encode())
                connection.getresponse().read()

    began = time.monotonic()
    with tempfile.TemporaryDirectory() as folder, subprocess.Popen(mock_command(str(port), model, folder)) as server:
        try:
            wait_until(lambda: call(f"http://127.0.0.1:{port}/health") == {}, every=0.005)
            load = time.monotonic() - began
            with concurrent.futures.ThreadPoolExecutor(SLOTS) as pool:
                list(pool.map(ask, [len(range(i, tasks, SLOTS)) for i in range(SLOTS)]))
        finally:
            server.terminate()
    return load, time.monotonic() - began


def submit(node: Node, models: list[str], count: int, seconds: float) -> None:
    tasks = [{"model": models[i % len(models)], "prompt": str(seconds), "retry": {"attempts": 1}} for i in range(count)]
    for i in range(0, count, 500):
        call(node.url + "/v1/tasks", tasks[i:i + 500])


def interleaved(binary: str, kill: bool) -> tuple[float, float, str]:
    """Return the time of all tasks, the part of it without a node, and the order of the loads."""
    with mock_node(binary) as (node, loads):
        began, down = time.monotonic(), 0.0
        submit(node, MODELS, TASKS, ANSWER_SECONDS)
        if kill:
            wait_until(lambda: node.ended() >= TASKS // 2, every=0.1)
            killed = time.monotonic()
            node.process.kill()
            node.process.wait()
            node.start()
            down = time.monotonic() - killed
        wait_until(lambda: node.ended() == TASKS, every=0.1)
        return time.monotonic() - began, down, " ".join(loads.read_text().split())


def interactive(binary: str) -> float:
    """Return how long a request takes while another model has a backlog of slow tasks."""
    with mock_node(binary) as (node, _):
        submit(node, MODELS[:1], 100, SLOW_SECONDS)
        wait_until(lambda: node.ended() >= SLOTS)  # The next answers have just begun.
        began = time.monotonic()
        call(node.url + "/v1/chat/completions", chat(MODELS[1], 0))
        return time.monotonic() - began


def one_round(binary: str) -> bool:
    runs = [directly(m, TASKS // len(MODELS)) for m in MODELS]
    load, best = sum(r[0] for r in runs) / len(runs), sum(r[1] for r in runs)
    in_order = TASKS * directly(MODELS[0], 1)[1]
    print(f"  best order               {best:7.1f} s, with loads of {load:.2f} s")
    print(f"  first come, first served {in_order:7.0f} s, {in_order / best:.0f} times the best (one load and answer, times {TASKS})")
    took, _, loads = interleaved(binary, kill=False)
    ratios = [took / best]
    print(f"  on demand                {took:7.1f} s, {ratios[-1]:.3f} times the best; loads: {loads}")
    took, down, loads = interleaved(binary, kill=True)
    ratios.append(took / (best + down + load))
    print(f"  with kill -9             {took:7.1f} s, {ratios[-1]:.3f} times the best with a restart ({down:.1f} s) and one more load, "
          f"{took / best:.3f} without them; loads: {loads}")
    took = interactive(binary)
    ratios.append(took / (SLOW_SECONDS + load))
    print(f"  interactive request      {took:7.2f} s, {ratios[-1]:.3f} times a running answer and one load", flush=True)
    return max(ratios) <= TOLERANCE


def main(binary: str, rounds: str = "3") -> bool:
    passed = []
    for n in range(int(rounds)):
        print(f"round {n + 1}", flush=True)
        passed.append(one_round(binary))
    print(f"{sum(passed)} of {len(passed)} rounds are within {TOLERANCE} times the bounds")
    return all(passed)


if __name__ == "__main__":
    if sys.argv[1:2] == ["--mock"]:
        mock(*sys.argv[2:])
    if len(sys.argv) not in (2, 3):
        sys.exit(__doc__)
    sys.exit(0 if main(*sys.argv[1:]) else 1)
