"""Lists the promises of a design as items of its plan, and says in a few sentences what the changes of a plan do."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Sequence
from functools import partial
from typing import Final

from momlint.base.phrasing import counted, joined, listed
from momlint.deployments.plans.comparison import NOTHING, Change, Difference, Effect, Item, Kind, Outcome
from momlint.model.topology.covering import covers
from momlint.model.topology.resolved import Topic, Topology
from momlint.model.written_files import Values

#: The most items of one kind that a sentence names. It counts more.
_NAMED: Final = 2
_MOST_SENTENCES: Final = 5
#: The item of a ``never`` with more brokers may name the other brokers instead.
_MOST_FORBIDDEN: Final = 20


def change_sentences(
    changes: Sequence[Change], subject: str, without_any: str, of_services: Sequence[str] = ()
) -> Iterator[str]:
    """Yield what a `subject` such as "The next start" does with the accepted `changes`, after its `of_services`."""
    of_jobs = _job_clauses([change for change in changes if change.outcome.effect is Effect.JOB])
    if of_services:
        yield f"{subject} {_series(of_services)}."
    if of_jobs:
        yield f"{'It' if of_services else subject} {_series(of_jobs)}."
    if not (of_services or of_jobs):
        yield without_any
    reasons = [*dict.fromkeys(change.outcome for change in changes if change.outcome.reason)]
    sentences = [outcome.reason for outcome in reasons if outcome.effect is not Effect.LOSS]
    yield from sentences[:_MOST_SENTENCES]
    if len(sentences) > _MOST_SENTENCES:
        yield f"The same holds for {counted(len(sentences) - _MOST_SENTENCES, 'further change')}."
    yield from (f"You allowed a loss: {outcome.reason}." for outcome in reasons if outcome.effect is Effect.LOSS)


def _job_clauses(changes: Sequence[Change]) -> list[str]:
    names: dict[str, dict[str, dict[str, None]]] = {verb: defaultdict(dict) for verb in ("adds", "changes", "retires")}
    for change in changes:
        name, old, new = change.difference
        if not old:
            names["adds"][change.noun][name] = None
        elif not new:
            names["retires"][change.noun][name] = None
        elif name not in names["adds"].get(change.noun, ()):
            names["changes"][change.noun][name] = None
    return [
        f"{verb} {joined([_items(noun, [*of_noun]) for noun, of_noun in by_noun.items()])}"
        for verb, by_noun in names.items()
        if by_noun
    ]


def _items(noun: str, names: Sequence[str]) -> str:
    if len(names) == 1:
        return f"the {noun} {listed(names)}"
    count = counted(len(names), noun)
    return count if len(names) > _NAMED else f"the {count.partition(' ')[2]} {listed(names)}"


def _series(clauses: Sequence[str]) -> str:
    """Join clauses that may have an "and" of their own."""
    return clauses[0] if len(clauses) == 1 else f"{', '.join(clauses[:-1])}, and {clauses[-1]}"


def promise_kinds(topology: Topology, moment: str) -> tuple[Kind, Kind]:
    """Return the kinds of `promise_items`. A new ``never`` holds from a `moment` on, such as "after that start"."""
    new_never = Outcome(
        Effect.NOTHING,
        f"`never` holds for the messages that are published {moment}. "
        "It takes back nothing that has arrived, or that waits in the queue of a link.",
    )

    def wider_never(change: Difference) -> Outcome:
        return NOTHING if _forbidden(topology, change.new) <= _forbidden(topology, change.old) else new_never

    fields = dict.fromkeys(("brokers", "all_but"), wider_never)
    return Kind("never", "topics", new_never, NOTHING, fields), _durable_kind(topology)


def promise_items(topology: Topology, moment: str) -> Iterator[Item]:
    """Yield an item for each entry with ``never``, and for each ``durable`` one."""
    never_kind, durable_kind = promise_kinds(topology, moment)
    for topic in topology.topics:
        if topic.never:
            yield Item(never_kind, topic.name, _never_values(topology, topic), topic.place.key)
        if topic.durable:
            ends = {
                "publishers": _names(topology, topic.publishers),
                "subscribers": _names(topology, topic.subscribers),
            }
            yield Item(durable_kind, topic.name, {"filter": topic.filter, **ends}, topic.place.key)


def _never_values(topology: Topology, topic: Topic) -> Values:
    """Name the forbidden brokers, or ``all_but`` a few. In a fleet, each site's topic must avoid all other sites."""
    if len(topic.never) <= max(_MOST_FORBIDDEN, len(topology.brokers) // 2):
        return {"brokers": _names(topology, [*topic.never])}
    allowed = {*range(len(topology.brokers))}.difference(topic.never)
    return {"brokers": [], "all_but": _names(topology, [*allowed])}


def _forbidden(topology: Topology, values: Values) -> set[str]:
    """Return the brokers of a ``never`` item. ``all_but`` includes a later broker, at which nothing has arrived."""
    if "all_but" in values:
        return {broker.id for broker in topology.brokers}.difference(values["all_but"])
    return {*values["brokers"]}


def _names(topology: Topology, brokers: Sequence[int]) -> list[str]:
    return sorted(topology.brokers[broker].id for broker in brokers)


def _durable_kind(topology: Topology) -> Kind:
    rule = partial(_lost_routes, topology)
    return Kind("durable entry", "topics", NOTHING, rule, dict.fromkeys(("filter", "publishers", "subscribers"), rule))


def _lost_routes(topology: Topology, change: Difference) -> Outcome:
    """Return a loss unless the design's durable entries still have every route of an earlier one."""
    old = change.old
    receivers: dict[str, set[str]] = defaultdict(set)
    for topic in topology.topics:
        if topic.durable and covers(topic.filter, old["filter"], topology.key_syntax):
            subscribers = _names(topology, topic.subscribers)
            for publisher in _names(topology, topic.publishers):
                receivers[publisher].update(subscribers)
    lost = {publisher: {*old["subscribers"]} - receivers[publisher] for publisher in old["publishers"]}
    publishers = [publisher for publisher, missing in lost.items() if missing]
    if not publishers:
        return NOTHING
    route = f"from {listed(publishers)} to {listed(sorted(set().union(*lost.values())))}"
    return Outcome(Effect.LOSS, f"`{old['filter']}` is no longer durable {route}, so its waiting messages may be lost")
