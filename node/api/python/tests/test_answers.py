"""Tests with a node whose engine is scriptedEngine of cmd/autoglm/table_answers_test.go."""

from __future__ import annotations

import asyncio
import json
import os
import pathlib
import tempfile
import unittest
from typing import Any

import autoglm

SERVER = os.environ.get("AUTOGLM_SCRIPTED_SERVER")
LONG = "word " * 2000 + "long"


@unittest.skipUnless(SERVER, "AUTOGLM_SCRIPTED_SERVER is not set")
class AnswersTest(unittest.TestCase):
    def setUp(self) -> None:
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.client = autoglm.Client(SERVER, answers=pathlib.Path(folder.name) / "answers.db")

    def test_parameters(self) -> None:
        options: dict[str, Any] = {"max_tokens": 50, "temperature": 0.5, "reasoning_effort": "low"}
        want = {**options, "top_k": 20}
        options["params"] = {"top_k": 20}
        self.assertEqual(json.loads(self.client.ask("parameters", **options)), want)
        self.assertEqual(json.loads(self.client.map(["parameters"], "Say", **options)[0]), want)
        self.assertEqual(json.loads(asyncio.run(autoglm.AsyncClient(SERVER).ask("parameters", **options))), want)
        with self.assertRaisesRegex(autoglm.InvalidError, "reasoning_effort"):
            self.client.map(["a"], "Say", reasoning_effort="much")
        with self.assertRaisesRegex(autoglm.InvalidError, "JSON"):
            self.client.ask("a", params={"stop": {"a set"}})

    def test_map_reports_doubtful_answers_each_time(self) -> None:
        for _ in range(2):
            with self.assertWarnsRegex(autoglm.AnswerWarning, "1 of the answers: truncated prompt"):
                answers = self.client.map(["fine", "cut", "empty", LONG], "Say")
            self.assertEqual(answers, ["Say fine", None, None, "short"])
            self.assertRegex(answers.errors[1], "cut off.*max_tokens")
            self.assertEqual(answers.errors[2], "the answer is empty")
            self.assertEqual(list(answers.warnings), [3])
        with self.assertWarns(autoglm.AnswerWarning):
            rows = self.client.map([{"Text": "fine"}, {"Text": LONG}], "Say {Text}", column="q")
        self.assertIsNone(rows[0]["warnings"])
        self.assertIn("truncated prompt", rows[1]["warnings"])

    def test_ask(self) -> None:
        for prompt in "cut", "empty":
            with self.assertRaises(autoglm.TaskError) as raised:
                self.client.ask(prompt)
            self.assertEqual(raised.exception.kind, "incomplete")
        with self.assertWarnsRegex(autoglm.AnswerWarning, "truncated prompt"):
            self.assertEqual(self.client.ask(LONG), "short")
