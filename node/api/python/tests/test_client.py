"""Tests with a node whose engine gives questions back."""

from __future__ import annotations

import asyncio
import contextlib
import datetime
import hashlib
import io
import json
import sqlite3
import stat
import unittest
from typing import Any
from unittest import mock

import autoglm
from autoglm.job import Job
from autoglm.nodes import Nodes
from autoglm.progress import Progress, describe

from .support import FAIL, PLACES, NodeTest, Place, optional


class ClientTest(NodeTest):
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

    def test_columns_get_validated_values(self) -> None:
        pydantic = optional("pydantic")
        model = pydantic.create_model("Bill", day=(datetime.date, pydantic.Field(alias="Day")), currency=(str, "CHF"))
        row = self.client.map([{"t": '{"Day": "2024-01-02"}'}], "{t}", schema=model)[0]
        self.assertEqual((row["Day"], row["currency"]), (datetime.date(2024, 1, 2), "CHF"))

    def test_an_answer_that_pydantic_refuses_is_asked_again(self) -> None:
        pydantic = optional("pydantic")

        def not_bern(city: str) -> str:
            if city == "Bern":
                raise ValueError("too small")
            return city.upper()
        validator = getattr(pydantic, "field_validator", pydantic.validator)
        check = validator("city")(lambda cls, value: not_bern(value))
        model = pydantic.create_model("City", city=(str, ...), __validators__={"check": check})
        for asked in 2, 1:
            rows = self.client.map([{"t": text} for text in PLACES], "{t}", schema=model)
            self.assertEqual([row["city"] for row in rows], [None, "ROME"])
            self.assertRegex(rows[0]["errors"], "(?s)^city: the answer does not fit the schema.*too small")
            self.assertEqual(self.batches()[0], asked)

    def test_a_schema_of_texts_need_not_be_an_object(self) -> None:
        got = self.client.map(["[1, 2]", "{}"], "{}", schema={"type": "array"})
        self.assertEqual((got, list(got.errors)), ([[1, 2], None], [1]))

    def test_a_run_on_its_own_result(self) -> None:
        rows: list[dict[str, Any]] = [{"q": " x "}, {"q": FAIL + "y"}, {"q": None}]
        with self.assertWarnsRegex(UserWarning, 'replace the column "q"'):
            first = self.client.map(rows, "{q}", column="q")
            second = self.client.map(first, "{q}", column="q")
        self.assertEqual([row["q"] for row in second], ["x", FAIL + "y", None])
        self.assertRegex(first[1]["errors"], "^q: ")
        self.assertEqual(list(second[1]), ["q", "errors", "errors_2"])

    def test_cells_arrive_as_they_are(self) -> None:
        texts = ["", "1;2,3\t4", 'a"\r\nb', "sep=;", "", "\ufeff北京\0.", "{x}", "a\ud800", "x" * (17 << 20), ""]
        got = self.client.map(texts, "<{}>")
        self.assertEqual(got, [f"<{t}>".replace("\ud800", "\ufffd") if 0 < len(t) < 99 else None for t in texts])
        self.assertEqual(list(got.errors), [8])
        rows: list[dict[Any, Any]] = [{}, {1: "a", "1": "b", "": "c", "İ\n ß": "d"}]
        self.assertEqual(self.client.map(rows, "{1}{1_2}{}{iß}", column="q"), [{"q": None}, {**rows[1], "q": "abcd"}])

    def test_a_file(self) -> None:
        path = self.answers.parent.parent / 'Zürich "1".csv'
        path.write_text("Name;Zip\nAnn;007\nBea;\n", encoding="utf-8")
        want = [{"Name": "Ann", "Zip": "007", "q": "At 007"}, {"Name": "Bea", "Zip": "", "q": None}]
        self.assertEqual(self.client.map(path, "At {Zip}", column="q"), want)
        self.assertEqual(self.client.map(str(path), "At {Zip}", column="q"), want)
        files = self.nodes.call("GET", "/v1/files?purpose=batch")["data"]
        self.assertEqual([file["filename"] for file in files].count(path.name), 1)

    def test_several_questions(self) -> None:
        questions: list[dict[str, Any]] = [
            {"column": "big", "question": "Visit {city}", "when": "{people} > 1000000"},
            {"schema": Place, "question": "{t}"}]
        rows = [{"t": text} for text in (*PLACES, FAIL + "z")]
        got = self.client.run(rows, questions)
        self.assertEqual([(row["big"], row["people"]) for row in got],
                         [(None, 134000), ("Visit Rome", 2800000), (None, None)])
        self.assertRegex(got[2]["errors"], "^big: not asked, because .*; city: ")
        recipe = {"questions": [{"columns": "city; people: integer", "question": "{t}"}], "sheet": "only for files"}
        got = asyncio.run(autoglm.AsyncClient(answers=self.answers).run(rows, recipe, rows=1))
        self.assertEqual([row["people"] for row in got], [134000, None, None])

    def test_answers_of_an_earlier_version(self) -> None:
        task = {"prompt": "Say a", "system": "s"}
        key = hashlib.sha256(json.dumps([self.nodes.bases, task], sort_keys=True).encode()).digest()[:16]
        self.answers.parent.mkdir()
        with contextlib.closing(sqlite3.connect(self.answers)) as db, db:
            db.execute("CREATE TABLE answers (key BLOB PRIMARY KEY, answer TEXT NOT NULL) WITHOUT ROWID")
            db.execute("INSERT INTO answers VALUES (?, 'kept')", (key,))
        self.assertEqual(self.client.map(["a", "b"], "Say", system="s"), ["kept", "Say b"])
        self.assertEqual(self.client.map(["a"], "Say", system="s", fresh=True), ["Say a"])
        self.assertEqual(self.client.map(["a"], "Say", system="s"), ["Say a"])

    def test_an_interrupted_call_continues(self) -> None:
        before = len(self.batches())
        texts = [f"{n}" for n in range(20)]
        with mock.patch.object(Job, "pages", side_effect=KeyboardInterrupt), self.assertRaises(KeyboardInterrupt):
            self.client.map(texts, "Count", fresh=True)
        self.assertEqual(self.client.map(texts, "Count", fresh=True), ["Count " + text for text in texts])
        self.assertEqual(sum(self.batches()[:-before or None]), 20)

    def test_a_job_that_pauses_ends(self) -> None:
        texts = [f"{FAIL}{n}" for n in range(300)] + ["fine"]
        with self.assertWarnsRegex(autoglm.AnswerWarning, "the job was stopped, because .* as the prompt asked"):
            self.assertEqual(len(self.client.map(texts, "{}").errors), 301)
        self.assertEqual(self.client.map(texts, "{}")[-1], "fine")

    def test_an_old_server(self) -> None:
        refusal = autoglm.InvalidError("Unknown parameter: 'reuse'.", key="reuse")
        with mock.patch.object(Nodes, "call", side_effect=refusal):
            self.assertRaisesRegex(autoglm.InvalidError, "upgrade the server", self.client.map, ["a"], "Say")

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
