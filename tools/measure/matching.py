#!/usr/bin/env python3
"""Measures autoglm table --merge-similar and --match with an engine that knows the truth.

The data are the names and cities of hospital.csv, and seeded variants of real names: those of the
hospitals, the artists of chinook-sales.csv, and some organisations. Scores count distinct values,
so that frequent values do not hide the errors in rare ones.
"""

import argparse
import collections
import contextlib
import csv
import http.server
import json
import os
import pathlib
import random
import re
import socket
import subprocess
import tempfile
import threading
import time
from collections.abc import Callable, Iterable, Iterator

Rows = list[tuple[str, str]]  # a value, and the thing that it stands for
Change = Callable[[str, random.Random], str]

F1_MIN = 0.95
QUESTIONS_MAX = 2  # for each distinct value
SHORT = {"hospital": "hosp", "medical": "med", "center": "ctr", "regional": "rgnl", "memorial": "mem", "county": "cnty",
         "community": "cmty", "university": "univ", "general": "gen", "baptist": "bapt", "saint": "st", "national": "natl",
         "international": "intl", "american": "amer", "company": "co", "orchestra": "orch", "symphony": "sym", "and": "&",
         "north": "n", "south": "s", "east": "e", "southeast": "se", "southwest": "sw", "northwest": "nw", "bank": "bk"}
COMPANIES = """General Electric, General Motors, General Mills, General Dynamics, American Airlines, American Express,
American Tower, American International Group, United Airlines, United Parcel Service, United Rentals, Bank of America,
Bank of Ireland, Bank of Montreal, National Australia Bank, National Bank of Canada, International Paper, Delta Air Lines,
International Business Machines, Texas Instruments, Advanced Micro Devices, Analog Devices, Union Pacific, Canadian Pacific,
Canadian National Railway, Deutsche Bank, Deutsche Post, Deutsche Telekom, Mitsubishi Electric, Mitsubishi Motors, Nestlé,
Société Générale, Crédit Agricole, Procter and Gamble, Johnson and Johnson, Johnson Controls, Southwest Airlines, Siemens,
Siemens Energy, Tata Steel, Tata Motors, Western Digital, Western Union, Hewlett Packard, Volvo, Volkswagen"""
CHINESE = """北京大学 北大, 清华大学 清华, 南京大学 南大, 浙江大学 浙大, 武汉大学 武大, 北京师范大学 北师大, 华东师范大学 华东师大,
上海交通大学 上海交大, 西安交通大学 西安交大, 哈尔滨工业大学 哈工大, 中国人民大学 人民大学 人大, 中国科学技术大学 中科大 中国科大,
中国工商银行股份有限公司 工商银行 工行, 中国建设银行股份有限公司 建设银行 建行, 中国农业银行股份有限公司 农业银行 农行,
招商银行股份有限公司 招商银行 招行, 交通银行股份有限公司 交通银行, 中国石油化工股份有限公司 中国石化 中石化,
中国石油天然气股份有限公司 中国石油 中石油, 中国移动通信集团有限公司 中国移动, 中国电信股份有限公司 中国电信,
中国南方航空股份有限公司 南方航空 南航, 中国东方航空股份有限公司 东方航空 东航, 华为技术有限公司 华为 華為技術有限公司,
深圳市腾讯计算机系统有限公司 腾讯 深圳腾讯, 珠海格力电器股份有限公司 格力电器 格力, 比亚迪股份有限公司 比亚迪 比亞迪,
北京市第四中学 北京四中 北京第4中学, 北京市第八中学 北京八中, 北京大学第一医院 北大一院, 北京大学第三医院 北大三院 北医三院"""


def abbreviate(name: str, rng: random.Random) -> str:
    """Shortens the usual words, or else cuts one long word."""
    words = name.split()
    short = [SHORT[w.lower()] + rng.choice(["", "."]) if w.lower() in SHORT and rng.random() < 0.8 else w for w in words]
    if short == words and len(words) > 1:
        longest = max(range(len(words)), key=lambda i: len(words[i]))
        short[longest] = words[longest][:4] + "."
    return " ".join(short)


def reorder(name: str, rng: random.Random) -> str:
    words = name.split()
    cut = rng.randrange(1, len(words)) if len(words) > 1 else 0
    return " ".join(words[cut:]) + ", " + " ".join(words[:cut]) if cut else name


def initials(name: str, _: random.Random) -> str:
    words = [w for w in name.split() if w not in ("of", "and")]
    return "".join(w[0] for w in words).upper() if len(words) > 2 else name


def legal_form(name: str, rng: random.Random) -> str:
    return name + rng.choice([" Inc.", ", Incorporated", " Ltd", " Co.", " Corporation", " AG", " S.A.", " Holdings", " Group plc"])


def vary(names: Iterable[str], changes: list[Change], rng: random.Random) -> Rows:
    """Returns each name once, and up to four variants with one or two changes."""
    things = {name: name for name in sorted(set(names))}
    for name in list(things):
        for _ in range(rng.randrange(5)):
            value = name
            for change in sorted(rng.sample(changes, rng.choice([1, 1, 2])), key=changes.index):
                value = change(value, rng)
            things.setdefault(rng.choice([value, value.upper(), value.title()]), name)
    return rng.sample(list(things.items()), len(things))


def read(path: pathlib.Path) -> list[dict[str, str]]:
    with path.open(newline="", encoding="utf-8-sig") as file:
        return list(csv.DictReader(file))


def data_sets(folder: pathlib.Path, rng: random.Random) -> dict[str, Rows]:
    clean = {(int(r["tid"]), r["attribute"]): r["correct_val"] for r in read(folder / "hospital_clean.csv")}
    dirty = read(folder / "hospital.csv")
    names, cities = ([(row[column], clean[i, column]) for i, row in enumerate(dirty)] for column in ("HospitalName", "City"))
    artists = [row["artist"] for row in read(folder / "chinook-sales.csv")]
    return {"hospital.csv, names": names, "hospital.csv, cities": cities,
            "hospitals: abbreviations, word order": vary((thing for _, thing in names), [abbreviate, reorder], rng),
            "artists: abbreviations, word order": vary(artists, [abbreviate, reorder], rng),
            "companies: also initials, legal forms": vary(re.split(r",\s+", COMPANIES), [initials, abbreviate, reorder, legal_form], rng),
            "Chinese names and short forms": [(v, one.split()[0]) for one in re.split(r",\s+", CHINESE) for v in one.split()]}


class Engine(http.server.BaseHTTPRequestHandler):
    """Answers the question about a pair from the truth."""

    truth: dict[str, str] = {}
    questions: list[str] = []

    def do_GET(self) -> None:
        self.reply({"data": [{"id": "m"}]})

    def do_POST(self) -> None:
        question = json.loads(self.rfile.read(int(self.headers["Content-Length"])))["messages"][-1]["content"]
        a, b = re.findall(r"^[AB]: (.*)$", question, re.MULTILINE)
        self.questions.append(question)
        text = json.dumps({"same": "yes" if self.truth[a] == self.truth[b] else "no"})
        self.reply({"model": "m", "choices": [{"message": {"role": "assistant", "content": text}, "finish_reason": "stop"}]})

    def reply(self, answer: object) -> None:
        body = json.dumps(answer).encode()
        self.send_response(200)
        self.send_header("Content-Type", "application/json")
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, format: str, *args: object) -> None:
        pass


@contextlib.contextmanager
def node(binary: str, folder: pathlib.Path, embeddings: str) -> Iterator[str]:
    """Starts the engine and a node, and returns the address of the node."""
    engine = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Engine)
    threading.Thread(target=engine.serve_forever, daemon=True).start()
    with socket.create_server(("127.0.0.1", 0)) as free:
        address = f"127.0.0.1:{free.getsockname()[1]}"
    engines = [{"url": f"http://127.0.0.1:{engine.server_port}/v1", "models": ["m"], "concurrency": 4}]
    (folder / "autoglm.yaml").write_text(json.dumps({"engines": engines}))
    command = [binary, "serve", "--config", str(folder / "autoglm.yaml"), "--http", address, "--data-dir", str(folder / "data")]
    status = [binary, "status", "--server", f"http://{address}"]
    with subprocess.Popen(command + (["--model", embeddings] if embeddings else []), stderr=subprocess.DEVNULL) as process:
        try:
            while subprocess.run(status, capture_output=True).returncode:
                if process.poll() is not None:
                    raise SystemExit("the node did not start")
                time.sleep(0.2)
            yield f"http://{address}"
        finally:
            process.terminate()


def write(path: pathlib.Path, values: Iterable[str]) -> str:
    with path.open("w", newline="", encoding="utf-8") as file:
        csv.writer(file).writerows([value] for value in ["value", *values])
    return str(path)


def pairs(keys: Iterable[object]) -> int:
    return sum(n * (n - 1) // 2 for n in collections.Counter(keys).values())


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("binary")
    parser.add_argument("data", type=pathlib.Path, help="folder with hospital.csv, hospital_clean.csv and chinook-sales.csv")
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--embeddings", default="", help="an embedding model to serve too")
    args = parser.parse_args()
    missed = []
    with tempfile.TemporaryDirectory() as temporary, node(args.binary, folder := pathlib.Path(temporary), args.embeddings) as url:
        def table(values: Iterable[str], *flags: str) -> list[dict[str, str]]:
            Engine.questions.clear()
            command = [args.binary, "table", write(folder / "in.csv", values), "--server", url, "--model", "m", "--fresh",
                       "--header-row", "1", "--out", str(folder / "out.csv"), *flags]
            done = subprocess.run(command, env={**os.environ, "XDG_CACHE_HOME": temporary}, capture_output=True, text=True)
            if done.returncode or args.embeddings and "no embeddings" in done.stderr:
                raise SystemExit(done.stderr)
            return read(folder / "out.csv")

        print(f"{'':40} values things precision recall    F1 questions/value | matched right")
        for title, rows in data_sets(args.data, random.Random(args.seed)).items():
            truth = Engine.truth = {" ".join(value.split()): thing for value, thing in rows}
            out = table((value for value, _ in rows), "--merge-similar", "value")
            groups = {(value, thing, row["value_group"]) for (value, thing), row in zip(rows, out, strict=True)}
            both, found, wanted = pairs(g[1:] for g in groups), pairs(g[2] for g in groups), pairs(g[1] for g in groups)
            f1, asked, things = 2 * both / (found + wanted), len(Engine.questions) / len(truth), sorted(set(truth.values()))
            others = sorted(set(truth) - set(things))
            truth.update((thing, thing) for thing in things)
            out = table(others, "--match", write(folder / "other.csv", things))
            right = sum(row["match_value"] == truth[value] for value, row in zip(others, out, strict=True))
            print(f"{title:40} {len(groups):6} {len(things):6} {both / found:9.3f} {both / wanted:6.3f} {f1:5.3f} {asked:15.2f}"
                  f" | {right} of {len(others)}", flush=True)
            if f1 < F1_MIN or asked >= QUESTIONS_MAX:
                missed.append(title)
    if missed:
        raise SystemExit(f"below F1 {F1_MIN}, or with {QUESTIONS_MAX} questions for each value: {'; '.join(missed)}")


if __name__ == "__main__":
    main()
