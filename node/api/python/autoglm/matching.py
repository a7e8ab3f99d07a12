"""The fields merge_similar and match of a table object, from the forms that Python callers use."""

from __future__ import annotations

import pathlib
import tempfile
from typing import Any, Mapping, Sequence

from .cells import write_table
from .errors import InvalidError
from .job import MEMORY_MAX, upload_once
from .nodes import Nodes
from .rows import Texts, read

FILE_FIELDS = ("sheet", "header_row", "no_header", "encoding")  # of a recipe or a match; they apply only to a file


def add_matching(nodes: Nodes, table: dict[str, Any], recipe: Mapping[str, Any]) -> int:
    """Gives both fields the form of the API, and uploads the second table. Returns how many answers they add to a row.

    A match that an argument has replaced keeps the options of the match in the recipe.
    """
    if merged := _names(table.pop("merge_similar", None)):
        table["merge_similar"] = merged
    given = table.pop("match", None)
    if given is None:
        return len(merged)
    match = {**(given if isinstance(given, Mapping) else {"table": given})}
    if isinstance(recipe.get("match"), Mapping):
        match = {**recipe["match"], **match}
    match.update({field: _names(match[field]) for field in ("columns", "other_columns", "copy") if field in match})
    if "table" in match:
        match["file_id"] = _upload(nodes, match.pop("table"), match)
    table["match"] = match
    return len(merged) + 1


def compared(table: Mapping[str, Any], columns: Sequence[str]) -> str:
    """Returns the names of the columns that the server needs, as a question would write them."""
    match = table.get("match")
    return _naming([*table.get("merge_similar", ()), *((match.get("columns") or columns) if match else ())])


def _upload(nodes: Nodes, data: Any, match: dict[str, Any]) -> str:
    rows = read(data)
    if isinstance(rows, pathlib.Path):
        try:
            file = rows.open("rb")
        except OSError as e:
            raise InvalidError(f"the table of match cannot be read: {e}", "name a readable file") from e
        with file:
            return upload_once(nodes, rows.name, file)
    if isinstance(rows, Texts):
        raise InvalidError("the table of match is empty or a list of texts", "use a table or a list of dicts")
    for field in FILE_FIELDS:
        match.pop(field, None)
    names = [*(match.get("other_columns") or match.get("columns") or rows.names), *match.get("copy", ())]
    with tempfile.SpooledTemporaryFile(MEMORY_MAX) as content:
        write_table(content, rows.names, rows.column, rows.size, _naming(names))
        return upload_once(nodes, "match.jsonl", content)


def _names(names: Any) -> list[Any]:
    return [] if names is None else list(names) if isinstance(names, (list, tuple)) else [names]


def _naming(names: Sequence[str]) -> str:
    return "".join(f"{{{name}}}" for name in names)
