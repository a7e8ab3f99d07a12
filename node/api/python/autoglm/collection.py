"""Collections: documents on the server that can be searched."""

from __future__ import annotations

import dataclasses
import hashlib
import os
import pathlib
import urllib.parse
import uuid
from typing import Any, Iterable, Iterator, Mapping

from .errors import Error, InvalidError, NotFoundError
from .nodes import Nodes

GROUP_FILES = 500  # Small files share a request, up to these limits.
GROUP_BYTES = 4 << 20
UPLOAD_MAX = 256 << 20  # bytes of one file
READ_WAIT = 120  # seconds for a node that must build an index first

DOCUMENTS = (".txt", ".text", ".rst", ".md", ".markdown", ".mdx", ".html", ".htm", ".xhtml", ".docx", ".docm", ".pdf",
             ".png", ".jpg", ".jpeg", ".gif", ".bmp", ".webp", ".tif", ".tiff")
TABLES = (".csv", ".tsv", ".tab", ".json", ".jsonl", ".ndjson", ".xlsx", ".xlsm", ".xltx", ".xltm", ".xlam",
          ".parquet", ".pq")


@dataclasses.dataclass(frozen=True)
class Passage:
    """A part of a document that a search has found. page is 0 if the format has no pages."""

    id: str
    title: str
    text: str
    source: str
    page: int
    score: float


class Passages(list[Passage]):
    """The result of a search, with the best passage first. note says why embeddings were not used."""

    note: str = ""


@dataclasses.dataclass
class AddedFiles:
    """The names of the files that a call has added, by their outcome."""

    added: list[str] = dataclasses.field(default_factory=list)
    replaced: list[str] = dataclasses.field(default_factory=list)
    unchanged: list[str] = dataclasses.field(default_factory=list)
    skipped: list[str] = dataclasses.field(default_factory=list)  # hidden or unsupported
    failed: dict[str, str] = dataclasses.field(default_factory=dict)  # with the reasons
    unread: dict[str, list[int]] = dataclasses.field(default_factory=dict)  # pages without text


def path_of(name: str, rest: str = "", query: Mapping[str, Any] | None = None) -> str:
    """Returns the path of a route of a collection. Parameters that are None are left out."""
    if not name:
        raise InvalidError("the name of the collection is empty")
    given = {key: value for key, value in (query or {}).items() if value is not None}
    return f"/v1/collections/{urllib.parse.quote(name, safe='')}{rest}?{urllib.parse.urlencode(given, doseq=True)}"


def source_of(path: str | os.PathLike[str]) -> str:
    """Returns the name of a file in a collection: its path, relative to the working directory if it is inside."""
    clean = pathlib.Path(os.path.normpath(path))
    if clean.is_absolute() and clean.is_relative_to(os.getcwd()):
        clean = clean.relative_to(os.getcwd())
    return clean.as_posix()


def files_of(nodes: Nodes, name: str) -> list[dict[str, Any]]:
    """Returns all files of a collection."""
    files: list[dict[str, Any]] = []
    while True:
        query = {"limit": 2000, "after": files[-1]["source"] if files else None}
        page = nodes.call("GET", path_of(name, "/files", query), wait=READ_WAIT)
        files += page["files"]
        if not page.get("has_more"):
            return files


def search(nodes: Nodes, name: str, question: str, limit: int) -> Passages:
    """Returns the best passages for a question."""
    found = nodes.call("GET", path_of(name, "/search", {"query": question, "limit": limit}), wait=READ_WAIT)
    passages = Passages(Passage(*(p[field.name] for field in dataclasses.fields(Passage))) for p in found["passages"])
    passages.note = found.get("note", "")
    return passages


class Adder:
    """Adds files to a collection. options are the query parameters of the route."""

    def __init__(self, nodes: Nodes, name: str, options: Mapping[str, str | None]) -> None:
        self._nodes, self._name, self._options = nodes, name, options
        self._result = AddedFiles()

    def add(self, paths: Iterable[str | os.PathLike[str]]) -> AddedFiles:
        """Sends the files that differ from the stored ones."""
        sources = dict.fromkeys(source_of(file) for path in paths for file in self._find(os.fspath(path)))
        try:
            stored = {file["source"]: file for file in files_of(self._nodes, self._name)}
        except NotFoundError:
            stored = {}
        group: list[tuple[str, bytes]] = []
        size = 0
        for source in sources:
            try:
                data = _read(source)
            except (OSError, ValueError) as e:
                self._result.failed[source] = str(e)
                continue
            if source in stored and self._same(stored[source], data):
                self._record({**stored[source], "status": "unchanged"})
                continue
            if len(group) == GROUP_FILES or group and size + len(data) > GROUP_BYTES:
                self._send(group)
                group, size = [], 0
            group.append((source, data))
            size += len(data)
        self._send(group)  # Without files, the request still sets the embedding model.
        return self._result

    def _find(self, path: str) -> Iterator[str]:
        if not os.path.exists(path):
            raise NotFoundError(f"there is no file or folder {path!r}", "check the path; nothing was added")
        if not os.path.isdir(path):
            yield path
            return
        try:
            entries = sorted(os.scandir(path), key=lambda entry: entry.name)
        except OSError as e:
            self._result.failed[source_of(path)] = str(e)
            return
        for entry in entries:
            hidden = entry.name.startswith((".", "~$"))
            if not hidden and entry.is_dir(follow_symlinks=False):
                yield from self._find(entry.path)
            elif not hidden and entry.name.lower().endswith(DOCUMENTS + TABLES):
                yield entry.path
            else:
                self._result.skipped.append(source_of(entry.path))

    def _same(self, stored: Mapping[str, Any], data: bytes) -> bool:
        columns = () if stored["source"].lower().endswith(DOCUMENTS) else ("text_column", "title_column")
        return (stored["sha256"] == hashlib.sha256(data).hexdigest()
                and all(stored.get(column) == self._options[column] for column in columns))

    def _send(self, group: list[tuple[str, bytes]]) -> None:
        """Sends one request. If it is too large, sends halves, down to single files."""
        boundary = uuid.uuid4().hex
        parts = [f'--{boundary}\r\nContent-Disposition: form-data; name="file"; '
                 f"filename*=UTF-8''{urllib.parse.quote(source, safe='')}\r\n\r\n".encode() + data + b"\r\n"
                 for source, data in group]
        try:
            response = self._nodes.post(path_of(self._name, "/files", self._options),
                                        b"".join([*parts, f"--{boundary}--\r\n".encode()]),
                                        "multipart/form-data; boundary=" + boundary)
        except Error as e:
            if "http.body_max" not in e.remedy or not group:
                raise
            if len(group) == 1:
                self._result.failed[group[0][0]] = str(e)
            else:
                self._send(group[:len(group) // 2])
                self._send(group[len(group) // 2:])
            return
        for file in response["files"]:
            self._record(file)

    def _record(self, file: Mapping[str, Any]) -> None:
        if error := file.get("error"):
            self._result.failed[file["source"]] = "; ".join(filter(None, [error["detail"], error.get("remedy")]))
            return
        getattr(self._result, file["status"]).append(file["source"])
        if file.get("unread"):
            self._result.unread[file["source"]] = file["unread"]


def _read(source: str) -> bytes:
    source.encode()  # It raises a ValueError for a name that is not UTF-8.
    if not os.path.isfile(source):
        raise ValueError("it is not a regular file")
    if os.path.getsize(source) > UPLOAD_MAX:
        raise ValueError(f"the file has more than {UPLOAD_MAX >> 20} MiB, which is the limit")
    return pathlib.Path(source).read_bytes()
