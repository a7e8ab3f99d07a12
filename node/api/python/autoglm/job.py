"""A table job on the server: upload, watch and download. The job continues if this process ends."""

from __future__ import annotations

import hashlib
import json
import tempfile
import uuid
from typing import IO, Any, Callable, Iterator, Mapping, Sequence

from .errors import ConflictError, InvalidError, NotFoundError
from .nodes import Nodes
from .progress import Progress, describe_cascade, describe_round
from .store import Store

FINAL = ("completed", "failed", "expired", "cancelled")
LOOK_MIN, LOOK_MAX = 0.02, 1.0  # seconds between two looks at a batch
PAGE_ROWS = 5000
CELLS_MAX = 1000  # in one request that changes cells
IMPORT_BYTES = 512 << 10  # of answers in one request
MEMORY_MAX = 8 << 20  # bytes of a temporary file that stay in memory


def upload_once(nodes: Nodes, filename: str, content: IO[bytes]) -> str:
    """Uploads a table, and returns its id. The server keeps the same content only once."""
    digest = hashlib.sha256(json.dumps(filename).encode())
    content.seek(0)
    while chunk := content.read(1 << 20):
        digest.update(chunk)
    try:
        return str(nodes.upload(filename, content, "python-" + digest.hexdigest())["id"])
    except ConflictError:  # The file was deleted too often.
        return str(nodes.upload(filename, content, uuid.uuid4().hex)["id"])


class Job:
    """Asks the questions of a table object about a file."""

    def __init__(self, nodes: Nodes, store: Store, table: Mapping[str, Any]) -> None:
        self._nodes = nodes
        self._store = store
        self._table = table
        self._file = ""  # id of the upload
        self._key = b""  # of the job in the store
        self._token = ""  # idempotency key of the job
        self.batch: Any = None  # the newest run, as it was last seen
        self.pause_reason = ""  # why the job has not asked all questions

    def upload(self, filename: str, content: IO[bytes]) -> None:
        """Uploads the table."""
        self._file = upload_once(self._nodes, filename, content)
        self._key = hashlib.sha256(json.dumps([sorted(self._nodes.bases), self._file, self._table]).encode()).digest()

    def import_answers(self, known: Callable[[str], str | None]) -> None:
        """Adds answers to the cache of the server. known returns the answer to a prompt, if it has one."""
        answers: list[Any] = []
        size = 0
        with tempfile.SpooledTemporaryFile(MEMORY_MAX) as prompts:
            try:
                self._nodes.download(f"/v1/files/{self._file}/prompts", self._table, prompts)
            except NotFoundError:  # The creation of the job says what is missing.
                return
            for line in prompts:
                prompt = json.loads(line)
                if answer := known(prompt["prompt"]):
                    answers.append({**prompt, "answer": answer})
                    size += len(json.dumps(answers[-1]))
                if size > IMPORT_BYTES:
                    self._nodes.call("POST", "/v1/answers", {"table": self._table, "answers": answers})
                    answers, size = [], 0
        if answers:
            self._nodes.call("POST", "/v1/answers", {"table": self._table, "answers": answers})

    def start(self) -> None:
        """Creates the job, or continues the one that an equal call has left."""
        self._token, earlier = self._store.begin(self._key)
        try:
            self.batch = self._create()
        except ConflictError:
            if not earlier:
                raise
        else:
            stopped = self._store.has(self._stopped_key())
            if not earlier or self.batch["status"] not in FINAL and not stopped:
                return
            if stopped or self._table.get("fresh") and self.batch["status"] == "completed":
                # Another run keeps the answers of the job, asks the rest, and does not pause.
                self._watch(Progress(False, 0))
                self.batch, self.pause_reason = self._post("retry", key=uuid.uuid4().hex), ""
                return
        self._end()  # A new job finds the answers in the cache.
        self._token, _ = self._store.begin(self._key)
        self.batch = self._create()

    def pages(self, progress: bool) -> Iterator[Any]:
        """Waits for the end of the job, and returns the pages of its rows. A row may come again, with newer answers."""
        shown = Progress(progress, 0)
        self._watch(shown)
        after, more = 0, True
        while more:
            page = self._nodes.call("GET", f"/v1/batches/{self.batch['id']}/rows?limit={PAGE_ROWS}&after={after}")
            if page["batch"] != self.batch["id"]:  # A correction or a retry has started another run.
                newest = self._nodes.call("GET", "/v1/batches/" + page["batch"])
                if newest.get("table") != self.batch.get("table"):
                    self._end()
                    raise ConflictError("somebody has changed the questions of the job", "call again", kind="conflict")
                self.batch, after = newest, 0
                self._watch(shown)
                continue
            if "round" in self.batch["job"]:  # It has ended before it could fill any cell.
                cause = f"stopped, because {self.pause_reason}" if self.pause_reason else self.batch["status"]
                raise ConflictError(f"the job was {cause}", "the same call again continues it", kind="conflict")
            yield page
            after, more = page["last"], page["has_more"]
        if not self.pause_reason:
            self._end()

    def wait(self, progress: bool) -> None:
        """Waits for the end of the job, without reading its rows."""
        self._watch(Progress(progress, 0))
        if not self.pause_reason:
            self._end()

    def ask_again(self, cells: Sequence[tuple[int, str]]) -> None:
        """Makes the next job ask again for some cells, each given by the number of its row and its column."""
        for at in range(0, len(cells), CELLS_MAX):
            part = [{"row": row, "column": column, "ask_again": True} for row, column in cells[at:at + CELLS_MAX]]
            self._post("cells", {"cells": part, "start": False})

    def _create(self) -> Any:
        request = {"input_file_id": self._file, "table": self._table, "metadata": {"client": "python"}}
        try:
            return self._nodes.call("POST", "/v1/batches", request, key="python-" + self._token)
        except (InvalidError, NotFoundError) as e:
            self._end()
            if e.key in ("table", "reuse", "fresh", "cache") and e.message.startswith("Unknown parameter"):
                raise InvalidError("the server is too old for this package, because it has no table jobs",
                                   "upgrade the server", kind=e.kind, status=e.status) from e
            if e.key == "model":
                raise InvalidError(e.message, e.remedy, kind="invalid", status=e.status, key=e.key) from e
            raise

    def _stopped_key(self) -> bytes:
        """Returns the key in the store which says that the job was cancelled because it had paused itself."""
        return b"stopped " + self._token.encode()

    def _end(self) -> None:
        """Forgets the job, so that the next equal call creates another one."""
        self._store.end(self._key, self._token)
        self._store.end(self._stopped_key())

    def _post(self, action: str, body: Any = None, key: str = "") -> Any:
        return self._nodes.call("POST", f"/v1/batches/{self.batch['id']}/{action}", body, key=key)

    def _watch(self, shown: Progress) -> None:
        """Returns when the run has ended. It cancels a run that has paused itself."""
        pause = LOOK_MIN
        while True:
            ended = self.batch["status"] in FINAL
            counts, job = self.batch["request_counts"], self.batch["job"]
            shown.waiting(self.batch.get("waiting", ""))
            if "plan" in job:
                shown.reused, auxiliary = job["plan"]["reused"], job["plan"].get("auxiliary", 0)
                failed = counts["failed"] + job["incomplete"] - job["plan"].get("auxiliary_failed", 0)
                shown.show(counts["completed"] + counts["failed"] - auxiliary - failed, failed,
                           counts["total"] - auxiliary, ended)
            elif "round" in job:
                shown.line(describe_round(job["round"]), ended)
            if ended:
                for cascade in job.get("cascades", ()):
                    shown.line(describe_cascade(cascade), last=True)
                break
            if self.batch.get("pause_reason") and self.batch["status"] == "in_progress":
                self.pause_reason = self.batch["pause_reason"]
                self._store.begin(self._stopped_key())
                try:
                    self._post("cancel")
                except ConflictError:  # It has just ended.
                    pass
            self._nodes.wait(pause)
            pause = min(1.2 * pause, LOOK_MAX)
            self.batch = self._nodes.call("GET", "/v1/batches/" + self.batch["id"])
        if self.batch["status"] == "failed":
            self._end()
            problems = (self.batch.get("errors") or {}).get("data") or [{"message": "the batch failed"}]
            raise InvalidError(problems[0]["message"], kind="invalid")
