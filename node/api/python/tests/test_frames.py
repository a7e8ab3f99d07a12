"""Tests with the tables of pandas, polars and pyarrow."""

from __future__ import annotations

import datetime
import enum
from typing import Any, List, Optional

import autoglm

from .support import FAIL, PLACES, NodeTest, Place, optional

DAY = datetime.date(2024, 1, 2)
QUESTION = "{price}|{n}|{day}|{sizes}|{part}"
ASKED = ['19.99|9007199254740993|2024-01-02|0.1, 2|{"a":1}', None]
BILLS = ['{"day": "2024-01-02", "price": 2, "size": "small", "tags": ["a"], "count": null}', ""]


class Size(enum.Enum):
    SMALL = "small"


def bill() -> Any:
    return optional("pydantic").create_model("Bill", day=(datetime.date, ...), price=(float, ...), size=(Size, ...),
                                             tags=(List[str], ...), count=(Optional[int], None))


class PandasTest(NodeTest):
    def test_new_columns(self) -> None:
        pandas = optional("pandas")
        frame = pandas.DataFrame({"Zip": [8001, None, 3000], "x": [1.5, 2.5, 3.5]}, index=[7, 7, 2])
        got = self.client.map(frame, "City of {Zip}", column="city")
        self.assertTrue(got.drop(columns="city").equals(frame), "the data of the caller is unchanged")
        self.assertEqual(list(got["city"]), ["City of 8001", None, "City of 3000"])
        got = self.client.map(pandas.DataFrame({"text": [*PLACES, FAIL + "z"]}), "{text}", schema=Place)
        self.assertEqual(list(got["people"]), [134000, 2800000, None])
        self.assertEqual([bool(e) for e in got["errors"]], [False, False, True])
        self.assertEqual(list(self.client.map(frame[:0], "{Zip}", schema=Place)), ["Zip", "x", "city", "people"])

    def test_cells(self) -> None:
        pandas, numpy = optional("pandas"), optional("numpy")
        frame = pandas.DataFrame({
            "price": pandas.Series([19.99, None], dtype="float32"),
            "n": pandas.array([9007199254740993, None], dtype="Int64"), "day": pandas.to_datetime([DAY, None]),
            "sizes": [numpy.array([0.1, 2], dtype="float32"), None], "part": [{"a": numpy.int64(1)}, numpy.nan]})
        self.assertEqual(list(self.client.map(frame, QUESTION, column="q")["q"]), ASKED)
        self.assertEqual(self.client.map(frame["price"].astype("Float32"), "{}"), ["19.99", None])

    def test_a_replaced_column(self) -> None:
        pandas = optional("pandas")
        frame = pandas.DataFrame([["a", "b"], [FAIL, ""], [None, None]], columns=["q", "q"], index=[1, 1, 0],
                                 dtype="string")
        with self.assertWarnsRegex(UserWarning, "replace the column"):
            got = self.client.map(frame, "{q}{q_2}", column="q")
        self.assertEqual(got.iloc[:, :2].fillna("-").values.tolist(), [["ab", "b"], [FAIL, ""], ["-", "-"]])
        self.assertEqual(list(got.dtypes)[:2], list(frame.dtypes))
        self.assertEqual(frame.iloc[0, 0], "a")


class PolarsTest(NodeTest):
    def test_cells(self) -> None:
        polars = optional("polars")
        frame = polars.DataFrame(
            {"price": [19.99, float("nan")], "n": [9007199254740993, None], "day": [DAY, None],
             "sizes": [[0.1, 2.0], None], "part": [{"a": 1}, None]},
            schema_overrides={"price": polars.Float32, "sizes": polars.List(polars.Float32)})
        got = self.client.map(frame, QUESTION, column="q")
        self.assertEqual(got["q"].to_list(), ASKED)
        self.assertTrue(got.drop("q").equals(frame))
        self.assertEqual(self.client.map(frame["price"], "{}"), ["19.99", None])
        self.assertEqual(self.client.map(frame[:0], QUESTION, column="q").schema, got.schema)
        self.assertRaisesRegex(autoglm.InvalidError, "collect", self.client.map, frame.lazy(), QUESTION, column="q")

    def test_types(self) -> None:
        polars = optional("polars")
        got = self.client.map(polars.DataFrame({"t": BILLS}), "{t}", schema=bill())
        self.assertEqual(got.dtypes[1:], [polars.Date, polars.Float64, polars.String, polars.List, polars.Int64])
        self.assertEqual(got.rows(), [(BILLS[0], DAY, 2.0, "small", ["a"], None), ("", *[None] * 5)])

    def test_replaced_columns(self) -> None:
        polars = optional("polars")
        frame = polars.DataFrame({"t": [PLACES[0], FAIL], "city": [1, 2], "people": [3, 4]},
                                 schema_overrides={"people": polars.Int32})
        with self.assertWarnsRegex(UserWarning, "replace the column"):
            got = self.client.map(frame, "{t}", schema=Place)
        self.assertEqual(got.select("city", "people").rows(), [("Bern", 134000), ("2", 4)])
        self.assertEqual(got.dtypes, [polars.String, polars.String, polars.Int32, polars.String])


class ArrowTest(NodeTest):
    def test_cells(self) -> None:
        arrow = optional("pyarrow")
        table = arrow.table({
            "price": arrow.array([19.99, None], arrow.float32()), "n": [9007199254740993, None], "day": [DAY, None],
            "sizes": arrow.array([[0.1, 2], None], arrow.list_(arrow.float32())), "part": [{"a": 1}, None]})
        for data in table, table.to_batches()[0]:
            got = self.client.map(data, QUESTION, column="q")
            self.assertEqual(got["q"].to_pylist(), ASKED)
            self.assertTrue(got.drop_columns("q").equals(data))
        self.assertEqual(self.client.map(table["price"], "{}"), ["19.99", None])

    def test_types(self) -> None:
        got = self.client.map(optional("pyarrow").table({"t": BILLS}), "{t}", schema=bill())
        self.assertEqual([str(kind) for kind in got.schema.types[1:]],
                         ["date32[day]", "double", "string", "list<item: string>", "int64"])
        self.assertEqual(list(got.to_pylist()[0].values()), [BILLS[0], DAY, 2.0, "small", ["a"], None])

    def test_a_replaced_column_goes_back_to_pandas(self) -> None:
        frame = optional("pandas").DataFrame({"n": [1, None]}, dtype="Int64")
        with self.assertWarnsRegex(UserWarning, "replace the column"):
            got = self.client.map(optional("pyarrow").Table.from_pandas(frame), "No. {n}", column="n")
        self.assertEqual(list(got.to_pandas()["n"].fillna("-")), ["No. 1", "-"])
