"""The forms of data that a map takes and returns. A library is imported only if the data is one of its tables."""

from __future__ import annotations

import abc
import datetime
import decimal
import enum
import importlib
import json
import os
import pathlib
from typing import Any, Callable, Dict, Iterable, List, Mapping, Protocol, Sequence, TypeVar

from .cells import as_shown, distinct, json_of, text_of
from .errors import InvalidError

T = TypeVar("T")


class Frame(Protocol):
    """A table of pandas, polars or pyarrow."""

    @property
    def columns(self) -> Any: ...

    @property
    def shape(self) -> Any: ...


class Answers(List[T]):
    """A list of answers in the order of the data."""

    errors: dict[int, str]  # reasons of failures, by position
    warnings: dict[int, str]  # of answers, by position
    sources: dict[int, str]  # of answers from a collection, by position
    by: dict[int, str]  # with an accuracy: who gave each answer, by position
    cascades: list[dict[str, Any]]  # the report of each question with an accuracy

    def __init__(self, values: Iterable[T] = (), errors: Mapping[int, str] | None = None,
                 warnings: Mapping[int, str] | None = None) -> None:
        super().__init__(values)
        self.errors = dict(errors or {})
        self.warnings = dict(warnings or {})
        self.sources = {}
        self.by = {}
        self.cascades = []


class Rows(abc.ABC):
    """A table in memory. It works on a copy, so the data of the caller does not change."""

    def __init__(self, data: Any, names: Sequence[str], size: int) -> None:
        self.data = data
        self.names = distinct(names)
        self.size = size  # rows

    @abc.abstractmethod
    def column(self, place: int) -> list[Any]:
        """Returns the values of a column."""

    @abc.abstractmethod
    def _put(self, name: str, place: int | None, values: list[Any], kind: str) -> None:
        """Replaces the column at a place, or adds one."""

    def fill(self, name: str, answers: Mapping[int, Any], kind: str = "string") -> None:
        """Sets a column to answers by row. In other rows, a column that exists keeps its values.

        kind is the type of the answers in a JSON schema, or "" if it is not known.
        """
        if name not in self.names:
            self._put(name, None, [answers.get(i) for i in range(self.size)], kind)
            self.names.append(name)
        elif answers:
            place = self.names.index(name)
            self._put(name, place, [answers.get(i, old) for i, old in enumerate(self.column(place))], kind)


class Dicts(Rows):
    """A list of dicts. A column may be missing in some of them."""

    def __init__(self, items: Sequence[Mapping[Any, Any]]) -> None:
        self._keys = list(dict.fromkeys(key for item in items for key in item))
        super().__init__(Answers[Dict[str, Any]](map(dict, items)), [str(key) for key in self._keys], len(items))

    def column(self, place: int) -> list[Any]:
        return [item.get(self._keys[place]) for item in self.data]

    def _put(self, name: str, place: int | None, values: list[Any], kind: str) -> None:
        for item, value in zip(self.data, values):
            item[name if place is None else self._keys[place]] = value


class Texts(Dicts):
    """A list of texts: a table with one column, whose name is empty."""

    def __init__(self, items: Sequence[Any]) -> None:
        super().__init__([{"": item} for item in items])


class Pandas(Rows):
    """A pandas DataFrame."""

    def __init__(self, frame: Any) -> None:
        # With several levels of labels, a new column gets the label (name, "").
        names = [n[0] if isinstance(n, tuple) and set(n[1:]) == {""} else n for n in frame.columns]
        super().__init__(frame.copy(), [str(name) for name in names], len(frame))

    def column(self, place: int) -> list[Any]:
        return _values(self.data.iloc[:, place])

    def _put(self, name: str, place: int | None, values: list[Any], kind: str) -> None:
        pandas = importlib.import_module("pandas")
        # Without a type, pandas makes NaN of None, and floats of the integers beside it.
        dtype = object if not values or any(value is None for value in values) else None
        series = pandas.Series(values, index=self.data.index, dtype=dtype)
        if place is None:
            self.data[name] = series
            return
        old = self.data.dtypes.iloc[place]
        if hasattr(old, "na_value") and str(old) != "category":  # The type has a missing value of its own.
            if _types(values) <= _types(self.column(place)):
                try:
                    series = pandas.Series(values, index=self.data.index, dtype=old)
                except (TypeError, ValueError, OverflowError):
                    pass
        self.data.isetitem(place, series)


class Polars(Rows):
    """A polars DataFrame."""

    def __init__(self, frame: Any) -> None:
        super().__init__(frame, frame.columns, frame.height)

    def column(self, place: int) -> list[Any]:
        return _values(self.data.to_series(place))

    def _put(self, name: str, place: int | None, values: list[Any], kind: str) -> None:
        polars = importlib.import_module("polars")
        types = {"string": polars.String, "integer": polars.Int64, "number": polars.Float64, "boolean": polars.Boolean}
        known = [*([] if place is None else [self.data.dtypes[place]]), types.get(kind)]
        series = _typed(values, known, lambda items, dtype: polars.Series(name, items, dtype=dtype))
        self.data = self.data.with_columns(series)


class Arrow(Rows):
    """A Table or a RecordBatch of pyarrow."""

    def __init__(self, table: Any) -> None:
        super().__init__(table, table.schema.names, table.num_rows)

    def column(self, place: int) -> list[Any]:
        return _values(self.data.column(place))

    def _put(self, name: str, place: int | None, values: list[Any], kind: str) -> None:
        arrow = importlib.import_module("pyarrow")
        types = {"string": arrow.string(), "integer": arrow.int64(), "number": arrow.float64(),
                 "boolean": arrow.bool_()}
        known = [*([] if place is None else [self.data.schema.types[place]]), types.get(kind)]
        array = _typed(values, known, arrow.array)
        if place is None:
            self.data = self.data.append_column(name, array)
            return
        old, metadata = self.data.schema.field(place), self.data.schema.metadata or {}
        self.data = self.data.set_column(place, old.with_type(array.type).with_nullable(True), array)
        if b"pandas" in metadata and array.type != old.type:  # to_pandas would restore the old type.
            described = json.loads(metadata[b"pandas"])
            for column in described["columns"]:
                if column.get("field_name") == old.name:
                    column.update(pandas_type="object", numpy_type="object", metadata=None)
            self.data = self.data.replace_schema_metadata({**metadata, b"pandas": json.dumps(described)})


def read(data: Any) -> Rows | pathlib.Path:
    """Finds out which form data has."""
    forms = "use a list of texts, a list of dicts, a table of pandas, polars or pyarrow, or the path of a table file"
    if isinstance(data, (str, os.PathLike)):
        path = os.path.expanduser(os.fsdecode(data))
        if not os.path.isfile(path):
            raise InvalidError(f"data is {path[:200]!r}, which is not a file", forms)
        return pathlib.Path(path)
    if hasattr(data, "iloc") and hasattr(data, "columns"):
        return Pandas(data)
    if hasattr(data, "collect_schema") and not hasattr(data, "height"):
        raise InvalidError("data is a LazyFrame", "call its method collect first")
    if hasattr(data, "to_series") and hasattr(data, "with_columns"):
        return Polars(data)
    if hasattr(data, "append_column") and hasattr(data, "num_rows"):
        return Arrow(data)
    if isinstance(data, (bytes, Mapping)) or not hasattr(data, "__iter__"):
        raise InvalidError(f"data is a {type(data).__name__}", forms)
    items = _values(data)
    dicts = sum(isinstance(item, Mapping) for item in items)
    if dicts and dicts < len(items):
        raise InvalidError("data has both dicts and other values", "use a list of texts or a list of dicts")
    return Dicts(items) if dicts else Texts(items)


def _values(column: Any) -> list[Any]:
    """Returns the Python values of a column of one of the libraries, or of any other iterable."""
    if hasattr(column, "to_pylist"):
        return as_shown(column.to_pylist(), getattr(column, "type", ""))
    if hasattr(column, "to_list") and hasattr(column, "dtype"):
        categories = getattr(column.dtype, "categories", None)
        return as_shown(column.to_list(), getattr(categories, "dtype", column.dtype))
    return list(column)


def _types(values: Iterable[Any]) -> set[type]:
    return {type(value) for value in values if value is not None}


def _typed(values: list[Any], known: Sequence[Any], make: Callable[[list[Any], Any], Any]) -> Any:
    """Makes a column that has one type: the first known one that changes no value, an inferred one, or else text."""
    values = [_plain(value) for value in values]
    types = _types(values)
    for dtype in [*(dtype for dtype in known if dtype is not None), None]:
        floats = types == {int, float} or types == {int} and str(dtype) in ("Float64", "double")
        if len(types) > 1 and not floats:
            break
        try:
            items = [float(value) if floats and value is not None else value for value in values]
            column = make(items, dtype)
        except Exception:  # Each library has its own exceptions for a value of another type.
            continue
        stored = _values(column)
        if (stored == items or repr(stored) == repr(items)) and (dtype is None or _types(stored) == _types(items)):
            return column
    texts = [None if v is None else json_of(v) if isinstance(v, (list, dict)) else text_of(v) for v in values]
    return make(texts, None)


def _plain(value: Any) -> Any:
    """Returns a value in the types that polars and pyarrow can store."""
    if isinstance(value, enum.Enum):
        return _plain(value.value)
    if isinstance(value, Mapping):
        return {str(name): _plain(item) for name, item in value.items()}
    if isinstance(value, (list, tuple, set, frozenset)):
        return [_plain(item) for item in value]
    stored = (str, bytes, int, float, decimal.Decimal, datetime.date, datetime.time, datetime.timedelta)
    return value if value is None or isinstance(value, stored) else str(value)
