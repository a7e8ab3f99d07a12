from __future__ import annotations

import datetime
import decimal
import io
import json
import unittest
from typing import Any

from autoglm.cells import CELL_MAX, ROW_MAX, distinct, text_of, write_table


class CellsTest(unittest.TestCase):
    def test_distinct(self) -> None:
        self.assertEqual(distinct(["a", "a", "a_2", "a", ""]), ["a", "a_3", "a_2", "a_4", ""])

    def test_only_cells_of_named_columns_are_sent(self) -> None:
        out = io.BytesIO()
        columns = [["1", "x" * ROW_MAX], ["secret", "secret"]]
        write_table(out, ["Zip\ncode", "of"], columns.__getitem__, 2, "City of {ZIP CODE}")
        self.assertEqual([json.loads(line) for line in out.getvalue().splitlines()],
                         [{"Zip\ncode": "1", "of": ""}, {"Zip\ncode": "x" * CELL_MAX}])

    def test_text_of(self) -> None:
        day = datetime.datetime(2024, 2, 1)
        cells: list[tuple[Any, str]] = [
            (None, ""), (float("nan"), ""), (8001.0, "8001"), (0.5, "0.5"), (True, "true"), (7, "7"),
            (["a", 1], "a, 1"), ({"b", "a"}, "a, b"), ({"ü": [1, None, day]}, '{"ü":[1,null,"2024-02-01"]}'),
            (b"ab", "ab"), (b"\xff", "/w=="), (decimal.Decimal("NaN"), ""), (decimal.Decimal("1.50"), "1.50"),
            (day, "2024-02-01"), (day.replace(hour=3), "2024-02-01 03:00:00"), (day.date(), "2024-02-01")]
        for value, want in cells:
            self.assertEqual(text_of(value), want)
