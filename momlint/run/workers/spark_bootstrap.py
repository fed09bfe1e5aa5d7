"""Prepare a Spark worker: check momlint's dependencies, and put momlint on the import path.

Spark pickles these functions by value. They must not import momlint before they have extended the path.
"""

from __future__ import annotations

import importlib
import io
import os
import platform
import sys
import tempfile
import zipfile
from collections.abc import Callable, Iterable, Iterator, Mapping
from typing import Any


def shard_function(
    *, package: str, archive: bytes, requirements: Mapping[str, str], stage_id: str, stage: bytes
) -> Callable[[Iterable[Any]], Iterator[Any]]:
    """Return the function for ``mapInArrow``. It holds all that a task needs, so it leaves nothing in the session.

    `package` names the folder for momlint's `archive`. For `stage_id` and `stage`, see
    `momlint.run.workers.spark_executor.serve`.
    """

    def run(batches: Iterable[Any]) -> Iterator[Any]:
        from pyspark import SparkFiles

        require(requirements)
        folder = SparkFiles.get(package)
        unpack(archive, folder)
        if folder not in sys.path:
            sys.path.insert(0, folder)
        from momlint.run.workers.spark_executor import serve

        yield from serve(stage_id, stage, batches)

    return run


def require(requirements: Mapping[str, str]) -> None:
    """Raise one `RuntimeError` for all modules that do not import. `requirements` maps each to its pip requirement."""
    reasons, missing = [], []
    for module, requirement in requirements.items():
        try:
            importlib.import_module(module)
        except ImportError as error:
            reasons.append(str(error).strip().partition("\n")[0] or module)
            missing.append(requirement)
    if missing:
        raise RuntimeError(
            f"{', '.join(reasons)} in {sys.executable} on {platform.node()}; {advice_for_workers(missing)}"
        )


def advice_for_workers(requirements: Iterable[str]) -> str:
    """Say how to install packages on the workers."""
    packages = " ".join(f'"{requirement}"' for requirement in requirements)
    return f"run `pip install {packages}` on every worker, or send an environment with `spark.archives`"


def unpack(archive: bytes, folder: str) -> None:
    """Unpack `archive` as `folder`, unless that exists. Several processes may do so at once."""
    if os.path.isdir(folder):
        return
    parent = os.path.dirname(folder)
    os.makedirs(parent, exist_ok=True)
    with tempfile.TemporaryDirectory(dir=parent) as temporary, zipfile.ZipFile(io.BytesIO(archive)) as files:
        unpacked = os.path.join(temporary, "unpacked")
        files.extractall(unpacked)
        try:
            os.rename(unpacked, folder)
        except OSError:
            if not os.path.isdir(folder):
                raise
