"""Tests with a node whose engine gives questions back."""

from __future__ import annotations

import asyncio
import dataclasses
import importlib
import importlib.util
import io
import os
import pathlib
import stat
import tempfile
import unittest
from typing import Any
from unittest import mock

import autoglm
from autoglm.batch import Run
from autoglm.nodes import from_environment
from autoglm.progress import Progress, describe

FAIL = "#echo fail=always kind=invalid\n"


def optional(name: str) -> Any:
    """Imports a package that tests need; CI must have it."""
    if importlib.util.find_spec(name) is None and not os.environ.get("CI"):
        raise unittest.SkipTest(f"{name} is not installed")
    return importlib.import_module(name)


@dataclasses.dataclass
class Place:
    city: str
    people: int


PLACES = ['{"city": "Bern", "people": 134000}', '{"city": "Rome", "people": 2800000}']


@unittest.skipUnless(os.environ.get("AUTOGLM_SERVER"), "AUTOGLM_SERVER is not set")
class ClientTest(unittest.TestCase):
    def setUp(self) -> None:
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.answers = pathlib.Path(folder.name) / "cache" / "answers.db"
        self.client = autoglm.Client(answers=self.answers)

    def batches(self) -> list[int]:
        """Returns the numbers of questions of all batches, the newest first."""
        page = from_environment(None, None, None).call("GET", "/v1/batches?limit=100")
        return [batch["request_counts"]["total"] for batch in page["data"]]

    def test_texts(self) -> None:
        before = len(self.batches())
        texts = ["a", "", "b", "a", " "]
        self.assertEqual(self.client.map(texts, "Say"), ["Say a", None, "Say b", "Say a", None])
        self.assertEqual(self.batches()[:-before or None], [2], "equal texts are asked once, empty ones not at all")
        self.assertEqual(stat.S_IMODE(self.answers.stat().st_mode), 0o600)
        self.assertEqual(self.client.map(["b", "c"], "Say {}"), ["Say b", "Say c"])
        self.assertEqual(self.batches()[:-before or None], [1, 2], "only c is new")
        self.assertEqual(self.client.map(["b", "c"], "Say {}", fresh=True), ["Say b", "Say c"])
        self.assertEqual(self.batches()[:-before or None], [2, 1, 2])
        self.assertEqual(self.client.map([], "Say {Name}", column="x"), [])

    def test_dicts(self) -> None:
        rows: list[dict[str, Any]] = [{"Name": "Ann", "n": 1}, {"Name": None, "n": 2}, {"n": 3, "City": "Rome"}]
        got = self.client.map(rows, "Greet {name} of {City}", column="greeting")
        self.assertEqual(got, [{"Name": "Ann", "n": 1, "greeting": "Greet Ann of"},
                               {"Name": None, "n": 2, "greeting": None},
                               {"n": 3, "City": "Rome", "greeting": "Greet  of Rome"}])

    def test_failures(self) -> None:
        got = self.client.map(["x", FAIL + "y"], "{}")
        self.assertEqual(got, ["x", None])
        self.assertEqual(list(got.errors), [1])
        rows = [{"q": "x"}, {"q": FAIL + "y"}]
        with self.assertRaises(autoglm.QuestionsError) as caught:
            self.client.map(rows, "{q}", column="a", errors="raise")
        self.assertEqual(caught.exception.result[0], {"q": "x", "a": "x", "errors": None})
        self.assertEqual(caught.exception.result[1]["errors"], caught.exception.failures[1])

    def test_schema(self) -> None:
        got = self.client.map(PLACES, "{}", schema=Place)
        self.assertEqual(got, [Place("Bern", 134000), Place("Rome", 2800000)])
        rows = self.client.map([{"text": PLACES[0]}, {"text": ""}], "{text}", schema=Place)
        self.assertEqual(rows, [{"text": PLACES[0], "city": "Bern", "people": 134000},
                                {"text": "", "city": None, "people": None}])
        self.assertEqual(self.client.ask(PLACES[1], schema=Place), Place("Rome", 2800000))

    def test_pydantic(self) -> None:
        pydantic = optional("pydantic")
        model = pydantic.create_model("Place", city=(str, ...), people=(int, ...))
        got = self.client.map(PLACES, "{}", schema=model)
        self.assertEqual([(p.city, p.people) for p in got], [("Bern", 134000), ("Rome", 2800000)])

    def test_data_frame(self) -> None:
        pandas = optional("pandas")
        frame = pandas.DataFrame({"Zip": [8001, None, 3000], "x": [1.5, 2.5, 3.5]}, index=[7, 7, 2])
        got = self.client.map(frame, "City of {Zip}", column="city")
        self.assertEqual(list(frame.columns), ["Zip", "x"], "the data of the caller is unchanged")
        self.assertEqual(list(got.columns), ["Zip", "x", "city"])
        self.assertEqual((list(got.index), list(got["x"])), ([7, 7, 2], [1.5, 2.5, 3.5]))
        self.assertEqual(list(got["city"]), ["City of 8001", None, "City of 3000"])
        texts = pandas.DataFrame({"text": [*PLACES, FAIL + "z"]})
        got = self.client.map(texts, "{text}", schema=Place)
        self.assertEqual(list(got["people"]), [134000, 2800000, None])
        self.assertEqual([bool(e) for e in got["errors"]], [False, False, True])

    def test_an_interrupted_call_continues(self) -> None:
        before = len(self.batches())
        texts = [f"{n}" for n in range(20)]
        with mock.patch.object(Run, "_take", side_effect=KeyboardInterrupt), self.assertRaises(KeyboardInterrupt):
            self.client.map(texts, "Count", fresh=True)
        got = self.client.map([*texts, "more"], "Count", fresh=True)
        self.assertEqual(got, ["Count " + text for text in [*texts, "more"]])
        self.assertEqual(self.batches()[:-before or None], [1, 20], "the batch is used, and only what is new is asked")

    def test_answers_that_do_not_fit_are_asked_again(self) -> None:
        form = {"type": "object", "properties": {"city": {"type": "string"}}}
        self.client.map(PLACES[:1], "{}", schema=form)
        with mock.patch("autoglm.schema.json.loads", side_effect=ValueError("odd")):
            self.assertEqual(self.client.map(PLACES[:1], "{}", schema=form).errors,
                             {0: "the answer does not fit the schema: odd"})
        before = len(self.batches())
        self.assertEqual(self.client.map(PLACES[:1], "{}", schema=form), [{"city": "Bern", "people": 134000}])
        self.assertEqual(len(self.batches()), before + 1)

    def test_ask(self) -> None:
        self.assertEqual(self.client.ask("hello", system="be short"), "hello")
        with self.assertRaises(autoglm.TaskError) as failed:
            self.client.ask(FAIL + "x")
        self.assertEqual(failed.exception.kind, "invalid")
        with self.assertRaises(autoglm.InvalidError) as refused:
            self.client.ask("")
        self.assertEqual(refused.exception.status, 422)
        self.assertTrue(refused.exception.message)

    def test_async(self) -> None:
        client = autoglm.AsyncClient(answers=self.answers)

        async def run() -> list[Any]:
            with self.assertRaises(asyncio.TimeoutError):
                await asyncio.wait_for(client.ask("#echo latency=1s\nx"), 0.05)
            return list(await asyncio.gather(client.ask("a"), client.ask("b"), client.map(["c"], "Say")))
        self.assertEqual(asyncio.run(run()), ["a", "b", ["Say c"]])

    def test_mistakes(self) -> None:
        rows = [{"Phone": "1"}]
        calls: list[tuple[str, Any, str, dict[str, Any]]] = [
            ("did you mean {Phone}?", rows, "{Phnoe}", {"column": "x"}),
            ('name it: column="phone"', rows, "{Phone}", {}),
            ("exclude each other", rows, "{Phone}", {"column": "x", "schema": Place}),
            ("names no column", rows, "Normalise", {"column": "x"}),
            ("list of texts", ["1"], "{Phone}", {}),
            ("only for tables", ["1"], "{}", {"column": "x"}),
            ("use a list", "text", "{}", {}),
            ("both dicts", ["1", *rows], "{}", {}),
            ('use "keep" or "raise"', ["1"], "{}", {"errors": "ignore"})]
        for want, data, question, options in calls:
            with self.assertRaises(autoglm.InvalidError) as caught:
                self.client.map(data, question, **options)
            self.assertIn(want, str(caught.exception))
        with self.assertRaises(autoglm.Error) as unusable:
            autoglm.Client(answers=self.answers.parent.parent).map(["1"], "{}")
        self.assertIn("name another file", unusable.exception.remedy)


class ProgressTest(unittest.TestCase):
    def test_one_line(self) -> None:
        out = io.StringIO()
        progress = Progress(True, 3, out)
        progress.show(1, 0, 9)
        progress.show(2, 0, 9)  # too early
        progress.show(8, 1, 9, last=True)
        self.assertEqual(out.getvalue(), "\r1 of 9 questions answered, 3 reused"
                         "\r8 of 9 questions answered, 1 failed, 3 reused\n")
        self.assertEqual(describe(10, 0, 7210, 0, 5), "10 of 7210 questions answered, 2/s, 1:00:00 left")
        self.assertEqual(describe(6, 0, 60, 0, 30), "6 of 60 questions answered, 12/min, 0:04:30 left")
