"""Exports deployments, topologies and findings as DataFrames or Parquet tables for SQL queries.

Each unit yields one row with a list for each table. Spark expands and writes the lists, so no process holds a whole
table. `for_each_topic` gives every topic of a large table its rows, although only one of each class was checked.
"""

from __future__ import annotations

import os
from collections import defaultdict
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from functools import partial, reduce
from typing import TYPE_CHECKING, Any, ClassVar

from momlint.base.errors import UsageError
from momlint.base.table_limit import MAX_ROWS, unless_large
from momlint.checking import (
    FileResult,
    FleetServices,
    Options,
    Tables,
    analyse_and_adjust,
    guarded,
    merge,
    open_input,
    undecided_file,
)
from momlint.checking.large_tables.samples import MemberRows, resolved_topics
from momlint.findings import Place, Report
from momlint.findings.masking import mask
from momlint.model.opened import Opened, real_location
from momlint.model.topology import LoadedTopology, Topology
from momlint.model.topology.export import masked_topology
from momlint.model.topology.files import is_address
from momlint.model.topology.resolved import LinkFilter
from momlint.model.units import Unit, first_file
from momlint.report.placing import with_stated_columns
from momlint.run.workers.choose import expected_seconds
from momlint.run.workers.work import FileWork, UnitFault, make_shards
from momlint.tools.inventory.rows import (
    TABLES,
    AlikeRequirements,
    AlikeTopics,
    BrokerRow,
    ConfigRow,
    FileTables,
    FilterRow,
    FindingRow,
    InputRow,
    LinkRow,
    RequirementRow,
    ServiceLevelRow,
    SubscriptionRow,
    TopicRow,
    pair_rows,
)
from momlint.tools.overview import broker_infos, overviews

if TYPE_CHECKING:
    from pyspark.sql import DataFrame

    from momlint.checking.large_tables.slices import Catalogue
    from momlint.findings import CheckedRequirement
    from momlint.findings.verdict import RequirementState
    from momlint.run.workers.spark import OnSpark


# Writing with Spark

#: The columns that the driver needs of each unit.
_OUTCOME = ("unit", "failure", "wanted")


@dataclass(frozen=True, slots=True)
class TakeInventory(FileWork[FileTables]):
    """Builds the inventory rows of topology files and deployments. `fetched` holds remote recovery tables."""

    paths: tuple[Unit, ...]
    options: Options
    fetched: Tables | None = None
    result_type: ClassVar[type[Any]] = FileTables

    def run(self, unit: int) -> FileTables:
        return tables_of(self.paths[unit], self.options, self.fetched)

    def undecided(self, unit: int, fault: UnitFault) -> FileTables:
        """Return tables that hold only a MOM901 finding for the fault."""
        tables = FileTables()
        result = undecided_file(first_file(self.paths[unit]), fault.reason, fault.help, self.options)
        _add_findings(tables, merge([result], self.options))
        return tables


def tables_of(unit: Unit, options: Options, fetched: Tables | None = None, most_rows: int = MAX_ROWS) -> FileTables:
    """Check one topology file or deployment and return its inventory rows.

    The table `filters` needs every row, so a file is checked by class only if one of its tables has `most_rows`.
    """
    tables, file = FileTables(), first_file(unit)
    catalogue: Catalogue | None = None

    def check() -> FileResult:
        nonlocal catalogue
        read = partial(open_input, unit, options, FleetServices(tables=fetched))
        opened = unless_large(read, most_rows if isinstance(unit, str) else None)
        if opened is None:
            from momlint.checking.checked_tables import check_tables

            result, opened, catalogue = check_tables(file, options)
        elif opened.wanted:
            tables.wanted = opened.wanted
            return FileResult()
        else:
            result = analyse_and_adjust(opened, options)
        _add_opened(tables, file, opened)
        return result

    result = guarded(check, file, options)
    tables.failure = result.failure
    report = merge([result], options)
    _add_findings(tables, report)
    _add_requirements(tables, file, report)
    if catalogue is not None:
        for_each_topic(tables, catalogue, report.verdict.requirements, result.proof.requirements)
    return tables


def _add_opened(tables: FileTables, file: str, opened: Opened) -> None:
    """Add a unit's input files, topologies and configurations to `tables`.

    A bridged topology also adds its filters and subscriptions, and a routed topology its broker pairs.
    """
    tables.inputs += [
        InputRow(
            file,
            deployment=mask(overview.name),
            grouped_by=overview.grouped_by,
            input=input_file.file,
            status=input_file.status,
            reason=mask(input_file.reason) or None,
        )
        for overview in overviews(opened)
        for input_file in overview.inputs
    ]
    for loaded in opened.topologies:
        if loaded.topology is None:
            continue
        network = mask(opened.network_name(loaded.topology))
        _add_topology(tables, file, network, loaded.topology)
        if loaded.topology.protocol == "relay" or loaded.configuration is not None:
            tables.configs += [
                ConfigRow(
                    file,
                    estate=network,
                    broker=mask(info.name),
                    product=info.kind,
                    external=info.external,
                    files=info.files,
                )
                for info in broker_infos(opened, loaded)
            ]
        if loaded.topology.protocol == "relay":
            _add_bridged(tables, file, opened, loaded, loaded.topology)
        else:
            tables.pairs += pair_rows(file, masked_topology(loaded.topology))


def _add_requirements(tables: FileTables, file: str, report: Report) -> None:
    for level in report.verdict.service_levels:
        tables.service_levels += [
            ServiceLevelRow(file, mask(key), mask(level.survives) or None) for key in level.topics
        ]
    for requirement in report.verdict.requirements:
        tables.requirements.append(
            RequirementRow(
                file,
                topic=mask(requirement.topic),
                defined_in=requirement.file,
                line=requirement.line,
                state=requirement.state.value,
                reason=mask(requirement.reason) or None,
                routes=requirement.routes,
                forbidden=requirement.forbidden,
                exempt=requirement.exempt,
            )
        )


def _add_findings(tables: FileTables, report: Report) -> None:
    for finding in report.findings:
        affected = finding.affected
        tables.findings.append(
            FindingRow(
                finding.file,
                finding.span.start.line,
                with_stated_columns(finding, report).span.start.column,
                finding.code,
                finding.rule,
                severity=finding.severity.value,
                message=finding.message,
                topics=tuple(map(mask, affected.topics)) if affected is not None else (),
                pairs=affected.pairs if affected is not None else None,
            )
        )


def _add_topology(tables: FileTables, file: str, network: str, topology: Topology) -> None:
    names = [mask(broker.id) for broker in topology.brokers]
    for broker in topology.brokers:
        tables.brokers.append(
            BrokerRow(
                file,
                estate=network,
                broker=mask(broker.id),
                site=broker.site and mask(broker.site),
                address=None if broker.address is None else mask(broker.address),
                tags=tuple(map(mask, broker.tags)),
                processing_ms=broker.processing_ms,
                availability=broker.availability,
            )
        )
    for link in topology.links:
        tables.links.append(
            LinkRow(
                file,
                estate=network,
                link=mask(link.id),
                tail=names[link.tail],
                head=names[link.head],
                one_way=link.one_way,
                cost=link.cost,
                latency_ms=link.latency_ms,
                availability=link.availability,
            )
        )
    for topic in topology.topics:
        publishers = tuple(names[client] for client in topic.publishers)
        subscribers = tuple(names[client] for client in topic.subscribers)
        tables.topics.append(
            TopicRow(
                file,
                estate=network,
                topic=mask(topic.name),
                publishers=publishers,
                subscribers=subscribers,
                max_latency_ms=topic.max_latency_ms,
                max_hops=topic.max_hops,
            )
        )


def _add_bridged(tables: FileTables, file: str, opened: Opened, loaded: LoadedTopology, topology: Topology) -> None:
    """Add the link filters and the subscriptions of a bridged topology."""
    network = mask(opened.network_name(topology))

    def location(place: Place) -> tuple[str, int]:
        source, span = real_location(opened, *loaded.locate(place)[:2])
        return source, span.start.line

    for link in topology.links:
        name, connection = mask(link.id), link.connection and mask(link.connection)
        # A link without filters forwards every topic, which one empty filter represents.
        filters = [LinkFilter(link.place, "")] if link.filters is None else link.filters
        for entry in filters:
            syntax = entry.syntax or topology.syntax
            defined_in, line = location(entry.place)
            tables.filters.append(
                FilterRow(
                    file,
                    estate=network,
                    link=name,
                    connection=connection,
                    syntax=syntax,
                    filter=mask(entry.filter) or None,
                    strip_prefix=mask(entry.strip),
                    add_prefix=mask(entry.add),
                    deny=entry.deny,
                    defined_in=defined_in,
                    line=line,
                    to_topic=None if entry.to is None else mask(entry.to),
                    to_syntax=None if entry.to is None else (entry.to_syntax or syntax),
                )
            )
    for need in topology.subscriptions or ():
        defined_in, line = location(need.place)
        tables.subscriptions.append(
            SubscriptionRow(
                file,
                estate=network,
                broker=mask(topology.brokers[need.broker].id),
                syntax=need.syntax or topology.syntax,
                filter=mask(need.filter),
                defined_in=defined_in,
                line=line,
            )
        )


def check_output(output: str, force: bool) -> None:
    """Raise `UsageError` if the output would overwrite local files. Spark checks remote folders itself."""
    if is_address(output) or force or not os.path.exists(output):
        return
    if not os.path.isdir(output):
        raise UsageError(f"--output: {output} is a file; specify a folder")
    if os.listdir(output):
        raise UsageError(f"--output: the folder {output} is not empty; choose another folder or use --force")


def write_inventory(
    runner: OnSpark, paths: Sequence[Unit], options: Options, output: str, force: bool = False
) -> list[str]:
    """Write each table to a subfolder of `output`, which is a path or URL.

    Return the errors for unreadable files. Raise `UsageError` if Spark cannot write.
    """
    target = output if is_address(output) else os.path.abspath(output)
    inventory = SparkInventory(runner, paths, options)

    def write() -> None:
        for name, rows in inventory.tables().items():
            rows.write.mode("overwrite" if force else "errorifexists").parquet(f"{target}/{name}")

    try:
        runner.watched(write, inventory.shards)
    except UsageError:
        with suppress(UsageError):  # Spark itself may have failed.
            inventory.release()
        raise
    inventory.release()
    return inventory.failures


class SparkInventory:
    """Checks units on Spark, and caches their rows on the workers' disks. `failures` describes unreadable files.

    Some services refuse to cache. The rows then pass through the driver, so that each unit is still checked once.
    """

    def __init__(self, runner: OnSpark, paths: Sequence[Unit], options: Options) -> None:
        self.failures: list[str] = []
        self.shards = 0
        self._runner = runner
        self._frames: list[DataFrame] = []
        self._cached: list[DataFrame] = []
        waiting = self._take(TakeInventory(tuple(paths), options, {}))
        # Workers cannot read remote recovery tables. Fetch them here, and run the waiting units again.
        if waiting:
            fetched = runner.fetch(sorted({address for addresses in waiting.values() for address in addresses}))
            self._take(TakeInventory(tuple(waiting), options, fetched))

    def tables(self) -> dict[str, DataFrame]:
        """Return each table by its name."""
        combined = reduce(lambda first, second: first.union(second), self._frames)
        tables = {name: combined.selectExpr(f"inline({name})") for name in TABLES}
        for name, rows in _alike_rows(combined).items():
            tables[name] = tables[name].unionByName(rows)
        # Two files that include the same file both report its findings.
        tables["findings"] = tables["findings"].distinct()
        return tables

    def release(self) -> None:
        """Remove the cached rows."""
        for frame in self._cached:
            self._runner.watched(frame.unpersist, 1)

    def _take(self, work: TakeInventory) -> dict[Unit, list[str]]:
        """Run `work`, and return the URLs of the remote tables that each unit waits for."""
        from momlint.run.workers.spark_executor import SHARD_RUN

        runner = self._runner
        seconds = [2 * checking for checking in expected_seconds(work.paths)]
        shards = make_shards(seconds, runner.workers_for(sum(seconds)))
        self.shards += len(shards)
        sources = runner.sources(work)
        frame: DataFrame = runner.watched(lambda: runner.frame(work, shards, sources), 1)
        rows = frame.drop(SHARD_RUN)
        if runner.watched(lambda: _cache_if_allowed(frame), 1):
            self._cached.append(frame)
            outcomes = runner.collect(lambda: frame.select(*_OUTCOME, SHARD_RUN), len(shards))
        else:
            outcomes = runner.collect(lambda: frame, len(shards))
            rows = runner.watched(lambda: runner.session.spark.createDataFrame(outcomes), 1)
        self._frames.append(rows)

        waiting = {}
        for row in outcomes.select(_OUTCOME).sort_by("unit").to_pylist():
            if row["failure"] is not None:
                self.failures.append(row["failure"])
            if row["wanted"]:
                waiting[work.paths[row["unit"]]] = row["wanted"]
        return waiting


def _alike_rows(units: DataFrame) -> dict[str, DataFrame]:
    """Expand the classes of large tables into a row for each topic, by the name of its table."""
    topics = units.selectExpr("inline(alike_topics)").selectExpr("row.*", "explode(names) AS name")
    members = units.selectExpr("inline(alike_requirements)").selectExpr(
        "row", "level", "inline(arrays_zip(names, lines))"
    )
    requirements = members.selectExpr("row.*", "names", "lines").drop("topic", "line")
    return {
        "topics": topics.drop("topic").withColumnRenamed("name", "topic"),
        "requirements": requirements.withColumnRenamed("names", "topic").withColumnRenamed("lines", "line"),
        "service_levels": members.where("level IS NOT NULL").selectExpr(
            "level.file", "names AS topic", "level.survives"
        ),
    }


def _cache_if_allowed(frame: DataFrame) -> bool:
    """Ask Spark to keep the rows of a frame on the workers' disks, and return whether it agrees."""
    from pyspark import StorageLevel
    from pyspark.errors import PySparkException

    try:
        frame.persist(StorageLevel.DISK_ONLY)
    except PySparkException:  # Any other fault of the session also fails the job that follows.
        return False
    return True


def for_each_topic(
    tables: FileTables,
    catalogue: Catalogue,
    states: Sequence[RequirementState],
    checked: Sequence[CheckedRequirement],
) -> None:
    """Replace the rows of the checked topics by those of their whole classes.

    `tables` has the network, and a row of `requirements` for each of the `states`. It keeps only the written filters.
    """
    large_files = {file for rows in catalogue.units.tables for file in rows.table.files()}
    tables.filters = [row for row in tables.filters if row.defined_in not in large_files]
    _replace_topics(tables, catalogue)
    _replace_requirements(tables, catalogue, states, checked)


def _replace_topics(tables: FileTables, catalogue: Catalogue) -> None:
    tables.topics = []
    for brokers, topic, names in resolved_topics(catalogue):
        row = TopicRow(
            catalogue.file,
            estate=tables.brokers[0].estate,
            topic=mask(topic.filter),
            publishers=tuple(mask(brokers[client].id) for client in topic.publishers),
            subscribers=tuple(mask(brokers[client].id) for client in topic.subscribers),
            max_latency_ms=topic.max_latency_ms,
            max_hops=topic.max_hops,
        )
        tables.alike_topics.append(AlikeTopics(row, tuple(map(mask, names))))


def _replace_requirements(
    tables: FileTables,
    catalogue: Catalogue,
    states: Sequence[RequirementState],
    checked: Sequence[CheckedRequirement],
) -> None:
    members = MemberRows(catalogue, checked)
    entries = {(entry.topic, entry.file, entry.span.start.line): entry for entry in checked}
    levels = {level.topic: level for level in tables.service_levels}
    for state, row in zip(states, tables.requirements, strict=True):
        by_file = defaultdict(list)
        for name, file, line in members.of(entries[state.topic, state.file, state.line]):
            by_file[file].append((mask(name), line))
        alike = state.alike
        per_topic = replace(
            row, routes=row.routes // alike, forbidden=row.forbidden // alike, exempt=row.exempt // alike
        )
        for file, topics in by_file.items():
            names, lines = zip(*topics, strict=True)
            in_file = replace(per_topic, defined_in=file)
            tables.alike_requirements.append(AlikeRequirements(in_file, levels.get(row.topic), names, lines))
    tables.requirements, tables.service_levels = [], []
