"""Tests with a node whose engines are topicEngines of cmd/autoglm/table_accuracy_test.go."""

from __future__ import annotations

import dataclasses
import os
import pathlib
import tempfile
import unittest
from typing import Literal

import autoglm

from .support import optional

SERVER = os.environ.get("AUTOGLM_TOPIC_SERVER")
TOPICS = ["billing", "other"] * 80
TEXTS = [f"{topic} {i}" for i, topic in enumerate(TOPICS)]


@dataclasses.dataclass
class Ticket:
    topic: Literal["billing", "other"]


@unittest.skipUnless(SERVER, "AUTOGLM_TOPIC_SERVER is not set")
class AccuracyTest(unittest.TestCase):
    def setUp(self) -> None:
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.client = autoglm.Client(SERVER, answers=pathlib.Path(folder.name) / "answers.db")

    def test_texts(self) -> None:
        tickets = self.client.map(TEXTS, "Classify", schema=Ticket, model="large", accuracy=0.8, first_model="small")
        self.assertEqual([ticket and ticket.topic for ticket in tickets], TOPICS)
        self.assertEqual(set(tickets.by.values()), {"model", "first_model"})
        self.assertEqual(tickets.cascades[0]["predicted_cells"], list(tickets.by.values()).count("first_model"))

    def test_frame(self) -> None:
        frame = self.client.map(optional("pandas").DataFrame({"Text": TEXTS}), "{Text}", schema=Ticket, model="large",
                                accuracy=0.8, embedding_model="vectors")
        self.assertEqual(list(frame["topic"]), TOPICS)
        self.assertEqual(set(frame["topic_by"]), {"model", "classifier"})
        self.assertGreaterEqual(frame.attrs["cascades"][0]["bound"], 0.8)

    def test_small_table(self) -> None:
        with self.assertWarnsRegex(UserWarning, 'all rows of the column "topic": the table has too few'):
            rows = self.client.run([{"Text": "other 1"}], [{"question": "{Text}", "columns": "topic: billing|other"}],
                                   model="large", accuracy=0.8, first_model="small")
        self.assertEqual(rows, [{"Text": "other 1", "topic": "other", "topic_by": "model"}])
