"""Progress of a map on one line of a terminal or notebook."""

from __future__ import annotations

import math
import sys
import time
from typing import Any, Mapping, TextIO

EVERY = 0.2  # seconds between two updates
STEPS = {"embedding": "embedding requests", "first_model": "questions to the first model", "pairs": "pairs"}


class Progress:
    """Shows how many questions are answered."""

    def __init__(self, on: bool, reused: int, out: TextIO | None = None) -> None:
        if out is None and on:
            if "ipykernel" in sys.modules:
                out = sys.stdout  # notebooks show standard error as a fault
            elif sys.stderr is not None and sys.stderr.isatty():
                out = sys.stderr
        self._out = out if on else None
        self.reused = reused
        self._began = time.monotonic()
        self._next = 0.0
        self._width = 0
        self._reason = ""

    def waiting(self, reason: str) -> None:
        """Prints why the batch waits, once for each reason."""
        if self._out is not None and reason and reason != self._reason:
            self._out.write("\r" + f"waiting: {reason}".ljust(self._width) + "\n")
            self._out.flush()
        self._reason = reason

    def show(self, answered: int, failed: int, total: int, last: bool = False) -> None:
        now = time.monotonic()
        if self._out is None or now < self._next and not last:
            return
        self._next = now + EVERY
        self.line(describe(answered, failed, total, self.reused, now - self._began), last)

    def line(self, text: str, last: bool = False) -> None:
        """Replaces the line."""
        if self._out is None:
            return
        self._out.write("\r" + text.ljust(self._width) + ("\n" if last else ""))
        self._out.flush()
        self._width = len(text)


def describe(answered: int, failed: int, total: int, reused: int, seconds: float) -> str:
    """Returns the line."""
    text = f"{answered} of {total} questions answered"
    if failed:
        text += f", {failed} failed"
    if reused:
        text += f", {reused} reused"
    done = answered + failed
    if done and seconds >= 1:
        rate = done / seconds
        text += f", {rate:.3g}/s" if rate >= 1 else f", {60 * rate:.3g}/min"
        if done < total:
            left = round((total - done) / rate)
            text += f", {left // 3600}:{left // 60 % 60:02}:{left % 60:02} left"
    return text


def describe_round(state: Mapping[str, Any]) -> str:
    """Returns the line of a job that asks in rounds."""
    step = STEPS.get(state["step"], "questions")
    return f"{state['column']}, round {state['number']}: {state['ended']} of {state['lines']} {step}"


def describe_cascade(report: Mapping[str, Any]) -> str:
    """Returns the summary of a question with an accuracy."""
    text = f"{report['column']}: {report['predicted_cells']} of {report['cells']} cells predicted"
    bound = math.floor(1000 * report["bound"] + 1e-9) / 10
    return f"{text}; at least {bound} % agree with the model, with 95 % confidence" if report["saved"] else text
