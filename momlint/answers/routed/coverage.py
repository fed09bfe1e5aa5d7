"""Find the config lines that no delivery proof depends on.

A line is covered if `momlint why` lists it for a successful required delivery, in a declared colour or a tolerated
failure. Changing a single uncovered line breaks no delivery. All pairs of a colour are processed together.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from typing import TYPE_CHECKING

import numpy as np
from numpy.typing import NDArray

from momlint.answers.routed.why import WhyQuery, basis, live_links, overlay_without, reaches
from momlint.base.columns import aligned
from momlint.findings import ReportSection
from momlint.model.routed.overlay import NO_HOP, NO_ROW, Overlay
from momlint.model.routed.tables import NEVER, count_hops, next_hops, usable_hops
from momlint.prove.routed.next_hops.build import build
from momlint.prove.routed.recovery.colours import implied_failures
from momlint.rules.config_lines import ConfigLine, Lines
from momlint.rules.routed.service_levels import level_topologies

if TYPE_CHECKING:
    from momlint.model.topology.load import LoadedTopology
    from momlint.model.topology.resolved import Topology

#: The sections that must be readable to compute coverage.
_NEEDED = ("brokers", "links", "topics", "routing.tables", "failures.colours", "failures.recovery", "groups")
#: The maximum number of uncovered lines in the text report.
_MAX_SHOWN = 40
#: The maximum number of tolerated failures to enumerate.
_MAX_TOLERATED = 2_000
_KINDS = ("row", "link", "colour")


@dataclass(frozen=True, slots=True)
class Covered:
    """The covered routes as (index, destination), and the covered links and colours as numeric ids."""

    rows: frozenset[tuple[int, int]]
    links: frozenset[int]
    colours: frozenset[int]

    def union(self, other: Covered) -> Covered:
        """Return what either covers."""
        return Covered(self.rows | other.rows, self.links | other.links, self.colours | other.colours)


def covered(topology: Topology, overlay: Overlay) -> Covered:
    """Return the routes, links and colours that deliveries depend on. `overlay` must include implied colours."""
    rows: set[tuple[int, int]] = set()
    links: set[int] = set()
    colours: set[int] = set()
    mixed_colours: list[int] = []
    unbound = {number for number, colour in enumerate(topology.colours) if not colour.is_binding}
    for colour in range(overlay.colours):
        if colour in unbound:
            continue
        decided_by = basis(topology, overlay, colour)
        hop = usable_hops(overlay, colour)
        marked = _arriving(overlay, hop)
        if not marked.any():
            continue
        colours.add(colour)
        if decided_by == "links":
            links |= _disconnecting_links(topology, overlay, colour, marked, links)
            continue
        used = _used_entries(hop, marked)
        row = next_hops(overlay, colour)[1]
        dests, locs = used.nonzero()
        route = row[dests, locs]
        is_configured = route != NO_ROW
        rows |= set(zip(route[is_configured].tolist(), dests[is_configured].tolist(), strict=True))
        if decided_by == "rows":
            links |= _only_links(overlay, colour, set(zip(locs.tolist(), hop[dests, locs].tolist(), strict=True)))
        else:
            mixed_colours.append(colour)
    if mixed_colours:
        links |= _links_by_removal(topology, overlay, mixed_colours, links)
    return Covered(frozenset(rows), frozenset(links), frozenset(colours))


def _arriving(overlay: Overlay, hop: NDArray[np.int32]) -> NDArray[np.bool_]:
    """Return a mask (bool[dest, source]) of the required broker pairs whose messages arrive."""
    arrives = np.zeros((overlay.n, overlay.n), np.bool_)
    arrives[overlay.pair_dest, overlay.pair_source] = True
    arrives &= count_hops(hop, np.arange(overlay.n)) != NEVER
    return arrives


def _used_entries(hop: NDArray[np.int32], marked: NDArray[np.bool_]) -> NDArray[np.bool_]:
    """Return a mask (bool[dest, loc]) of the entries used by messages from the `marked` sources."""
    used = marked.copy()
    dests, locs = (axis.astype(np.int64) for axis in marked.nonzero())
    while dests.size:
        after = hop[dests, locs].astype(np.int64)
        new = (after != NO_HOP) & (after != dests)
        new[new] = ~used[dests[new], after[new]]  # of the messages in transit, keep those at an unvisited entry
        dests, locs = dests[new], after[new]
        used[dests, locs] = True
    return used


def _only_links(overlay: Overlay, colour: int, hops: set[tuple[int, int]]) -> set[int]:
    """Return the links that are the only live link of one of `hops`."""
    live = live_links(overlay, colour)
    return {live[ends][0] for ends in hops if len(live[ends]) == 1}


def _disconnecting_links(
    topology: Topology, overlay: Overlay, colour: int, marked: NDArray[np.bool_], known: set[int]
) -> set[int]:
    """Return the further links whose removal disconnects one of the marked broker pairs, skipping `known`."""
    live = live_links(overlay, colour)
    ends_of: dict[int, list[tuple[int, int]]] = {}
    for ends, links in live.items():
        if len(links) == 1:
            ends_of.setdefault(links[0], []).append(ends)
    dests, sources = marked.nonzero()
    pairs = list(zip(sources.tolist(), dests.tolist(), strict=True))
    essential = set()
    for link in sorted(ends_of.keys() - known):
        # Usually another path joins the link's ends, so no pair depends on the link.
        if all(reaches(WhyQuery(topology, overlay, colour, *ends), link) for ends in ends_of[link]):
            continue
        if any(not reaches(WhyQuery(topology, overlay, colour, *pair), link) for pair in pairs):
            essential.add(link)
    return essential


def _links_by_removal(topology: Topology, overlay: Overlay, colours: Iterable[int], known: set[int]) -> set[int]:
    """Return the links outside `known` whose removal breaks a delivery in one of `colours`."""
    before = {colour: _arriving(overlay, usable_hops(overlay, colour)) for colour in colours}
    essential = set()
    for link in range(len(topology.links)):
        if link in known:
            continue
        without = overlay_without(topology, link)
        if any((was & ~_arriving(without, usable_hops(without, colour))).any() for colour, was in before.items()):
            essential.add(link)
    return essential


# -- report ----------------------------------------------------------------------------------------------------------


def section(loaded: LoadedTopology) -> ReportSection:
    """Build the ``check --coverage`` section for one topology."""
    topology = loaded.topology
    assert topology is not None
    title = f"Coverage of {topology.name} ({loaded.source.file})"
    if not topology.incomplete.isdisjoint(_NEEDED):
        return ReportSection(title, ("unknown: part of the topology could not be read",))
    coverage, beyond = Covered(frozenset(), frozenset(), frozenset()), 0
    for level in level_topologies(topology):
        implied = implied_failures(level, _MAX_TOLERATED, walks=True)
        coverage = coverage.union(covered(level, build(level, None, implied.failures)[0]))
        beyond = max(beyond, implied.beyond)
    all_lines = list(_lines(loaded, topology, coverage))
    uncovered = sorted((line for line, is_covered in all_lines if not is_covered), key=lambda line: line.order)
    table = list(_table(all_lines))
    data = {
        "estate": topology.name,
        "file": loaded.source.file,
        "files": [
            {"file": file, **{f"{kind}s": {"covered": counts[kind][0], "all": counts[kind][1]} for kind in _KINDS}}
            for file, counts in table
        ],
        "uncovered": [line.plain() for line in uncovered],
    }
    text = list(_report_lines(table, uncovered))
    if beyond:
        text.append(f"not checked: `tolerate` covers {beyond:,} failures, which is too many")
    return ReportSection(title, tuple(text), data)


def _lines(loaded: LoadedTopology, topology: Topology, coverage: Covered) -> Iterator[tuple[ConfigLine, bool]]:
    """Yield each route, link and colour line, and whether a proof depends on it."""
    lines = Lines(loaded, topology)
    # A pattern counts once, and is covered if any of its routes is.
    written: dict[object, tuple[int, int]] = {}
    if topology.recovery_rows is not None:
        for number, row in enumerate(topology.recovery_rows):
            if row.place not in written or (number, row.destination) in coverage.rows:
                written[row.place] = number, row.destination
    else:
        for number, static_route in enumerate(topology.table_rows):
            for dest, position in zip(static_route.destinations, static_route.destination_index, strict=True):
                if (static_route.place, position) not in written or (number, dest) in coverage.rows:
                    written[static_route.place, position] = number, dest
    for entry in written.values():
        yield lines.row(*entry), entry in coverage.rows
    for link in range(len(topology.links)):
        yield lines.link(link), link in coverage.links
    for colour in range(len(topology.colours)):
        line = lines.colour(colour)
        if line is not None:
            yield line, colour in coverage.colours


def _table(lines: Iterable[tuple[ConfigLine, bool]]) -> Iterator[tuple[str, dict[str, list[int]]]]:
    """Yield each file, sorted by name, with [covered, total] counts for each kind of line."""
    counts_of: dict[str, dict[str, list[int]]] = {}
    for line, is_covered in lines:
        count = counts_of.setdefault(line.file, {kind: [0, 0] for kind in _KINDS})[line.kind]
        count[0] += is_covered
        count[1] += 1
    yield from sorted(counts_of.items())


def _report_lines(table: Iterable[tuple[str, dict[str, list[int]]]], uncovered: list[ConfigLine]) -> Iterator[str]:
    shares = ((file, *(_share(*counts[kind]) for kind in _KINDS)) for file, counts in table)
    yield from aligned([("file", "routes", "links", "scenarios"), *shares])
    if not uncovered:
        yield "every line is used by a proof"
        return
    yield "no proof depends on:"
    yield from (
        f"  {row}" for row in aligned([(line.location, line.name, line.text) for line in uncovered[:_MAX_SHOWN]])
    )
    if len(uncovered) > _MAX_SHOWN:
        yield f"  and {len(uncovered) - _MAX_SHOWN:,} more; --format json has them all"


def _share(count: int, total: int) -> str:
    return f"{count:,} of {total:,}" if total else "none"
