#!/usr/bin/env python3
"""Compares the throughput of Open-AutoGLM with asynq on Redis and River on PostgreSQL.

Each round measures all systems one after another, so a change in the speed of the machine affects all columns.
The output is a Markdown table with the median and the range of each figure.
"""

import argparse
import contextlib
import glob
import json
import os
import re
import shutil
import socket
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator

Figures = dict[str, float]

BULK, DRAIN, STORED = "bulk submission", "submit and complete 100,000 no-op tasks", "only complete them"
ONE, MANY, SHARED = "1 client", "32 clients, one request per task", "32 goroutines, one Go client"
P50, P99 = "submission to start at 100/s, p50 in ms", "the same, p99 in ms"
ROWS = [ONE, MANY, SHARED, BULK, DRAIN, STORED, P50, P99]
BENCHMARKS = {"submit-1": ONE, "submit-32": MANY, "submit-shared": SHARED, "bulk": BULK, "drain": DRAIN}
LATENCIES = {"submit to started, p50": P50, "submit to started, p99": P99}
MILLISECONDS = {"µs": 0.001, "ms": 1, "s": 1000}


def output(*command: str) -> str:
    return subprocess.run(command, check=True, stdout=subprocess.PIPE, text=True).stdout


def autoglm(binary: str, nodes: int, folder: str) -> Figures:
    usage = output(binary, "bench", "--help")
    names = [name for name in BENCHMARKS if name in usage] + ["start-latency"]
    report = json.loads(output(binary, "bench", "--only", ",".join(names), "--nodes", str(nodes), "--dir", folder,
                               "--duration", "5s", "--rate-time", "10s", "-o", "json"))
    return {name: row["value"] for row in report["rows"]
            if (name := BENCHMARKS.get(row["benchmark"]) or LATENCIES.get(row["figure"]))}


def parse_peer(text: str) -> Figures:
    """Reads the output of the peers' benchmark. Its clients always share one Go client."""
    one, many, bulk, *drains = map(float, re.findall(r" (\d+)/s(?!:)", text))
    p50, p99 = (float(n) * MILLISECONDS[unit] for n, unit in re.findall(r"p\d\d ([\d.]+)(\S+)", text)[-2:])
    stored = max(drains)  # with the better number of workers
    return {ONE: one, MANY: many, SHARED: many, BULK: bulk, STORED: stored, DRAIN: 1 / (1 / bulk + 1 / stored),
            P50: p50, P99: p99}


def free_port() -> str:
    with socket.create_server(("127.0.0.1", 0)) as s:
        return str(s.getsockname()[1])


@contextlib.contextmanager
def server(command: list[str], ready: list[str], folder: str, user: str | None = None) -> Iterator[None]:
    with subprocess.Popen(command, cwd=folder, user=user, stdout=subprocess.DEVNULL) as process:
        try:
            while subprocess.run(ready, capture_output=True).returncode != 0:
                if process.poll() is not None:
                    sys.exit(f"{command[0]} did not start")
                time.sleep(0.1)
            yield
        finally:
            process.terminate()


def asynq(peers: str, folder: str) -> Figures:
    port = free_port()
    redis = ["redis-server", "--bind", "127.0.0.1", "--port", port, "--appendonly", "yes", "--appendfsync", "always",
             "--save", ""]
    with server(redis, ["redis-cli", "-p", port, "ping"], folder):
        return parse_peer(output(peers, "asynq", f"127.0.0.1:{port}"))


def river(peers: str, programs: str, folder: str) -> Figures:
    port, user = free_port(), "postgres" if os.getuid() == 0 else None  # PostgreSQL does not run as root
    if user:
        shutil.chown(folder, user)
    subprocess.run([f"{programs}/initdb", "-A", "trust", "-U", "postgres", "-D", folder],
                   check=True, cwd=folder, user=user, stdout=subprocess.DEVNULL)
    address = ["-h", "127.0.0.1", "-p", port]
    postgres = [f"{programs}/postgres", "-D", folder, "-k", folder, *address]
    with server(postgres, [f"{programs}/pg_isready", "-U", "postgres", *address], folder, user):
        return parse_peer(output(peers, "river", f"postgres://postgres@127.0.0.1:{port}/postgres"))


def cell(values: list[float]) -> str:
    if not values:
        return ""
    median = statistics.median(values)
    form = ",.1f" if median < 100 else ",.0f"
    return f"{median:{form}} ({min(values):{form}}–{max(values):{form}})"


def table(runs: dict[str, list[Figures]]) -> str:
    lines = [["", *runs], ["---"] * (len(runs) + 1)]
    lines += [[row, *(cell([r[row] for r in rounds if row in r]) for rounds in runs.values())] for row in ROWS]
    return "\n".join(f"| {' | '.join(line)} |" for line in lines)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("autoglm", help="the binary to measure")
    parser.add_argument("peers", help="the binary of the benchmark for asynq and River")
    parser.add_argument("--baseline", help="another autoglm binary, measured as one node")
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--dir", default="/var/tmp", help="folder on the disk to measure")
    args = parser.parse_args()
    initdb = glob.glob("/usr/lib/postgresql/*/bin/initdb")
    if not initdb or not shutil.which("redis-server"):
        parser.error("a server is missing: apt-get install postgresql redis-server")
    systems: dict[str, Callable[[str], Figures]] = {
        "asynq": lambda folder: asynq(args.peers, folder),
        "River": lambda folder: river(args.peers, os.path.dirname(max(initdb)), folder),
        "one node": lambda folder: autoglm(args.autoglm, 1, folder),
    }
    if args.baseline:
        systems["baseline"] = lambda folder: autoglm(args.baseline, 1, folder)
    systems["three nodes"] = lambda folder: autoglm(args.autoglm, 3, folder)
    runs: dict[str, list[Figures]] = {name: [] for name in systems}
    for n in range(args.rounds):
        for name, measure in systems.items():
            with tempfile.TemporaryDirectory(dir=os.path.abspath(args.dir)) as folder:
                runs[name].append(measure(folder))
            print(f"round {n + 1}, {name}: {runs[name][-1]}", file=sys.stderr)
    print(table(runs))


if __name__ == "__main__":
    main()
