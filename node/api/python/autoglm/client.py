"""The client: questions about data, and single tasks."""

from __future__ import annotations

import copy
import json
import os
import pathlib
import tempfile
import threading
import urllib.parse
import uuid
import warnings
from typing import IO, Any, Iterable, Literal, Mapping, Sequence, TypeVar, overload

from .cells import write_table
from .collection import READ_WAIT, AddedFiles, Adder, Passages, files_of, path_of, search, source_of
from .errors import AnswerWarning, InvalidError, QuestionsError, TaskError
from .job import MEMORY_MAX, Job
from .matching import FILE_FIELDS, add_matching, compared
from .nodes import from_environment
from .outcome import Outcome
from .report import Report, of_task, wait, write
from .result import CitedAnswer, incomplete, summarise
from .rows import Answers, Frame, Rows, Texts, read
from .schema import Schema, schema_of
from .store import Store, default_path

T = TypeVar("T")
FrameT = TypeVar("FrameT", bound=Frame)
Errors = Literal["keep", "raise"]
Path = str | os.PathLike[str]
Recipe = str | Mapping[str, Any] | Sequence[Mapping[str, Any]]

POLL = 10  # seconds that a node may wait for the end of a task


class Client:
    """Client of a node or a cluster. It is safe for several threads.

    url: address of a node; separate several nodes of a cluster with commas: if one fails, the next is used.
        Default: the environment variable AUTOGLM_SERVER, or http://127.0.0.1:8080.
    api_key: default: AUTOGLM_API_KEY, or the key in the file AUTOGLM_API_KEY_FILE.
    ca_file: certificate authority for https, like ca.crt from autoglm init. Default: AUTOGLM_CA_FILE.
    answers: file that names a separate set of answers on the server. Default: the answers of the whole tenant.
    """

    def __init__(self, url: str | None = None, api_key: str | None = None, *, ca_file: Path | None = None,
                 answers: Path | None = None) -> None:
        self._nodes = from_environment(url, api_key, ca_file)
        self._answers = pathlib.Path(os.path.expanduser(answers)) if answers else default_path()
        self._separate = bool(answers)

    def until(self, stop: threading.Event) -> Client:
        """Returns the same client, whose calls end with an exception soon after stop is set."""
        other = copy.copy(self)
        other._nodes = self._nodes.until(stop)
        return other

    @overload
    def ask(self, prompt: str, model: str | None = ..., system: str | None = ..., schema: None = ..., *,
            collection: str, max_tokens: int | None = ..., temperature: float | None = ...,
            reasoning_effort: str | None = ..., params: Mapping[str, Any] | None = ...) -> CitedAnswer: ...

    @overload
    def ask(self, prompt: str, model: str | None = ..., system: str | None = ..., schema: None = ..., *,
            max_tokens: int | None = ..., temperature: float | None = ..., reasoning_effort: str | None = ...,
            params: Mapping[str, Any] | None = ..., collection: str | None = ...) -> str: ...

    @overload
    def ask(self, prompt: str, model: str | None = ..., system: str | None = ..., *, schema: type[T],
            max_tokens: int | None = ..., temperature: float | None = ..., reasoning_effort: str | None = ...,
            params: Mapping[str, Any] | None = ..., collection: str | None = ...) -> T: ...

    @overload
    def ask(self, prompt: str, model: str | None = ..., system: str | None = ..., *, schema: dict[str, Any],
            max_tokens: int | None = ..., temperature: float | None = ..., reasoning_effort: str | None = ...,
            params: Mapping[str, Any] | None = ..., collection: str | None = ...) -> Any: ...

    def ask(self, prompt: str, model: str | None = None, system: str | None = None, schema: Any = None, *,
            max_tokens: int | None = None, temperature: float | None = None, reasoning_effort: str | None = None,
            params: Mapping[str, Any] | None = None, collection: str | None = None) -> Any:
        """Runs one task and returns its answer: a text, or an object if there is a schema.

        With a collection, the text is a CitedAnswer, whose attribute citations has the passages that support it.
        An answer that is cut off or empty raises TaskError. See map for the other arguments.
        """
        form = None if schema is None else schema_of(schema)
        fields = _fields(model, system, form, max_tokens, temperature, reasoning_effort, params)
        task: Any = {"task_id": str(uuid.uuid4()), "prompt": prompt, **fields}
        if collection:
            task["collection"] = collection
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
            return CitedAnswer(answer, task.get("citations", ())) if collection else answer
        try:
            return form.parse(answer)
        except (TypeError, ValueError) as e:
            raise TaskError(f"the answer does not fit the schema: {e}", kind="malformed", key=task["task_id"]) from e

    @overload
    def map(self, data: Path, question: str, *,  # type: ignore  # A str is a path, not a list of texts.
            column: str | None = ..., schema: Any = ..., model: str | None = ...,
            system: str | None = ..., fresh: bool = ..., progress: bool = ..., errors: Errors = ...,
            max_tokens: int | None = ..., temperature: float | None = ..., reasoning_effort: str | None = ...,
            params: Mapping[str, Any] | None = ..., collection: str | None = ...,
            checks: Sequence[str] = ..., accuracy: float | None = ...,
            first_model: str | None = ..., embedding_model: str | None = ...) -> Answers[dict[str, Any]]: ...

    @overload
    def map(self, data: FrameT, question: str, *, column: str | None = ..., schema: Any = ..., model: str | None = ...,
            system: str | None = ..., fresh: bool = ..., progress: bool = ..., errors: Errors = ...,
            max_tokens: int | None = ..., temperature: float | None = ..., reasoning_effort: str | None = ...,
            params: Mapping[str, Any] | None = ..., collection: str | None = ...,
            checks: Sequence[str] = ..., accuracy: float | None = ...,
            first_model: str | None = ..., embedding_model: str | None = ...) -> FrameT: ...

    @overload
    def map(self, data: Iterable[str], question: str, *, schema: None = ..., model: str | None = ...,
            system: str | None = ..., fresh: bool = ..., progress: bool = ..., errors: Errors = ...,
            max_tokens: int | None = ..., temperature: float | None = ..., reasoning_effort: str | None = ...,
            params: Mapping[str, Any] | None = ..., collection: str | None = ...) -> Answers[str | None]: ...

    @overload
    def map(self, data: Iterable[str], question: str, *, schema: type[T], model: str | None = ...,
            system: str | None = ..., fresh: bool = ..., progress: bool = ..., errors: Errors = ...,
            max_tokens: int | None = ..., temperature: float | None = ..., reasoning_effort: str | None = ...,
            params: Mapping[str, Any] | None = ..., collection: str | None = ..., accuracy: float | None = ...,
            first_model: str | None = ..., embedding_model: str | None = ...) -> Answers[T | None]: ...

    @overload
    def map(self, data: Iterable[str], question: str, *, schema: dict[str, Any], model: str | None = ...,
            system: str | None = ..., fresh: bool = ..., progress: bool = ..., errors: Errors = ...,
            max_tokens: int | None = ..., temperature: float | None = ..., reasoning_effort: str | None = ...,
            params: Mapping[str, Any] | None = ..., collection: str | None = ..., accuracy: float | None = ...,
            first_model: str | None = ..., embedding_model: str | None = ...) -> Answers[Any]: ...

    @overload
    def map(self, data: Iterable[Mapping[str, Any]], question: str, *, column: str | None = ..., schema: Any = ...,
            model: str | None = ..., system: str | None = ..., fresh: bool = ..., progress: bool = ...,
            errors: Errors = ..., max_tokens: int | None = ..., temperature: float | None = ...,
            reasoning_effort: str | None = ..., params: Mapping[str, Any] | None = ...,
            collection: str | None = ...,
            checks: Sequence[str] = ..., accuracy: float | None = ...,
            first_model: str | None = ..., embedding_model: str | None = ...) -> Answers[dict[str, Any]]: ...

    def map(self, data: Any, question: str, *, column: str | None = None, schema: Any = None, model: str | None = None,
            system: str | None = None, fresh: bool = False, progress: bool = True, errors: Errors = "keep",
            max_tokens: int | None = None, temperature: float | None = None, reasoning_effort: str | None = None,
            params: Mapping[str, Any] | None = None, collection: str | None = None,
            checks: Sequence[str] = (), accuracy: float | None = None, first_model: str | None = None,
            embedding_model: str | None = None) -> Any:
        """Asks a question about each row of data, and returns the data with the answers.

        data: a table of pandas, polars or pyarrow, or a list of dicts, which get new columns; the path of a table file,
            for which a list of dicts is returned; or a list of texts, for which a list of answers is returned.
        question: {Name} stands for the cell in that column; for texts, {} or the end of the question for the text.
        column: name of the new column.
        schema: dataclass, Pydantic model or JSON schema of the answer. It fills a column for each property.
        max_tokens: maximum number of tokens of an answer, including the model's thinking.
        temperature: sampling temperature, 0 to 2.
        reasoning_effort: none, minimal, low, medium, high, xhigh or max.
        params: further fields of each request to the engine, like {"top_k": 20}.
        collection: answer from the documents of this collection. The sources are in a further column, like
            answer_sources, or in the attribute sources of a list of answers.
        checks: conditions that an answer must meet, like ["{age} between 0 and 120"].
        accuracy: like 0.95, with a schema. The model is asked about as few rows as possible, and a classifier fills
            the others. With 95 % confidence, at least this share of the rows has the answer that the model would give.
            A column like topic_by says who answered. A list has the report in its attribute cascades, and a pandas
            DataFrame in attrs["cascades"].
        first_model: with accuracy, a cheaper model that fills the rows instead of the classifier.
        embedding_model: with accuracy, the model for the vectors of the classifier. Default: the one that is served.
        fresh: ask again, although an earlier run has the answer.
        progress: show progress in terminals and notebooks.
        errors: "keep" gives None for failed rows, and the reasons in the column errors, or in the attribute errors of
            a list of answers. "raise" raises QuestionsError after all questions have ended. An answer that is cut
            off or empty is a failure.

        Warnings about answers are in the column warnings, or in the attribute warnings of a list of answers. They are
        also issued as AnswerWarning.
        """
        form = None if schema is None else schema_of(schema)
        fields = _fields(model, system, form, max_tokens, temperature, reasoning_effort, params)
        rows = read(data)
        table = {name: value for name, value in fields.items() if name != "response_format"}
        table.update(questions=[_question(question, column, form, rows)], fresh=fresh)
        cascade = {"accuracy": accuracy, "first_model": first_model, "embedding_model": embedding_model}
        table.update({name: value for name, value in cascade.items() if value is not None})
        if accuracy and form and isinstance(rows, Texts):  # The server compares answers by their columns.
            table["questions"] = [{"question": table["questions"][0]["question"], "schema": form.json}]
        if collection:
            table["questions"][0]["collection"] = collection
        if checks:
            table["questions"][0]["checks"] = [checks] if isinstance(checks, str) else list(checks)
        try:
            return self._run(rows, table, [form], progress, errors, None if collection or accuracy else fields)
        except InvalidError as e:
            if e.key == "table.questions[0].question" and isinstance(rows, Texts) and "does not have" in e.message:
                e.remedy = "the data is a list of texts: write {} for the text, or use a list of dicts"
            e.message = e.message.replace("'table.questions[0].", "'")
            raise

    @overload
    def run(self, data: FrameT, recipe: Recipe = ..., *, fresh: bool = ..., progress: bool = ..., errors: Errors = ...,
            **fields: Any) -> FrameT: ...

    @overload
    def run(self, data: Path | Iterable[Mapping[str, Any]], recipe: Recipe = ..., *, fresh: bool = ...,
            progress: bool = ..., errors: Errors = ..., **fields: Any) -> Answers[dict[str, Any]]: ...

    def run(self, data: Any, recipe: Recipe = (), *, fresh: bool = False, progress: bool = True,
            errors: Errors = "keep", **fields: Any) -> Any:
        """Asks several questions about each row of a table. A question may name a column that another one fills.

        recipe: a list of questions like {"column": "city", "question": "City of {Address}"}, a whole recipe as a dict,
            or the name of a recipe on the server. The schema of a question may be a dataclass or a Pydantic model.
        fields: replace those of the recipe, like model="small" or sample=20. These two need no recipe:
            merge_similar="Name" groups the spellings in a column, or in each of a list of columns.
            match=other finds the counterpart of each row in another table or file. With options, it is a dict like
            {"table": other, "columns": ["Name"], "copy": ["id"]}.

        See map for the other arguments and the result.
        """
        rows = read(data)
        if isinstance(rows, Texts) and rows.size:
            raise InvalidError("data is a list of texts, but a recipe needs columns", "use a table or a list of dicts")
        table, forms = self._table(recipe, fresh, fields)
        return self._run(rows, table, forms, progress, errors, None)

    def evaluate(self, data: Any, recipe: Recipe, *others: Recipe, truth: Mapping[str, str] | None = None,
                 corrections: str | None = None, tolerance: float | str | None = None, wrong_rows: int = 10,
                 fresh: bool = False, progress: bool = True, **fields: Any) -> dict[str, Any]:
        """Scores the answers of a recipe against known answers, and returns the evaluation of the server.

        others: further recipes, each of which is compared with the first on the same rows.
        truth: for columns of answers, the columns of data with the right ones, like {"topic": "category"}.
        corrections: instead of truth, the id of a job on the same file whose corrections are the right answers.
        tolerance: a number is right within this distance, like 0.5 or "2%".
        wrong_rows: how many are listed for each column.

        See run for the other arguments.
        """
        rows = read(data)
        if isinstance(rows, Texts):
            raise InvalidError("data is empty or a list of texts", "use a table that has a column with known answers")
        known = {"truth": truth, "corrections": corrections}
        fields["evaluate"] = {name: value for name, value in known.items() if value is not None}
        tables = [self._table(one, fresh, fields)[0] for one in (recipe, *others)]
        _check_json({"tables": tables})
        ids = []
        with Store(self._answers) as store, _content(rows, tables) as content:
            for table in tables:
                job = self._upload(store, rows, table, content)
                job.start()
                job.wait(progress)
                if job.pause_reason:
                    raise InvalidError(f"the job was stopped, because {job.pause_reason}",
                                       "remove the cause; the same call again asks all questions")
                ids.append(job.batch["id"])
        query = {"compare": ids[1:], "tolerance": tolerance or "", "wrong_rows": wrong_rows}
        return dict(self._nodes.call("GET", f"/v1/batches/{ids[0]}/evaluation?{urllib.parse.urlencode(query, True)}"))

    def _table(self, recipe: Recipe, fresh: bool, fields: Mapping[str, Any]
               ) -> tuple[dict[str, Any], list[Schema | None]]:
        """Returns the table object of a recipe, and the schema of each question."""
        base = self._recipe(recipe)
        table = {**base, **fields, **({"fresh": True} if fresh else {})}
        computed = add_matching(self._nodes, table, base)
        questions = table.get("questions", () if computed else None)
        if not isinstance(questions, (list, tuple)) or not all(isinstance(q, Mapping) for q in questions):
            raise InvalidError("the recipe has no list of questions",
                               'write each like {"column": "city", "question": "City of {Address}"}')
        forms = [None if q.get("schema") is None else schema_of(q["schema"]) for q in questions]
        table["questions"] = [{**{name: value for name, value in q.items() if value is not None},
                               **({"schema": form.json} if form else {})} for q, form in zip(questions, forms)]
        return table, [*forms, *[None] * computed]

    def _upload(self, store: Store, data: Rows | pathlib.Path, table: Mapping[str, Any], content: IO[bytes]) -> Job:
        """Returns a job that has its file and has not started."""
        table = {name: value for name, value in table.items() if not (isinstance(data, Rows) and name in FILE_FIELDS)}
        table["reuse"] = True
        if self._separate:
            table.setdefault("cache", store.cache())
        job = Job(self._nodes, store, table)
        job.upload("table.jsonl" if isinstance(data, Rows) else data.name, content)
        return job

    def add_to_collection(self, name: str, *paths: Path, text_column: str | None = None,
                          title_column: str | None = None, embedding_model: str | None = None) -> AddedFiles:
        """Adds files and folders to a collection, and creates it if necessary. A changed file replaces the old one.

        A file that cannot be read raises no exception: it is in the attribute failed of the result.
        text_column, title_column: of tables. Default: text, content or body, and title.
        embedding_model: of the whole collection, or "none". Default: an embedding model that is served.
        """
        options = {"text_column": text_column, "title_column": title_column, "embedding_model": embedding_model}
        return Adder(self._nodes, name, options).add(paths)

    def search(self, collection: str, question: str, limit: int = 8) -> Passages:
        """Returns the passages of a collection for a question, with the best one first."""
        return search(self._nodes, collection, question, limit)

    def collections(self) -> list[dict[str, Any]]:
        """Returns all collections, each with its name and its numbers of files, passages and bytes."""
        return list(self._nodes.call("GET", "/v1/collections")["collections"])

    def collection_files(self, name: str) -> list[dict[str, Any]]:
        """Returns the files of a collection, each with its source, its number of passages and its unread pages."""
        return files_of(self._nodes, name)

    def remove_from_collection(self, name: str, *sources: Path) -> int:
        """Removes files and folders, and returns the number of files. If one matches no file, nothing is removed."""
        stored = {file["source"] for file in files_of(self._nodes, name)}
        query = {"source": [source if source in stored else source_of(source) for source in sources]}
        return int(self._nodes.call("DELETE", path_of(name, "/files", query), wait=READ_WAIT)["removed"])

    def delete_collection(self, name: str) -> None:
        """Deletes a collection with all its files."""
        self._nodes.call("DELETE", path_of(name))

    def report(self, data: Any, ask: str, *, title: str | None = None, language: str | None = None,
               date: str | None = None, measure: str | None = None, period: str | None = None,
               start: str | None = None, end: str | None = None, by: str | None = None, value: str | None = None,
               sheet: str | None = None, encoding: str | None = None, header_row: int | None = None,
               date_order: str | None = None, decimal: str | None = None, model: str | None = None,
               progress: bool = True, **fields: Any) -> Report:
        """Writes a report about tables. Queries compute its numbers, and the model words its text.

        data: a table of pandas, polars or pyarrow, a list of dicts, the path or the URL of a table file, or the id of
            a table job. Several tables are a list of these, or a dict whose keys are their names.
        ask: the request, like "Quarterly sales analysis".
        date, measure, period: the column with dates, what to add up, and day, week, month, quarter or year.
        start, end: the first and the last day of the rows to use, like "2025-01-01".
        by: a column for whose values separate reports are written; see Report.parts. value selects one of them.
        sheet, encoding, header_row, date_order, decimal: how each table is read.
        fields: further fields of the task, like max_tokens or callback_url.

        The task continues if Python is interrupted, and the same call again waits for it.
        """
        def given(**named: Any) -> dict[str, Any]:
            return {name: item for name, item in named.items() if item is not None}
        wish = given(title=title, language=language, date=date, measure=measure, period=period, by=by, value=value,
                     **{"from": start, "to": end})
        task = given(**fields, prompt=ask, model=model, report=wish)
        options = given(sheet=sheet, encoding=encoding, header_row=header_row, date_order=date_order, decimal=decimal)
        _check_json({"task": task, "options": options})
        with Store(self._answers) as store:
            return write(self._nodes, store, data, task, options, progress)

    def get_report(self, task_id: str, *, progress: bool = True) -> Report:
        """Waits for a task that was submitted elsewhere, for example by a schedule, and returns its report."""
        return of_task(self._nodes, wait(self._nodes, task_id, progress))

    def _recipe(self, recipe: object) -> Mapping[str, Any]:
        if isinstance(recipe, os.PathLike) or isinstance(recipe, str) and not recipe:
            raise InvalidError(f"recipe is {recipe!r}", "load the file into a dict, or save it with autoglm recipe")
        if isinstance(recipe, str):
            return dict(self._nodes.call("GET", "/v1/recipes/" + urllib.parse.quote(recipe, safe=""))["table"])
        return recipe if isinstance(recipe, Mapping) else {"questions": recipe}

    def _run(self, data: Rows | pathlib.Path, table: dict[str, Any], forms: Sequence[Schema | None], progress: bool,
             errors: Errors, fields: Mapping[str, Any] | None) -> Any:
        """Runs a job. fields are those of the tasks under which an earlier version may have kept answers."""
        if errors not in ("keep", "raise"):
            raise InvalidError(f"errors is {errors!r}", 'use "keep" or "raise"')
        _check_json(table)
        rows = data if isinstance(data, Rows) else None
        if isinstance(rows, Texts) and not rows.size:  # or an empty list of dicts
            return Answers()
        outcome = Outcome(forms, objects=isinstance(rows, Texts), keep_input=rows is None,
                          confidence=bool(table.get("confidence")))
        with Store(self._answers) as store:
            with _content(data, [table]) as content:
                job = self._upload(store, data, table, content)
            if fields is not None and not table.get("fresh") and store.has_answers():
                task = dict(fields)
                job.import_answers(lambda prompt: store.answer(self._nodes.bases, {"prompt": prompt, **task}))
            job.start()
            for page in job.pages(progress):
                outcome.add(page)
            job.ask_again(outcome.refused())
        outcome.add_cascades(job.batch["job"].get("cascades", []))
        for note in [*job.batch.get("table_notes", ()), *sorted(outcome.notes)]:
            warnings.warn(note, stacklevel=3)
        if job.pause_reason:
            warnings.warn(f"the job was stopped, because {job.pause_reason} (the same call again asks all questions)",
                          AnswerWarning, stacklevel=3)
        for summary in summarise(outcome.warnings()):
            warnings.warn(summary, AnswerWarning, stacklevel=3)
        result: Any
        if isinstance(rows, Texts):
            result = outcome.as_list(rows.size)
            failures = result.errors
        else:
            result, failures = outcome.as_table(rows)
        if failures and errors == "raise":
            row, reason = next(iter(failures.items()))
            raise QuestionsError(f"{len(failures)} of {len(result)} rows have no answer; row {row}: {reason}",
                                 "call it again to ask them again", failures=failures, result=result)
        return result


def _fields(model: str | None, system: str | None, form: Schema | None, max_tokens: int | None,
            temperature: float | None, reasoning_effort: str | None, params: Mapping[str, Any] | None
            ) -> dict[str, Any]:
    """Returns the fields of a task beside its prompt. Those that are not set are left out."""
    fields = {"model": model or None, "system": system or None, "response_format": form and form.response_format,
              "max_tokens": max_tokens, "temperature": temperature, "reasoning_effort": reasoning_effort,
              "params": dict(params) if params else None}
    _check_json(fields)
    return {name: value for name, value in fields.items() if value is not None}


def _check_json(arguments: Mapping[str, Any]) -> None:
    try:
        json.dumps(arguments, allow_nan=False)
    except (TypeError, ValueError) as e:
        raise InvalidError(f"an argument cannot be sent as JSON: {e}", "use texts, numbers, lists and dicts") from e


def _question(text: str, column: str | None, form: Schema | None, rows: Rows | pathlib.Path) -> dict[str, Any]:
    """Returns the question of a map as the server takes it."""
    if isinstance(rows, Texts):
        if column is not None and rows.size:
            raise InvalidError("column is set, but the data is a list of texts", "use it only for tables")
        if "{" not in text.replace("{{", ""):
            text += "{}" if text[-1:].isspace() else " {}"
        return {"question": text, "column": "answer", **({"response_format": form.response_format} if form else {})}
    if form and column:
        raise InvalidError("column and schema exclude each other", "the properties of the schema name the new columns")
    if not form and not column:
        raise InvalidError("the new column has no name", 'name it: column="phone"')
    return {"question": text, "schema": form.json} if form else {"question": text, "column": column}


def _content(data: Rows | pathlib.Path, tables: Sequence[Mapping[str, Any]]) -> IO[bytes]:
    """Opens the file that is uploaded for these table objects."""
    if isinstance(data, pathlib.Path):
        try:
            return data.open("rb")
        except OSError as e:
            raise InvalidError(f"the table cannot be read: {e}", "name a readable file") from e
    content = tempfile.SpooledTemporaryFile(MEMORY_MAX)
    texts = "".join(f"{q.get('question', '')} {q.get('when', '')} {' '.join(map(str, q.get('checks') or ()))}"
                    for table in tables for q in table["questions"])
    for table in tables:
        texts += compared(table, data.names)
        truth = (table.get("evaluate") or {}).get("truth")
        texts += "".join(f"{{{name}}}" for name in truth.values()) if isinstance(truth, Mapping) else ""
    write_table(content, data.names, data.column, data.size, texts)
    return content
