"""Tests with the node of TestQuestionsAboutACollection, which has the collection mills."""

from __future__ import annotations

import os
import pathlib
import tempfile
import unittest

import autoglm

SERVER = os.environ.get("AUTOGLM_MILLS_SERVER")
QUESTION = "Where was the builder of Red Mill born?"


@unittest.skipUnless(SERVER, "AUTOGLM_MILLS_SERVER is not set")
class QuestionsTest(unittest.TestCase):
    def setUp(self) -> None:
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.client = autoglm.Client(SERVER, answers=pathlib.Path(folder.name) / "answers.db")

    def test_ask(self) -> None:
        answer = self.client.ask(QUESTION, collection="mills")
        self.assertEqual(answer, "Graz")
        self.assertEqual([c["title"] for c in answer.citations], ["Red Mill", "Ann Lee"])
        self.assertEqual(self.client.ask("年假有几天？", collection="mills").citations, [])

    def test_map(self) -> None:
        answers = self.client.map([QUESTION], "{}", collection="mills")
        self.assertEqual(answers, ["Graz"])
        self.assertIn("Ann Lee", answers.sources[0])
        rows = self.client.map([{"q": QUESTION}], "{q}", column="place", collection="mills")
        self.assertEqual(rows, [{"q": QUESTION, "place": "Graz", "place_sources": answers.sources[0]}])
