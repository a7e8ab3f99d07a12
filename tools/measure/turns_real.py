#!/usr/bin/env python3
"""Run a recipe that uses three real models on demand, with memory for only the largest.

    turns_real.py AUTOGLM MODEL MODEL MODEL

Each column needs the one before it. The script samples the resident memory of the node's workers
(Linux only), and counts their loads.
"""
import contextlib
import json
import os
import pathlib
import subprocess
import sys
import tempfile
import time
from typing import Any

from turns import Node, call

CITIES = ["Paris", "Lima", "Cairo", "Tokyo", "Sydney", "Toronto", "Madrid", "Nairobi", "Seoul", "Santiago", "Oslo", "Hanoi"]
QUESTIONS = [
    {"model": "third", "question": "In which country is the city of {city}?", "columns": "country: France|Peru|Egypt|Japan|other"},
    {"model": "second", "question": "{city} is in {country}. On which continent is it?",
     "columns": "continent: Africa|America|Asia|Australia|Europe"},
    {"model": "first", "question": "Is {city} in {continent} a warm place?", "columns": "warm: yes|no"},
]
LOADS_MAX = 2


def resident(parent: int) -> int:
    """Return the resident bytes of all children of a process."""
    pages = 0
    for stat in pathlib.Path("/proc").glob("[0-9]*/stat"):
        with contextlib.suppress(OSError):  # The process may have ended.
            fields = stat.read_text().rpartition(")")[2].split()
            pages += int(fields[21]) if int(fields[1]) == parent else 0
    return pages * os.sysconf("SC_PAGE_SIZE")


def on_demand(node: Node) -> dict[str, Any]:
    return {e["name"]: e["engines"][0]["on_demand"] for e in call(node.url + "/v1/engines")["engines"]}


def main(binary: str, *models: str) -> bool:
    engines = [{"url": "embedded", "name": name, "path": path, "aliases": [name], "on_demand": True, "slots": 4, "ctx": 1024}
               for name, path in zip(["first", "second", "third"], models)]
    with tempfile.TemporaryDirectory() as folder:
        with Node(binary, folder, {"engines": engines}) as node:
            sizes = [e["memory_bytes"] for e in on_demand(node).values()]
        print("planned memory:", ", ".join(f"{size / 1e6:.0f} MB" for size in sizes), flush=True)
        table, recipe = pathlib.Path(folder, "cities.csv"), pathlib.Path(folder, "recipe.json")
        table.write_text("\n".join(["city", *CITIES]) + "\n")
        recipe.write_text(json.dumps({"max_tokens": 40, "questions": QUESTIONS}))
        with Node(binary, folder, {"engines": engines, "model": {"on_demand_memory": str(max(sizes))}}) as node:
            began, peak = time.monotonic(), 0
            with subprocess.Popen([binary, "table", str(table), "--recipe", str(recipe), "--server", node.url]) as job:
                while job.poll() is None:
                    peak = max(peak, resident(node.process.pid))
                    time.sleep(0.05)
            loads = {name: e.get("loads", 0) for name, e in on_demand(node).items()}
    print(f"{time.monotonic() - began:.0f} s; peak resident memory of the workers: {peak / 1e6:.0f} of {max(sizes) / 1e6:.0f} MB")
    print("loads:", loads)
    return job.returncode == 0 and 0 < peak <= max(sizes) and all(1 <= n <= LOADS_MAX for n in loads.values())


if __name__ == "__main__":
    if len(sys.argv) != 5:
        sys.exit(__doc__)
    sys.exit(0 if main(*sys.argv[1:]) else 1)
