"""Maps the counterexample of a finding to the scenario, paths and failed elements to highlight in the diagram.

The *case* of a finding says what fails, which uplink or standby is in use, which path the message takes, and where it
stops. Where the witness names only the ends of a route, the path is the one that the diagram has traced for that
failure.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from itertools import pairwise
from typing import TYPE_CHECKING, Final, Literal, NamedTuple, TypeAlias

from momlint.base.phrasing import arrow, listed
from momlint.base.search import reachable
from momlint.findings.masking import mask
from momlint.report.causes import by_cause
from momlint.tools.view.diagram import DrawnPath, DrawnScenario, Focus, Picture
from momlint.tools.view.requirements import VIOLATIONS, violated_pairs

if TYPE_CHECKING:
    from momlint.findings import Finding, Related
    from momlint.tools.view.diagram import Fault


#: A finding without a path opens the boxes of at most this many brokers.
_MAX_CULPRITS = 6
#: A caption spells out a path with at most this many brokers.
_MAX_STOPS = 8

Sign: TypeAlias = Literal["start", "path", "refused", "used", "usual", "failed", "stop", "missing"]
#: The text of each sign in the legend.
_MEANINGS: Final[dict[Sign, str]] = {
    "start": "publisher",
    "path": "path",
    "refused": "not taken",
    "used": "link in use",
    "usual": "usual path, now broken",
    "failed": "failed",
    "stop": "stops here",
    "missing": "a link is missing on the way",
}
#: The meanings of amber and of a red link in a reference architecture, which do not depend on the case.
RISK: Final = "warning or risk"
BROKEN: Final = "link is up, but its route fails"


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


class FindingCase(NamedTuple):
    """What the diagram draws for a finding. Indices are as in `momlint.tools.view.diagram`.

    - `state`, `links`, `brokers`, `pair`: as in `Highlight`.
    - `usual`: the path of normal operation, if the failure breaks it and leaves the message no other.
    - `used`, `idle`: the uplinks and standby links that the ends use, and the links that they do not.
    - `start`, `stop`, `goal`: the brokers at which the message is published, stops, and should have arrived.
    - `missing_link`: `stop` and `goal`, if no links lead from one to the other in a reference architecture.
    - `red`: the links and brokers that are red besides the scenario's damage, or None for the scenario's own faults.
    """

    state: int | None = None
    links: tuple[int, ...] = ()
    brokers: tuple[int, ...] = ()
    pair: int | None = None
    ways: tuple[DrawnPath, ...] = ()
    usual: DrawnPath | None = None
    used: tuple[int, ...] = ()
    idle: tuple[int, ...] = ()
    start: int | None = None
    stop: int | None = None
    goal: int | None = None
    says: str = ""
    focus: Focus = Focus()
    red: tuple[tuple[int, ...], tuple[int, ...]] | None = None
    missing_link: tuple[int, int] | None = None

    @property
    def legend(self) -> list[tuple[Sign, str]]:
        """Return the signs that the drawing has, each with its meaning."""
        # A link has only one stroke. That of a link in use hides any other, and that of a path hides the usual one.
        passed = {link for way in self.ways for link in way.cables[: -1 if way.refused else None]}
        refused = {way.cables[-1] for way in self.ways if way.refused}
        is_drawn: dict[Sign, bool] = {
            "start": self.start is not None,
            "path": bool(passed.difference(self.used, [-1])),
            "refused": bool(refused.difference(self.used, self.focus.failed_links)),
            "used": bool(self.used),
            "usual": self.usual is not None and bool(set(self.usual.cables).difference(self.used, passed)),
            "failed": bool(self.focus.failed_links or self.focus.failed_brokers),
            "stop": self.stop is not None,
            "missing": self.missing_link is not None,
        }
        return [(sign, meaning) for sign, meaning in _MEANINGS.items() if is_drawn[sign]]


def case_of(finding: Finding, index: Index) -> FindingCase:
    """Return the case of a finding in the diagram of `index`."""
    picture, witness = index.picture, finding.witness
    highlight = shown(finding, picture, index)
    case = FindingCase(highlight.state, highlight.links, highlight.brokers, highlight.pair)
    failure = failure_of(picture, case)
    source = index.brokers.get(witness.source or "") if witness else None
    destination = index.brokers.get(witness.destination or "") if witness else None
    if witness and witness.whole_cut:
        source = destination = None  # The messages that a standby lacks were sent before the failure.
        highlight, case = highlight._replace(pair=None), case._replace(pair=None)
    ways, usual = _ways(finding, highlight, picture, failure)
    # A store that refuses writes loses no message, so it needs no example.
    lacks_example = witness and witness.colour and source is None and not (ways or failure.damage.stopped_stores)
    if lacks_example and (lost := _plainest_loss(finding, picture, case)):
        case, ways = case._replace(pair=lost[0]), [lost[1]]
        route = picture.route(lost[0])
        source, destination, usual = route.tail, route.head, _usual_way(picture, lost[0])
    if (
        destination is not None
        and not highlight.walks
        and (source, destination) in {move[:2] for move in failure.takeover}
    ):
        ways, usual = [DrawnPath((destination,), (), (), "its publishers move here", arrives=True)], None
    if highlight.walks:
        ways = [_with_end(way, destination) for way in ways]
    queue = index.brokers.get(str(finding.data.get("queue_at")))
    if queue is not None and ways:
        # The path ends with the link whose queue is full, or at the broker whose subscribers' queues are.
        ways = [ways[0]._replace(arrives=False, refused=ways[0].stops[-1] != queue)]
    has_other_path = any(way.cables and (way.arrives or way.refused or picture.kind == "routed") for way in ways)
    if usual is not None and not has_other_path and _breaks(failure, usual):
        case = case._replace(usual=usual)
    case = case._replace(ways=tuple(ways), start=ways[0].stops[0] if ways else source)
    if ways and not ways[0].arrives and not _loops(ways[0]):
        stop = ways[0].stops[-2] if ways[0].refused else ways[0].stops[-1]
        case = case._replace(stop=None if stop == destination and queue is None else stop)
    if not ways or not ways[0].arrives:
        case = case._replace(goal=destination)
    case = _with_links_in_use(case, finding, index, failure)
    if ways and finding.severity == "error":
        case = case._replace(red=_red(case, picture, failure))

    alone = {broker for way in (*ways, case.usual) if way for broker in way.stops}
    alone.update(end for end in (source, destination) if end is not None)
    alone.update(end for link in case.used for end in (picture.links[link].tail, picture.links[link].head))
    alone = alone or _culprits(finding, highlight, index)
    if picture.is_design and queue is None:
        case = case._replace(missing_link=_missing_link(case, picture, failure))
    focus = Focus(frozenset(alone), frozenset(failure.links), frozenset(failure.brokers), case.missing_link)
    sentences = [*_sentences(case, picture)]
    if queue is not None:
        sentences.append(_full_queue(finding, picture.brokers[queue].id))
    if sentences and ways and _affects_others(failure, alone):
        sentences[-1] = f"For example, {sentences[-1][0].lower()}{sentences[-1][1:]}"
    if picture.is_design and queue is None and case.goal is not None and case.stop not in (None, case.start):
        sentences.append(f"No link forwards it towards {picture.brokers[case.goal].id}.")
    if case.missing_link is not None and case.stop == case.start:
        case = case._replace(stop=None)  # The message may leave its publisher, although not towards the subscriber.
    return case._replace(says=mask(" ".join(sentences)), focus=focus)


def _missing_link(case: FindingCase, picture: Picture, failure: DrawnScenario) -> tuple[int, int] | None:
    """Return where a message stops and its goal, if no working links lead there, and no failed link joins the two."""
    stop, goal = case.stop, case.goal
    if stop is None or goal is None or goal in failure.brokers:
        return None
    following: dict[int, list[int]] = defaultdict(list)
    for number, link in enumerate(picture.links):
        directions = [(link.tail, link.head)] if link.one_way else [(link.tail, link.head), (link.head, link.tail)]
        if (stop, goal) in directions:
            return None
        for tail, head in directions:
            if number not in failure.links and head not in failure.brokers:
                following[tail].append(head)
    return None if goal in reachable([stop], following.__getitem__) else (stop, goal)


def _red(case: FindingCase, picture: Picture, failure: DrawnScenario) -> tuple[tuple[int, ...], tuple[int, ...]]:
    """Return the links and brokers of an error's own path. In a reference architecture, damage replaces the brokers."""
    links = {link for way in case.ways for link in way.cables}.difference(failure.links, [-1])
    if picture.is_design and any(failure.damage):
        # Normal operation has the routes of all other errors too.
        others = faults_in(picture, case.state)[0] if case.state else set()
        return tuple(sorted(links | others)), ()
    brokers: set[int] = set()
    for way in case.ways:
        reached = way.stops[:-1] if way.refused else way.stops
        brokers.update(reached)
    return tuple(sorted(links)), tuple(sorted(brokers if case.goal is None else {*brokers, case.goal}))


def _full_queue(finding: Finding, broker: str) -> str:
    """Describe the queue at a broker that loses the messages of an outage."""
    if "needed_messages" not in finding.data:
        return f"The messages that wait at {broker} expire."
    return f"The queue at {broker} overflows, because it must hold {finding.data['needed_messages']:,} messages."


def _affects_others(failure: DrawnScenario, shown_brokers: set[int]) -> bool:
    """Return whether a scenario affects other brokers than those on the path of its finding."""
    damage = failure.damage
    return not shown_brokers.issuperset((*damage.cut_off, *damage.losing, *damage.late, *damage.leaked_to))


def failure_of(picture: Picture, case: FindingCase) -> DrawnScenario:
    """Return the scenario of a case. One that the diagram does not offer has only its failed links and brokers."""
    if case.state is None:
        return DrawnScenario("", "supposed", case.links, case.brokers)
    return picture.states[case.state]


def _ways(
    finding: Finding, highlight: Highlight, picture: Picture, failure: DrawnScenario
) -> tuple[list[DrawnPath], DrawnPath | None]:
    """Return the paths of a finding's message, and its path in normal operation if that is known."""
    traced: list[DrawnPath] = []
    usual = None
    if highlight.pair is not None:
        pair = picture.pairs[highlight.pair]
        usual = next((picture.ways[way] for way in pair.usual.ways), None)
        if highlight.state is not None and not (failure.is_open or failure.lacks_pairs):
            traced = [picture.ways[way] for way in pair.others.get(highlight.state, pair.usual).ways]
    if highlight.walks:
        ways = []
        for stops, cables in zip(highlight.walks, highlight.cables, strict=True):
            own = _until_failure(DrawnPath(stops, cables, (), "", arrives=True), failure)
            ways.append(next((way for way in traced if _is_same(way, own, picture)), own))
        return ways, usual
    if finding.witness in picture.lost_messages:
        way, usual_way, _ = picture.lost_messages[finding.witness]
        return [picture.ways[way]], None if usual_way is None else picture.ways[usual_way]
    if picture.kind == "routed" and usual is not None and usual.arrives and not traced:
        # The diagram has no routes for this failure, so the message follows those of normal operation.
        traced = [_until_failure(usual._replace(says=""), failure)]
    # In a bridged topology, the path of a lost pair does not say where the message stops.
    return [way for way in traced if way.stops and not way.arrives and picture.kind == "routed"], usual


def _plainest_loss(finding: Finding, picture: Picture, case: FindingCase) -> tuple[int, DrawnPath] | None:
    """Return the index and the path of a required route that a scenario cuts, for a witness that names no route."""
    topics = set(finding.affected.topics if finding.affected else ())
    numbered = enumerate(picture.pairs) if picture.kind == "routed" else enumerate(picture.routes, len(picture.pairs))
    losses = {}
    for number, route in numbered:
        delivery = route.others.get(case.state or 0, route.usual)
        if delivery.status not in ("lost", "cut") or not (delivery.ways and route.usual.ways):
            continue
        names = {route.label, *(picture.topics[topic].name for topic in route.topics)}
        is_concerned = not topics.isdisjoint(names) if topics else bool(route.topics or not picture.needed)
        if is_concerned and route.usual.status == "ok" and picture.ways[delivery.ways[0]].stops:
            losses[number] = picture.ways[delivery.ways[0]]
    # The shortest route gives the simplest picture.
    return min(losses.items(), key=lambda loss: len(_usual_way(picture, loss[0]).stops), default=None)


def _usual_way(picture: Picture, route: int) -> DrawnPath:
    return picture.ways[picture.route(route).usual.ways[0]]


def _is_same(traced: DrawnPath, own: DrawnPath, picture: Picture) -> bool:
    """Return whether a traced path, which also has source lines and a description, is that of a witness."""
    if picture.kind == "relayed":
        return (traced.stops, traced.cables) == (own.stops, own.cables)
    return traced.stops == own.stops or (traced.refused and traced.stops[:-1] == own.stops)


def _until_failure(way: DrawnPath, failure: DrawnScenario) -> DrawnPath:
    """End a path at its first failed link or broker. The witness of a fixed route names the whole route."""
    for hop, link in enumerate(way.cables, 1):
        if link in failure.links or way.stops[hop] in failure.brokers:
            return way._replace(stops=way.stops[: hop + 1], cables=way.cables[:hop], arrives=False, refused=True)
    return way


def _with_end(way: DrawnPath, destination: int | None) -> DrawnPath:
    """Mark the path of a witness as lost if it ends elsewhere than at its destination."""
    return way if destination in (None, way.stops[-1]) else way._replace(arrives=False)


def _loops(way: DrawnPath) -> bool:
    return not way.refused and way.stops[-1] in way.stops[:-1]


def _breaks(failure: DrawnScenario, way: DrawnPath) -> bool:
    is_cut = not {*failure.links, *failure.idle}.isdisjoint(way.cables)
    return way.arrives and (is_cut or not set(failure.brokers).isdisjoint(way.stops))


def _with_links_in_use(case: FindingCase, finding: Finding, index: Index, failure: DrawnScenario) -> FindingCase:
    """Add the standby links on a path and at its ends, and the uplink that each end keeps."""
    picture = index.picture
    taken: list[int] = []
    for way in case.ways:
        taken += (link for link in way.cables if link >= 0 and link not in failure.links)
    used = {link for link in taken if picture.links[link].kind == "standby"}
    if finding.witness in picture.lost_messages:
        used.update(picture.lost_messages[finding.witness].standbys)
    # A lost message does not reach the uplink of its subscriber, so the finding names that one.
    edge, hub = (index.brokers.get(str(finding.data.get(key)), -1) for key in ("broker", "hub"))
    named = [link for link in index.between.get((edge, hub), ()) if link not in failure.links]
    uplinks: dict[int, int] = {}
    for link in (*named[:1], *taken):
        for end in (picture.links[link].tail, picture.links[link].head):
            if end in picture.choosers:
                uplinks.setdefault(end, link)
    used.update(uplinks.values())
    idle = set(failure.idle)
    closed = {*uplinks, *failure.brokers}
    if closed:
        idle.update(number for number, link in enumerate(picture.links) if link.tail in closed or link.head in closed)
    return case._replace(used=tuple(sorted(used)), idle=tuple(sorted(idle.difference(used, taken, failure.links))))


def _culprits(finding: Finding, highlight: Highlight, index: Index) -> set[int]:
    """Return the brokers at a finding's line, and the ends of the links there, unless they are many."""
    links, brokers = elements_of(finding, highlight, index)[0]
    for link in links:
        brokers.update((index.picture.links[link].tail, index.picture.links[link].head))
    return brokers if len(brokers) <= _MAX_CULPRITS else set()


def _sentences(case: FindingCase, picture: Picture) -> Iterator[str]:
    """Describe the links in use and the path of a case."""

    def name(broker: int) -> str:
        return picture.brokers[broker].id

    for kind, noun in (("", "Uplink"), ("standby", "Standby")):
        used = [picture.links[link] for link in case.used if picture.links[link].kind == kind]
        names = [f"{name(link.tail)}--{name(link.head)}" if kind else link.id for link in used]
        if names:
            yield f"{noun} in use: {listed([*dict.fromkeys(names)], 3, plain=True)}."
    if not case.ways:
        return
    way = case.ways[0]
    passed = way.stops[:-1] if way.refused else way.stops
    if case.ways[1:]:
        yield f"The copies take {listed([_spelt(other.stops, picture) for other in case.ways], 2, plain=True)}."
    elif _loops(way):
        yield f"The message loops: {_spelt(passed, picture)}."
    elif case.stop is not None and not passed[1:] and case.goal is not None and picture.kind == "relayed":
        yield f"No link takes the message from {name(case.stop)} towards {name(case.goal)}."
    elif case.stop is not None and not passed[1:]:
        yield f"The message does not leave {name(case.stop)}."
    elif case.stop is not None:
        yield f"The message takes {_spelt(passed, picture)} and stops there."
    elif passed[1:]:
        yield f"The message takes {_spelt(passed, picture)}."


def _spelt(stops: Sequence[int], picture: Picture) -> str:
    names = [picture.brokers[stop].id for stop in stops]
    if len(names) > _MAX_STOPS:
        names[2:-2] = ["…"]
    return arrow(names)


def first_error(findings: Sequence[Finding]) -> Finding | None:
    """Return the error whose case an image shows."""
    return next((finding for finding in by_cause(findings) if finding.severity == "error"), None)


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
