"""Finds the subscribers that get one message under several names."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace

from momlint.analysers.bridged.model.form import BridgedNetwork, Need
from momlint.analysers.bridged.search.classes import Classes
from momlint.analysers.bridged.search.graph import MAX_STATES, ClassOutcome, Guards, RenamedCopies, compute_outcome
from momlint.analysers.bridged.search.subscribers import SUBSCRIBED, all_copies, shared_names, with_subscriber
from momlint.analysers.bridged.search.topic_class import Rewritten, TopicClass
from momlint.analysers.bridged.solver.cross_check import CrossCheck


def renamed_copies(
    classes: Classes, topic_class: TopicClass, outcome: ClassOutcome, cross_check: CrossCheck
) -> Iterator[RenamedCopies]:
    """Yield the first subscriber of each broker and entry that reads a message under several names.

    Omit the names of a loop's later rounds (see `endless_entries`). Raises `TooLarge` or `ReplayError`.
    """
    net = classes.net
    names_at: dict[int, list[Rewritten]] = {}
    for broker, name in dict.fromkeys([(topic_class.origin, Rewritten()), *outcome.arrivals]):
        if not outcome.is_from_later_round((broker, name)):
            names_at.setdefault(broker, []).append(name)
    for broker, all_names in names_at.items():
        if len(all_names) < 2:
            continue
        shown_entries = set()
        for need, example, names in shared_names(classes, topic_class, broker, all_names):
            if need.requirement in shown_entries:
                continue
            shown = replace(topic_class, example=example)
            if net.has_choices or net.has_deduplication:
                copies = _in_one_run(net, shown, need, names, cross_check)
            else:
                copies = all_copies(shown, outcome, need, names)
            if copies is not None:
                shown_entries.add(need.requirement)
                yield copies


def _in_one_run(
    net: BridgedNetwork, topic_class: TopicClass, need: Need, names: Sequence[Rewritten], cross_check: CrossCheck
) -> RenamedCopies | None:
    """Return the copies under some names that one combination of picks and one order deliver, if there are several."""
    net, topic_class = with_subscriber(net, topic_class, need.broker, names)
    outcome = compute_outcome(net, topic_class, Guards(), MAX_STATES + len(net.arcs))
    cross_check.outcome(net, topic_class, outcome)
    spot = need.broker, SUBSCRIBED
    if outcome.arrivals.get(spot, 0) < 2:
        return None
    return RenamedCopies(need, topic_class.example, outcome.arrivals[spot], [path[:-1] for path in outcome.ways[spot]])
