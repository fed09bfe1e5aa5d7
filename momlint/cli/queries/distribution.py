"""Tells ``trace`` and ``why`` whether the routers copy a message for each subscriber of its topic."""

from __future__ import annotations

from collections.abc import Collection
from typing import TYPE_CHECKING, NamedTuple

from momlint.base.phrasing import listed
from momlint.model.facts.forwarding import FORWARDING
from momlint.model.topology.covering import covers, is_filter

if TYPE_CHECKING:
    from momlint.model.topology import Topic, Topology


class DistributionAnswer(NamedTuple):
    """The `lines` to add to an answer. With `is_lost`, a message reaches only some of the subscribers."""

    lines: tuple[str, ...] = ()
    is_lost: bool = False

    @property
    def data(self) -> dict[str, object]:
        """Return the JSON keys that replace those of the answer."""
        return {"arrives": False, "competing": True} if self.is_lost else {}


def distribution_answer(topology: Topology, topic: str | None, source: int, dest: int | None) -> DistributionAnswer:
    """Describe the distribution of a topic, or else of the topics that lead from `source` to `dest`."""
    if topology.product is None or FORWARDING[topology.product].multicasts:
        return DistributionAnswer()
    required = (entry for entry in topology.topics if source in entry.publishers and dest in entry.subscribers)
    filters = dict.fromkeys(entry.filter for entry in required) if topic is None else [topic]
    lines: list[str] = []
    is_lost = False
    for filter_ in filters:
        entries = [entry for entry in topology.topics if covers(entry.filter, filter_, topology.key_syntax)]
        subscribers = {broker for entry in entries for broker in entry.subscribers}
        if dest is not None and dest not in subscribers:
            continue
        if _has_plain_wildcard(topology, entries):
            lines.append("Assumed: wildcard subscribers attach to each address.")
        if len(subscribers) > 1:
            answer = _of_subscribers(topology, filter_, source, subscribers)
            lines += answer.lines
            is_lost |= answer.is_lost
    return DistributionAnswer(tuple(dict.fromkeys(lines)), is_lost)


def _has_plain_wildcard(topology: Topology, entries: Collection[Topic]) -> bool:
    if topology.product is None or FORWARDING[topology.product].has_wildcard_subscriptions:
        return False
    return any(entry.subscribers and is_filter(entry.filter, topology.key_syntax) for entry in entries)


def _of_subscribers(topology: Topology, filter_: str, source: int, subscribers: Collection[int]) -> DistributionAnswer:
    from momlint.analysers.routed.competition import Certainty, Routers

    routers = Routers(topology)
    competition = routers.competition(filter_, [source], subscribers)
    if competition is None:
        is_shown = routers.shows_distribution(filter_)
        return DistributionAnswer(() if is_shown else ("Assumed: addresses are multicast.",))
    names = listed(sorted({topology.brokers[setting.router].id for setting in competition.settings}), plain=True)
    if competition.certainty is not Certainty.NORMAL_OPERATION:
        return DistributionAnswer((f"The subscribers of {filter_} may compete for each message at {names} (MOM309).",))
    cause = f"the distribution is {competition.settings[0].rule.name} at {names}"
    line = f"The subscribers of {filter_} compete for each message, because {cause} (MOM309)."
    return DistributionAnswer((line,), is_lost=True)
