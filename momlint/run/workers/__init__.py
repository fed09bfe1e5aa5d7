"""Run checks in parallel, in a process pool or on Spark.

Start with `work`, which defines jobs, work units, shards and runners. The runners are in `serial`, `processes` and
`spark`, and `choose` selects one. `guard` and `child` isolate a unit that hangs or crashes. `check` checks files,
`divided` and `spread` divide one large topology, and `spread_catalogue` its large tables. `planning`, `simulations` and
`inventory` define other jobs.

`check.check_units` returns the same report as `momlint.lint.lint_units` with any runner. Only Spark runs import
pyspark.

- Workers run checks in a supervised child process, because a stuck thread cannot be killed. The child is reused. After
  a crash, a fresh child retries the file, so results do not depend on file order.
- Large topologies are split by destination, because a path uses only one destination's routes. Splitting by rule would
  repeat shared analysis. Root causes are found after the parts are merged.
- Spark is called outside the main thread, so Ctrl-C works promptly.
- `existing_spark` finds the user's Spark, and `session` starts one if there is none. Tasks use only the DataFrame API,
  because Spark Connect has no broadcasts or accumulators.
- Topology files travel as text (see `sources`). Workers read other files directly, because Spark's `binaryFile` is
  slower. Results return as Arrow columns.
- Grouping sees only a `BrokerOutline`, in every runner. A whole broker cannot travel as columns, because it holds
  functions and open file systems. Each file is therefore read twice.
"""

from __future__ import annotations

from momlint.run.workers.guard import ShardLimits
from momlint.run.workers.processes import Processes
from momlint.run.workers.serial import Serial

__all__ = ["Processes", "Serial", "ShardLimits"]
