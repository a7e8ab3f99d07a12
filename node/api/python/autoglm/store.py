"""A local SQLite file with the jobs that have not ended, the name of a cache, and answers of earlier versions."""

from __future__ import annotations

import hashlib
import json
import os
import pathlib
import sqlite3
import sys
import uuid
from typing import Any, Mapping, Sequence

from .errors import Error

_TABLES = """
CREATE TABLE IF NOT EXISTS answers (key BLOB PRIMARY KEY, answer TEXT NOT NULL) WITHOUT ROWID;
CREATE TABLE IF NOT EXISTS tokens (key BLOB PRIMARY KEY, token TEXT NOT NULL) WITHOUT ROWID;
"""


def default_path() -> pathlib.Path:
    """Returns the file in the user's cache directory."""
    home = pathlib.Path.home()
    if sys.platform == "darwin":
        base = home / "Library" / "Caches"
    elif sys.platform == "win32":
        base = pathlib.Path(os.environ.get("LOCALAPPDATA") or home / "AppData" / "Local")
    else:
        base = pathlib.Path(os.environ.get("XDG_CACHE_HOME") or home / ".cache")
    return base / "autoglm" / "python.db"


class Store:
    """The open file. Several processes may use the file at once."""

    def __init__(self, path: pathlib.Path) -> None:
        self._path = path
        try:
            path.parent.mkdir(mode=0o700, parents=True, exist_ok=True)
            os.close(os.open(path, os.O_CREAT | os.O_RDWR, 0o600))  # answers are as confidential as the data
            self._db = sqlite3.connect(path, timeout=60, isolation_level=None)
            try:
                self._db.executescript(_TABLES)
            except sqlite3.Error:
                self._db.close()
                raise
        except (OSError, sqlite3.Error) as e:
            raise self._unusable(e) from e

    def __enter__(self) -> Store:
        return self

    def __exit__(self, kind: object, error: object, trace: object) -> None:
        self._db.close()
        if isinstance(error, sqlite3.Error):
            raise self._unusable(error) from error

    def _unusable(self, error: Exception) -> Error:
        return Error(f"the file of answers {self._path} cannot be used: {error}",
                     "name another file: Client(answers='answers.db')")

    def cache(self) -> str:
        """Returns the name of this file's part of the cache on the server."""
        return "python-" + self.begin(b"cache")[0]

    def begin(self, key: bytes) -> tuple[str, bool]:
        """Returns the random token that a key has until end, and whether it had that token before."""
        new = uuid.uuid4().hex
        with self._db:
            self._db.execute("BEGIN IMMEDIATE")
            self._db.execute("INSERT OR IGNORE INTO tokens VALUES (?, ?)", (key, new))
            token, = self._db.execute("SELECT token FROM tokens WHERE key = ?", (key,)).fetchone()
        return token, token != new

    def has(self, key: bytes) -> bool:
        return self._db.execute("SELECT 1 FROM tokens WHERE key = ?", (key,)).fetchone() is not None

    def end(self, key: bytes, token: str | None = None) -> None:
        """Removes a key. With a token, it keeps a key to which another call has given a new one."""
        self._db.execute("DELETE FROM tokens WHERE key = ? AND token = coalesce(?, token)", (key, token))

    def has_answers(self) -> bool:
        return self._db.execute("SELECT 1 FROM answers LIMIT 1").fetchone() is not None

    def answer(self, bases: Sequence[str], task: Mapping[str, Any]) -> str | None:
        """Returns the answer that an earlier version has kept for a task that it sent to these nodes."""
        key = hashlib.sha256(json.dumps([sorted(bases), task], sort_keys=True).encode()).digest()[:16]
        found = self._db.execute("SELECT answer FROM answers WHERE key = ?", (key,)).fetchone()
        return str(found[0]) if found else None
