"""The forms of data that a map takes and returns: lists of texts, lists of dicts, and pandas DataFrames."""

from __future__ import annotations

import importlib
from typing import Any, Dict, Iterable, List, Mapping, Protocol, Sequence, TypeVar

from .errors import InvalidError
from .question import text_of

T = TypeVar("T")

ERRORS = "errors"  # column with the reasons of failures
WARNINGS = "warnings"  # column with the warnings of answers


class Frame(Protocol):
    """A pandas DataFrame."""

    @property
    def columns(self) -> Any: ...

    @property
    def iloc(self) -> Any: ...


class Answers(List[T]):
    """A list of answers in the order of the data."""

    errors: dict[int, str]  # reasons of failures, by position
    warnings: dict[int, str]  # of answers, by position

    def __init__(self, values: Iterable[T] = (), errors: Mapping[int, str] | None = None,
                 warnings: Mapping[int, str] | None = None) -> None:
        super().__init__(values)
        self.errors = dict(errors or {})
        self.warnings = dict(warnings or {})


class Texts:
    """A list of texts."""

    columns = [""]

    def __init__(self, items: Sequence[Any]) -> None:
        self.items = items

    def cells(self, place: int) -> list[str]:
        return [text_of(item) for item in self.items]


class Dicts:
    """A list of dicts. A column may be missing in some of them."""

    def __init__(self, items: Sequence[Mapping[str, Any]]) -> None:
        self._items = items
        self._names = list(dict.fromkeys(name for item in items for name in item))
        self.columns = [str(name) for name in self._names]

    def cells(self, place: int) -> list[str]:
        return [text_of(item.get(self._names[place])) for item in self._items]

    def add(self, columns: Mapping[str, Sequence[Any]]) -> Answers[Dict[str, Any]]:
        return Answers({**item, **{name: values[i] for name, values in columns.items()}}
                       for i, item in enumerate(self._items))


class Table:
    """A pandas DataFrame."""

    def __init__(self, frame: Any) -> None:
        self._frame = frame
        self.columns = [str(name) for name in frame.columns]

    def cells(self, place: int) -> list[str]:
        return [text_of(value) for value in self._frame.iloc[:, place].tolist()]

    def add(self, columns: Mapping[str, Sequence[Any]]) -> Any:
        pandas = importlib.import_module("pandas")
        out = self._frame.copy()
        for name, values in columns.items():
            # without a type, pandas makes NaN of None, and floats of the integers beside it
            kind = object if any(v is None for v in values) else None
            out[name] = pandas.Series(list(values), index=out.index, dtype=kind)
        return out


def read(data: Any) -> Texts | Dicts | Table:
    """Finds out which form data has."""
    if hasattr(data, "iloc") and hasattr(data, "columns"):
        return Table(data)
    if isinstance(data, (str, bytes, Mapping)) or not hasattr(data, "__iter__"):
        raise InvalidError(f"data is a {type(data).__name__}", "use a list of texts, a list of dicts or a DataFrame")
    items = list(data)
    dicts = sum(isinstance(item, Mapping) for item in items)
    if dicts and dicts < len(items):
        raise InvalidError("data has both dicts and other values", "use a list of texts or a list of dicts")
    return Dicts(items) if dicts else Texts(items)
