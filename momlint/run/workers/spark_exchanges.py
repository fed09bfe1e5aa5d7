"""Build the DataFrames of an `Exchange`, on classic Spark and on Spark Connect alike.

A DataFrame has a row for each `Piece`. A step is a ``repartition`` by group and a ``mapInArrow``. Kept pieces are a
cached DataFrame, which Spark computes again from the tables if it loses a part.
"""

from __future__ import annotations

import contextlib
from collections.abc import Callable, Sequence
from typing import Any, Final, NamedTuple

import pyarrow as pa

from momlint.run.workers.exchanges import ANSWER, STOP, Exchange, Exchanged, Stop
from momlint.run.workers.frames import unpacked
from momlint.run.workers.session import first_line
from momlint.run.workers.spark_progress import ShardRun
from momlint.run.workers.worker import PIECES

#: From this version, Spark can give each group a task of its own. Earlier ones hash the groups, and some collide.
_BY_ID_FROM: Final = (4, 1)
#: A file that cannot be read must stop the job, whatever the session's settings say.
_READ_OPTIONS: Final = {"recursiveFileLookup": "true", "ignoreCorruptFiles": "false", "ignoreMissingFiles": "false"}


class UnreadableAddress(Exception):
    """Spark cannot list the files at a URL. `stop` says why."""

    def __init__(self, stop: Stop) -> None:
        super().__init__()
        self.stop = stop


class _Kept(NamedTuple):
    frame: Any
    partitions: int


class ExchangeFrames:
    """The DataFrames of one runner in the session `spark`. `errors` are the exceptions of a failed Spark call."""

    def __init__(self, spark: Any, errors: tuple[type[Exception], ...]) -> None:
        self._spark = spark
        self._errors = errors
        self._kept: list[_Kept] = []

    def tasks_before(self, request: Exchange) -> int:
        """Return the number of tasks that only move the source's pieces to the groups of the first step."""
        if not isinstance(request.source, int):
            return len(request.source) + sum(map(bool, request.source)) if any(request.source) else 0
        return self._kept[request.source].partitions if request.steps[0].regroups else 0

    def run(self, request: Exchange, functions: Sequence[Callable[..., Any]]) -> tuple[Exchanged, list[ShardRun]]:
        """Run the task function of each step in turn. Return the outcome, and the record of each group."""
        from pyspark.sql.pandas.types import from_arrow_schema

        try:
            frame, is_grouped = self._source(request)
        except UnreadableAddress as error:
            return Exchanged({}, [error.stop]), []
        for step, function in zip(request.steps, functions, strict=True):
            if step.regroups and not is_grouped:
                frame = self._regrouped(frame, step.groups)
            frame, is_grouped = frame.mapInArrow(function, from_arrow_schema(PIECES)), False
        if request.is_kept:
            # Serverless compute refuses to cache. Spark then repeats these steps for each later exchange.
            with contextlib.suppress(*self._errors):
                frame = frame.persist()
            self._kept.append(_Kept(frame, request.steps[-1].groups))
        exchanged, runs = _outcome(frame.where("`group` < 0").toArrow())
        return exchanged._replace(kept=len(self._kept) - 1) if request.is_kept else exchanged, runs

    def release(self) -> None:
        """Remove the kept pieces from the session's cache."""
        while self._kept:
            # Spark may have ended, or may have refused to cache them.
            with contextlib.suppress(Exception):
                self._kept.pop().frame.unpersist()

    def _source(self, request: Exchange) -> tuple[Any, bool]:
        """Return the pieces for the first step, and whether each group has a partition of its own already."""
        if isinstance(request.source, int):
            return self._kept[request.source].frame.where(f"`group` != {ANSWER}"), False
        count = len(request.source)
        frame = self._spark.range(0, count, 1, count).selectExpr("id AS `group`", "'' AS sender", "X'' AS data")
        for group, address in enumerate(request.source):
            if address is None:
                continue
            try:
                files = self._spark.read.format("binaryFile").options(**_READ_OPTIONS).load(address)
                _ = files.schema  # Spark Connect lists the files only now.
            except self._errors as error:
                cause = f"Spark cannot read `{address}`: {first_line(error).rstrip('.')}"
                raise UnreadableAddress(Stop(request.steps[0].name, group, cause)) from error
            frame = frame.union(files.selectExpr(f"{group}L", "path", "content"))
        return frame, not any(request.source)

    def _regrouped(self, frame: Any, groups: int) -> Any:
        version = tuple(int(number) for number in self._spark.version.split(".")[:2])
        if version >= _BY_ID_FROM and hasattr(type(frame), "repartitionById"):
            # The pieces for the driver have negative groups, and may pass through any task.
            # `functions.pmod` would need a classic context, which a team's Spark Connect session lacks.
            return frame.repartitionById(groups, ((frame["group"] % groups + groups) % groups).cast("int"))
        return frame.repartition(groups, "group")


def _outcome(pieces: pa.Table) -> tuple[Exchanged, list[ShardRun]]:
    """Read the pieces for the driver. An answer comes with the record of its group (see `worker.serve`)."""
    records: list[tuple[ShardRun, bytes | None]] = []
    stops: list[Stop] = []
    for group, data in zip(pieces["group"].to_pylist(), pieces["data"].to_pylist(), strict=True):
        if group == STOP:
            stops.append(unpacked(data))
        else:
            records.append(unpacked(data))
    last_stage = max((run.stage for run, _ in records), default=0)
    answers = {run.shard: answer for run, answer in records if run.stage == last_stage and answer is not None}
    stops.sort(key=lambda stop: (stop.step, stop.group))
    return Exchanged(answers, stops), [run for run, _ in records]
