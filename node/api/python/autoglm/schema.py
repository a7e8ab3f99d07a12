"""JSON schemas of answers, from dataclasses, Pydantic models and dicts, and the values that answers become."""

from __future__ import annotations

import dataclasses
import datetime
import enum
import json
import typing
from typing import Any, Callable

from .errors import InvalidError


@dataclasses.dataclass(frozen=True)
class Schema:
    """The form of an answer."""

    json: dict[str, Any]
    parse: Callable[[str], Any]  # makes an object of an answer; ValueError or TypeError: it does not fit
    strict: bool = False  # it meets the rules of OpenAI's strict mode
    fields: Callable[[Any], dict[str, Any]] = lambda _: {}  # values of an object that replace those in its JSON

    def kind(self, name: str) -> str:
        """Returns the type of a property apart from null, or "" if it does not have exactly one."""
        of = (self.json.get("properties") or {}).get(name)
        options = of.get("anyOf", [of]) if isinstance(of, dict) else []
        types = [option.get("type", "") for option in options if isinstance(option, dict)]
        kinds = {kind for t in types for kind in (t if isinstance(t, list) else [t])} - {"null"}
        return str(kinds.pop()) if len(kinds) == 1 else ""

    @property
    def response_format(self) -> dict[str, Any]:
        inner: dict[str, Any] = {"name": "answer", "schema": self.json}
        if self.strict:
            inner["strict"] = True
        return {"type": "json_schema", "json_schema": inner}


def schema_of(given: Any) -> Schema:
    """Reads what a caller gives as schema."""
    if isinstance(given, dict):
        return Schema(given, json.loads)
    if isinstance(given, type):
        if hasattr(given, "model_json_schema"):  # Pydantic 2
            return Schema(given.model_json_schema(), getattr(given, "model_validate_json"), fields=_properties)
        if hasattr(given, "parse_raw"):  # Pydantic 1
            return Schema(getattr(given, "schema")(), getattr(given, "parse_raw"), fields=_properties)
        if dataclasses.is_dataclass(given):
            return Schema(_describe(given), lambda answer: _build(given, json.loads(answer)), strict=True)
    raise InvalidError(f"schema is {given!r}", "use a dataclass, a Pydantic model, or a JSON schema as a dict")


def _properties(model: Any) -> dict[str, Any]:
    """Returns the values of a Pydantic object by their names in its schema."""
    found = {}
    for name, field in _model_fields(model).items():
        alias = getattr(field, "validation_alias", None) or field.alias
        paths = [getattr(choice, "path", [choice]) for choice in getattr(alias, "choices", [alias])]
        found[next((p[0] for p in paths if len(p) == 1 and p[0]), name)] = _unpacked(getattr(model, name))
    return found


def _model_fields(value: Any) -> dict[str, Any]:
    kind = type(value)
    return dict(kind.model_fields if hasattr(kind, "model_fields") else getattr(kind, "__fields__", {}))


def _unpacked(value: Any) -> Any:
    """Returns a value in which dicts replace the Pydantic objects."""
    if isinstance(value, list):
        return [_unpacked(item) for item in value]
    if isinstance(value, dict):
        return {name: _unpacked(item) for name, item in value.items()}
    if getattr(value, "__pydantic_root_model__", False):
        return _unpacked(value.root)
    return _properties(value) if _model_fields(value) else value


_SIMPLE: dict[Any, dict[str, Any]] = {
    str: {"type": "string"}, int: {"type": "integer"}, float: {"type": "number"}, bool: {"type": "boolean"},
    type(None): {"type": "null"}, Any: {},
    datetime.date: {"type": "string", "format": "date"}, datetime.datetime: {"type": "string", "format": "date-time"}}


def _hints(cls: Any) -> dict[str, Any]:
    try:
        hints = typing.get_type_hints(cls, include_extras=True)
    except (NameError, TypeError) as e:  # a class inside of a function, or X | Y before Python 3.10
        raise InvalidError(f"the types of {cls.__name__} cannot be read: {e}",
                           "define the classes at the top of the module") from e
    return {f.name: hints[f.name] for f in dataclasses.fields(cls) if f.init}


def _describe(hint: Any) -> dict[str, Any]:
    """Returns the JSON schema of a type."""
    if hint in _SIMPLE:
        return dict(_SIMPLE[hint])
    origin, args = typing.get_origin(hint), typing.get_args(hint)
    if origin is typing.Annotated:
        texts = [a for a in args[1:] if isinstance(a, str)]
        return {**_describe(args[0]), **({"description": texts[0]} if texts else {})}
    if origin is typing.Literal:
        return _choices(list(args))
    if _is_union(origin):
        return {"anyOf": [_describe(a) for a in args]}
    if (origin or hint) is list:
        return {"type": "array", "items": _describe(args[0]) if args else {}}
    if isinstance(hint, type) and issubclass(hint, enum.Enum):
        return _choices([member.value for member in hint])
    if isinstance(hint, type) and dataclasses.is_dataclass(hint):
        fields = {name: _describe(of) for name, of in _hints(hint).items()}
        return {"type": "object", "properties": fields, "required": list(fields), "additionalProperties": False}
    raise InvalidError(f"{hint} cannot be a type of an answer",
                       "use str, int, float, bool, date, datetime, Literal, Enum, Optional, list or a dataclass")


def _is_union(origin: Any) -> bool:
    return origin is typing.Union or getattr(origin, "__name__", "") == "UnionType"


def _choices(values: list[Any]) -> dict[str, Any]:
    return {"type": "string", "enum": values} if all(isinstance(v, str) for v in values) else {"enum": values}


def _build(hint: Any, value: Any) -> Any:
    """Makes a value of a type from JSON that matches its schema."""
    origin, args = typing.get_origin(hint), typing.get_args(hint)
    if origin is typing.Annotated:
        return _build(args[0], value)
    if _is_union(origin):
        for option in args:
            try:
                return _build(option, value)
            except (TypeError, ValueError):
                continue
        raise TypeError(f"{value!r} is not {hint}")
    if origin is typing.Literal or hint is Any:
        return value
    if (origin or hint) is list:
        _expect(value, list)
        return [_build(args[0], v) for v in value] if args else value
    if hint in (datetime.date, datetime.datetime):
        _expect(value, str)
        return hint.fromisoformat(value[:-1] + "+00:00" if value.endswith("Z") else value)
    if dataclasses.is_dataclass(hint):
        _expect(value, dict)
        make: Any = hint
        return make(**{name: _build(of, value[name]) for name, of in _hints(hint).items() if name in value})
    if issubclass(hint, enum.Enum):
        return hint(value)
    if hint is float:
        _expect(value, (int, float))
        return float(value)
    if hint is int and isinstance(value, float) and value.is_integer():  # 3.0 is an integer in JSON schemas
        return int(value)
    _expect(value, hint)
    return value


def _expect(value: Any, kind: Any) -> None:
    if not isinstance(value, kind) or isinstance(value, bool) and kind is not bool:
        raise TypeError(f"{value!r} is not {getattr(kind, '__name__', 'a number')}")
