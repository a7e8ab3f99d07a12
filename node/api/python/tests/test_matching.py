"""merge_similar and match. The texts decide all of these pairs."""

from __future__ import annotations

import pathlib
import tempfile
import warnings

import autoglm

from .support import NodeTest

ORDERS = [{"Buyer": "ACME Corp."}, {"Buyer": "Store 12"}, {"Buyer": "Acme Corporation"}]


class TestMatching(NodeTest):
    def test_merges_beside_a_question(self) -> None:
        with self.assertWarnsRegex(UserWarning, "no embedding model"):
            rows = self.client.run(ORDERS, [{"column": "text", "question": "Dear {Buyer_merged}"}],
                                   merge_similar="Buyer")
        self.assertEqual(rows[0], {"Buyer": "ACME Corp.", "text": "Dear Acme Corporation", "Buyer_group": 1,
                                   "Buyer_merged": "Acme Corporation", "Buyer_decided_by": "text"})
        self.assertEqual([row["Buyer_group"] for row in rows], [1, 2, 1])

    def test_matches_rows_and_files(self) -> None:
        customers = [{"id": 7, "Name": "Store 13"}, {"id": 8, "Name": "acme corp"}]
        with warnings.catch_warnings(), tempfile.TemporaryDirectory() as folder:
            warnings.simplefilter("ignore")
            rows = self.client.run(ORDERS, match={"table": customers, "columns": "Buyer", "other_columns": "Name",
                                                  "copy": "id"})
            self.assertEqual([row["match_id"] for row in rows], ["8", None, "8"])
            path = pathlib.Path(folder, "other.csv")
            path.write_text("Buyer\nSTORE 12\n")
            self.assertEqual([row["match_row"] for row in self.client.run(ORDERS, match=path)], [None, 1, None])
        with self.assertRaisesRegex(autoglm.InvalidError, "0 columns in common"):
            self.client.run(ORDERS, match=customers)
