#!/usr/bin/env python3
"""Compares autoglm table with a plain aiohttp loop, on an HTTP engine that answers at once.

Each round measures the loop, a first run and a fully reused run, so a change in the speed of the
machine affects all of them. A last run has ten times the rows, and times pages of its rows.
"""

import argparse
import asyncio
import contextlib
import csv
import json
import multiprocessing
import os
import pathlib
import socket
import statistics
import subprocess
import tempfile
import time
import urllib.request
from collections.abc import Iterator
from typing import Any

import aiohttp

PARALLEL = 32
QUESTION = "Which topic has this message? {text}"
ANSWER = {"model": "m", "choices": [{"message": {"role": "assistant", "content": "billing"}, "finish_reason": "stop"}],
          "usage": {"prompt_tokens": 20, "completion_tokens": 1}, "data": [{"id": "m"}]}


async def answer(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
    """Answers each request of a connection with ANSWER, which is also a list of models."""
    body = json.dumps(ANSWER).encode()
    response = b"HTTP/1.1 200 OK\r\nContent-Type: application/json\r\nContent-Length: %d\r\n\r\n%s" % (len(body), body)
    with contextlib.closing(writer), contextlib.suppress(asyncio.IncompleteReadError, ConnectionError):
        while True:
            _, found, rest = (await reader.readuntil(b"\r\n\r\n")).lower().partition(b"content-length:")
            await reader.readexactly(int(rest.split()[0]) if found else 0)
            writer.write(response)


def engine(listener: socket.socket) -> None:
    async def serve() -> None:
        await (await asyncio.start_server(answer, sock=listener)).serve_forever()
    asyncio.run(serve())


async def loop(url: str, table: pathlib.Path, out: pathlib.Path) -> None:
    """Does what a user would write without a queue."""
    with table.open(newline="") as file:
        rows = list(csv.DictReader(file))
    left = iter(rows)
    async with aiohttp.ClientSession() as session:
        async def work() -> None:
            for row in left:
                request = {"model": "m", "messages": [{"role": "user", "content": QUESTION.format(**row)}]}
                async with session.post(url + "/chat/completions", json=request) as response:
                    row["topic"] = (await response.json())["choices"][0]["message"]["content"]
        await asyncio.gather(*(work() for _ in range(PARALLEL)))
    with out.open("w", newline="") as file:
        writer = csv.DictWriter(file, list(rows[0]))
        writer.writeheader()
        writer.writerows(rows)


def get(url: str) -> Any:
    with urllib.request.urlopen(url) as response:
        return json.load(response)


@contextlib.contextmanager
def node(binary: str, engine_url: str, parent: str) -> Iterator[tuple[str, int]]:
    """Starts a node without data, and returns its address and its process id."""
    with socket.create_server(("127.0.0.1", 0)) as free:
        address = f"127.0.0.1:{free.getsockname()[1]}"
    with tempfile.TemporaryDirectory(dir=parent) as folder:
        config = pathlib.Path(folder, "autoglm.yaml")
        config.write_text(json.dumps({"engines": [{"url": engine_url, "models": ["m"], "concurrency": PARALLEL}]}))
        command = [binary, "serve", "--config", str(config), "--http", address, "--data-dir", folder + "/data"]
        status = [binary, "status", "--server", f"http://{address}"]
        with subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as process:
            try:
                while subprocess.run(status, capture_output=True).returncode:
                    if process.poll() is not None:
                        raise SystemExit("the node did not start")
                    time.sleep(0.1)
                yield f"http://{address}", process.pid
            finally:
                process.terminate()


def peak(pid: int) -> float:
    """Returns the highest resident memory of a process, in MB."""
    return int(pathlib.Path(f"/proc/{pid}/status").read_text().split("VmHWM:")[1].split()[0]) / 1000


def run_table(binary: str, url: str, table: pathlib.Path, rows: int) -> tuple[float, float]:
    """Returns the seconds and the highest memory of the command, in MB."""
    out, began, memory = table.with_name("out.csv"), time.monotonic(), 0.0
    command = [binary, "table", str(table), "--server", url, "--ask", "topic=" + QUESTION, "--out", str(out)]
    environment = {**os.environ, "XDG_CACHE_HOME": str(table.parent)}
    with subprocess.Popen(command, env=environment, stderr=subprocess.DEVNULL) as process:
        while process.poll() is None:
            with contextlib.suppress(IndexError, OSError):  # It has just ended.
                memory = peak(process.pid)
            time.sleep(0.02)
    seconds = time.monotonic() - began
    with out.open() as file:
        if process.returncode or sum(line.endswith(",billing\n") for line in file) != rows:
            raise SystemExit("autoglm table did not answer all rows")
    return seconds, memory


def write_table(folder: str, rows: int) -> pathlib.Path:
    path = pathlib.Path(folder, f"{rows}.csv")
    with path.open("w") as file:
        file.write("id,text\n")
        file.writelines(f"{i},My invoice number {i} has a wrong amount\n" for i in range(rows))
    return path


def slowest_page(url: str, rows: int) -> float:
    """Returns the seconds of the slowest of 21 pages from all over the newest job."""
    batch = get(url + "/v1/batches?limit=1")["data"][0]["id"]
    times = []
    for step in range(21):
        after, began = (rows - 100) * step // 20, time.monotonic()
        page = get(f"{url}/v1/batches/{batch}/rows?after={after}")
        times.append(time.monotonic() - began)
        if [row["row"] for row in page["data"]] != list(range(after + 1, after + 101)):
            raise SystemExit(f"the page after row {after} is wrong")
    return max(times)


def measure(binary: str, engine_url: str, folder: str, rows: int, rounds: int, scale: int) -> None:
    table = write_table(folder, rows)
    runs: dict[str, list[float]] = {"aiohttp loop": [], "autoglm table": [], "fully reused": []}
    for _ in range(rounds):
        began = time.monotonic()
        asyncio.run(loop(engine_url, table, table.with_name("loop.csv")))
        runs["aiohttp loop"].append(time.monotonic() - began)
        with node(binary, engine_url, folder) as (url, pid):
            seconds, command_memory = run_table(binary, url, table, rows)
            node_memory = peak(pid)
            runs["autoglm table"].append(seconds)
            runs["fully reused"].append(run_table(binary, url, table, rows)[0])
    plain, first = statistics.median(runs["aiohttp loop"]), statistics.median(runs["autoglm table"])
    for name, times in runs.items():
        median = statistics.median(times)
        print(f"{name}: {rows / median:,.0f} rows/s ({rows / max(times):,.0f}–{rows / min(times):,.0f}), "
              f"{plain / median:.2f} times the loop", flush=True)
    if scale > 1:
        with node(binary, engine_url, folder) as (url, pid):
            seconds, memory = run_table(binary, url, write_table(folder, scale * rows), scale * rows)
            print(f"{scale} times the rows: {seconds / first:.1f} times the time; "
                  f"node {node_memory:.0f} → {peak(pid):.0f} MB, command {command_memory:.0f} → {memory:.0f} MB; "
                  f"slowest page {1000 * slowest_page(url, scale * rows):.0f} ms")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("autoglm", help="the binary to measure")
    parser.add_argument("--rows", type=int, default=50_000)
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--scale", type=int, default=10, help="factor of the rows of the last run; 1: no such run")
    parser.add_argument("--dir", default="/var/tmp", help="folder on the disk to measure")
    args = parser.parse_args()
    with socket.create_server(("127.0.0.1", 0)) as listener, tempfile.TemporaryDirectory(dir=args.dir) as folder:
        multiprocessing.get_context("fork").Process(target=engine, args=(listener,), daemon=True).start()
        url = f"http://127.0.0.1:{listener.getsockname()[1]}/v1"
        measure(os.path.abspath(args.autoglm), url, folder, args.rows, args.rounds, args.scale)


if __name__ == "__main__":
    main()
