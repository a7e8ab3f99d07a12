"""Reports, with a node whose engine gives questions back."""

from __future__ import annotations

import asyncio
import contextlib
import unittest.mock
import warnings
import zipfile

import autoglm

from .support import NodeTest, optional

SALES = [{"day": f"2025-{month:02}-15", "region": region, "amount": month + extra}
         for month in range(1, 7) for region, extra in (("North", 0.25), ("South", 0.5))]


class ReportTest(NodeTest):
    def setUp(self) -> None:
        super().setUp()
        stack = contextlib.ExitStack()
        self.addCleanup(stack.close)
        stack.enter_context(warnings.catch_warnings())
        warnings.simplefilter("ignore", autoglm.AnswerWarning)  # This engine writes no usable text.
        self.files = self.uploads()

    def uploads(self) -> set[str]:
        return {file["id"] for file in self.nodes.call("GET", "/v1/files")["data"]}

    def test_formats_and_parts(self) -> None:
        report = self.client.report(SALES, "Quarterly sales", by="region", title="<Sales>")
        self.assertIn(32.25, [value for fact in report.facts for row in fact["rows"] for value in row])
        self.assertIn("32.25", report.markdown)
        self.assertIn("&amp;lt;Sales&amp;gt;", report._repr_html_())
        self.assertTrue(report.assumptions)
        self.assertEqual({"North", "South"}, set(report.parts))
        self.assertIn("15.75", report.parts["North"].markdown)
        path = self.answers.parent / "report.docx"
        report.save(path)
        self.assertTrue(zipfile.is_zipfile(path))
        self.assertRaises(autoglm.InvalidError, report.save, path.with_suffix(".pdf"))
        self.assertEqual(self.files, self.uploads())
        again = asyncio.run(autoglm.AsyncClient(answers=self.answers).get_report(report.task_id))
        self.assertEqual(report.html, again.html)

    def test_an_interrupted_call_continues(self) -> None:
        frame = optional("pandas").DataFrame(SALES).set_index("day")
        with unittest.mock.patch("autoglm.report.wait", side_effect=KeyboardInterrupt) as wait:
            self.assertRaises(KeyboardInterrupt, self.client.report, frame, "Quarterly sales")
        report = self.client.report(frame, "Quarterly sales")
        self.assertEqual(wait.call_args.args[1], report.task_id)
        self.assertIn("32.25", report.markdown)
        self.assertEqual(self.files, self.uploads())

    def test_errors_leave_no_upload(self) -> None:
        self.assertRaisesRegex(autoglm.InvalidError, "period", self.client.report, SALES, "Sales", period="decade")
        self.assertRaisesRegex(autoglm.TaskError, "profit", self.client.report, SALES, "Sales", measure="profit")
        self.assertRaisesRegex(autoglm.InvalidError, "not a file", self.client.report, "none.csv", "Sales")
        self.assertEqual(self.files, self.uploads())
