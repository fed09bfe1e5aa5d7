"""Pack momlint into an archive that Spark unpacks on every worker.

The archive omits dependencies, which contain compiled code. Install them on the workers or send them with
``spark.archives`` (see docs/guides/check-large-inputs.md).
"""

from __future__ import annotations

import os
import zipfile
from pathlib import Path

from momlint import version
from momlint.base import resources

_PATTERNS = ("**/*.py", "**/*.toml", "**/*.tpl", "messages/*.json", "compat/*/*.json", "readers/**/*.json")
_FOLDERS: tuple[resources.Folder, ...] = ("rules", "templates")
#: A fixed timestamp makes the archive reproducible. This is the earliest that zip supports.
_TIMESTAMP = (1980, 1, 1, 0, 0, 0)


def write_archive(folder: str) -> str:
    """Write ``momlint-<version>.zip`` into `folder` and return its path."""
    root = Path(version.__file__).resolve().parent
    path = os.path.join(folder, f"momlint-{version.__version__}.zip")
    with zipfile.ZipFile(path, "w", zipfile.ZIP_DEFLATED) as archive:
        for file in sorted(file for pattern in _PATTERNS for file in root.glob(pattern)):
            _add(archive, f"momlint/{file.relative_to(root).as_posix()}", file.read_bytes())
        _add(archive, "momlint/py.typed", b"")
        for kind in _FOLDERS:
            for name in resources.names(kind, ""):
                _add(archive, f"momlint/_data/{kind}/{name}", resources.read_text(kind, name).encode())
    return path


def _add(archive: zipfile.ZipFile, name: str, data: bytes) -> None:
    entry = zipfile.ZipInfo(name, _TIMESTAMP)
    entry.compress_type = zipfile.ZIP_DEFLATED
    archive.writestr(entry, data)
