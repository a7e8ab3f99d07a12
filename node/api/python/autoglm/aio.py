"""The client for asyncio."""

from __future__ import annotations

import asyncio
import concurrent.futures
import threading
from typing import Any, Callable, Iterable, Mapping, Sequence, TypeVar, overload

from .client import Client, Errors, FrameT, Path, Recipe
from .collection import AddedFiles, Passages
from .report import Report
from .result import CitedAnswer
from .rows import Answers

T = TypeVar("T")

CALLS_MAX = 64  # calls at once; more wait


class AsyncClient:
    """Client with the same arguments and methods as Client, for asyncio. A call that is cancelled stops waiting."""

    def __init__(self, url: str | None = None, api_key: str | None = None, *, ca_file: Path | None = None,
                 answers: Path | None = None) -> None:
        self._client = Client(url, api_key, ca_file=ca_file, answers=answers)
        self._loop: asyncio.AbstractEventLoop | None = None  # of _slots
        self._slots = asyncio.Semaphore(CALLS_MAX)

    async def _run(self, method: Callable[..., Any], *args: Any, **named: Any) -> Any:
        loop = asyncio.get_running_loop()
        if self._loop is not loop:
            self._loop, self._slots = loop, asyncio.Semaphore(CALLS_MAX)
        stop = threading.Event()
        answer: concurrent.futures.Future[Any] = concurrent.futures.Future()

        def work() -> None:
            answer.set_running_or_notify_cancel()
            try:
                answer.set_result(method(self._client.until(stop), *args, **named))
            except BaseException as e:
                answer.set_exception(e)
        async with self._slots:
            # not of a pool: the interpreter would wait for the end of cancelled calls when it exits
            threading.Thread(target=work, name="autoglm", daemon=True).start()
            try:
                return await asyncio.wrap_future(answer)
            finally:
                stop.set()

    @overload
    async def ask(self, prompt: str, model: str | None = ..., system: str | None = ..., schema: None = ..., *,
                  collection: str, max_tokens: int | None = ..., temperature: float | None = ...,
                  reasoning_effort: str | None = ..., params: Mapping[str, Any] | None = ...) -> CitedAnswer: ...

    @overload
    async def ask(self, prompt: str, model: str | None = ..., system: str | None = ..., schema: None = ..., *,
                  max_tokens: int | None = ..., temperature: float | None = ..., reasoning_effort: str | None = ...,
                  params: Mapping[str, Any] | None = ..., collection: str | None = ...) -> str: ...

    @overload
    async def ask(self, prompt: str, model: str | None = ..., system: str | None = ..., *, schema: type[T],
                  max_tokens: int | None = ..., temperature: float | None = ..., reasoning_effort: str | None = ...,
                  params: Mapping[str, Any] | None = ..., collection: str | None = ...) -> T: ...

    @overload
    async def ask(self, prompt: str, model: str | None = ..., system: str | None = ..., *, schema: dict[str, Any],
                  max_tokens: int | None = ..., temperature: float | None = ..., reasoning_effort: str | None = ...,
                  params: Mapping[str, Any] | None = ..., collection: str | None = ...) -> Any: ...

    async def ask(self, prompt: str, model: str | None = None, system: str | None = None, schema: Any = None,
                  **options: Any) -> Any:
        """See Client.ask."""
        return await self._run(Client.ask, prompt, model, system, schema, **options)

    @overload
    async def map(self, data: Path, question: str, *,  # type: ignore  # A str is a path, not a list of texts.
                  column: str | None = ..., schema: Any = ..., model: str | None = ...,
                  system: str | None = ..., fresh: bool = ..., progress: bool = ..., errors: Errors = ...,
                  max_tokens: int | None = ..., temperature: float | None = ..., reasoning_effort: str | None = ...,
                  params: Mapping[str, Any] | None = ..., collection: str | None = ...,
                  checks: Sequence[str] = ..., accuracy: float | None = ...,
                  first_model: str | None = ...,
                  embedding_model: str | None = ...) -> Answers[dict[str, Any]]: ...

    @overload
    async def map(self, data: FrameT, question: str, *, column: str | None = ..., schema: Any = ...,
                  model: str | None = ..., system: str | None = ..., fresh: bool = ..., progress: bool = ...,
                  errors: Errors = ..., max_tokens: int | None = ..., temperature: float | None = ...,
                  reasoning_effort: str | None = ..., params: Mapping[str, Any] | None = ...,
                  collection: str | None = ...,
                  checks: Sequence[str] = ..., accuracy: float | None = ...,
                  first_model: str | None = ..., embedding_model: str | None = ...) -> FrameT: ...

    @overload
    async def map(self, data: Iterable[str], question: str, *, schema: None = ..., model: str | None = ...,
                  system: str | None = ..., fresh: bool = ..., progress: bool = ..., errors: Errors = ...,
                  max_tokens: int | None = ..., temperature: float | None = ..., reasoning_effort: str | None = ...,
                  params: Mapping[str, Any] | None = ..., collection: str | None = ...) -> Answers[str | None]: ...

    @overload
    async def map(self, data: Iterable[str], question: str, *, schema: type[T], model: str | None = ...,
                  system: str | None = ..., fresh: bool = ..., progress: bool = ..., errors: Errors = ...,
                  max_tokens: int | None = ..., temperature: float | None = ..., reasoning_effort: str | None = ...,
                  params: Mapping[str, Any] | None = ..., collection: str | None = ..., accuracy: float | None = ...,
                  first_model: str | None = ..., embedding_model: str | None = ...) -> Answers[T | None]: ...

    @overload
    async def map(self, data: Iterable[str], question: str, *, schema: dict[str, Any], model: str | None = ...,
                  system: str | None = ..., fresh: bool = ..., progress: bool = ..., errors: Errors = ...,
                  max_tokens: int | None = ..., temperature: float | None = ..., reasoning_effort: str | None = ...,
                  params: Mapping[str, Any] | None = ..., collection: str | None = ..., accuracy: float | None = ...,
                  first_model: str | None = ..., embedding_model: str | None = ...) -> Answers[Any]: ...

    @overload
    async def map(self, data: Iterable[Mapping[str, Any]], question: str, *, column: str | None = ...,
                  schema: Any = ..., model: str | None = ..., system: str | None = ..., fresh: bool = ...,
                  progress: bool = ..., errors: Errors = ..., max_tokens: int | None = ...,
                  temperature: float | None = ..., reasoning_effort: str | None = ...,
                  params: Mapping[str, Any] | None = ..., collection: str | None = ...,
                  checks: Sequence[str] = ..., accuracy: float | None = ...,
                  first_model: str | None = ...,
                  embedding_model: str | None = ...) -> Answers[dict[str, Any]]: ...

    async def map(self, data: Any, question: str, **options: Any) -> Any:
        """See Client.map."""
        return await self._run(Client.map, data, question, **options)

    @overload
    async def run(self, data: FrameT, recipe: Recipe = ..., *, fresh: bool = ..., progress: bool = ...,
                  errors: Errors = ..., **fields: Any) -> FrameT: ...

    @overload
    async def run(self, data: Path | Iterable[Mapping[str, Any]], recipe: Recipe = ..., *, fresh: bool = ...,
                  progress: bool = ..., errors: Errors = ..., **fields: Any) -> Answers[dict[str, Any]]: ...

    async def run(self, data: Any, recipe: Recipe = (), **options: Any) -> Any:
        """See Client.run."""
        return await self._run(Client.run, data, recipe, **options)

    async def evaluate(self, data: Any, recipe: Recipe, *others: Recipe, **options: Any) -> dict[str, Any]:
        """See Client.evaluate."""
        return dict(await self._run(Client.evaluate, data, recipe, *others, **options))

    async def add_to_collection(self, name: str, *paths: Path, text_column: str | None = None,
                                title_column: str | None = None, embedding_model: str | None = None) -> AddedFiles:
        """See Client.add_to_collection."""
        added: AddedFiles = await self._run(Client.add_to_collection, name, *paths, text_column=text_column,
                                            title_column=title_column, embedding_model=embedding_model)
        return added

    async def search(self, collection: str, question: str, limit: int = 8) -> Passages:
        """See Client.search."""
        passages: Passages = await self._run(Client.search, collection, question, limit)
        return passages

    async def collections(self) -> list[dict[str, Any]]:
        """See Client.collections."""
        return list(await self._run(Client.collections))

    async def collection_files(self, name: str) -> list[dict[str, Any]]:
        """See Client.collection_files."""
        return list(await self._run(Client.collection_files, name))

    async def remove_from_collection(self, name: str, *sources: Path) -> int:
        """See Client.remove_from_collection."""
        return int(await self._run(Client.remove_from_collection, name, *sources))

    async def delete_collection(self, name: str) -> None:
        """See Client.delete_collection."""
        await self._run(Client.delete_collection, name)

    async def report(self, data: Any, ask: str, **options: Any) -> Report:
        """See Client.report. The first use of a format of the Report blocks while it is downloaded."""
        return self._detached(await self._run(Client.report, data, ask, **options))

    async def get_report(self, task_id: str, *, progress: bool = True) -> Report:
        """See Client.get_report."""
        return self._detached(await self._run(Client.get_report, task_id, progress=progress))

    def _detached(self, report: Report) -> Report:
        """Lets a report make requests after the call that returned it has ended."""
        report._nodes = self._client._nodes
        return report
