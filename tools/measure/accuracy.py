#!/usr/bin/env python3
"""Measures autoglm table --accuracy on BANKING77, with real embeddings of all-MiniLM-L6-v2.

Without --model, a scripted engine answers with the published label of each of the 10,003 messages.
The script fails unless 70 % of the rows need no question and the accuracy is reached.

With --model, that model sorts 1,500 messages into six topics, once with --accuracy and once
without. The runs share no answers. The model "scripted" gives the published topics.
"""

import argparse
import contextlib
import csv
import http.server
import json
import pathlib
import random
import socket
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Iterator
from typing import Any

from report import call

EMBEDDING_MODEL = "sentence-transformers/all-MiniLM-L6-v2"
SCRIPTED = "scripted"
QUESTION = "Classify this message to a bank: "
SAVED_MIN = 0.7
ROWS_PER_TOPIC = 250
TOPICS = {
    "card_delivery": ("card_arrival", "card_delivery_estimate"),
    "currency_exchange": ("exchange_rate", "exchange_charge", "exchange_via_app"),
    "identity_check": ("verify_my_identity", "why_verify_identity", "unable_to_verify_identity"),
    "refund": ("request_refund", "Refund_not_showing_up"),
    "top_up": ("top_up_failed", "pending_top_up"),
    "transfer": ("pending_transfer", "failed_transfer"),
}

Rows = list[tuple[str, str]]  # Each row has a text and its published label.


def six_topics(rows: Rows) -> Rows:
    chance, chosen = random.Random(1), []
    for topic, labels in TOPICS.items():
        chosen += chance.sample([(text, topic) for text, label in rows if label in labels], ROWS_PER_TOPIC)
    chance.shuffle(chosen)
    return chosen


def scripted_engine(rows: Rows, asked: list[str]) -> str:
    """Starts an engine that knows the labels, and returns its URL. It appends each text to asked."""
    labels = {text.strip(): label for text, label in rows}

    class Handler(http.server.BaseHTTPRequestHandler):
        protocol_version = "HTTP/1.1"
        disable_nagle_algorithm = True

        def do_GET(self) -> None:
            self.reply({"data": [{"id": SCRIPTED}]})

        def do_POST(self) -> None:
            request = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
            text = request["messages"][-1]["content"].partition(QUESTION)[2].strip()
            while text and text not in labels:  # A description of the column may follow the message.
                text = text.rpartition("\n")[0].strip()
            if text:
                asked.append(text)
            answer = json.dumps({"topic": labels.get(text)})
            self.reply({"choices": [{"message": {"content": answer}, "finish_reason": "stop"}]})

        def reply(self, body: Any) -> None:
            data = json.dumps(body).encode()
            self.send_response(200)
            self.send_header("Content-Length", str(len(data)))
            self.end_headers()
            self.wfile.write(data)

        def log_message(self, format: str, *args: Any) -> None:
            pass

    server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    return f"http://127.0.0.1:{server.server_port}/v1"


@contextlib.contextmanager
def node(binary: str, engine: dict[str, Any], folder: pathlib.Path) -> Iterator[str]:
    """Starts a node with the engine and the embedding model, and returns its URL when both answer."""
    with socket.create_server(("127.0.0.1", 0)) as free:
        address = f"127.0.0.1:{free.getsockname()[1]}"
    config, log = folder / "autoglm.yaml", folder / "node.log"
    embedding = {"url": "embedded", "name": "vectors", "path": EMBEDDING_MODEL}
    config.write_text(json.dumps({"engines": [engine, embedding]}))
    command = [binary, "serve", "--config", str(config), "--http", address, "--data-dir", str(folder / "data")]
    requests = {"chat/completions": {"model": "chat", "messages": [{"role": "user", "content": "Hi"}], "max_tokens": 1},
                "embeddings": {"model": EMBEDDING_MODEL, "input": "Hi"}}
    with log.open("w") as file, subprocess.Popen(command, stdout=file, stderr=file) as process:
        try:
            for route, body in requests.items():
                while not answers(f"http://{address}/v1/{route}", body):
                    if process.poll() is not None:
                        raise SystemExit("the node did not start:\n" + log.read_text())
                    time.sleep(0.5)
            yield f"http://{address}"
        finally:
            process.terminate()


def answers(url: str, body: Any) -> bool:
    try:
        return bool(call(url, body))
    except OSError:
        return False


def run(binary: str, url: str, folder: pathlib.Path, rows: Rows, name: str, *flags: str) -> list[dict[str, str]]:
    """Runs autoglm table with its own set of answers, prints its figures, and returns its rows."""
    table, out = folder / "messages.csv", folder / "topics.csv"
    with table.open("w", newline="", encoding="utf-8") as file:
        csv.writer(file).writerows([("text",), *((text,) for text, _ in rows)])
    topics = "|".join(sorted({label for _, label in rows}))
    began = time.monotonic()
    status = subprocess.run([binary, "table", str(table), "--server", url, "--answers", str(folder / f"{name}.db"),
                             "--ask", QUESTION + "{text}", "--columns", "topic: " + topics, "--model", "chat",
                             "--temperature", "0", "--out", str(out), *flags]).returncode
    seconds = time.monotonic() - began
    if status not in (0, 7):  # With 7, some cells have no answer. They count as wrong.
        raise SystemExit(status)
    with out.open(newline="", encoding="utf-8-sig") as file:
        result = list(csv.DictReader(file))
    print(f"== {name}: {seconds:.1f} s; {predicted(result):.1%} of {len(rows)} rows not asked; "
          f"{agreement(result, [label for _, label in rows]):.1%} equal the published label", flush=True)
    return result


def predicted(result: list[dict[str, str]]) -> float:
    return sum(row.get("topic_by") == "classifier" for row in result) / len(result)


def agreement(result: list[dict[str, str]], topics: list[str]) -> float:
    return sum(row["topic"] == topic for row, topic in zip(result, topics, strict=True)) / len(result)


def main() -> bool:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("autoglm")
    parser.add_argument("data", type=pathlib.Path, help="folder with banking77-train.csv")
    parser.add_argument("--model", help="name or file of a chat model")
    parser.add_argument("--accuracy", type=float, default=0.95)
    args = parser.parse_args()
    try:
        with (args.data / "banking77-train.csv").open(newline="", encoding="utf-8") as file:
            rows = [(row["text"], row["category"]) for row in csv.DictReader(file)]
    except OSError as e:
        parser.error(str(e))
    rows = six_topics(rows) if args.model else rows
    asked: list[str] = []
    engine: dict[str, Any] = {"url": "embedded", "path": args.model}
    if args.model in (None, SCRIPTED):
        engine = {"url": scripted_engine(rows, asked), "concurrency": 4}
    with tempfile.TemporaryDirectory() as name:
        folder = pathlib.Path(name)
        with node(args.autoglm, {**engine, "aliases": ["chat"]}, folder) as url:
            less = run(args.autoglm, url, folder, rows, "accuracy", "--accuracy", str(args.accuracy))
            if not args.model:
                print(f"== the engine got {len(asked)} questions")
                saved = min(predicted(less), 1 - len(asked) / len(rows))
                return bool(saved >= SAVED_MIN and agreement(less, [label for _, label in rows]) >= args.accuracy)
            full = run(args.autoglm, url, folder, rows, "full")
    equal = agreement(less, [row["topic"] for row in full])
    print(f"== the two runs agree in {equal:.1%} of the rows")
    return bool(equal >= args.accuracy)


if __name__ == "__main__":
    sys.exit(0 if main() else 1)
