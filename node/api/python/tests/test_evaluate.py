"""Scores against known answers."""

from __future__ import annotations

import autoglm

from .support import NodeTest

ROWS: list[dict[str, str | None]] = [
    {"Text": "a", "Other": "b", "Label": "A"}, {"Text": "b", "Other": "b", "Label": "a"},
    {"Text": "c", "Other": "c", "Label": None}]


class TestEvaluate(NodeTest):
    def test_compares_recipes(self) -> None:
        first, second = ([{"column": "topic", "question": question}] for question in ("{Text}", "{Other}"))
        jobs = self.client.evaluate(ROWS, first, second, truth={"topic": "Label"})["jobs"]
        score = jobs[0]["columns"][0]
        self.assertEqual((score["accuracy"], score["unknown"], score["wrong_rows"][0]["row"]), (0.5, 1, 2))
        self.assertEqual(jobs[1]["columns"][0]["comparison"]["worse"], 1)

    def test_refuses_a_question_with_the_truth(self) -> None:
        with self.assertRaisesRegex(autoglm.InvalidError, "has the right answers"):
            self.client.evaluate(ROWS, [{"column": "topic", "question": "{Label}"}], truth={"topic": "Label"})

    def test_checks_see_other_cells(self) -> None:
        rows = self.client.map(ROWS, "{Text}", column="same", checks=["{same} = {Other}"])
        self.assertEqual([row["same"] for row in rows], [None, "b", "c"])
        self.assertIn("fails the check {same} = {Other}", rows.errors[0])

    def test_confidence_without_log_probabilities(self) -> None:
        with self.assertWarnsRegex(UserWarning, "no log-probabilities"):
            rows = self.client.run([{"Text": '{"topic": "a"}'}], [{"columns": "topic: a|b", "question": "{Text}"}],
                                   confidence=True)
        self.assertEqual((rows[0]["topic"], rows[0]["topic_confidence"]), ("a", None))
