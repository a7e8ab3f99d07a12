#!/usr/bin/env python3
"""Run the task of the README on chinook-sales.csv with a real model, and check its report.

    report.py AUTOGLM MODEL CSV

The node has its default settings, but may read the table from loopback. The script waits for the
callback, compares the revenue of each quarter with its own sums, and runs check_report.py.
"""
import collections
import contextlib
import csv
import decimal
import http.server
import json
import os
import pathlib
import queue
import re
import socket
import subprocess
import sys
import tempfile
import threading
import time
import urllib.request
from collections.abc import Iterator
from typing import Any

import check_report

PROMPT = "请根据提供的销售数据生成季度分析报告"
SECONDS_MAX = 600


def call(url: str, body: dict[str, str] | None = None) -> Any:
    data = json.dumps(body).encode() if body else None
    with urllib.request.urlopen(urllib.request.Request(url, data, {"Content-Type": "application/json"})) as response:
        return json.load(response)


def serve_table(table: str, callbacks: queue.Queue[Any]) -> str:
    class Handler(http.server.BaseHTTPRequestHandler):
        def do_GET(self) -> None:
            self.send_response(200)
            self.end_headers()
            self.wfile.write(pathlib.Path(table).read_bytes())

        def do_POST(self) -> None:
            callbacks.put(json.loads(self.rfile.read(int(self.headers["Content-Length"]))))
            self.send_response(200)
            self.end_headers()

        def log_message(self, format: str, *args: Any) -> None:
            pass

    server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    return f"http://127.0.0.1:{server.server_port}"


@contextlib.contextmanager
def node(binary: str, model: str) -> Iterator[str]:
    with socket.create_server(("127.0.0.1", 0)) as free:
        address = f"127.0.0.1:{free.getsockname()[1]}"
    hello = [binary, "submit", "--server", f"http://{address}", "--prompt", "Hello", "--max-tokens", "1", "--wait"]
    with tempfile.TemporaryDirectory() as folder:
        command = [binary, "serve", "--model", model, "--http", address, "--data-dir", folder]
        with subprocess.Popen(command, env={**os.environ, "AUTOGLM_SOURCE_ALLOWED_NETS": "127.0.0.1/32"}) as process:
            try:
                while subprocess.run(hello, capture_output=True).returncode:  # The model is loaded after this.
                    if process.poll() is not None:
                        raise SystemExit("the node did not start")
                    time.sleep(1)
                yield f"http://{address}"
            finally:
                process.terminate()


def quarters(table: str) -> dict[str, decimal.Decimal]:
    sums: dict[str, decimal.Decimal] = collections.defaultdict(decimal.Decimal)
    with open(table, newline="", encoding="utf-8") as file:
        for row in csv.DictReader(file):
            quarter = f"{row['date'][:4]}年第{(int(row['date'][5:7]) + 2) // 3}季度"
            sums[quarter] += decimal.Decimal(row["unit_price"]) * int(row["quantity"])
    return sums


def main(binary: str, model: str, table: str) -> bool:
    callbacks: queue.Queue[Any] = queue.Queue()
    files = serve_table(table, callbacks)
    with node(binary, model) as url:
        began = time.monotonic()
        task = {"task_id": "sales", "prompt": PROMPT, "data_url": files + "/q3_sales.csv", "callback_url": files}
        call(url + "/v1/tasks", task)
        result = callbacks.get(timeout=3 * SECONDS_MAX)["data"]
        seconds = time.monotonic() - began
        print(result.get("answer") or result)
        print(f"{seconds:.0f} s,", result.get("prompt_tokens"), "+", result.get("completion_tokens"), "tokens")
        print("warning:", result.get("warning"))
        report = call(url + "/v1/tasks/sales/report?format=json")
    sums = quarters(table)
    absent = [q for q, value in sums.items() if not re.search(rf"\| {q}[^|]*\| +{value:,.2f} \|", result["answer"])]
    print(f"{len(sums) - len(absent)} of {len(sums)} quarters have the right revenue", *absent)
    return check_report.check(report, table) and not absent and seconds < SECONDS_MAX


if __name__ == "__main__":
    if len(sys.argv) != 4:
        sys.exit(__doc__)
    sys.exit(0 if main(*sys.argv[1:]) else 1)
