"""Questions as one batch of the cluster, which continues if this process ends."""

from __future__ import annotations

import json
import tempfile
import time
import urllib.parse
import uuid
from typing import Any, Iterable, Mapping

from .errors import Error, InvalidError, NotFoundError
from .nodes import Nodes
from .progress import Progress
from .result import incomplete
from .store import Key, Store

FINAL = ("completed", "failed", "expired", "cancelled")
PROMPT_MAX = 1 << 20  # bytes of a question and the system message
LOOK_MIN, LOOK_MAX = 0.05, 1.0  # seconds between two looks at a batch
# Seconds after the end of a batch until missing results are given up: results may have been deleted, and lines of a
# batch that was cancelled may never have been tasks.
LATE_COMPLETED, LATE_OTHER = 15.0, 3.0


class Run:
    """Asks questions and collects their answers."""

    def __init__(self, nodes: Nodes, store: Store, tasks: Mapping[Key, dict[str, Any]]) -> None:
        self._nodes = nodes
        self._store = store
        self._tasks = tasks
        self.answers: dict[Key, str] = {}
        self.failures: dict[Key, str] = {}
        self.warnings: dict[Key, str] = {}  # of answers

    def run(self, fresh: bool, progress: bool) -> None:
        """Asks what no earlier run has asked."""
        if not fresh:
            self.answers = self._store.answers(self._tasks)
        reused = len(self.answers)
        if reused == len(self._tasks):
            return
        self._shown = Progress(progress, reused)
        for file, keys in self._store.begun(self._open(), fresh).items():  # by a run that was interrupted or still runs
            try:
                self._follow(file, keys)
            except NotFoundError:  # the batch was deleted
                pass
            self._store.end(keys)
        self.failures.clear()  # these questions are asked again
        tasks = {key: self._tasks[key] for key in self._open()}
        for key in [key for key, task in tasks.items() if _size(task) > PROMPT_MAX]:
            self.failures[key] = f"the question has more than {PROMPT_MAX} bytes"
            del tasks[key]
        if tasks:
            file = self._upload(tasks)
            self._store.begin(file, tasks, fresh)  # before there is a batch: the next run finds it by its file
            batch = self._follow(file, tasks)
            self._store.end(tasks)
            if batch["status"] == "failed":
                problems = (batch.get("errors") or {}).get("data") or [{"message": "the batch failed"}]
                raise InvalidError(problems[0]["message"])
            for key in self._open():
                self.failures[key] = f"{batch['id']} is {batch['status']} and has no result of the question"
        self._show(last=True)

    def _open(self) -> list[Key]:
        return [key for key in self._tasks if key not in self.answers and key not in self.failures]

    def _upload(self, tasks: Mapping[Key, dict[str, Any]]) -> str:
        boundary = uuid.uuid4().hex
        with tempfile.SpooledTemporaryFile(max_size=8 << 20) as form:
            form.write((f"--{boundary}\r\nContent-Disposition: form-data; name=\"purpose\"\r\n\r\nbatch\r\n"
                        f"--{boundary}\r\nContent-Disposition: form-data; name=\"file\"; "
                        "filename=\"questions.jsonl\"\r\n\r\n").encode())
            for key, task in tasks.items():
                line = {"custom_id": key.hex(), "method": "POST", "url": "/v1/tasks", "body": task}
                form.write(json.dumps(line).encode() + b"\n")
            form.write(f"\r\n--{boundary}--\r\n".encode())
            file = self._nodes.upload(form, form.tell(), "multipart/form-data; boundary=" + boundary, boundary)
        return str(file["id"])

    def _show(self, last: bool = False) -> None:
        reused = self._shown.reused
        self._shown.show(len(self.answers) - reused, len(self.failures), len(self._tasks) - reused, last)

    def _follow(self, file: str, keys: Iterable[Key]) -> Any:
        """Makes a batch of a file, unless there is one, takes results until it has those of keys, and returns it."""
        request = {"input_file_id": file, "endpoint": "/v1/tasks", "completion_window": "7d", "mixed_models": True,
                   "metadata": {"client": "python"}}
        batch = self._nodes.call("POST", "/v1/batches", request, key="python-" + file)
        path = "/v1/batches/" + urllib.parse.quote(batch["id"], safe="")
        left = set(keys)
        cursor, pause, late = "", LOOK_MIN, 0.0
        while True:
            batch = self._nodes.call("GET", path)  # first: all that has ended by now is in the results
            self._shown.waiting(batch.get("waiting", ""))
            before = cursor
            cursor = self._take(batch["id"], cursor, left)
            self._show()
            now = time.monotonic()
            if not late or cursor != before:
                late = now + (LATE_COMPLETED if batch["status"] == "completed" else LATE_OTHER)
            if not left or batch["status"] == "failed" or batch["status"] in FINAL and now > late:
                return batch
            self._nodes.wait(pause)
            pause = min(1.2 * pause, LOOK_MAX)

    def _take(self, batch: str, cursor: str, left: set[Key]) -> str:
        """Keeps the results after cursor, removes their keys from left, and returns the cursor after them."""
        answers: dict[Key, str] = {}
        query = urllib.parse.urlencode({"batch": batch, "cursor": cursor} if cursor else {"batch": batch})
        for result in self._nodes.lines("/v1/results?" + query):
            cursor = result.get("cursor") or cursor
            if "custom_id" not in result:
                continue
            key = bytes.fromhex(result["custom_id"])
            left.discard(key)
            reason = incomplete(result) if result["state"] == "completed" else _failure(result)
            if not reason:
                answers[key] = result["answer"]
                if result.get("warning"):
                    self.warnings[key] = result["warning"]
            elif key in self._tasks:
                self.failures[key] = reason
        # An answer with a warning is asked again next time, because the user may have removed the
        # cause.
        self._store.keep({key: answer for key, answer in answers.items() if key not in self.warnings})
        self.answers.update((key, answer) for key, answer in answers.items() if key in self._tasks)
        return cursor


def _failure(result: Mapping[str, Any]) -> str:
    error = result.get("error") or {}
    return str(Error(error.get("message") or result["state"], error.get("remedy", "")))


def _size(task: Mapping[str, Any]) -> int:
    return len(task["prompt"].encode("utf-8", "replace")) + len(task.get("system", "").encode("utf-8", "replace"))
