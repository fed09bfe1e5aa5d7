"""Format the tables that ``momlint plan --show`` prints.

A broker's *super routing table* merges its tables for all colours: each row lists the
colours in which it applies.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence
from typing import Literal

import numpy as np

from momlint.analysers.routed.overlay.form import NO_HOP
from momlint.analysers.routed.overlay.super_tables import RecoveryTable
from momlint.analysers.routed.recovery.lookup import look_up
from momlint.analysers.routed.recovery.planning import RecoveryPlan
from momlint.base.escaping import printable
from momlint.model.topology.resolved import Topology

View = Literal["slsd", "colours", "tables", "super", "lookup"]
VIEWS: tuple[View, ...] = ("slsd", "colours", "tables", "super", "lookup")

#: A longer list of colours is printed as "all but ...".
_MAX_NAMES = 40
_NONE = "-"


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
