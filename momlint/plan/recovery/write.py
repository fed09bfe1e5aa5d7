"""Writes recovery tables and colours (failure scenarios) as YAML, CSV, Parquet or text. The output is deterministic.

A row names either the colours in which it applies or, under ``except``, those in which it does not. An argument named
``by_exception`` allows the second form.

`show` formats the text of ``momlint plan --show``. A broker's *super routing table* merges its tables for all colours.
"""

from __future__ import annotations

import io
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from functools import cache
from itertools import pairwise
from typing import TYPE_CHECKING, BinaryIO, Literal

import numpy as np
from numpy.typing import NDArray

from momlint.base.errors import UsageError
from momlint.base.escaping import printable
from momlint.base.progress import announce_step
from momlint.base.writing import atomic_replacement
from momlint.model.recovery.columns import DEFAULT, INSTALL, VERSION_COLUMN, why_no_parquet
from momlint.model.routed.arrays import complement, gather, ramp, starts_of
from momlint.model.routed.overlay import NO_HOP
from momlint.model.routed.recovery_tables import RecoveryTable
from momlint.model.topology.resolution.recovery_patterns import ColourMasks
from momlint.model.topology.resolved import Topology
from momlint.model.topology.service_levels import default_tolerate
from momlint.model.topology.spellings import scenario_key
from momlint.model.topology.takeover import FailoverTargets
from momlint.plan.recovery.tables import RecoveryPlan, ShortRoute, look_up, short_tables
from momlint.prove.routed.recovery.colours import FailedElements, PlannedColour
from momlint.source.quoting import broker_cell, cell_name, yaml_list, yaml_name

if TYPE_CHECKING:
    from momlint.model.topology.resolved import Link
    from momlint.model.topology.tolerated import ToleratedCase


View = Literal["slsd", "colours", "tables", "super", "lookup"]
VIEWS: tuple[View, ...] = ("slsd", "colours", "tables", "super", "lookup")

#: A longer list of colours is printed as "all but ...".
_MAX_NAMES = 40
_NONE = "-"

#: The maximum number of listed colours in one Parquet row group.
_GROUP = 1 << 22
#: The number of rows converted to text in one batch.
_ROWS = 1 << 14

Form = Literal["auto", "listed", "except"]


# -- files of rows -----------------------------------------------------------------------------------------------


def write_recovery(
    path: str, table: RecoveryTable, brokers: Sequence[str], colours: Sequence[str], form: Form = "auto"
) -> None:
    """Write a recovery table atomically to a ``.csv`` or ``.parquet`` file.

    `form` selects how colour sets are written. ``listed`` names every colour of every row. ``except`` adds a column for
    excluded colours and uses it where that is shorter. ``auto`` adds that column only if a row needs it.

    Raise `UsageError` if the extension is unsupported, the file cannot be written, or Parquet lacks pyarrow.
    """
    ending = path.rpartition(".")[2].lower()
    if ending not in ("csv", "parquet", "pq"):
        raise UsageError(f"{path}: the file extension must be .yaml, .csv or .parquet")
    if ending != "csv":
        check_parquet(path)
    by_exception = uses_except(table, form)
    try:
        with atomic_replacement(path) as stream:
            if ending == "csv":
                _write_csv(stream, table, brokers, colours, by_exception)
            else:
                _write_parquet(stream, table, brokers, colours, by_exception)
    except OSError as error:
        raise UsageError(f"{path}: the tables cannot be written: {error.strerror or error}") from error


def show(
    view: View, topology: Topology, plan: RecoveryPlan, table: RecoveryTable, broker: int | None = None
) -> Iterator[str]:
    """Yield the text of one view, for `broker` or for each broker in turn.

    * ``slsd``: the link state database, which lists each broker's neighbours.
    * ``colours``: the colours and their failures.
    * ``tables``: one routing table per colour, before condensing.
    * ``super``: the super routing table and the upper bound on its rows.
    * ``lookup``: the look-up arrays of next hops and of row addresses.
    """
    if view == "slsd":
        yield _link_state(topology, plan, broker)
        return
    if view == "colours":
        yield _colours(topology, plan)
        return
    printer = _PRINTERS[view]
    for shown in _selected_brokers(plan, broker):
        if broker is None and shown:
            yield "\n"
        yield printer(topology, plan, table, shown)


def failure_text(topology: Topology, plan: RecoveryPlan, colour: int) -> str:
    """Describe a colour's failures: ``none``, ``F(1)`` for a broker, or ``F(1,2)`` and any explicit id for a link."""
    failure = plan.colours[colour].failure
    names = [broker.id for broker in topology.brokers]
    parts = []
    for index in failure.links:
        link = topology.links[index]
        tail, head = names[link.tail], names[link.head]
        usual = f"{tail}->{head}" if link.one_way else f"{tail}--{head}"
        parts.append(f"F({tail},{head})" + ("" if link.id == usual else f" {link.id}"))
    parts += [f"F({names[index]})" for index in failure.brokers]
    return " + ".join(parts) or "none"


def _selected_brokers(plan: RecoveryPlan, broker: int | None) -> Sequence[int]:
    return range(plan.overlay.n) if broker is None else (broker,)


def _link_state(topology: Topology, plan: RecoveryPlan, broker: int | None) -> str:
    overlay = plan.overlay
    names = [declared.id for declared in topology.brokers]
    lines = []
    for shown in _selected_brokers(plan, broker):
        neighbours = np.unique(overlay.arc_head[overlay.arc_tail == shown]).tolist()
        lines.append([names[shown], ", ".join(names[other] for other in neighbours) or _NONE])
    return "super link state database\n" + _grid(["broker", "neighbours"], lines, ragged=True)


def _colours(topology: Topology, plan: RecoveryPlan) -> str:
    lines = [[colour.name, failure_text(topology, plan, index)] for index, colour in enumerate(plan.colours)]
    return "scenarios and failures\n" + _grid(["scenario", "failure"], lines, ragged=True)


def _plain_tables(topology: Topology, plan: RecoveryPlan, table: RecoveryTable, broker: int) -> str:
    names = [declared.id for declared in topology.brokers]
    arrays = look_up(table, broker, len(names))
    blocks = []
    for index, colour in enumerate(plan.colours):
        lines = [
            [names[dest], names[hop] if hop != NO_HOP else _NONE]
            for dest, hop in enumerate(arrays.next_hop[:, index].tolist())
            if dest != broker
        ]
        title = f"broker {names[broker]}, scenario {colour.name} ({failure_text(topology, plan, index)})"
        blocks.append(printable(title) + "\n" + _grid(["to", "via"], lines))
    return "\n".join(blocks)


def _super_table(topology: Topology, plan: RecoveryPlan, table: RecoveryTable, broker: int) -> str:
    names = [declared.id for declared in topology.brokers]
    rows = np.flatnonzero(table.broker == broker).tolist()
    lines = [
        [str(number), names[int(table.to[row])], names[int(table.via[row])], _set_text(plan, table, row)]
        for number, row in enumerate(rows, 1)
    ]
    size = plan.sizes(table)
    bound = int(size.bound[broker])
    neighbours = bound // max(len(names) - 1, 1)
    return (
        f"super routing table of broker {printable(names[broker])}\n"
        + _grid(["address", "to", "via", "scenarios"], lines, ragged=True)
        + f"{len(rows)} rows, of at most {bound} (destinations x neighbours = {len(names) - 1} x {neighbours})\n"
        + f"a separate table for each scenario would need {size.plain_entries} rows in {size.plain_tables} tables\n"
    )


def _look_up_array(topology: Topology, plan: RecoveryPlan, table: RecoveryTable, broker: int) -> str:
    """Format the next hops of one broker and their super routing table addresses, by destination and colour."""
    names = [declared.id for declared in topology.brokers]
    arrays = look_up(table, broker, len(names))
    heads = ["to", *(colour.name for colour in plan.colours)]
    hops = [
        [names[dest], *(names[hop] if hop != NO_HOP else _NONE for hop in line)]
        for dest, line in enumerate(arrays.next_hop.tolist())
    ]
    addresses = [
        [names[dest], *(str(address) if address else _NONE for address in line)]
        for dest, line in enumerate(arrays.address.tolist())
    ]
    return (
        f"look-up array of broker {printable(names[broker])}: next hops by destination and failure scenario\n"
        + _grid(heads, hops)
        + f"addresses in the super routing table of broker {printable(names[broker])}\n"
        + _grid(heads, addresses)
    )


_PRINTERS: Mapping[View, Callable[[Topology, RecoveryPlan, RecoveryTable, int], str]] = {
    "tables": _plain_tables,
    "super": _super_table,
    "lookup": _look_up_array,
}


def _set_text(plan: RecoveryPlan, table: RecoveryTable, row: int) -> str:
    """Name the colours in which a row applies, or its exceptions if the list would be long."""
    run = table.listed[table.start[row] : table.start[row + 1]].tolist()
    if table.inverted[row] and table.colours - len(run) > _MAX_NAMES:
        if not run:
            return "all"
        return "all but " + ", ".join(plan.colours[colour].name for colour in run)
    return ", ".join(plan.colours[colour].name for colour in table.colours_of(row).tolist())


def _grid(heads: Sequence[str], lines: Sequence[Sequence[str]], *, ragged: bool = False) -> str:
    """Format a table with aligned columns. With `ragged`, the last column has no fixed width."""
    heads = [printable(head) for head in heads]
    lines = [[printable(text) for text in line] for line in lines]
    widths = [max(len(line[column]) for line in (heads, *lines)) for column in range(len(heads))]
    if ragged:
        widths[-1] = 0
    return "".join(
        ("  " + "  ".join(f"{text:{width}}" for text, width in zip(line, widths, strict=True))).rstrip() + "\n"
        for line in (heads, *lines)
    )


@dataclass(frozen=True, slots=True)
class _Rows:
    """A batch of consecutive rows and their colour lists. `inverted` marks the rows written with ``except``."""

    first: int
    inverted: NDArray[np.bool_]
    start: NDArray[np.int64]
    listed: NDArray[np.int32]

    @property
    def count(self) -> int:
        return int(self.inverted.size)

    def unpacked(self, table: RecoveryTable) -> Iterator[tuple[int, int, int, bool, list[int]]]:
        """Yield the broker, destination, next hop, `inverted` flag and listed colours of each row."""
        part, listed = slice(self.first, self.first + self.count), self.listed.tolist()
        brokers, dests, hops = table.broker[part].tolist(), table.to[part].tolist(), table.via[part].tolist()
        colours = (listed[start:end] for start, end in pairwise(self.start.tolist()))
        return zip(brokers, dests, hops, self.inverted.tolist(), colours, strict=True)


def uses_except(table: RecoveryTable, form: Form = "auto") -> bool:
    """Return whether rows that apply in most colours are written with ``except``."""
    return form == "except" or (form == "auto" and bool(table.inverted.any()))


def _pieces(table: RecoveryTable, by_exception: bool, most_rows: int, most_listed: int) -> Iterator[_Rows]:
    """Yield the rows in batches of at most `most_rows` rows and `most_listed` colours, but at least one row."""
    lengths = np.diff(table.start)
    written = lengths if by_exception else table.set_sizes
    total = np.cumsum(written)
    first = 0
    while first < table.rows:
        announce_step("writing route", first, table.rows)
        done = int(total[first - 1]) if first else 0
        last = int(np.searchsorted(total, done + most_listed, side="right"))
        last = min(max(last, first + 1), first + most_rows, table.rows)
        rows = np.arange(first, last)
        inverted = table.inverted[first:last]
        start, listed = gather(table.start, table.listed, rows)
        if not by_exception and inverted.any():
            start, listed = _all_listed(table, rows, written[first:last])
            inverted = np.zeros(rows.size, bool)
        yield _Rows(first, inverted, start, listed)
        first = last


def _all_listed(
    table: RecoveryTable, rows: NDArray[np.intp], lengths: NDArray[np.int64]
) -> tuple[NDArray[np.int64], NDArray[np.int32]]:
    """Return the offsets and flat array of the colours in which `rows` apply, expanding any exception lists."""
    start = starts_of(lengths)
    listed = np.empty(int(start[-1]), np.int32)
    is_inverted = table.inverted[rows]
    for chosen, flat in (
        (~is_inverted, gather(table.start, table.listed, rows[~is_inverted])[1]),
        (is_inverted, complement(*gather(table.start, table.listed, rows[is_inverted]), table.colours)),
    ):
        listed[np.repeat(start[:-1][chosen], lengths[chosen]) + ramp(lengths[chosen])] = flat
    return start, listed


def check_parquet(path: str) -> None:
    """Raise `UsageError` if pyarrow is not available to write `path`."""
    reason = why_no_parquet()
    if reason is not None:
        raise UsageError(f"{path} cannot be written: {reason}; {INSTALL}, or write .yaml or .csv")


def _version_columns(table: RecoveryTable, brokers: Sequence[str]) -> list[str]:
    """Return the column that marks a file with default routes. Any other file keeps version 1, which has none."""
    return [VERSION_COLUMN] if (table.to == len(brokers)).any() else []


def _write_csv(
    stream: BinaryIO, table: RecoveryTable, brokers: Sequence[str], colours: Sequence[str], by_exception: bool
) -> None:
    """Write one CSV record per row of the table. Raise `UsageError` if two broker names give the same cell."""
    import csv

    names = [cell_name(name) for name in colours]
    cells = [broker_cell(name) for name in brokers]
    if len(set(cells)) < len(cells):
        raise UsageError("two broker names differ only in quotes; rename one, or write .yaml or .parquet")
    cells.append(DEFAULT)
    version = _version_columns(table, brokers)
    with io.TextIOWrapper(stream, encoding="utf-8", newline="") as text:
        writer = csv.writer(text, lineterminator="\n")
        writer.writerow(["broker", "to", "via", "colours", *(["except"] if by_exception else []), *version])
        for rows in _pieces(table, by_exception, _ROWS, _GROUP):
            for broker, to, via, inverted, listed in rows.unpacked(table):
                cell = " ".join([names[colour] for colour in listed])
                record = [cells[broker], cells[to], cells[via]]
                if not by_exception:
                    record.append(cell)
                else:
                    record += ["", cell] if inverted else [cell, ""]
                if version:
                    record.append("")
                writer.writerow(record)


def _write_parquet(
    stream: BinaryIO, table: RecoveryTable, brokers: Sequence[str], colours: Sequence[str], by_exception: bool
) -> None:
    import pyarrow as pa
    import pyarrow.parquet as pq

    version = _version_columns(table, brokers)
    broker_names = pa.array([*brokers, DEFAULT] if version else brokers, pa.string())
    colour_names = pa.array(colours, pa.string())
    name_type, list_type = pa.dictionary(pa.int32(), pa.string()), pa.list_(pa.dictionary(pa.int32(), pa.string()))
    fields = [("broker", name_type), ("to", name_type), ("via", name_type), ("colours", list_type)]
    if by_exception:
        fields.append(("except", list_type))
    schema = pa.schema(fields + [(name, pa.string()) for name in version])

    def names_of(ids: NDArray[np.int32]) -> object:
        return pa.DictionaryArray.from_arrays(pa.array(ids, pa.int32()), broker_names)

    def lists_of(rows: _Rows, kept: NDArray[np.bool_]) -> object:
        lengths = np.diff(rows.start)
        start = starts_of(np.where(kept, lengths, 0)).astype(np.int32)
        flat = rows.listed[np.repeat(kept, lengths)]
        values = pa.DictionaryArray.from_arrays(pa.array(flat, pa.int32()), colour_names)
        return pa.ListArray.from_arrays(pa.array(start), values, mask=pa.array(~kept) if by_exception else None)

    # Without a stored Arrow schema, readers see plain strings instead of dictionary types.
    with pq.ParquetWriter(
        stream,
        schema,
        compression="zstd",
        store_schema=False,
        write_statistics=False,
        dictionary_pagesize_limit=1 << 27,
    ) as writer:
        for rows in _pieces(table, by_exception, 1 << 20, _GROUP):
            part = slice(rows.first, rows.first + rows.count)
            columns = [names_of(ids[part]) for ids in (table.broker, table.to, table.via)]
            columns.append(lists_of(rows, ~rows.inverted))
            if by_exception:
                columns.append(lists_of(rows, rows.inverted))
            if version:
                columns.append(pa.nulls(rows.count, pa.string()))
            writer.write_table(pa.table(columns, schema=schema), row_group_size=max(rows.count, 1))


# -- YAML --------------------------------------------------------------------------------------------------------


def failures_yaml(
    topology: Topology,
    planned: Sequence[PlannedColour],
    table: RecoveryTable | None,
    file: str | None = None,
    form: Form = "auto",
    *,
    with_colours: bool = True,
) -> Iterator[str]:
    """Yield the YAML text of a ``failures`` section that replaces the topology's own.

    The section contains the file's ``tolerate``, the planned colours, the rows of `table` (or a reference to `file`)
    and ``takeover``. Raise `UsageError` if the name of a failed element is ambiguous (see `failure_names`).
    """
    yield "failures:\n"
    tolerate = default_tolerate(topology)
    if tolerate is not None and tolerate.alternatives:
        yield f"  tolerate: [{', '.join(map(_tolerated_case, tolerate.alternatives))}]\n"
    elif tolerate is not None:
        groups = f", groups: {tolerate.groups}" if tolerate.groups else ""
        yield f"  tolerate: {{links: {tolerate.links}, brokers: {tolerate.brokers}{groups}}}\n"
    key = scenario_key(topology)
    if with_colours:
        yield f"  {key}:\n"
        yield from (f"    {entry}\n" for entry in colour_entries(topology, planned))
    yield from recovery_yaml(topology, planned, table, file, form)
    if topology.takeover:
        pairs = (
            f"{yaml_name(topology.brokers[failed].id)}: {_takeover_entry(topology, targets)}"
            for failed, targets in topology.takeover.items()
        )
        yield f"  takeover: {{{', '.join(pairs)}}}\n"


def _tolerated_case(case: ToleratedCase) -> str:
    """Return one item of ``tolerate`` as a YAML flow mapping."""
    fields = [f"{limit.noun}s: {limit.most}" for limit in case if limit.most]
    if case.brokers.names:
        fields.append(f"among: {yaml_list(case.brokers.names)}")
    return f"{{{', '.join(fields)}}}"


def recovery_yaml(
    topology: Topology, planned: Sequence[PlannedColour], table: RecoveryTable | None, file: str | None, form: Form
) -> Iterator[str]:
    """Yield the text of the ``recovery`` entry of `failures_yaml`."""
    colours, key = [colour.name for colour in planned], scenario_key(topology)
    if file is not None:
        yield f"  recovery: {{file: {yaml_name(file)}}}\n"
    elif table is not None:
        brokers = [broker.id for broker in topology.brokers]
        short = short_tables(table, brokers, planned) if form == "auto" else None
        if short is None:
            yield from _yaml_rows(table, brokers, colours, uses_except(table, form), key)
        else:
            yield from short_yaml_rows(short, colours, key)


def colour_entries(topology: Topology, planned: Sequence[PlannedColour]) -> list[str]:
    """Format each colour as a YAML entry, such as ``2: [a--b]``. Raise `UsageError` as `failure_names` does."""
    return [
        f"{yaml_name(colour.name)}: {yaml_list(names)}"
        for colour, names in zip(planned, failure_names(topology, planned), strict=True)
    ]


def _takeover_entry(topology: Topology, targets: FailoverTargets) -> str:
    """Format the value of a ``takeover`` entry as YAML."""
    publishers = _failover_targets(topology, targets.publishers)
    if not targets.is_split:
        return publishers
    return f"{{publishers: {publishers}, subscribers: {_failover_targets(topology, targets.subscribers)}}}"


def _failover_targets(topology: Topology, targets: Sequence[int]) -> str:
    """Format failover targets as YAML: ``2`` or ``[2, 3]``."""
    names = [yaml_name(topology.brokers[target].id) for target in targets]
    return names[0] if len(names) == 1 else f"[{', '.join(names)}]"


def _yaml_rows(
    table: RecoveryTable, brokers: Sequence[str], colours: Sequence[str], by_exception: bool, key: str
) -> Iterator[str]:
    """Yield the text of the ``recovery`` mapping in pieces, with the rows grouped by broker.

    `key` is the YAML key for the colours in which a row applies.
    """
    if not table.rows:
        yield "  recovery: {}\n"
        return
    yield "  recovery:\n"
    broker_names, colour_names = [yaml_name(name) for name in brokers], [yaml_name(name) for name in colours]
    previous_broker = -1
    for rows in _pieces(table, by_exception, _ROWS, _GROUP):
        lines = []
        for broker, to, via, inverted, listed in rows.unpacked(table):
            if broker != previous_broker:
                lines.append(f"    {broker_names[broker]}:\n")
                previous_broker = broker
            names = ", ".join([colour_names[colour] for colour in listed])
            list_key = "except" if inverted else key
            lines.append(f"      - {{to: {broker_names[to]}, via: {broker_names[via]}, {list_key}: [{names}]}}\n")
        yield "".join(lines)


def short_yaml_rows(tables: Mapping[str, Sequence[ShortRoute]], colours: Sequence[str], key: str) -> Iterator[str]:
    """Yield the lines of a ``recovery`` mapping with patterns. See `_yaml_rows` for `key`."""
    masks, quoted = ColourMasks(len(colours)), cache(yaml_name)
    yield "  recovery:\n"
    for owner, routes in tables.items():
        yield f"    {quoted(owner)}:\n"
        for route in routes:
            listed, inverted = masks.listed(route.colours)
            names = ", ".join([quoted(colours[colour]) for colour in listed])
            list_key = "except" if inverted else key
            yield f"      - {{to: {quoted(route.to)}, via: {quoted(route.via)}, {list_key}: [{names}]}}\n"


def failure_names(topology: Topology, planned: Sequence[PlannedColour]) -> list[list[str]]:
    """Return the ids of the failed links and brokers in each planned colour.

    Raise `UsageError` if an id is ambiguous, as with parallel links that have no ids or a broker named like a link.
    """
    resolver = _NameResolver(topology)
    result = []
    for colour in planned:
        names = [topology.links[link].id for link in colour.failure.links]
        names += [topology.brokers[broker].id for broker in colour.failure.brokers]
        understood = resolver.of(names)
        if understood != colour.failure:
            culprit = next((name for name in names if not resolver.is_clear(name)), names[0])
            raise UsageError(
                f"scenario {colour.name} cannot be written: `{culprit}` means more than one link or broker; "
                "give each of these links its own `id`"
            )
        result.append(list(dict.fromkeys(names)))
    return result


class _NameResolver:
    """Resolves the names in a colour as the topology reader does: as a link id, a pair of link ends or a broker."""

    def __init__(self, topology: Topology) -> None:
        self.topology = topology
        self.brokers = {broker.id: index for index, broker in enumerate(topology.brokers)}
        self.given: dict[str, list[int]] = {}
        self.both_ways: dict[frozenset[int], list[int]] = {}
        self.one_way: dict[tuple[int, int], list[int]] = {}
        for index, link in enumerate(topology.links):
            if link.id != self.usual(link):
                self.given.setdefault(link.id, []).append(index)
            if link.one_way:
                self.one_way.setdefault((link.tail, link.head), []).append(index)
            else:
                self.both_ways.setdefault(frozenset((link.tail, link.head)), []).append(index)

    def usual(self, link: Link) -> str:
        """Return the id that a link has by default: ``a--b``, or ``a->b`` if it is one-way."""
        tail, head = self.topology.brokers[link.tail].id, self.topology.brokers[link.head].id
        return f"{tail}->{head}" if link.one_way else f"{tail}--{head}"

    def links(self, name: str) -> list[int]:
        """Return the links that a name can mean. A broker's name may contain a separator, so every split is tried."""
        if name in self.given:
            return self.given[name]
        matches: set[int] = set()
        for separator in ("--", "->"):
            at = name.find(separator)
            while at >= 0:
                left = self.brokers.get(name[:at])
                right = self.brokers.get(name[at + len(separator) :])
                if left is not None and right is not None:
                    matches.update(self.one_way.get((left, right), ()))
                    if separator == "--":
                        matches.update(self.one_way.get((right, left), ()))
                        matches.update(self.both_ways.get(frozenset((left, right)), ()))
                at = name.find(separator, at + 1)
        return sorted(matches)

    def is_clear(self, name: str) -> bool:
        """Return whether a name means exactly one link or broker."""
        links = self.links(name)
        return len(links) + (name in self.brokers) == 1

    def of(self, names: Sequence[str]) -> FailedElements:
        """Return the failure that the topology reader would read from these names."""
        links: set[int] = set()
        brokers: set[int] = set()
        for name in names:
            matches = self.links(name)
            links.update(matches)
            if not matches and name in self.brokers:
                brokers.add(self.brokers[name])
        return FailedElements(tuple(sorted(links)), tuple(sorted(brokers)))
