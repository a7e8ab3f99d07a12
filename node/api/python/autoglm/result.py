"""What the result of a completed task says about its answer."""

from __future__ import annotations

import re
from typing import Any, Iterable, Mapping

SUMMARIES_MAX = 10  # different warnings that one map issues


class CitedAnswer(str):
    """The answer to a question about a collection."""

    citations: list[dict[str, Any]]  # each with id, title, source, page and text; empty if no answer was found

    def __new__(cls, text: str, citations: Iterable[dict[str, Any]] = ()) -> CitedAnswer:
        answer = super().__new__(cls, text)
        answer.citations = list(citations)
        return answer


def incomplete(result: Mapping[str, Any]) -> str:
    """Returns why the answer must not be used as a complete one, or ""."""
    answer, warning = result.get("answer", ""), result.get("warning")
    if not answer.strip():
        return warning or "the answer is empty"
    if result.get("incomplete") or result.get("finish_reason") == "length":  # Older nodes set only the latter.
        return f"{warning or 'the answer was cut off'}; the answer began with {answer[:100]!r}"
    return ""


def summarise(warnings: Iterable[str]) -> list[str]:
    """Returns one text for each kind of warning. Warnings that differ only in their numbers are of one kind."""
    kinds: dict[str, list[str]] = {}
    for warning in warnings:
        kinds.setdefault(re.sub("[0-9]+", "0", warning), []).append(warning)
    return [f"{len(same)} of the answers: {same[0]}" for same in kinds.values()][:SUMMARIES_MAX]
