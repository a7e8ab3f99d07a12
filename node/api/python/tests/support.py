"""What the tests with a node share. The engine of the node gives questions back."""

from __future__ import annotations

import dataclasses
import importlib
import importlib.util
import os
import pathlib
import tempfile
import unittest
from typing import Any

import autoglm
from autoglm.nodes import from_environment

FAIL = "#echo fail=always kind=invalid\n"
PLACES = ['{"city": "Bern", "people": 134000}', '{"city": "Rome", "people": 2800000}']


@dataclasses.dataclass
class Place:
    city: str
    people: int


def optional(name: str) -> Any:
    """Imports a package that tests need. CI must have it; polars and pyarrow only in TestPythonLibraries."""
    if importlib.util.find_spec(name) is None and (name in ("polars", "pyarrow") or not os.environ.get("CI")):
        raise unittest.SkipTest(f"{name} is not installed")
    return importlib.import_module(name)


@unittest.skipUnless(os.environ.get("AUTOGLM_SERVER"), "AUTOGLM_SERVER is not set")
class NodeTest(unittest.TestCase):
    def setUp(self) -> None:
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.answers = pathlib.Path(folder.name) / "cache" / "answers.db"
        self.client = autoglm.Client(answers=self.answers)
        self.nodes = from_environment(None, None, None)

    def batches(self) -> list[int]:
        """Returns the numbers of questions of all batches, the newest first."""
        return [batch["request_counts"]["total"] for batch in self.nodes.call("GET", "/v1/batches?limit=100")["data"]]
