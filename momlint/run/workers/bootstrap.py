"""Put momlint on the import path of a Spark worker.

Spark pickles these functions by value. They must not import momlint before they have extended the path.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from typing import Any


def shard_function(
    package: str, stage: int, job: Any, common: Any, runs: Any
) -> Callable[[Iterable[Any]], Iterator[Any]]:
    """Return the function for ``mapInArrow``. `package` is the name of momlint's unpacked archive."""

    def run(batches: Iterable[Any]) -> Iterator[Any]:
        import sys

        from pyspark import SparkFiles

        folder = SparkFiles.get(package)
        if folder not in sys.path:
            sys.path.insert(0, folder)
        from momlint.run.workers.worker import serve

        yield from serve(stage, job, common, runs, batches)

    return run
