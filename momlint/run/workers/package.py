"""Pack momlint into an archive that every Spark worker unpacks.

The archive omits dependencies, which contain compiled code. Install them on the workers or send them with
``spark.archives`` (see docs/guides/check-large-inputs.md).
"""

from __future__ import annotations

import hashlib
import io
import zipfile
from functools import cache
from pathlib import Path
from typing import NamedTuple

from momlint import version
from momlint.base import resources

_PATTERNS = (
    "**/*.py",
    "**/*.toml",
    "**/*.tpl",
    "**/*.txt",
    "messages/*.json",
    "findings/*/*.json",
    "readers/**/*.json",
)
_FOLDERS: tuple[resources.Folder, ...] = ("rules", "templates")
#: A fixed timestamp makes the archive reproducible. This is the earliest that zip supports.
_TIMESTAMP = (1980, 1, 1, 0, 0, 0)
#: The modules that a check may import on a worker, with their requirements as in ``pyproject.toml``.
REQUIREMENTS = {
    "bcrypt": "bcrypt>=4.1.1",
    "cryptography": "cryptography>=42",
    "dotenv": "python-dotenv>=1.0",
    "jinja2": "jinja2>=3.1",
    "numpy": "numpy>=1.26",
    "pandas": "pandas>=2.2",
    "pathspec": "pathspec>=0.12",
    "pyarrow": "pyarrow>=15",
    "pydantic": "pydantic>=2.7",
    "pysmt": "pysmt>=0.9.6",
    "rustworkx": "rustworkx>=0.16",
    "tree_sitter": "tree-sitter>=0.25",
    "tree_sitter_bash": "tree-sitter-bash>=0.25",
    "tree_sitter_hcl": "tree-sitter-hcl>=1.2",
    "tree_sitter_toml": "tree-sitter-toml>=0.7",
    "yaml": "pyyaml>=6.0.1",
    "z3": "z3-solver>=4.13",
}


class Archive(NamedTuple):
    """A zip file, and a name that identifies its content."""

    name: str
    data: bytes


@cache
def packed_momlint() -> Archive:
    """Return the archive of this installation."""
    root = Path(version.__file__).resolve().parent
    stream = io.BytesIO()
    with zipfile.ZipFile(stream, "w", zipfile.ZIP_DEFLATED) as archive:
        for file in sorted(file for pattern in _PATTERNS for file in root.glob(pattern)):
            _add(archive, f"momlint/{file.relative_to(root).as_posix()}", file.read_bytes())
        _add(archive, "momlint/py.typed", b"")
        for kind in _FOLDERS:
            for name in resources.names(kind, ""):
                _add(archive, f"momlint/_data/{kind}/{name}", resources.read_text(kind, name).encode())
    data = stream.getvalue()
    return Archive(f"momlint-package-{hashlib.sha256(data).hexdigest()[:16]}", data)


def _add(archive: zipfile.ZipFile, name: str, data: bytes) -> None:
    entry = zipfile.ZipInfo(name, _TIMESTAMP)
    entry.compress_type = zipfile.ZIP_DEFLATED
    archive.writestr(entry, data)
