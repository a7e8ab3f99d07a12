"""Errors, each with the message of the server and how to solve the problem."""

from __future__ import annotations

import json
import re
from typing import Any


class Error(Exception):
    """Base class of all errors of this package."""

    def __init__(self, message: str, remedy: str = "", *, kind: str = "unknown", status: int = 0, key: str = "",
                 request_id: str = "", retry_after: float = 0) -> None:
        super().__init__(message, remedy)
        self.message = message
        self.remedy = remedy  # how to solve the problem; may be empty
        self.kind = kind  # as in the problems of the API
        self.status = status  # HTTP status; 0: there was no response
        self.key = key  # field, task or file with the problem
        self.request_id = request_id  # in the log of the node
        self.retry_after = retry_after  # seconds that the server asks to wait

    def __str__(self) -> str:
        return f"{self.message} ({self.remedy})" if self.remedy else self.message


class InvalidError(Error, ValueError):
    """The input is invalid."""


class NotFoundError(Error):
    """The task, batch or file does not exist."""


class ConflictError(Error):
    """The request contradicts an earlier one."""


class RefusedError(Error):
    """The API key is missing or invalid, or does not permit the request."""


class UnavailableError(Error):
    """The nodes cannot be reached, are busy, or have no space. A later attempt may succeed."""


class TaskError(Error):
    """A task failed or was cancelled, or its answer is not complete. key is its id."""


class AnswerWarning(UserWarning):
    """An answer may be wrong, for example because the engine truncated the prompt."""


class QuestionsError(Error):
    """Some questions of a map have no answer."""

    def __init__(self, message: str, remedy: str = "", *, failures: dict[int, str] | None = None,
                 result: Any = None) -> None:
        super().__init__(message, remedy)
        self.failures = failures or {}  # reasons by the number of the row, from 0
        self.result = result  # what errors="keep" returns


_CLASSES: dict[str, type[Error]] = {
    "invalid": InvalidError, "too_large": InvalidError, "not_found": NotFoundError, "conflict": ConflictError,
    "refused": RefusedError, "fenced": UnavailableError, "unavailable": UnavailableError, "timeout": UnavailableError,
    "overloaded": UnavailableError, "no_space": UnavailableError, "malformed": UnavailableError}

_KINDS = {400: "invalid", 401: "refused", 403: "refused", 404: "not_found", 408: "timeout", 409: "conflict",
          413: "too_large", 422: "invalid", 429: "overloaded", 502: "unavailable", 503: "unavailable", 504: "timeout",
          507: "no_space"}


def error_of(status: int, body: bytes, retry_after: float = 0) -> Error:
    """Returns the error of a response: a problem of the API, an error object of OpenAI's API, or a proxy's text."""
    kind = _KINDS.get(status, "unknown")
    try:
        problem = json.loads(body)
    except ValueError:
        problem = None
    if isinstance(problem, dict) and "kind" in problem:
        kind = str(problem["kind"])
        return _CLASSES.get(kind, Error)(
            problem.get("detail") or problem.get("title") or f"HTTP status {status}", problem.get("remedy", ""),
            kind=kind, status=status, key=problem.get("key", ""), request_id=problem.get("request_id", ""),
            retry_after=retry_after)
    if isinstance(problem, dict) and isinstance(problem.get("error"), dict):
        inner = problem["error"]
        return _CLASSES.get(kind, Error)(*_split(str(inner.get("message"))), kind=kind, status=status,
                                         key=inner.get("param") or "", retry_after=retry_after)
    text = body[:200].decode("utf-8", "replace").strip()
    remedy = "start its address with https://" if "HTTP request to an HTTPS server" in text else ""
    return _CLASSES.get(kind, Error)(f"HTTP status {status}: {text}", remedy, kind=kind, status=status,
                                     retry_after=retry_after)


def _split(text: str) -> tuple[str, str]:
    """Separates the remedy from the message. An error object of OpenAI's API has it as the second sentence."""
    for part in re.finditer(r'"(?:[^"\\]|\\.)*"|\. ([A-Z])(?=[a-z ])', text):  # A quoted text ends no sentence.
        if part[1]:
            return text[:part.start()], part[1].lower() + text[part.end():].removesuffix(".")
    return text, ""
