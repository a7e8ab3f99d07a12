"""Cells as the texts that a model sees, and tables as the files that the server reads."""

from __future__ import annotations

import base64
import enum
import json
import math
import re
import struct
from typing import IO, Any, Callable, Iterable, Mapping, Sequence

ROW_MAX = 16 << 20  # bytes of a row that the server reads
CELL_MAX = (1 << 20) + 1  # characters that make each question with the cell too long
NAMES_MAX = 200  # columns whose names are sent although no question has them, for the server's suggestions


def text_of(value: Any) -> str:
    """Returns a cell as text; "" for None, NaN and other missing values."""
    if isinstance(value, enum.Enum):
        return text_of(value.value)
    if isinstance(value, str):
        return value
    if _missing(value):
        return ""
    if isinstance(value, (bytes, bytearray)):
        try:
            return value.decode()
        except UnicodeError:
            return base64.b64encode(value).decode()
    if isinstance(value, Mapping):
        return json_of(value)
    if (items := _items(value)) is not None:
        return ", ".join(text_of(item) for item in items)
    text = str(value)
    kind = type(value).__name__
    if kind in ("bool", "bool_"):
        return text.lower()
    if kind.startswith("float"):  # pandas makes floats of integers if a cell of the column is empty
        return text.removesuffix(".0")
    if hasattr(value, "hour") and hasattr(value, "year") and text.endswith(" 00:00:00"):  # a date in a column of times
        return text[:-9]
    return text


def json_of(value: Any) -> str:
    """Returns a nested value as JSON."""
    return json.dumps(_json_value(value), ensure_ascii=False, separators=(",", ":"))


def _json_value(value: Any) -> Any:
    if _missing(value):
        return None
    if isinstance(value, Mapping):
        return {text_of(name): _json_value(item) for name, item in value.items()}
    if (items := _items(value)) is not None:
        return [_json_value(item) for item in items]
    if type(value).__module__ == "numpy" and value.dtype.kind in "biuf":
        return float(str(value)) if value.dtype.kind == "f" else value.item()
    return value if isinstance(value, (bool, int, float)) else text_of(value)


def _missing(value: Any) -> bool:
    kind = type(value).__name__
    if kind.startswith(("float", "datetime64", "timedelta64", "Decimal")):
        return str(value) in ("nan", "NaN", "NaT")
    return value is None or kind in ("NAType", "NaTType", "MaskedConstant")


def _items(value: Any) -> Iterable[Any] | None:
    """Returns the items of a collection or an array, whose own text may leave some of them out."""
    if isinstance(value, (set, frozenset)):
        return sorted(value, key=text_of)
    dimensions: int = getattr(value, "ndim", 0)
    return list(value) if isinstance(value, (list, tuple)) or dimensions else None


def as_shown(values: list[Any], dtype: object) -> list[Any]:
    """Removes the digits that floats of 16 or 32 bits have gained when they became Python floats."""
    if re.search(r"(?i)\b(float16|halffloat)\b", str(dtype)):
        return [_shorten(value, "e") for value in values]
    if re.search(r"(?i)\b(float32|float)\b", str(dtype)):
        return [_shorten(value, "f") for value in values]
    return values


def _shorten(value: Any, code: str) -> Any:
    if isinstance(value, (list, tuple)):
        return [_shorten(item, code) for item in value]
    if isinstance(value, dict):
        return {name: _shorten(item, code) for name, item in value.items()}
    if isinstance(value, float) and math.isfinite(value):
        for digits in range(1, 10):
            short = float(f"{value:.{digits}g}")
            try:
                if struct.unpack(code, struct.pack(code, short))[0] == value:
                    return short
            except OverflowError:
                continue
    return value


def unused(name: str, taken: Iterable[str]) -> str:
    """Returns name, or name_2 and so on if it is taken."""
    names = set(taken)
    free, n = name, 2
    while free in names:
        free, n = f"{name}_{n}", n + 1
    return free


def distinct(names: Sequence[str]) -> list[str]:
    """Names the second column "Comment" Comment_2, as the server does with the header of a file."""
    taken, seen, found = set(names), set(), []
    for name in names:
        found.append(unused(name, taken) if name in seen else name)
        taken.add(found[-1])
        seen.add(name)
    return found


def write_table(out: IO[bytes], names: Sequence[str], column: Callable[[int], list[Any]], rows: int,
                questions: str) -> None:
    """Writes JSON Lines, in which the server has nothing to guess.

    A column whose name does not occur in questions stays empty, so its cells do not leave this process.
    """
    mentioned = _letters(questions)
    cells = {name: column(place) for place, name in enumerate(names) if "{" + _letters(name) + "}" in mentioned}
    header = {name: "" for place, name in enumerate(names) if place < NAMES_MAX or name in cells}
    if not rows:
        out.write(b"[]\n")
    for i in range(rows):
        row = {**header, **{name: text_of(values[i]) for name, values in cells.items()}}
        line = json.dumps(row)
        if len(line) >= ROW_MAX:  # The questions about this row fail, instead of the whole table.
            line = json.dumps({name: text[:CELL_MAX] for name, text in row.items()}, ensure_ascii=False)
        out.write(line.encode("utf-8", "backslashreplace") + b"\n")
        header = {}


def _letters(text: str) -> str:
    """Returns the same text for all names that the server takes as equal."""
    return re.sub(r"[^\w{}]", "", text.upper().casefold())
