"""Answers of earlier runs, and the batches that have not ended, in a local SQLite file."""

from __future__ import annotations

import os
import pathlib
import sqlite3
import sys
from typing import Iterable, Mapping

from .errors import Error

Key = bytes  # hash of a question and of what it is sent to

_CHUNK = 500  # keys of one query; SQLite allows 999 parameters

_TABLES = """
CREATE TABLE IF NOT EXISTS answers (key BLOB PRIMARY KEY, answer TEXT NOT NULL) WITHOUT ROWID;
CREATE TABLE IF NOT EXISTS asked (key BLOB PRIMARY KEY, file TEXT NOT NULL, fresh INTEGER NOT NULL) WITHOUT ROWID;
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
    """An open file of answers. Several processes may use the file at once."""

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

    def answers(self, keys: Iterable[Key]) -> dict[Key, str]:
        """Returns the answers that there are. Earlier versions also kept empty ones."""
        found = self._select("SELECT key, answer FROM answers WHERE key IN", keys)
        return {key: answer for key, answer in found if answer.strip()}

    def keep(self, answers: Mapping[Key, str]) -> None:
        self._write("INSERT OR REPLACE INTO answers VALUES (?, ?)", answers.items())

    def forget(self, keys: Iterable[Key | None]) -> None:
        self._write("DELETE FROM answers WHERE key = ?", ((key,) for key in keys))

    def begin(self, file: str, keys: Iterable[Key], fresh: bool) -> None:
        """Notes that a batch of a file asks these questions, until end."""
        self._write("INSERT OR REPLACE INTO asked VALUES (?, ?, ?)", ((key, file, fresh) for key in keys))

    def begun(self, keys: Iterable[Key], fresh: bool) -> dict[str, list[Key]]:
        """Returns which of these questions batches ask, by their files. fresh: only those that began with fresh."""
        files: dict[str, list[Key]] = {}
        for key, file in self._select(f"SELECT key, file FROM asked WHERE fresh >= {int(fresh)} AND key IN", keys):
            files.setdefault(file, []).append(key)
        return files

    def end(self, keys: Iterable[Key]) -> None:
        self._write("DELETE FROM asked WHERE key = ?", ((key,) for key in keys))

    def _select(self, query: str, keys: Iterable[Key]) -> Iterable[tuple[Key, str]]:
        every = list(keys)
        for at in range(0, len(every), _CHUNK):
            part = every[at:at + _CHUNK]
            yield from self._db.execute(f"{query} ({','.join('?' * len(part))})", part)

    def _write(self, query: str, rows: Iterable[tuple[object, ...]]) -> None:
        self._db.execute("BEGIN IMMEDIATE")
        try:
            self._db.executemany(query, rows)
        except BaseException:
            self._db.execute("ROLLBACK")
            raise
        self._db.execute("COMMIT")
