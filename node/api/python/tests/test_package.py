from __future__ import annotations

import os
import pathlib
import subprocess
import sys
import tarfile
import tempfile
import unittest
import zipfile

import build_package


class PackageTest(unittest.TestCase):
    def setUp(self) -> None:
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.folder = folder.name

    def python(self, code: str, path: str = "") -> list[str]:
        return subprocess.run([sys.executable, "-S", "-c", code], env={**os.environ, "PYTHONPATH": path},
                              cwd=self.folder, stdout=subprocess.PIPE, text=True, check=True).stdout.splitlines()

    def test_the_wheel_of_the_sdist_is_complete(self) -> None:
        with tarfile.open(os.path.join(self.folder, build_package.build_sdist(self.folder))) as sdist:
            for member in sdist:
                content, path = sdist.extractfile(member), pathlib.Path(self.folder, member.name)
                path.parent.mkdir(parents=True, exist_ok=True)
                path.write_bytes(content.read() if content else b"")
        name, = self.python("import build_package; print(build_package.build_wheel('.'))", "autoglm-1.0.0")
        wheel = os.path.join(self.folder, name)
        with zipfile.ZipFile(wheel) as archive:
            self.assertIn("autoglm/py.typed", archive.namelist())
        code = "import autoglm, importlib.metadata as m; print(autoglm.__file__); print(m.version('autoglm'))"
        self.assertEqual(self.python(code, wheel), [os.path.join(wheel, "autoglm", "__init__.py"), "1.0.0"])

    def test_the_editable_wheel_uses_the_sources(self) -> None:
        with zipfile.ZipFile(os.path.join(self.folder, build_package.build_editable(self.folder))) as archive:
            archive.extractall(self.folder)
        self.assertEqual(self.python("import site; site.addsitedir('.'); import autoglm; print(autoglm.__file__)"),
                         [str(build_package.ROOT / "autoglm" / "__init__.py")])
