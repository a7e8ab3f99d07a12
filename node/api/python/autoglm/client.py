"""The client: a map over data, and single tasks."""

from __future__ import annotations

import copy
import hashlib
import json
import os
import pathlib
import threading
import uuid
import warnings
from typing import Any, Iterable, Literal, Mapping, Sequence, TypeVar, overload

from .batch import Run
from .errors import AnswerWarning, InvalidError, QuestionsError, TaskError
from .nodes import from_environment
from .question import Question
from .result import incomplete, summarise
from .rows import ERRORS, WARNINGS, Answers, Frame, Texts, read
from .schema import Schema, schema_of
from .store import Key, Store, default_path

T = TypeVar("T")
FrameT = TypeVar("FrameT", bound=Frame)
Errors = Literal["keep", "raise"]

POLL = 10  # seconds that a node may wait for the end of a task


class Client:
    """Client of a node or a cluster. It is safe for several threads.

    url: address of a node; separate several nodes of a cluster with commas: if one fails, the next is used.
        Default: the environment variable AUTOGLM_SERVER, or http://127.0.0.1:8080.
    api_key: default: AUTOGLM_API_KEY, or the key in the file AUTOGLM_API_KEY_FILE.
    ca_file: certificate authority for https, like ca.crt from autoglm init. Default: AUTOGLM_CA_FILE.
    answers: file that keeps answers for later runs. Default: autoglm/python.db in the cache directory of the user.
    """

    def __init__(self, url: str | None = None, api_key: str | None = None, *, ca_file: str | None = None,
                 answers: str | os.PathLike[str] | None = None) -> None:
        self._nodes = from_environment(url, api_key, ca_file)
        self._answers = pathlib.Path(answers) if answers else default_path()

    def until(self, stop: threading.Event) -> Client:
        """Returns the same client, whose calls end with an exception soon after stop is set."""
        other = copy.copy(self)
        other._nodes = self._nodes.until(stop)
        return other

    @overload
    def ask(self, prompt: str, model: str | None = ..., system: str | None = ..., schema: None = ..., *,
            max_tokens: int | None = ..., temperature: float | None = ..., reasoning_effort: str | None = ...,
            params: Mapping[str, Any] | None = ...) -> str: ...

    @overload
    def ask(self, prompt: str, model: str | None = ..., system: str | None = ..., *, schema: type[T],
            max_tokens: int | None = ..., temperature: float | None = ..., reasoning_effort: str | None = ...,
            params: Mapping[str, Any] | None = ...) -> T: ...

    @overload
    def ask(self, prompt: str, model: str | None = ..., system: str | None = ..., *, schema: dict[str, Any],
            max_tokens: int | None = ..., temperature: float | None = ..., reasoning_effort: str | None = ...,
            params: Mapping[str, Any] | None = ...) -> Any: ...

    def ask(self, prompt: str, model: str | None = None, system: str | None = None, schema: Any = None, *,
            max_tokens: int | None = None, temperature: float | None = None, reasoning_effort: str | None = None,
            params: Mapping[str, Any] | None = None) -> Any:
        """Runs one task and returns its answer: a text, or an object if there is a schema.

        An answer that is cut off or empty raises TaskError. See map for the other arguments.
        """
        form = None if schema is None else schema_of(schema)
        fields = _fields(model, system, form, max_tokens, temperature, reasoning_effort, params)
        task: Any = {"task_id": str(uuid.uuid4()), "prompt": prompt, **fields}
        submitted = self._nodes.call("POST", "/v1/tasks", task)  # a repetition is harmless, as the task has an id
        if submitted.get("warning"):
            warnings.warn(submitted["warning"], stacklevel=2)
        while task.get("state") not in ("completed", "failed", "cancelled"):
            task = self._nodes.call("GET", f"/v1/tasks/{task['task_id']}?wait={POLL}s", wait=POLL)
        if task["state"] != "completed":
            error = task.get("error") or {}
            raise TaskError(error.get("message") or "the task was " + task["state"], error.get("remedy", ""),
                            kind=error.get("kind", "unknown"), key=task["task_id"])
        if reason := incomplete(task):
            raise TaskError(reason, kind="incomplete", key=task["task_id"])
        if task.get("warning"):
            warnings.warn(task["warning"], AnswerWarning, stacklevel=2)
        answer = task["answer"]
        if form is None:
            return answer
        try:
            return form.parse(answer)[1]
        except (TypeError, ValueError) as e:
            raise TaskError(f"the answer does not fit the schema: {e}", kind="malformed", key=task["task_id"]) from e

    @overload
    def map(self, data: FrameT, question: str, *, column: str | None = ..., schema: Any = ..., model: str | None = ...,
            system: str | None = ..., fresh: bool = ..., progress: bool = ..., errors: Errors = ...,
            max_tokens: int | None = ..., temperature: float | None = ..., reasoning_effort: str | None = ...,
            params: Mapping[str, Any] | None = ...) -> FrameT: ...

    @overload
    def map(self, data: Iterable[str], question: str, *, schema: None = ..., model: str | None = ...,
            system: str | None = ..., fresh: bool = ..., progress: bool = ..., errors: Errors = ...,
            max_tokens: int | None = ..., temperature: float | None = ..., reasoning_effort: str | None = ...,
            params: Mapping[str, Any] | None = ...) -> Answers[str | None]: ...

    @overload
    def map(self, data: Iterable[str], question: str, *, schema: type[T], model: str | None = ...,
            system: str | None = ..., fresh: bool = ..., progress: bool = ..., errors: Errors = ...,
            max_tokens: int | None = ..., temperature: float | None = ..., reasoning_effort: str | None = ...,
            params: Mapping[str, Any] | None = ...) -> Answers[T | None]: ...

    @overload
    def map(self, data: Iterable[str], question: str, *, schema: dict[str, Any], model: str | None = ...,
            system: str | None = ..., fresh: bool = ..., progress: bool = ..., errors: Errors = ...,
            max_tokens: int | None = ..., temperature: float | None = ..., reasoning_effort: str | None = ...,
            params: Mapping[str, Any] | None = ...) -> Answers[Any]: ...

    @overload
    def map(self, data: Iterable[Mapping[str, Any]], question: str, *, column: str | None = ..., schema: Any = ...,
            model: str | None = ..., system: str | None = ..., fresh: bool = ..., progress: bool = ...,
            errors: Errors = ..., max_tokens: int | None = ..., temperature: float | None = ...,
            reasoning_effort: str | None = ..., params: Mapping[str, Any] | None = ...) -> Answers[dict[str, Any]]: ...

    def map(self, data: Any, question: str, *, column: str | None = None, schema: Any = None, model: str | None = None,
            system: str | None = None, fresh: bool = False, progress: bool = True, errors: Errors = "keep",
            max_tokens: int | None = None, temperature: float | None = None, reasoning_effort: str | None = None,
            params: Mapping[str, Any] | None = None) -> Any:
        """Asks a question about each row of data, and returns the data with the answers.

        data: a DataFrame or a list of dicts, which get new columns, or a list of texts, for which a list is returned.
        question: {Name} stands for the cell in that column; for texts, {} or the end of the question for the text.
        column: name of the new column.
        schema: dataclass, Pydantic model or JSON schema of the answer. It fills a column for each property.
        max_tokens: maximum number of tokens of an answer, including the model's thinking.
        temperature: sampling temperature, 0 to 2.
        reasoning_effort: none, minimal, low, medium, high, xhigh or max.
        params: further fields of each request to the engine, like {"top_k": 20}.
        fresh: ask again, although an earlier run has the answer.
        progress: show progress in terminals and notebooks.
        errors: "keep" gives None for failed rows, and the reasons in the column errors, or in the attribute errors of
            a list of answers. "raise" raises QuestionsError after all questions have ended. An answer that is cut
            off or empty is a failure.

        Warnings about answers are in the column warnings, or in the attribute warnings of a list of answers. They are
        also issued as AnswerWarning.
        """
        if errors not in ("keep", "raise"):
            raise InvalidError(f"errors is {errors!r}", 'use "keep" or "raise"')
        form = None if schema is None else schema_of(schema)
        fields = _fields(model, system, form, max_tokens, temperature, reasoning_effort, params)
        rows = read(data)
        if isinstance(rows, Texts) and not rows.items:  # or an empty list of dicts
            return Answers()
        asked = _question(question, rows.columns if isinstance(rows, Texts) else None)
        if isinstance(rows, Texts):
            names = [""]
            if column is not None:
                raise InvalidError("column is set, but the data is a list of texts", "use it only for tables")
        else:
            names = _new_columns(column, form)
        cells = [rows.cells(place) for place in asked.places(rows.columns)]
        questions = [asked.fill(row) for row in zip(*cells)]
        keys: list[Key | None] = [None] * len(questions)
        tasks: dict[Key, dict[str, Any]] = {}
        for i, text in enumerate(questions):
            if text:
                task = {"prompt": text, **fields}
                keys[i] = key = self._key(task)
                tasks[key] = task
        with Store(self._answers) as store:
            run = Run(self._nodes, store, tasks)
            run.run(fresh, progress)
            values, failures = _values(keys, run, form, isinstance(rows, Texts))
            store.forget(keys[i] for i in failures)  # an answer that does not fit is asked again
        warned = {i: run.warnings[key] for i, key in enumerate(keys) if key in run.warnings}
        for summary in summarise(warned.values()):
            warnings.warn(summary, AnswerWarning, stacklevel=2)
        result: Any
        if isinstance(rows, Texts):
            result = Answers(values, failures, warned)
        else:
            filled: dict[str, Sequence[Any]] = {names[0]: values}
            if form:
                filled = {name: [v.get(name) if isinstance(v, dict) else None for v in values] for name in names}
            for name, notes in ((ERRORS, failures), (WARNINGS, warned)):
                if notes:
                    filled[_free(name, [*rows.columns, *names])] = [notes.get(i) for i in range(len(values))]
            result = rows.add(filled)
        if failures and errors == "raise":
            row, reason = next(iter(failures.items()))
            raise QuestionsError(f"{len(failures)} of {len(values)} rows have no answer; row {row}: {reason}",
                                 "call it again to ask them again", failures=failures, result=result)
        return result

    def _key(self, task: Mapping[str, Any]) -> Key:
        """Returns the hash of a question to these nodes."""
        text = json.dumps([sorted(self._nodes.bases), task], sort_keys=True)
        return hashlib.sha256(text.encode()).digest()[:16]


def _fields(model: str | None, system: str | None, form: Schema | None, max_tokens: int | None,
            temperature: float | None, reasoning_effort: str | None, params: Mapping[str, Any] | None
            ) -> dict[str, Any]:
    """Returns the fields of a task beside its prompt. Those that are not set are left out."""
    fields = {"model": model or None, "system": system or None, "response_format": form and form.response_format,
              "max_tokens": max_tokens, "temperature": temperature, "reasoning_effort": reasoning_effort,
              "params": dict(params) if params else None}
    try:
        json.dumps(fields, allow_nan=False)
    except (TypeError, ValueError) as e:
        raise InvalidError(f"an argument cannot be sent as JSON: {e}", "use texts, numbers, lists and dicts") from e
    return {name: value for name, value in fields.items() if value is not None}


def _question(text: str, texts: Sequence[str] | None) -> Question:
    """Reads a question about a table, or about texts."""
    question = Question(text)
    if texts is None:
        if not question.names:
            raise InvalidError(f"the question names no column: {text[:100]!r}", "write one in braces, like {Phone}")
        return question
    if not question.names:
        return Question(text + ("{}" if text[-1:].isspace() else " {}"))
    for name in question.names:
        if name:
            raise InvalidError(f"the question names the column {name!r}, but the data is a list of texts",
                               "write {} for the text, or use a list of dicts")
    return question


def _new_columns(column: str | None, form: Schema | None) -> list[str]:
    if form is None:
        if not column:
            raise InvalidError("the new column has no name", 'name it: column="phone"')
        return [column]
    if column:
        raise InvalidError("column and schema exclude each other", "the properties of the schema name the new columns")
    return form.columns


def _values(keys: Sequence[Key | None], run: Run, form: Schema | None, objects: bool
            ) -> tuple[list[Any], dict[int, str]]:
    """Returns the value of each row, None where there is none, and the reasons of failures."""
    values: list[Any] = []
    failures: dict[int, str] = {}
    for i, key in enumerate(keys):
        value = None
        if key in run.failures:
            failures[i] = run.failures[key]
        elif key is not None:
            answer = run.answers[key]
            if form is None:
                value = answer.strip()
            else:
                try:
                    value = form.parse(answer)[1 if objects else 0]
                except (TypeError, ValueError) as e:
                    failures[i] = f"the answer does not fit the schema: {e}"
        values.append(value)
    return values, failures


def _free(name: str, taken: Sequence[str]) -> str:
    """Returns name, or name_2 and so on if it is taken."""
    free, n = name, 2
    while free in taken:
        free, n = f"{name}_{n}", n + 1
    return free
