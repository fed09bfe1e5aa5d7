"""Runs checks in parallel, in a process pool or on Spark. The README of this package explains how a check is divided.

Start with `work`, which defines a job (`Work`) and a `Runner`.

- The runners are in `pool` and `spark`, and `choose` selects one.
- `check` checks the units of a run. It returns the same report as `momlint.checking.lint_units` with any runner.
- `files` gives each task whole files. `divided` divides one large topology into `routed_jobs`, `bridged_jobs` and
  `recovery_jobs`.
- `spark_large_tables` passes large tables between Spark's executors, in the jobs that `spark_shuffles` defines.

These reasons shape the design:

- Workers run checks in a child process, because a stuck thread cannot be killed.
- Large topologies are divided by destination, because a path uses only one destination's routes. Dividing by rule would
  repeat shared analysis. The driver searches for root causes after it has merged the results.
- Spark is called outside the main thread, so Ctrl-C works promptly. Only Spark runs import pyspark, and a pool must
  work without pyarrow.
- Spark's tasks use only the DataFrame API, because Spark Connect has no broadcasts or accumulators.
- Topology files travel as text (see `files`). Workers read other files directly, because Spark's `binaryFile` is
  slower. Results return as Arrow columns.
- Grouping sees only a `BrokerOutline`, in every runner. A whole broker cannot travel as columns, because it holds
  functions and open file systems. Each file is therefore read twice.
"""

from __future__ import annotations

from momlint.run.workers.pool import Processes, Serial, ShardLimits

__all__ = ["Processes", "Serial", "ShardLimits"]
