"""Map the counterexample of a finding to the scenario, paths and failed elements to highlight in the diagram."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Sequence
from itertools import pairwise
from typing import TYPE_CHECKING, NamedTuple

from momlint.base.phrasing import arrow
from momlint.findings.masking import mask
from momlint.report.causes import by_cause
from momlint.tools.view.requirements import VIOLATIONS, violated_pairs

if TYPE_CHECKING:
    from momlint.findings import Finding, Related
    from momlint.tools.view.form import Fault, Picture


class Highlight(NamedTuple):
    """The diagram elements to highlight for a finding, by index.

    `state` is the scenario, if any. `walks` and `cables` hold the brokers and links of each path. `links` and `brokers`
    have failed. `pair` is the affected pair of brokers.
    """

    state: int | None = None
    walks: tuple[tuple[int, ...], ...] = ()
    cables: tuple[tuple[int, ...], ...] = ()
    links: tuple[int, ...] = ()
    brokers: tuple[int, ...] = ()
    pair: int | None = None


def first_error(findings: Sequence[Finding]) -> Finding | None:
    """Return the error whose case an image shows."""
    return next((finding for finding in by_cause(findings) if finding.severity == "error"), None)


def shown(finding: Finding, picture: Picture, index: Index) -> Highlight:
    """Return the parts of the diagram to highlight for a finding."""
    witness = finding.witness
    if witness is None:
        return Highlight()
    links, brokers = index.failed(witness.failure)
    state: int | None = None
    if witness.colour is not None:
        state = index.colours.get(witness.colour)
    elif witness.failure:
        state = index.tolerated.get(frozenset(witness.failure))
        if state is None and (links or brokers):
            state = index.failures.get((links, brokers))
        if state is None and witness.cut:
            with_members = (number for number, drawn in enumerate(picture.states) if {*witness.cut} <= {*drawn.members})
            state = next(with_members, None)
    elif picture.states:
        state = 0
    # The paths of the counterexample, first as broker names and then as indices.
    named: list[Sequence[str]] = [witness.walk] if witness.walk else []
    named += [walk for path in witness.paths if (walk := index.walk(path)) is not None]
    walks = tuple(
        tuple(index.brokers[name] for name in walk) for walk in named if all(name in index.brokers for name in walk)
    )
    cables = _links_along(walks, finding, index, state)
    source = witness.source or (witness.walk[0] if witness.walk else None)
    pair = None
    if source is not None and witness.destination is not None:
        candidates = index.pairs.get((index.brokers.get(source, -1), index.brokers.get(witness.destination, -1)), ())
        # Prefer the pair whose label, such as "a as b", names the finding's topic.
        pair = min(
            candidates, key=lambda number: witness.topic not in picture.pairs[number].label.split(" as "), default=None
        )
    return Highlight(state, walks, cables, links, brokers, pair)


def _links_along(
    walks: Sequence[Sequence[int]], finding: Finding, index: Index, state: int | None
) -> tuple[tuple[int, ...], ...]:
    """Return the link of each hop, or -1 if there is none.

    A witness names only brokers. Among parallel links, prefer one that works, that the finding cites and that carries
    its topic. Duplicates that visit the same brokers take different links.
    """
    picture, witness = index.picture, finding.witness
    assert witness is not None
    failed = {*picture.states[state].links, *picture.states[state].idle} if state is not None else set()
    steps, cited = index.links_at(finding.steps), index.links_at((finding, *finding.related))
    carrying = 0
    flows = picture.flows.classes if picture.flows else ()
    for flow in flows:
        if walks and flow.origin == walks[0][0] and flow.example == witness.topic:
            carrying |= int(flow.links, 16)
    paths: list[tuple[int, ...]] = []

    def rank(link: int) -> tuple[bool, ...]:
        carries = bool(carrying >> link & 1)
        is_spare = (carries or link in cited) and all(link not in path for path in paths)
        is_declared = picture.links[link].kind != "standby"
        return link not in failed, is_declared, link in steps, link in cited, carries, is_spare

    for walk in walks:
        paths.append(tuple(max(index.between.get(hop, ()), key=rank, default=-1) for hop in pairwise(walk)))
    return tuple(paths)


class _Elements(NamedTuple):
    """Some links and brokers, by index."""

    links: set[int]
    brokers: set[int]

    def add(self, other: _Elements) -> None:
        self.links.update(other.links)
        self.brokers.update(other.brokers)


def mark_faults(picture: Picture, findings: Sequence[Finding]) -> None:
    """Mark the brokers, links and filters of errors and duplicates as faults, in the scenarios in which they occur.

    Those of other warnings are risks, and so is each link or broker whose failure causes a finding.
    """
    index = Index(picture)
    everywhere, risks = _Elements(set(), set()), _Elements(set(), set())
    by_state: dict[int, _Elements] = defaultdict(lambda: _Elements(set(), set()))
    normal_faults: list[_Elements] = []
    for finding in findings:
        # An undecided check is located at the start of the topology, which is not at fault.
        if (finding.severity == "note" and finding.code != "MOM501") or finding.code == "MOM901":
            continue
        highlight = shown(finding, picture, index)
        if finding.code == "MOM501":  # Mark only the single point of failure, not the paths through it.
            highlight = highlight._replace(walks=(), cables=())
        elements, filters = elements_of(finding, highlight, index)
        if (finding.severity != "error" or finding.is_enforced) and finding.code != "MOM804":
            risks.add(elements)
            continue
        _mark_filters(picture, filters, elements.links)
        if highlight.state or highlight.links or highlight.brokers:
            risks.add(_Elements({*highlight.links}, {*highlight.brokers}))
            # The damage of a scenario shows more exactly than a finding's line which brokers it affects.
            if highlight.state and (highlight.walks or not any(picture.states[highlight.state].damage)):
                by_state[highlight.state].add(elements)
        elif highlight.state is None:
            everywhere.add(elements)
        else:
            normal_faults.append(elements)
    faults = [_faults_of(picture, state, normal_faults) for state in range(max(1, len(picture.states)))]
    for state, elements in enumerate(faults):
        elements.add(everywhere)
        elements.add(by_state[state])
    _mark(picture, risks, "risk")
    _mark(picture, faults[0], "fault")
    for state, elements in enumerate(faults):
        if elements != faults[0]:
            listed = tuple(sorted(elements.links)), tuple(sorted(elements.brokers))
            picture.states[state] = picture.states[state]._replace(faults=listed)


def mark_routes(picture: Picture) -> None:
    """Make the links of the violated routes the faults of each scenario with damage, which names the brokers."""
    for number, state in enumerate(picture.states):
        if not any(state.damage):
            continue
        links = faults_in(picture, 0)[0] if number == 0 else set()
        for route in picture.routes:
            delivery = route.others.get(number, route.usual)
            if delivery.status in VIOLATIONS:
                links.update(link for way in delivery.ways for link in picture.ways[way].cables)
        links.difference_update(state.links, state.idle, [-1])
        picture.states[number] = state._replace(faults=(tuple(sorted(links)), ()))


def faults_in(picture: Picture, state: int) -> tuple[set[int], set[int]]:
    """Return the links and the brokers that are red in a scenario."""
    if picture.states and (faults := picture.states[state].faults) is not None:
        return set(faults[0]), set(faults[1])
    links = {number for number, link in enumerate(picture.links) if link.fault == "fault"}
    return links, {number for number, broker in enumerate(picture.brokers) if broker.fault == "fault"}


def elements_of(finding: Finding, highlight: Highlight, index: Index) -> tuple[_Elements, set[tuple[int, int]]]:
    """Return the links and brokers that a finding is about, and the filters that it cites."""
    picture = index.picture
    links = {*highlight.links, *(link for path in highlight.cables for link in path)} - {-1}
    brokers = {*highlight.brokers, *(broker for walk in highlight.walks for broker in walk)}
    locations: list[Finding | Related] = [finding, *finding.steps, *finding.related]
    cited: set[tuple[int, int]] = set()
    for location in locations:
        cited.update(picture.filter_sources.get((location.file, location.span.start), ()))
    if links or brokers:
        return _Elements(links, brokers), cited
    # Without a counterexample, use the filter that the finding is located at, or else its link and brokers.
    culprits = _filters_around(picture, finding)
    if culprits:
        return _Elements({link for link, _ in culprits}, set()), culprits
    return _Elements(index.links_at([finding]), _brokers_of(finding, index)), cited


def _faults_of(picture: Picture, state: int, normal_faults: Sequence[_Elements]) -> _Elements:
    """Return the faults of normal operation that remain in a scenario, and the paths of its violated routes."""
    faults = _Elements(set(), set())
    if state == 0:
        for elements in normal_faults:
            faults.add(elements)
    elif picture.kind != "routed":
        # No later finding repeats such a fault. It remains while its links and brokers work.
        scenario = picture.states[state]
        for elements in normal_faults:
            if elements.links.isdisjoint(scenario.links) and elements.brokers.isdisjoint(scenario.brokers):
                faults.add(elements)
    if picture.kind == "routed":
        # A finding shows only its worst scenario, so take the others from the routes.
        for pair, delivery in violated_pairs(picture, state):
            way = picture.ways[delivery.ways[0]]
            if delivery.status == "cut":
                faults.brokers.update({way.stops[0], pair.head}.difference(picture.states[state].brokers))
            else:
                faults.add(_Elements({*way.cables} - {-1}, {*way.stops}))
    return faults


def _mark(picture: Picture, elements: _Elements, fault: Fault) -> None:
    for link in elements.links:
        picture.links[link] = picture.links[link]._replace(fault=fault)
    for broker in elements.brokers:
        picture.brokers[broker] = picture.brokers[broker]._replace(fault=fault)


def _mark_filters(picture: Picture, cited: set[tuple[int, int]], links: set[int]) -> None:
    """Mark the `cited` filters of the given links as faulty. Each filter is (link, index in the link)."""
    for link, row in sorted(cited):
        faulty = picture.links[link].faulty
        if link in links and row not in faulty:
            picture.links[link] = picture.links[link]._replace(faulty=(*faulty, row))


def _brokers_of(finding: Finding, index: Index) -> set[int]:
    """Return the brokers that a finding names, or at whose declaration it is located."""
    picture = index.picture
    named = (finding.witness and finding.witness.destination, finding.data.get("broker"), finding.data.get("standby"))
    drawn = (picture.names.shown(name) for name in named if isinstance(name, str))
    brokers = {index.brokers[name] for name in drawn if name in index.brokers}
    return brokers | picture.broker_sources.get((finding.file, finding.span.start), set())


def _filters_around(picture: Picture, finding: Finding) -> set[tuple[int, int]]:
    """Return the last filters that start on a finding's line, at or before it. It may point to one word of a filter."""
    start = finding.span.start
    for column in range(start.column, 0, -1):
        filters = picture.filter_sources.get((finding.file, start._replace(column=column)))
        if filters:
            return filters
    return set()


class Index:
    """Lookup tables from names to the indices in a diagram."""

    def __init__(self, picture: Picture) -> None:
        self.picture = picture
        self.brokers = {mask(broker.id): number for number, broker in enumerate(picture.brokers)}
        self.links = {mask(drawn_link.id): number for number, drawn_link in enumerate(picture.links)}
        self._units = {mask(name): unit for name, unit in picture.failure_units.items()}
        self.colours = {
            mask(state.name): number for number, state in enumerate(picture.states) if state.kind == "colour"
        }
        promised = ((number, state) for number, state in enumerate(picture.states) if state.kind == "promised")
        named = {frozenset(state.failed): number for number, state in promised if state.failed}
        self.tolerated = picture.witnessed | named
        self.failures: dict[tuple[tuple[int, ...], tuple[int, ...]], int] = {}
        for number, state in enumerate(picture.states):
            self.failures.setdefault((tuple(sorted(state.links)), tuple(sorted(state.brokers))), number)
        self.pairs: dict[tuple[int, int], list[int]] = {}
        for number, pair in enumerate(picture.pairs):
            self.pairs.setdefault((pair.tail, pair.head), []).append(number)
        self.between: dict[tuple[int, int], list[int]] = {}
        for number, link in enumerate(picture.links):
            self.between.setdefault((link.tail, link.head), []).append(number)
            if not link.one_way:
                self.between.setdefault((link.head, link.tail), []).append(number)

    def failed(self, names: Iterable[str]) -> tuple[tuple[int, ...], tuple[int, ...]]:
        """Return the sorted links and brokers that some names of links, brokers, connections and groups stand for."""
        links: set[int] = set()
        brokers: set[int] = set()
        for name in names:
            if name in self.links:
                links.add(self.links[name])
            elif name in self.brokers:
                brokers.add(self.brokers[name])
            elif name in self._units:
                links.update(self._units[name][0])
                brokers.update(self._units[name][1])
        return tuple(sorted(links)), tuple(sorted(brokers))

    def links_at(self, locations: Iterable[Finding | Related]) -> set[int]:
        """Return the links that are declared, or have a filter, at any of the locations."""
        return {
            link
            for location in locations
            for link in self.picture.link_sources.get((location.file, location.span.start), ())
        }

    def walk(self, path: str) -> Sequence[str] | None:
        """Split a path such as ``a → b`` into broker names. Return None if any name is unknown."""
        names = path.split(arrow(("", "")))
        return names if all(name in self.brokers for name in names) else None
