"""Show all the brokers that the violated routes of a scenario affect. The path of a finding is only one example.

The tag "stream unreachable" means that a broker's stream is down or cut off from the publishers, or that its
subscribers cannot reach a stream. The tag of a stack has a count if it concerns only some of its brokers.
"""

from __future__ import annotations

from collections.abc import Hashable, Iterable, Iterator, Mapping, Sequence
from itertools import islice
from typing import TYPE_CHECKING, NamedTuple

from momlint.answers.records import Damage
from momlint.base.errors import InputTooLarge, ReplayError, TooLarge
from momlint.base.phrasing import counted, listed
from momlint.base.rule_files import traits_of
from momlint.findings.masking import mask
from momlint.tools.view.connectors import Point, area_around, enters
from momlint.tools.view.counterexamples import Index, shown
from momlint.tools.view.scenarios import failure_in
from momlint.tools.view.sheets import CHARACTER

if TYPE_CHECKING:
    from momlint.answers.records import Answers
    from momlint.findings import Finding
    from momlint.model.failures import Scenario
    from momlint.tools.view.diagram import Picture
    from momlint.tools.view.sheets import DrawnBox

#: A page has the damage of this many scenarios.
MAX_SCENARIOS = 200
_TAG_PADDING, _TAG_HEIGHT = 10, 16
#: A tag that makes way for a hop starts this far from the middle of its box.
_BESIDE_HOP = 14


class Harm(NamedTuple):
    """Some brokers, and the words of their tag."""

    words: str
    brokers: tuple[int, ...]


class Tag(NamedTuple):
    """The text on an affected box, with its centre and width in pixels."""

    text: str
    x: float
    y: float
    width: float
    #: Empty for a harm. A reference architecture also has the kinds ``down``, ``waiting`` and ``target``.
    kind: str = ""


def add_damage(
    picture: Picture,
    answers: Answers,
    scenarios: Mapping[int, Scenario],
    findings: Sequence[Finding],
    most: int = MAX_SCENARIOS,
) -> None:
    """Set the damage of each state. `scenarios` maps each traced state. Draw the requirements first."""
    for state, scenario, skipped in islice(_damaged(picture, answers, scenarios, findings), most):
        try:
            damage = answers.damage(scenario, skipped)
        except (InputTooLarge, ReplayError, TooLarge):
            picture.notes.append("The diagram marks only some affected brokers: the search space is too large.")
            return
        picture.states[state] = picture.states[state]._replace(damage=damage)
    _add_reported_harms(picture, findings)


def _add_reported_harms(picture: Picture, findings: Sequence[Finding]) -> None:
    """Add the harms that a finding reports although no route of its scenario has them.

    Those routes do not carry the messages from before the failure, and some are exempt if a client has no broker.
    """
    reporting = [
        finding for finding in findings if traits_of(finding.code).harmed_broker_key and finding.severity == "error"
    ]
    if not reporting:
        return
    index = Index(picture)
    for finding in reporting:
        state = shown(finding, picture, index).state
        broker = index.brokers.get(str(finding.data.get(traits_of(finding.code).harmed_broker_key)))
        if not state or broker is None:
            continue
        scenario = picture.states[state]
        damage = scenario.damage
        if finding.code == "MOM820":
            damage = damage._replace(empty_standbys=tuple(sorted({*damage.empty_standbys, broker})))
        elif broker in scenario.brokers:
            damage = damage._replace(stranded=tuple(sorted({*damage.stranded, broker})))
        picture.states[state] = scenario._replace(damage=damage)


def _damaged(
    picture: Picture, answers: Answers, scenarios: Mapping[int, Scenario], findings: Sequence[Finding]
) -> Iterator[tuple[int, Scenario, set[str]]]:
    """Yield the states with violations, the most useful first, each with the entries that are not drawn as failing."""
    errors = [finding for finding in findings if finding.severity == "error" and finding.witness]
    witnesses = {(error.witness.colour, error.witness.failure): error.witness for error in errors if error.witness}
    named = filter(None, (failure_in(answers, witness) for witness in islice(witnesses.values(), MAX_SCENARIOS)))
    reported = {*map(_identity, named)}
    if picture.asked is not None and picture.asked in scenarios:
        reported.add(_identity(scenarios[picture.asked]))
    cutting = {error.data.get("colour") for error in errors if error.code == "MOM506"}
    cutting.update(error.witness.colour for error in errors if error.witness and error.code == "MOM503")

    def is_reported(state: int) -> bool:
        return _identity(scenarios[state]) in reported

    for state in sorted(scenarios, key=lambda state: (state != picture.asked, not is_reported(state))):
        if picture.states[state].kind == "colour" and picture.states[state].name in cutting:
            yield state, scenarios[state]._replace(accepts_cuts=False), set()
            continue
        results = {drawn.record.topic: drawn.others.get(state, drawn.usual).result for drawn in picture.requirements}
        if "fails" in results.values() or is_reported(state):
            # The requirements of a large routed topology may have only a sample of their routes.
            is_sampled = picture.kind == "routed" and picture.lacks_pairs and is_reported(state)
            skipped = {topic for topic, result in results.items() if result != "fails" and not is_sampled}
            yield state, scenarios[state], skipped


def _identity(scenario: Scenario) -> Hashable:
    return scenario.failure, scenario.members, scenario.colour


def joined_damage(damages: Sequence[tuple[int, Damage]]) -> Damage:
    """Join the damage of the parts of a network. Each comes with the index of its first broker in the whole."""
    return Damage(
        cut_routes=sum(damage.cut_routes for _, damage in damages),
        cut_off=tuple(first + broker for first, damage in damages for broker in damage.cut_off),
        losing=tuple(first + broker for first, damage in damages for broker in damage.losing),
        late=tuple(first + broker for first, damage in damages for broker in damage.late),
        leaked_to=tuple(first + broker for first, damage in damages for broker in damage.leaked_to),
        stranded=tuple(first + broker for first, damage in damages for broker in damage.stranded),
        stopped_stores=tuple(
            store._replace(broker=first + store.broker) for first, damage in damages for store in damage.stopped_stores
        ),
        waiting=tuple(first + broker for first, damage in damages for broker in damage.waiting),
        awaited=tuple({topic: None for _, damage in damages for topic in damage.awaited}),
        empty_standbys=tuple(first + broker for first, damage in damages for broker in damage.empty_standbys),
    )


def harms_of(picture: Picture, damage: Damage) -> list[Harm]:
    """Return the affected brokers, each under its worst harm."""
    groups = {"cut off": damage.cut_off}
    if not picture.clients:  # Otherwise the clients and the stores have the marks.
        stores = damage.stopped_stores
        groups |= {
            "wrongly reached": damage.leaked_to,
            "no failover": damage.stranded,
            "stream unreachable": tuple({store.broker: None for store in stores if store.is_out_of_reach}),
            "refuses writes": tuple({store.broker: None for store in stores}),
            "lacks history": damage.empty_standbys,
            "losing messages": damage.losing,
            "over budget": damage.late,
        }
    harms = []
    seen: set[int] = set()
    for words, brokers in groups.items():
        if own := tuple(broker for broker in brokers if broker not in seen):
            harms.append(Harm(words, own))
            seen.update(own)
    return harms


def described(picture: Picture, damage: Damage) -> str:
    """Name or count the brokers that a scenario affects."""

    def names(affected: Iterable[int]) -> str:
        return listed([mask(picture.brokers[broker].id) for broker in dict.fromkeys(affected)], 4, plain=True)

    def brokers(affected: Sequence[int]) -> str:
        return counted(len(affected), picture.noun.singular, picture.noun.plural)

    sentences = []
    if damage.cut_off:
        sentences.append(f"Cut off: {brokers(damage.cut_off)} and {counted(damage.cut_routes, 'route')}.")
    if damage.leaked_to and not picture.clients:
        sentences.append(f"Forbidden messages reach {brokers(damage.leaked_to)}.")
    if picture.is_design:
        if refusing := [store.broker for store in damage.stopped_stores if not store.is_out_of_reach]:
            sentences.append(f"Writes are refused at {names(refusing)}.")
            if any(map(picture.failover.get, refusing)):
                sentences.append("Clients do not fail over while their cluster is up.")
        if damage.waiting:
            topics = listed([*map(mask, damage.awaited)], 3, plain=True)
            sentences.append(f"Subscribers at {names(damage.waiting)} wait for the affected messages of {topics}.")
        if damage.stranded:
            sentences.append(f"The clients of {names(damage.stranded)} have nowhere to go.")
    return " ".join(sentences)


def tags_of(boxes: Sequence[DrawnBox], harms: Sequence[Harm], hops: Sequence[str]) -> list[Tag]:
    """Return the tag of each affected box, clear of the SVG paths `hops`. That of a stack has counts.

    ``view.signs.js`` applies the same rule.
    """
    tags = []
    for box, text in zip(boxes, tag_texts(boxes, harms), strict=True):
        if text:
            width = round(len(text) * CHARACTER * 0.9 + _TAG_PADDING, 1)
            tags.append(Tag(text, *_tag_centre(box, width, hops), width))
    return tags


def _tag_centre(box: DrawnBox, width: float, hops: Sequence[str]) -> Point:
    """Return the first place on the lower or upper border of a box at which a tag hides no hop."""
    aside, below = width / 2 + _BESIDE_HOP, box.height / 2 + 4
    # The upper left corner has the badge of a publisher or a failure.
    after_badge = max(0, (width - box.width) / 2 + _BESIDE_HOP)
    offsets = (0, below), (after_badge, -below), (aside, below), (-aside, below)
    centres = [(round(box.x + x, 1), round(box.y + y, 1)) for x, y in offsets]
    for centre in centres:
        if not any(enters(hop, area_around(centre, (width + _BESIDE_HOP, _TAG_HEIGHT))) for hop in hops):
            return centre
    return centres[0]


def tag_texts(boxes: Sequence[DrawnBox], harms: Sequence[Harm], *, counts_all: bool = True) -> list[str]:
    """Return the text for each box, if a harm concerns it. Without `counts_all`, that of a whole stack has no count."""
    affected = [(harm.words, set(harm.brokers)) for harm in harms]
    texts = []
    for box in boxes:
        parts = []
        for words, brokers in affected:
            if count := len(brokers.intersection(box.members)):
                has_count = count < len(box.members) or (counts_all and count > 1)
                parts.append(f"{count:,} {words}" if has_count else words)
        texts.append(", ".join(parts))
    return texts
