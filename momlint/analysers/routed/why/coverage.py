"""Find the config lines that no delivery proof depends on.

A line is covered if `momlint why` lists it for a successful required delivery, in a declared colour or a tolerated
failure. Changing a single uncovered line breaks no delivery. All pairs of a colour are processed together.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from typing import TYPE_CHECKING

import numpy as np
from numpy.typing import NDArray

from momlint.analysers.routed.overlay.build import build
from momlint.analysers.routed.overlay.form import NO_HOP, NO_ROW, Overlay
from momlint.analysers.routed.overlay.tables import NEVER, count_hops, next_hops, usable_hops
from momlint.analysers.routed.recovery.implied import implied_failures
from momlint.analysers.routed.why.lines import Line, Lines
from momlint.analysers.routed.why.question import Question, basis, live_links, overlay_without, reaches
from momlint.base.columns import aligned
from momlint.base.records import dataclass
from momlint.findings import Section

if TYPE_CHECKING:
    from momlint.topology.load import LoadedTopology
    from momlint.topology.resolved import Topology

#: The sections that must be readable to compute coverage.
_NEEDED = ("brokers", "links", "topics", "routing.tables", "failures.colours", "failures.recovery", "groups")
#: The maximum number of uncovered lines in the text report.
_MOST = 40
#: The maximum number of tolerated failures to enumerate.
_MAX_PROMISED = 2_000
_KINDS = ("row", "link", "colour")


@dataclass(frozen=True, slots=True)
class Covered:
    """The covered routes as (index, destination), and the covered links and colours as numeric ids."""

    rows: frozenset[tuple[int, int]]
    links: frozenset[int]
    colours: frozenset[int]


def covered(topology: Topology, overlay: Overlay) -> Covered:
    """Return the routes, links and colours that deliveries depend on. `overlay` must include implied colours."""
    rows: set[tuple[int, int]] = set()
    links: set[int] = set()
    colours: set[int] = set()
    trials: list[int] = []
    for colour in range(overlay.colours):
        by = basis(topology, overlay, colour)
        hop = usable_hops(overlay, colour)
        marked = _arriving(overlay, hop)
        if not marked.any():
            continue
        colours.add(colour)
        if by == "links":
            links |= _cutting(topology, overlay, colour, marked, links)
            continue
        used = _passed(hop, marked)
        row = next_hops(overlay, colour)[1]
        dests, locs = used.nonzero()
        own = row[dests, locs]
        kept = own != NO_ROW
        rows |= set(zip(own[kept].tolist(), dests[kept].tolist(), strict=True))
        if by == "rows":
            links |= _single(overlay, colour, set(zip(locs.tolist(), hop[dests, locs].tolist(), strict=True)))
        else:
            trials.append(colour)
    if trials:
        links |= _tried(topology, overlay, trials, links)
    return Covered(frozenset(rows), frozenset(links), frozenset(colours))


def _arriving(overlay: Overlay, hop: NDArray[np.int32]) -> NDArray[np.bool_]:
    """Return a mask (bool[dest, source]) of the required broker pairs whose messages arrive."""
    found = np.zeros((overlay.n, overlay.n), np.bool_)
    found[overlay.pair_dest, overlay.pair_source] = True
    found &= count_hops(hop, np.arange(overlay.n)) != NEVER
    return found


def _passed(hop: NDArray[np.int32], marked: NDArray[np.bool_]) -> NDArray[np.bool_]:
    """Return a mask (bool[dest, loc]) of the entries used by messages from the `marked` sources."""
    found = marked.copy()
    dests, locs = (axis.astype(np.int64) for axis in marked.nonzero())
    while dests.size:
        after = hop[dests, locs].astype(np.int64)
        new = (after != NO_HOP) & (after != dests)
        new[new] = ~found[dests[new], after[new]]
        dests, locs = dests[new], after[new]
        found[dests, locs] = True
    return found


def _single(overlay: Overlay, colour: int, hops: set[tuple[int, int]]) -> set[int]:
    """Return the links that are the only live link of one of `hops`."""
    live = live_links(overlay, colour)
    return {live[ends][0] for ends in hops if len(live[ends]) == 1}


def _cutting(topology: Topology, overlay: Overlay, colour: int, marked: NDArray[np.bool_], known: set[int]) -> set[int]:
    """Return the further links whose removal disconnects one of the marked broker pairs, skipping `known`."""
    live = live_links(overlay, colour)
    ends_of: dict[int, list[tuple[int, int]]] = {}
    for ends, links in live.items():
        if len(links) == 1:
            ends_of.setdefault(links[0], []).append(ends)
    dests, sources = marked.nonzero()
    pairs = list(zip(sources.tolist(), dests.tolist(), strict=True))
    found = set()
    for link in sorted(ends_of.keys() - known):
        # Usually another path joins the link's ends, so no pair depends on the link.
        if all(reaches(Question(topology, overlay, colour, *ends), link) for ends in ends_of[link]):
            continue
        if any(not reaches(Question(topology, overlay, colour, *pair), link) for pair in pairs):
            found.add(link)
    return found


def _tried(topology: Topology, overlay: Overlay, colours: Iterable[int], known: set[int]) -> set[int]:
    """Return the links outside `known` whose removal breaks a delivery in one of `colours`."""
    before = {colour: _arriving(overlay, usable_hops(overlay, colour)) for colour in colours}
    found = set()
    for link in range(len(topology.links)):
        if link in known:
            continue
        without = overlay_without(topology, link)
        if any((was & ~_arriving(without, usable_hops(without, colour))).any() for colour, was in before.items()):
            found.add(link)
    return found


# -- report ----------------------------------------------------------------------------------------------------------


def section(loaded: LoadedTopology) -> Section:
    """Build the ``check --coverage`` section for one topology."""
    topology = loaded.topology
    assert topology is not None
    title = f"Coverage of {topology.name} ({loaded.source.file})"
    if not topology.incomplete.isdisjoint(_NEEDED):
        return Section(title, ("unknown: part of the topology could not be read",))
    implied = implied_failures(topology, _MAX_PROMISED, walks=True)
    overlay = build(topology, None, implied.failures)[0]
    all_lines = list(_lines(loaded, topology, covered(topology, overlay)))
    idle = sorted((line for line, is_covered in all_lines if not is_covered), key=lambda line: line.order)
    table = list(_table(all_lines))
    data = {
        "estate": topology.name,
        "file": loaded.source.file,
        "files": [
            {"file": file, **{f"{kind}s": {"covered": counts[kind][0], "all": counts[kind][1]} for kind in _KINDS}}
            for file, counts in table
        ],
        "uncovered": [line.plain() for line in idle],
    }
    text = list(_report_lines(table, idle))
    if implied.beyond:
        text.append(f"not checked: `tolerate` covers {implied.beyond:,} failures, which is too many")
    return Section(title, tuple(text), data)


def _lines(loaded: LoadedTopology, topology: Topology, found: Covered) -> Iterator[tuple[Line, bool]]:
    """Yield each route, link and colour line, and whether a proof depends on it."""
    lines = Lines(loaded, topology)
    if topology.recovery_rows is not None:
        for number, row in enumerate(topology.recovery_rows):
            yield lines.row(number, row.destination), (number, row.destination) in found.rows
    else:
        for number, given in enumerate(topology.table_rows):
            for dest in given.destinations:
                yield lines.row(number, dest), (number, dest) in found.rows
    for link in range(len(topology.links)):
        yield lines.link(link), link in found.links
    for colour in range(len(topology.colours)):
        line = lines.colour(colour)
        if line is not None:
            yield line, colour in found.colours


def _table(lines: Iterable[tuple[Line, bool]]) -> Iterator[tuple[str, dict[str, list[int]]]]:
    """Yield each file, sorted by name, with [covered, total] counts for each kind of line."""
    found: dict[str, dict[str, list[int]]] = {}
    for line, is_covered in lines:
        count = found.setdefault(line.file, {kind: [0, 0] for kind in _KINDS})[line.kind]
        count[0] += is_covered
        count[1] += 1
    yield from sorted(found.items())


def _report_lines(table: Iterable[tuple[str, dict[str, list[int]]]], idle: list[Line]) -> Iterator[str]:
    shares = ((file, *(_share(*counts[kind]) for kind in _KINDS)) for file, counts in table)
    yield from aligned([("file", "routes", "links", "scenarios"), *shares])
    if not idle:
        yield "every line is used by a proof"
        return
    yield "no proof depends on:"
    yield from (f"  {row}" for row in aligned([(line.location, line.name, line.text) for line in idle[:_MOST]]))
    if len(idle) > _MOST:
        yield f"  and {len(idle) - _MOST:,} more; --format json has them all"


def _share(some: int, whole: int) -> str:
    return f"{some:,} of {whole:,}" if whole else "none"
