#!/usr/bin/env python3
"""Recompute every number of a report from its CSV file, without the code of the product.

    check_report.py REPORT.json TABLE.csv

The script reads the table itself, runs each query of the report on it, and compares the results.
Then it checks that each number in a sentence, a key figure, a table or a chart is such a result.
It reads a UTF-8 file with a header in the first row, plain numbers and dates like 2025-03-04.
"""
import csv
import json
import math
import re
import sqlite3
import sys
from collections.abc import Iterator
from typing import Any

Rows = list[list[Any]]

NUMBER = re.compile(r"\d[\d,]*(?:\.\d+)?")
# Periods, dates, and the names in quotes have digits but state no amount.
LABEL = re.compile(r"“[^”]*”|\d{4}-\d\d(?:-\d\d)?|\d{4}年(?:第\d季度|\d+月)?|(?:Q\d )?\b(?:19|20)\d\d\b")
FALL = re.compile(r"down|fell|fall|drop|decreas|declin|lower|降|减|跌|下滑|回落")


def parse(cell: str) -> str | int | float | None:
    if re.fullmatch(r"-?\d+(\.\d+)?", cell):
        return float(cell) if "." in cell else int(cell)
    return cell.strip() or None


def load(path: str, table: str) -> sqlite3.Connection:
    with open(path, newline="", encoding="utf-8-sig") as file:
        header, *rows = csv.reader(file)
    db = sqlite3.connect(":memory:")
    names = ", ".join('"' + name.replace('"', '""') + '"' for name in header)
    db.execute(f'CREATE TABLE "{table}" ({names}, _row)')
    values = ([*map(parse, row), n] for n, row in enumerate(rows, 1))
    db.executemany(f'INSERT INTO "{table}" VALUES ({"?, " * len(header)}?)', values)
    return db


def same(a: Any, b: Any) -> bool:
    if isinstance(a, (int, float)) and isinstance(b, (int, float)):
        return math.isclose(a, b, rel_tol=1e-9, abs_tol=1e-9)
    return bool(a == b)


def shows(text: str, value: Any, falls: bool = False) -> bool:
    """Tell whether text is value, rounded. If falls is set, a word can stand for the minus sign."""
    found = NUMBER.findall(text)
    if len(found) != 1 or not isinstance(value, (int, float)):
        return False
    digits = found[0].replace(",", "")
    shown = -float(digits) if text.startswith("-") or falls and value < 0 else float(digits)
    return bool(abs(shown - value) <= 0.5 * 10 ** -len(digits.partition(".")[2]) + 1e-9)


class Checker:
    def __init__(self, report: dict[str, Any], db: sqlite3.Connection) -> None:
        self.report = report
        self.facts: dict[str, Rows] = {f["id"]: [list(row) for row in db.execute(f["query"])] for f in report["facts"]}
        self.numbers = 0

    def errors(self) -> Iterator[str]:
        for fact in self.report["facts"]:
            ours, theirs = self.facts[fact["id"]], fact["rows"]
            if len(ours) != len(theirs) or not all(all(map(same, a, b)) for a, b in zip(ours, theirs)):
                yield f"{fact['id']} has {theirs}, but the table gives {ours}"
        paragraphs = [p for key in ("summary", "assumptions", "notes") for p in self.report.get(key) or []]
        paragraphs += [[figure["number"]] for figure in self.report.get("figures", [])]
        for section in self.report["sections"]:
            paragraphs += section.get("paragraphs", [])
            if table := section.get("table"):
                for row in table["rows"]:
                    cells = [cell for cell, numeric in zip(row, table["numeric"]) if numeric]
                    yield from self.row_errors(table["fact"], cells)
            if chart := section.get("chart"):
                for point in chart["points"]:
                    yield from self.row_errors(chart["fact"], [point["text"], f"{point['value']:f}"])
        for paragraph in paragraphs:
            yield from self.paragraph_errors(paragraph)

    def row_errors(self, fact: str, cells: list[str]) -> Iterator[str]:
        cells = [cell for cell in cells if NUMBER.search(cell)]
        self.numbers += len(cells)
        if not any(all(any(shows(cell, value) for value in row) for cell in cells) for row in self.facts[fact]):
            yield f"no row of {fact} has {cells}"

    def paragraph_errors(self, spans: list[dict[str, Any]]) -> Iterator[str]:
        whole = "".join(span["text"] for span in spans)
        for span in spans:
            text, at = span["text"], span.get("value")
            if not at:
                yield from (f"{number} has no fact: {whole}" for number in NUMBER.findall(LABEL.sub("", text)))
                continue
            value = self.facts[at["fact"]][at["row"]][at["column"]]
            if isinstance(value, str):
                if not " ".join(value.split()).startswith(text.strip("“”…")):
                    yield f"{text} is not {value}: {whole}"
            elif value is not None:
                self.numbers += 1
                if not shows(text, value, bool(FALL.search(whole))):
                    yield f"{text} is not {value}: {whole}"


def check(report: dict[str, Any], table: str) -> bool:
    checker = Checker(report, load(table, report["sources"][0]["table"]))
    errors = list(checker.errors())
    print(*errors, f"{checker.numbers} numbers of {len(checker.facts)} queries checked, {len(errors)} wrong", sep="\n")
    return checker.numbers > 0 and not errors


if __name__ == "__main__":
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    with open(sys.argv[1], encoding="utf-8") as source:
        sys.exit(0 if check(json.load(source), sys.argv[2]) else 1)
