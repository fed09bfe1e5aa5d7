"""Run checks in parallel, in a process pool or on Spark. The README of this package explains how a check is divided.

Start with `work`, which defines `Work` and `Runner`.

- The runners are in `serial`, `processes` and `spark`. `choose` selects one, and `measured` moves from a pool to Spark.
- `supervisor` and `child` isolate a work unit that hangs or crashes.
- `check` checks the units of a run. It returns the same report as `momlint.checking.lint_units` with any runner.
- `divided` and `spread` divide the queries about one large topology.
- `spread_catalogue` passes large tables between Spark's executors, in the jobs that `shuffles` defines.
- `planning`, `simulations` and `inventory` define the jobs of other commands.

These reasons shape the design:

- Workers run checks in a child process, because a stuck thread cannot be killed.
- Large topologies are divided by destination, because a path uses only one destination's routes. Dividing by rule would
  repeat shared analysis. The driver searches for root causes after it has merged the results.
- Spark is called outside the main thread, so Ctrl-C works promptly. Only Spark runs import pyspark.
- `existing_spark` finds the user's Spark, and `session` starts one if there is none. Tasks use only the DataFrame API,
  because Spark Connect has no broadcasts or accumulators.
- Topology files travel as text (see `sources`). Workers read other files directly, because Spark's `binaryFile` is
  slower. Results return as Arrow columns.
- Grouping sees only a `BrokerOutline`, in every runner. A whole broker cannot travel as columns, because it holds
  functions and open file systems. Each file is therefore read twice.
"""

from __future__ import annotations

from momlint.run.workers.pool import Processes, Serial, ShardLimits

__all__ = ["Processes", "Serial", "ShardLimits"]
