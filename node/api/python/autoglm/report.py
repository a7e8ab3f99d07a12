"""Reports about tables: upload, wait and download. The task continues if this process ends."""

from __future__ import annotations

import contextlib
import csv
import functools
import hashlib
import html
import io
import json
import os
import pathlib
import re
import tempfile
import urllib.parse
import warnings
from typing import IO, Any, Mapping

from .cells import text_of
from .errors import AnswerWarning, Error, InvalidError, NotFoundError, TaskError, UnavailableError
from .job import MEMORY_MAX
from .nodes import Nodes
from .progress import Progress
from .rows import Texts, read
from .store import Store

FORMATS = {".html": "html", ".htm": "html", ".docx": "docx", ".md": "md", ".markdown": "md", ".json": "json"}
FINAL = ("completed", "failed", "cancelled")
EXPLAIN_EVERY = 10  # looks at a task, each of which takes a second
CHUNK_BYTES = 1 << 20


class Report:
    """A finished report. Its formats are downloaded when they are first used, so its task must still exist.

    task_id: id of its task.
    document: the format json as a dict.
    facts: each query of the report, as a dict with id, title, query, columns and rows.
    assumptions, notes: the texts of these sections.
    """

    def __init__(self, nodes: Nodes, task_id: str) -> None:
        self._nodes = nodes
        self._contents: dict[str, bytes] = {}
        self.task_id = task_id
        self.document: dict[str, Any] = json.loads(self._content("json"))
        self.facts: list[dict[str, Any]] = self.document.get("facts") or []
        self.assumptions, self.notes = self._texts("assumptions"), self._texts("notes")

    @property
    def markdown(self) -> str:
        return self._content("md").decode()

    @property
    def html(self) -> str:
        return self._content("html").decode()

    @functools.cached_property
    def parts(self) -> dict[str, Report]:
        """With the argument by: the report for each value."""
        return {part["value"]: Report(self._nodes, part["task_id"])
                for part in self.document.get("parts") or () if not part.get("error")}

    def save(self, path: str | os.PathLike[str]) -> None:
        """Writes the format that the extension names: .html, .docx, .md or .json."""
        file = pathlib.Path(os.path.expanduser(path))
        if file.suffix.lower() not in FORMATS:
            raise InvalidError(f"the format of {file.name!r} is unknown", "use .html, .docx, .md or .json")
        file.write_bytes(self._content(FORMATS[file.suffix.lower()]))

    def __str__(self) -> str:
        return self.markdown

    def __repr__(self) -> str:
        return f"<Report {self.document.get('title')!r} of task {self.task_id}>"

    def _repr_html_(self) -> str:
        """Uses a frame, so that the styles do not change the notebook. The base keeps links inside the frame."""
        page = html.escape(self.html.replace("<head>", '<head><base href="about:srcdoc">', 1))
        return f'<iframe sandbox title="Report" style="width:100%;height:720px;border:0" srcdoc="{page}"></iframe>'

    def _texts(self, field: str) -> list[str]:
        return ["".join(span["text"] for span in paragraph) for paragraph in self.document.get(field) or ()]

    def _content(self, form: str) -> bytes:
        if form not in self._contents:
            self._contents[form] = self._nodes.read(f"{_path(self.task_id)}/report?format={form}")
        return self._contents[form]


def write(nodes: Nodes, store: Store, data: Any, task: Mapping[str, Any], options: Mapping[str, Any],
          progress: bool) -> Report:
    """Submits the task unless an equal call has left it, and returns its report. options are set in each table."""
    with contextlib.ExitStack() as stack:
        tables: list[dict[str, Any]] = []
        files: dict[int, tuple[str, IO[bytes]]] = {}  # by the position of the table
        for name, item in _named(data):
            table, file = _table(item, stack)
            if file:
                files[len(tables)] = file
            tables.append({**options, **table, **({"name": name} if name else {})})
        task = {**task, "report": {**task["report"], "tables": tables}}
        hashes = [(name, _hash(content)) for name, content in files.values()]
        key = hashlib.sha256(json.dumps(["report", sorted(nodes.bases), task, hashes]).encode()).digest()
        while True:
            token, _ = store.begin(key)
            task_id = "report-" + token
            try:
                earlier = nodes.call("GET", _path(task_id))
            except NotFoundError:
                _submit(nodes, {**task, "task_id": task_id}, files)
                break
            if earlier["state"] not in ("failed", "cancelled"):
                break
            _delete_uploads(nodes, earlier)
            store.end(key, token)
    ended = wait(nodes, task_id, progress)
    _delete_uploads(nodes, ended)
    store.end(key, token)
    return of_task(nodes, ended)


def wait(nodes: Nodes, task_id: str, progress: bool) -> Any:
    """Shows the newest stage of a task until the task has ended, and returns the task."""
    shown, looks, code = Progress(progress, 0), 0, ""
    while (task := nodes.call("GET", _path(task_id) + "?wait=1s", wait=1))["state"] not in FINAL:
        for stage in task.get("stages", [])[-1:]:
            shown.line(f"{stage['title']}: {stage.get('ended', 0)} of {stage['count']}")
        looks += 1
        if progress and looks % EXPLAIN_EVERY == 0:
            why = nodes.call("GET", _path(task_id) + "/explain")["why"]
            if why["code"] not in (code, "attempt", "nothing"):
                shown.waiting(why["text"])
            code = why["code"]
    shown.line("the task is " + task["state"], last=True)
    return task


def of_task(nodes: Nodes, task: Any) -> Report:
    """Returns the report of an ended task."""
    if task["state"] != "completed" and not task.get("has_report"):
        error = task.get("error") or {}
        raise TaskError(error.get("message") or "the task was " + task["state"], error.get("remedy", ""),
                        kind=error.get("kind", "unknown"), key=task["task_id"])
    report = Report(nodes, task["task_id"])
    failed = [f"there is no report for {part['value']!r}: {part['error']}"
              for part in report.document.get("parts") or () if part.get("error")]
    for text in [task["warning"], *failed] if task.get("warning") else failed:
        warnings.warn(text, AnswerWarning, stacklevel=4)
    return report


def _path(task_id: str) -> str:
    return "/v1/tasks/" + urllib.parse.quote(task_id, safe="")


def _named(data: Any) -> list[tuple[str, Any]]:
    """Returns the tables in data with their names. A list of dicts is one table."""
    if isinstance(data, Mapping):
        return [(str(name), item) for name, item in data.items()]
    if isinstance(data, (list, tuple)) and not any(isinstance(item, Mapping) for item in data):
        return [("", item) for item in data]
    return [("", data)]


def _table(item: Any, stack: contextlib.ExitStack) -> tuple[dict[str, Any], tuple[str, IO[bytes]] | None]:
    """Returns the fields of a table, and the name and the content of the file that it needs."""
    if isinstance(item, str) and "://" in item:
        return {"url": item}, None
    if isinstance(item, str) and re.fullmatch(r"batch_\w+", item) and not os.path.exists(item):
        return {"batch_id": item}, None
    rows = read(_with_index(item))
    if isinstance(rows, pathlib.Path):
        try:
            return {}, (rows.name, stack.enter_context(rows.open("rb")))
        except OSError as e:
            raise InvalidError(f"the table cannot be read: {e}", "name a readable file") from e
    if isinstance(rows, Texts) or not rows.size:
        raise InvalidError("a table has no rows or no columns", "use a DataFrame, a list of dicts or a path")
    content = stack.enter_context(tempfile.SpooledTemporaryFile(MEMORY_MAX))
    text = io.StringIO()
    writer = csv.writer(text, quoting=csv.QUOTE_ALL)
    writer.writerow(rows.names)
    for row in zip(*(rows.column(i) for i in range(len(rows.names)))):
        writer.writerow(map(text_of, row))
        content.write(text.getvalue().encode(errors="replace"))
        text.seek(0)
        text.truncate()
    return {"header_row": 1, "encoding": "utf-8", "sheet": ""}, ("table.csv", content)


def _with_index(item: Any) -> Any:
    """Makes columns of a pandas index that holds data: one with a name, or the dates of a time series."""
    if hasattr(item, "iloc") and hasattr(item, "columns") and (
            any(name is not None for name in item.index.names) or item.index.dtype.kind == "M"):
        return item.reset_index(allow_duplicates=True)
    return item


def _hash(content: IO[bytes]) -> str:
    digest = hashlib.sha256()
    content.seek(0)
    while chunk := content.read(CHUNK_BYTES):
        digest.update(chunk)
    return digest.hexdigest()


def _submit(nodes: Nodes, task: Mapping[str, Any], files: Mapping[int, tuple[str, IO[bytes]]]) -> None:
    try:
        for i, (name, content) in files.items():
            task["report"]["tables"][i]["file_id"] = nodes.upload(name, content, f"{task['task_id']}-{i}")["id"]
        submitted = nodes.call("POST", "/v1/tasks", task)
    except Error as e:
        if not isinstance(e, UnavailableError):  # Otherwise the task may exist.
            _delete_uploads(nodes, task)
        raise
    if submitted.get("warning"):
        warnings.warn(submitted["warning"], stacklevel=4)


def _delete_uploads(nodes: Nodes, task: Mapping[str, Any]) -> None:
    """Deletes the files of a task of this module. Each was uploaded only for that task."""
    for file_id in [table["file_id"] for table in task["report"]["tables"] if "file_id" in table]:
        try:
            nodes.call("DELETE", "/v1/files/" + file_id)
        except NotFoundError:
            pass
        except Error as e:
            warnings.warn(f"the upload {file_id} was not deleted: {e}", stacklevel=4)
