from __future__ import annotations

import dataclasses
import datetime
import enum
import json
import unittest
from typing import Annotated, Any, List, Literal, Optional

from autoglm.errors import InvalidError
from autoglm.schema import schema_of


class Topic(enum.Enum):
    BILLING = "billing"
    OTHER = "other"


@dataclasses.dataclass
class Part:
    name: str
    price: Optional[float] = None


@dataclasses.dataclass
class Order:
    topic: Topic
    urgency: Annotated[int, "1 to 5"]
    day: datetime.date
    kind: Literal["a", "b"]
    parts: List[Part]


class SchemaTest(unittest.TestCase):
    def test_dataclass(self) -> None:
        schema = schema_of(Order)
        self.assertEqual(list(schema.json["properties"]), ["topic", "urgency", "day", "kind", "parts"])
        self.assertEqual(schema.json["properties"]["topic"], {"type": "string", "enum": ["billing", "other"]})
        self.assertEqual(schema.json["properties"]["urgency"], {"type": "integer", "description": "1 to 5"})
        self.assertEqual(schema.json["properties"]["parts"]["items"]["properties"]["price"],
                         {"anyOf": [{"type": "number"}, {"type": "null"}]})
        value = {"topic": "other", "urgency": 3.0, "day": "2024-02-01", "kind": "a",
                 "parts": [{"name": "x", "price": 2}]}
        self.assertEqual(schema.parse(json.dumps(value)),
                         Order(Topic.OTHER, 3, datetime.date(2024, 2, 1), "a", [Part("x", 2.0)]))

    def test_values_that_do_not_fit(self) -> None:
        schema = schema_of(Part)
        values: list[Any] = [{"name": 1}, {"name": "x", "price": "y"}, {"price": 1}, [], {"name": "x", "price": True}]
        for value in values:
            with self.assertRaises((TypeError, ValueError), msg=str(value)):
                schema.parse(json.dumps(value))

    def test_mistakes(self) -> None:
        @dataclasses.dataclass
        class Odd:
            data: bytes

        mistakes: list[Any] = [Odd, str, "text", 3]
        for given in mistakes:
            with self.assertRaises(InvalidError, msg=str(given)):
                schema_of(given)

    def test_kinds(self) -> None:
        self.assertEqual([schema_of(Part).kind(name) for name in ("name", "price", "other")], ["string", "number", ""])
        schema = schema_of({"properties": {"a": True, "b": {"type": ["integer", "null"]}, "c": {"type": ["a", "b"]}}})
        self.assertEqual([schema.kind(name) for name in "abc"], ["", "integer", ""])
