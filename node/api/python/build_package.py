"""Build backend (PEP 517 and PEP 660), so that the installation needs no network and no other packages."""

from __future__ import annotations

import base64
import hashlib
import io
import pathlib
import re
import tarfile
import zipfile
from typing import Any

ROOT = pathlib.Path(__file__).resolve().parent
TIME = 315619200  # of all files in an sdist: 2 January 1980, which a zip file can also hold


def build_wheel(wheel_directory: str, config_settings: Any = None, metadata_directory: str | None = None) -> str:
    """Writes the wheel into a folder and returns its name."""
    return _wheel(wheel_directory, _sources())


def build_editable(wheel_directory: str, config_settings: Any = None, metadata_directory: str | None = None) -> str:
    """Writes a wheel that puts this folder on Python's path."""
    return _wheel(wheel_directory, {"autoglm.pth": bytes(ROOT) + b"\n"})


def build_sdist(sdist_directory: str, config_settings: Any = None) -> str:
    """Writes the source distribution into a folder and returns its name."""
    name, metadata = _project()
    files = {path: (ROOT / path).read_bytes() for path in ("README.md", "build_package.py", "pyproject.toml")}
    with tarfile.open(pathlib.Path(sdist_directory) / f"{name}.tar.gz", "w:gz", format=tarfile.PAX_FORMAT) as archive:
        for path, content in {"PKG-INFO": metadata, **files, **_sources()}.items():
            member = tarfile.TarInfo(f"{name}/{path}")
            member.size, member.mtime = len(content), TIME
            archive.addfile(member, io.BytesIO(content))
    return f"{name}.tar.gz"


def _sources() -> dict[str, bytes]:
    paths = [*sorted(ROOT.glob("autoglm/**/*.py")), ROOT / "autoglm" / "py.typed"]
    return {path.relative_to(ROOT).as_posix(): path.read_bytes() for path in paths}


def _project() -> tuple[str, bytes]:
    """Returns the name with the version, and the core metadata."""
    project = (ROOT / "pyproject.toml").read_text(encoding="utf-8").split("[project]")[1]
    of = dict(re.findall(r'^([a-z-]+) = "(.*)"$', project, re.MULTILINE))
    return f"{of['name']}-{of['version']}", (
        f"Metadata-Version: 2.2\nName: {of['name']}\nVersion: {of['version']}\nSummary: {of['description']}\n"
        f"Requires-Python: {of['requires-python']}\n").encode()


def _wheel(directory: str, files: dict[str, bytes]) -> str:
    name, metadata = _project()
    files[f"{name}.dist-info/METADATA"] = metadata
    files[f"{name}.dist-info/WHEEL"] = (
        b"Wheel-Version: 1.0\nGenerator: build_package\nRoot-Is-Purelib: true\nTag: py3-none-any\n")
    record = f"{name}.dist-info/RECORD"
    lines = [f"{path},sha256={_digest(content)},{len(content)}\n" for path, content in files.items()]
    files[record] = "".join([*lines, f"{record},,\n"]).encode()
    wheel = f"{name}-py3-none-any.whl"
    with zipfile.ZipFile(pathlib.Path(directory) / wheel, "w") as archive:
        for path, content in files.items():
            member = zipfile.ZipInfo(path)
            member.external_attr = 0o100644 << 16
            archive.writestr(member, content, zipfile.ZIP_DEFLATED)
    return wheel


def _digest(content: bytes) -> str:
    return base64.urlsafe_b64encode(hashlib.sha256(content).digest()).rstrip(b"=").decode()
