"""Tests of collections."""

from __future__ import annotations

import asyncio

import autoglm

from .support import NodeTest


class CollectionTest(NodeTest):
    def test_add_search_remove(self) -> None:
        folder = self.answers.parent.parent / "docs"
        (folder / "sub").mkdir(parents=True)
        for name, text in {"年假.md": "员工每年有二十天年假。", "sub/parking.txt": "Parking is free.", ".hidden.txt": "x",
                           "tool.exe": "x", "rows.csv": "Subject,Words\nPrinter,It jams.\n"}.items():
            (folder / name).write_text(text, encoding="utf-8")
        leave, parking, rows = (str(folder / name) for name in ("年假.md", "sub/parking.txt", "rows.csv"))

        first = self.client.add_to_collection("python", folder)
        self.assertEqual((first.added, len(first.skipped), list(first.failed)), ([parking, leave], 2, [rows]))
        self.assertIn("Subject, Words", first.failed[rows])
        (folder / "sub/parking.txt").write_text("Parking costs money.")
        second = self.client.add_to_collection("python", folder, text_column="Words", title_column="Subject")
        self.assertEqual((second.added, second.replaced, second.unchanged), ([rows], [parking], [leave]))

        self.assertEqual([p.source for p in self.client.search("python", "有几天年假？")], [leave])
        self.assertEqual([p.title for p in asyncio.run(autoglm.AsyncClient().search("python", "jam"))], ["Printer"])
        self.assertEqual(self.client.remove_from_collection("python", folder / "sub"), 1)
        self.assertEqual([file["source"] for file in self.client.collection_files("python")], [rows, leave])
        self.assertIn("python", [c["name"] for c in self.client.collections()])
        self.client.delete_collection("python")
        with self.assertRaises(autoglm.NotFoundError):
            self.client.search("python", "jam")
