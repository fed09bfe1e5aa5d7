"""Pack momlint into an archive that every Spark worker unpacks.

The archive omits dependencies, which contain compiled code. Install them on the workers or send them with
``spark.archives`` (see docs/guides/check-large-inputs.md).

Run shards on a Spark worker, under a `ChildSupervisor`.

Spark reuses the worker's Python process across tasks, also for later checks on the same session. Each check gets its
own supervisor, so that it sees nothing that an earlier one has cached.

Define jobs whose data stays on Spark's executors.

A `Work` carries all its data from the driver. A `ShuffleJob` instead is a chain of stages that pass keyed records to
each other. A stage runs once for each key, which is usually the number of a partition. It gets the records with that
key, emits records for the next stage, and sends the driver only a small answer.

For example, `GroupByStem` gives the rows of `orders` and `dc01.orders` the same key, so `Classify` gets them together:

    tables --(read)--> blocks of rows --(group by stem)--> partitions --(cut)--> slices --(check)--> answers

A stage must emit the same records whenever it runs, because Spark repeats it if an executor is lost. `spark_shuffles`
builds the DataFrames of a job.
"""

from __future__ import annotations

import atexit
import hashlib
import io
import os
import pickle
import platform
import sys
import time
import zipfile
from abc import ABC, abstractmethod
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from functools import cache
from pathlib import Path
from typing import Any, ClassVar, Final, NamedTuple, Protocol, runtime_checkable

import pyarrow as pa

from momlint import version
from momlint.base import resources
from momlint.base.access import MEGABYTE
from momlint.base.table_limit import Dependent
from momlint.run.workers.files import MAX_BYTES, Sources
from momlint.run.workers.pool import ChildSupervisor, ShardLimits, packed, unpacked
from momlint.run.workers.spark_columns import batch, column_of
from momlint.run.workers.spark_progress import ShardRun
from momlint.run.workers.work import SingleWork, UnitFault, Work
from momlint.source.collector import collecting_afterwards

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

#: The column in which the first row of each shard holds its `ShardRun`.
SHARD_RUN = "shard_run"
SHARD_RUNS = column_of(ShardRun | None)
#: The columns of a `Record`.
RECORD_SCHEMA = pa.schema([("key", pa.int64()), ("sender", pa.string()), ("data", pa.binary())])
#: A chunk of this many rows takes less than a second, and about 100 MB.
_CHUNK_ROWS = 250_000

#: The keys of the records for the driver. Every later stage passes them on. A `STOP` also stays with cached records, so
#: the driver sees it even if only a repeated task has failed.
ANSWER: Final = -1
STOP: Final = -2
#: The `sender` of a record whose data is a pickled Arrow table of `SparkRows`.
CHUNK: Final = "chunk"
_SIZE_BYTES: Final = 8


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


class PackedStage(NamedTuple):
    """A `ShuffleStage` of the class `name`. Only the supervised child of a worker unpickles its `data`."""

    name: str
    sharded_by: str
    shuffles: bool
    partitions: int
    data: bytes

    @classmethod
    def of(cls, stage: ShuffleStage, partitions: int) -> PackedStage:
        return cls(type(stage).__name__, stage.sharded_by, stage.shuffles, partitions, packed(stage))


@dataclass(frozen=True, slots=True)
class StageData:
    """The data that each task of a stage receives.

    `stage` is the number of the stage in its runner, and `folder` is the working directory. A `PackedStage` has no
    `shards`, because the keys of its records divide the work.
    """

    runner_id: str
    stage: int
    work: Work[Any] | PackedStage
    shards: Sequence[Sequence[int]]
    limits: ShardLimits
    folder: str
    sources: Sources


@atexit.register
def _close() -> None:
    if _WorkerState.supervisor is not None:
        _WorkerState.supervisor.close()
        _WorkerState.supervisor = None


class _WorkerState:
    """What a worker process caches between tasks. A new process rebuilds it from any task."""

    stage_id: ClassVar[str] = ""
    data: ClassVar[StageData | None] = None
    supervisor: ClassVar[ChildSupervisor | None] = None
    #: The runner, the limits and the folder of the supervisor.
    setting: ClassVar[tuple[str, ShardLimits, str] | None] = None


def serve(stage_id: str, stage: bytes, batches: Iterable[pa.RecordBatch]) -> Iterator[pa.RecordBatch]:
    """Run one task, and yield its results. `batches` holds the numbers of its shards, or the records of a shuffle.

    `stage` is a `packed` `StageData`, and `stage_id` identifies it among the stages of all checks.
    """
    data = _stage_data(stage_id, stage)
    if isinstance(data.work, PackedStage):
        yield from _serve_records(data, data.work, batches)
        return
    _require_folder(data)
    for numbers in batches:
        for number in numbers.column(0).to_pylist():
            begun = time.monotonic()
            rows = list(_supervisor(data).run(data.work, data.shards[number], data.sources.snapshot))
            runs: list[ShardRun | None] = [None] * len(rows)
            runs[0] = ShardRun(data.stage, number, platform.node(), os.getpid(), time.monotonic() - begun)
            results = batch(data.work.result_type, rows)
            yield pa.record_batch([*results.columns, SHARD_RUNS.write(runs)], [*results.schema.names, SHARD_RUN])


def _serve_records(data: StageData, stage: PackedStage, batches: Iterable[pa.RecordBatch]) -> Iterator[pa.RecordBatch]:
    """Run a stage for each key of a task, and send the driver a `ShardRun` with any answer of that key."""
    for key, received in _records_by_key(batches):
        records = received
        if key >= 0:
            begun = time.monotonic()
            ((_, records),) = _supervisor(data).run(RunStage(stage, key, records), [0])
            answer = records.pop(0).data if records[0].key == ANSWER else None
            run = ShardRun(data.stage, key, platform.node(), os.getpid(), time.monotonic() - begun)
            records.append(Record(ANSWER, "", packed((run, answer))))
        yield pa.record_batch([list(column) for column in zip(*records, strict=True)], schema=RECORD_SCHEMA)


def _records_by_key(batches: Iterable[pa.RecordBatch]) -> Iterator[tuple[int, list[Record]]]:
    """Yield each key with its records. A batch holds either records, or a column of keys followed by `SparkRows`."""
    by_key: dict[int, list[Record]] = {}
    chunk: list[pa.RecordBatch] = []
    for rows in batches:
        if rows.schema.names == RECORD_SCHEMA.names:
            for record in map(Record, *(column.to_pylist() for column in rows.columns)):
                by_key.setdefault(record.key, []).append(record)
        elif rows.num_rows:
            chunk.append(rows)
        if sum(map(len, chunk)) >= _CHUNK_ROWS:
            yield _as_record(chunk)
            chunk = []
    if chunk:
        yield _as_record(chunk)
    for key in sorted(by_key):
        yield key, by_key.pop(key)


def _as_record(chunk: Sequence[pa.RecordBatch]) -> tuple[int, list[Record]]:
    """Pack a chunk as one record, with the key of its first row."""
    key = chunk[0].column(0)[0].as_py()
    rows = pa.Table.from_batches(chunk).remove_column(0)
    return key, [Record(key, CHUNK, pickle.dumps(rows, pickle.HIGHEST_PROTOCOL))]


def _stage_data(stage_id: str, stage: bytes) -> StageData:
    """Return the data of a stage. Unpack it only if this process does not have it yet."""
    if _WorkerState.data is None or _WorkerState.stage_id != stage_id:
        data: StageData = unpacked(stage)
        _WorkerState.stage_id, _WorkerState.data = stage_id, data
    return _WorkerState.data


def _require_folder(data: StageData) -> None:
    """Raise `RuntimeError` if the job reads files that it has not brought, and the driver's folder is missing."""
    # The paths in a snapshot from Windows mean nothing on another system.
    is_self_contained = data.sources.is_complete and os.path.isabs(data.folder)
    if not (is_self_contained or os.path.isdir(data.folder)):
        raise RuntimeError(
            f"there is no folder {data.folder} on the worker {platform.node()}: workers need broker configuration, "
            f"recovery tables and topology files beyond {MAX_BYTES // MEGABYTE} MB under the same paths"
        )


def _supervisor(data: StageData) -> ChildSupervisor:
    """Return this process's supervisor. Replace it if the stage has another runner, limit or folder."""
    setting = data.runner_id, data.limits, data.folder
    if _WorkerState.supervisor is None or _WorkerState.setting != setting:
        _close()
        _WorkerState.supervisor, _WorkerState.setting = ChildSupervisor(data.limits, data.folder), setting
    return _WorkerState.supervisor


@dataclass(frozen=True, slots=True)
class WorkerEnvironment:
    """The Python interpreter and momlint installation of a worker."""

    interpreter: str
    prefix: str
    python: str
    momlint: str
    package: str


@dataclass(frozen=True, slots=True)
class DescribeWorkers(Work[WorkerEnvironment]):
    """Reports the environment of the worker that runs each work unit."""

    count: int
    result_type: ClassVar[type[Any]] = WorkerEnvironment

    @property
    def units(self) -> int:
        return self.count

    def run(self, unit: int) -> WorkerEnvironment:
        """Return the environment of this process."""
        package = os.path.dirname(os.path.abspath(version.__file__))
        return WorkerEnvironment(sys.executable, sys.prefix, platform.python_version(), version.__version__, package)

    def undecided(self, unit: int, fault: UnitFault) -> WorkerEnvironment:
        """Return the fault's reason in place of an environment."""
        return WorkerEnvironment(fault.reason, "", "", "", "")


class Record(NamedTuple):
    """One row of a shuffle. The `sender` is the key that emitted it, a file name, `CHUNK`, or empty."""

    key: int
    sender: str
    data: bytes


class StageOutput(NamedTuple):
    """The result for one key: an `answer` for the driver, and (key, value) pairs that it `sends` to the next stage."""

    answer: object = None
    sends: Iterable[tuple[int, object]] = ()


class ShuffleStage(ABC):
    """A picklable function of the records of one key."""

    #: What a key is, as in "12 shards by stem".
    sharded_by: ClassVar[str]
    #: False if each key has a single record, which is already where the stage should run.
    shuffles: ClassVar[bool] = True

    @abstractmethod
    def run(self, key: int, records: Sequence[Record]) -> StageOutput:
        """Process the records of a key, which are sorted by their sender. Raise `Dependent` to stop the job."""


class Stop(NamedTuple):
    """Reports that a `stage` has failed for one `key`. The `cause` is a fault, or a clause that says why."""

    stage: str
    key: int
    cause: UnitFault | str


class SparkRows(NamedTuple):
    """Asks Spark to read some `columns` of a table.

    `location` is the URL of a Parquet table, or the real path of the file that a DataFrame replaces. Spark puts further
    columns first, which identify each row:

    - For Parquet, they are the row's index in its file, and the last `depth` levels of that file's URL.
    - For a DataFrame, it is a unique number, and `depth` is None.
    """

    location: str
    columns: Sequence[str]
    depth: int | None


class RemoteTable(NamedTuple):
    """The Parquet table at a URL. `log` is the log folder of its table format, such as ``_delta_log``, or None."""

    columns: Sequence[str]
    files: Sequence[str]
    log: str | None


class ShuffleJob(NamedTuple):
    """A chain of `stages` that runs as one Spark job. If it `is_cached`, its last records stay in Spark's cache.

    `source` is the `ShuffleResult.cached` of an earlier job, or a list with an item for each table. The first stage
    then gets these records for table number i:

    - None: one empty record with the key i. The stage opens the file itself.
    - A URL: the same, and a record with the key i for each file at the URL.
    - `SparkRows`: a `CHUNK` record for each chunk. Each has a different key, and ``key % len(source)`` is i.
    """

    source: int | Sequence[str | SparkRows | None]
    stages: Sequence[PackedStage]
    is_cached: bool = False


class ShuffleResult(NamedTuple):
    """The `packed` answer of the last stage for each key, and the `stops` of all stages.

    `cached` identifies the records that the job has left in Spark's cache.
    """

    answers: Mapping[int, bytes]
    stops: Sequence[Stop]
    cached: int = -1


@runtime_checkable
class ShufflingRunner(Protocol):
    """A runner whose workers can keep data and send it to each other."""

    def run_shuffle_job(self, job: ShuffleJob) -> ShuffleResult:
        """Run a chain of stages."""
        ...

    def describe(self, address: str) -> RemoteTable | str:
        """List the Parquet table at a URL. Return a clause that says why, if that is impossible."""
        ...

    def release(self) -> None:
        """Drop all cached records."""
        ...


@dataclass(frozen=True, slots=True)
class RunStage(SingleWork[list[Record]]):
    """Runs a stage on the `records` of one `key`. Its first new record is the `ANSWER` or a `STOP`."""

    stage: PackedStage
    key: int
    records: Sequence[Record]

    def run(self, unit: int) -> list[Record]:
        """Run the stage. Pause the garbage collector, as a serial check does."""
        with collecting_afterwards():
            stage: ShuffleStage = unpacked(self.stage.data)
            try:
                output = stage.run(self.key, sorted(self.records, key=lambda record: record.sender))
            except Dependent as error:
                return self._stopped(str(error))
            records = [self._record_for_driver(ANSWER, output.answer)]
            for key, value in output.sends:
                records.append(Record(key, f"{self.key:08}", _compressed(value)))
            return records

    def undecided(self, unit: int, fault: UnitFault) -> list[Record]:
        return self._stopped(fault)

    def _stopped(self, cause: UnitFault | str) -> list[Record]:
        return [self._record_for_driver(STOP, Stop(self.stage.name, self.key, cause))]

    def _record_for_driver(self, key: int, value: object) -> Record:
        return Record(key, f"{self.key:08}", packed(value))


def _compressed(value: object) -> bytes:
    """Pickle a value for another stage. These values hold all rows, and zlib would take longer than the stages."""
    import pyarrow

    data = pickle.dumps(value, pickle.HIGHEST_PROTOCOL)
    compressed: bytes = pyarrow.compress(data, "zstd", asbytes=True)
    return len(data).to_bytes(_SIZE_BYTES) + compressed


def values_of(records: Iterable[Record]) -> list[Any]:
    """Return the values that a stage has sent."""
    import pyarrow

    values = []
    for record in records:
        size = int.from_bytes(record.data[:_SIZE_BYTES])
        values.append(pickle.loads(pyarrow.decompress(record.data[_SIZE_BYTES:], size, "zstd")))
    return values
