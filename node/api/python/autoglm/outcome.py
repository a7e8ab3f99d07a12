"""The answers of a job, and their way into the table of the caller."""

from __future__ import annotations

import dataclasses
import json
from typing import Any, Mapping, Sequence

from .cells import unused
from .rows import Answers, Dicts, Pandas, Rows
from .schema import Schema

ERRORS = "errors"  # column with the reasons of failures
WARNINGS = "warnings"  # column with the warnings of answers
CONFIDENCE = "_confidence"  # ends the name of a column with the confidence in another one


@dataclasses.dataclass(slots=True)
class Cell:
    """The outcome of one question about one row."""

    values: Sequence[Any] | None = None  # one for each column of the question; None: there is no answer
    error: str = ""
    warning: str = ""
    sources: str = ""
    by: str = ""  # who answered a question with an accuracy
    refused: bool = False  # The schema has refused the answer of a model.


class Outcome:
    """Collects the pages of a job. forms has the schema of each question, or None."""

    def __init__(self, forms: Sequence[Schema | None], *, objects: bool, keep_input: bool,
                 confidence: bool = False) -> None:
        self.notes: set[str] = set()  # about the whole job
        self._cascades: list[dict[str, Any]] = []
        self._confidence = confidence
        self._forms = forms
        self._objects = objects  # An answer with a schema is one object, not a value for each column.
        self._keep_input = keep_input
        self._columns: list[list[str]] = []  # of each question
        self._cells: dict[int, list[Cell]] = {}  # by the position of the row
        self._input: dict[int, dict[str, str]] = {}

    def add(self, page: Mapping[str, Any]) -> None:
        self._columns = page["answer_columns"]
        for row in page["data"]:
            self._cells[row["row"] - 1] = list(map(self._cell, row["answers"], self._columns, self._forms))
            if self._keep_input:
                self._input[row["row"] - 1] = dict(zip(page["columns"], row["cells"]))

    def add_cascades(self, cascades: Sequence[dict[str, Any]]) -> None:
        """Takes the reports of the questions with an accuracy."""
        self._cascades += cascades
        self.notes.update(f'the model answered all rows of the column "{c["column"]}": {c["reason"]}'
                          for c in cascades if c.get("reason"))

    def _cell(self, answer: Mapping[str, Any], names: Sequence[str], form: Schema | None) -> Cell:
        cell = Cell(answer.get("values"), answer.get("error", ""), answer.get("warning", ""), answer.get("sources", ""),
                    answer.get("by", ""))
        if answer["state"] == "pending":
            cell.error = "the job ended before it was asked"
        if cell.values is None or form is None and "text" not in answer:
            return cell
        text = answer.get("text") or cell.values[0]
        try:
            if form is not None and self._objects:
                cell.values = [form.parse(text)]
            else:
                fields = json.loads(text) or {}
                if added := self._confidences(answer, names, form):  # A schema may forbid further fields.
                    text = json.dumps({name: value for name, value in fields.items() if name not in added})
                fields.update(form.fields(form.parse(text)) if form else {})
                cell.values = [fields.get(name) for name in names]
        except (TypeError, ValueError) as e:
            return Cell(error=f"the answer does not fit the schema: {e}", refused=answer["state"] != "corrected")
        return cell

    def _confidences(self, answer: Mapping[str, Any], names: Sequence[str], form: Schema | None) -> list[str]:
        """Returns the columns with the confidence in another one, and notes those that the engine left empty."""
        if not self._confidence:
            return []
        values = dict(zip(names, answer["values"]))
        own = form.json.get("properties", ()) if form else ()
        added = [name + CONFIDENCE for name in names if name + CONFIDENCE in values and name + CONFIDENCE not in own]
        from_model = answer["state"] not in ("corrected", "predicted")
        for name in added:
            if values[name.removesuffix(CONFIDENCE)] and not values[name] and from_model:
                self.notes.add(f'the column "{name}" has empty cells, because the engine gave no log-probabilities')
        return added

    def refused(self) -> list[tuple[int, str]]:
        """Returns the number of the row and a column of each answer that a schema has refused."""
        return [(i + 1, names[0]) for i, cells in self._cells.items()
                for cell, names in zip(cells, self._columns) if cell.refused]

    def warnings(self) -> list[str]:
        return [cell.warning for cells in self._cells.values() for cell in cells if cell.warning]

    def as_list(self, size: int) -> Answers[Any]:
        """Returns the answers to the only question."""
        answers = Answers[Any]([None] * size)
        for i, (cell,) in self._cells.items():
            answers[i] = cell.values[0] if cell.values else None
            if cell.error:
                answers.errors[i] = cell.error
            if cell.warning:
                answers.warnings[i] = cell.warning
            if cell.sources:
                answers.sources[i] = cell.sources
            if cell.by:
                answers.by[i] = cell.by
        answers.cascades = self._cascades
        return answers

    def as_table(self, rows: Rows | None) -> tuple[Any, dict[int, str]]:
        """Returns the table with the answers, and the errors by row. Without rows, it is the table of the server."""
        cells = self._cells
        if rows is None:
            rows, cells = Dicts(list(self._input.values())), dict(enumerate(cells.values()))
        for ask, (names, form) in enumerate(zip(self._columns, self._forms)):
            answers = {i: values for i, row in cells.items() if (values := row[ask].values) is not None}
            for place, name in enumerate(names):
                rows.fill(name, {i: values[place] for i, values in answers.items()},
                          form.kind(name) if form else "string")
        for ask, names in enumerate(self._columns):
            if sources := {i: row[ask].sources for i, row in cells.items() if row[ask].sources}:
                rows.fill(unused(names[0] + "_sources", rows.names), sources)
            if any(c["question"] == ask for c in self._cascades):
                authors = {i: row[ask].by for i, row in cells.items() if row[ask].by}
                rows.fill(unused(names[0] + "_by", rows.names), authors)
        errors, warnings = self._notes(cells, "error"), self._notes(cells, "warning")
        for name, notes in (ERRORS, errors), (WARNINGS, warnings):
            if notes:
                rows.fill(unused(name, rows.names), notes)
        if isinstance(rows.data, Answers):
            rows.data.errors, rows.data.warnings, rows.data.cascades = errors, warnings, self._cascades
        elif isinstance(rows, Pandas) and self._cascades:
            rows.data.attrs["cascades"] = self._cascades
        return rows.data, errors

    def _notes(self, cells: Mapping[int, Sequence[Cell]], field: str) -> dict[int, str]:
        """Returns the errors or the warnings of the rows that have any, in the words of the command."""
        notes = {i: [f"{names[0]}: {getattr(cell, field)}" for cell, names in zip(row, self._columns)
                     if getattr(cell, field)] for i, row in cells.items()}
        return {i: "; ".join(texts) for i, texts in notes.items() if texts}
