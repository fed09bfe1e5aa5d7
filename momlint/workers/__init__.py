"""Run checks in parallel, in a process pool or on Spark.

`check_files` returns the same report as `momlint.lint.lint_files` with any runner: `Serial`, `Processes` or
`spark.OnSpark`. Only Spark runs import pyspark.
"""

from __future__ import annotations

from momlint.workers.check import check_files
from momlint.workers.guard import ShardLimits
from momlint.workers.processes import Processes
from momlint.workers.serial import Serial

__all__ = ["Processes", "Serial", "ShardLimits", "check_files"]
