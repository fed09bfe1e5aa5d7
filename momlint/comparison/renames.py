"""Gives the brokers of an old version the names that they have in its successors.

A broker is renamed if its name is gone, and a broker with a new name has most of its links, with the same latencies.
"""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Callable, Collection, Hashable, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from functools import partial
from typing import Final, NamedTuple

from momlint.model.topology import LoadedTopology, Topic, Topology

_WORD: Final = re.compile(r"[^\W_]+")
_NAME: Final = re.compile(r"[\w-]+")


class _Arc(NamedTuple):
    """One direction of a link, as seen from one of its ends."""

    neighbour: str
    is_outgoing: bool
    latency_ms: float


def successors_of(old: LoadedTopology, candidates: Sequence[LoadedTopology]) -> list[LoadedTopology]:
    """Return the topologies that have some of the old brokers. Prefer those with the same name."""
    assert old.topology is not None
    brokers = {broker.id for broker in old.topology.brokers}
    sharing, namesakes = [], []
    for new in candidates:
        if new.topology is not None and any(broker.id in brokers for broker in new.topology.brokers):
            sharing.append(new)
            if new.topology.name == old.topology.name:
                namesakes.append(new)
    return namesakes or sharing


class Renames:
    """The new names of the brokers that only the `old` topology has."""

    def __init__(self, old: Topology, successors: Sequence[Topology]) -> None:
        self._successors = successors
        before = dict.fromkeys(broker.id for broker in old.brokers)
        after = dict.fromkeys(broker.id for topology in successors for broker in topology.brokers)
        self._gone = [name for name in before if name not in after]
        self._fresh = [name for name in after if name not in before]
        self._names: dict[str, str] = {}
        #: The new spelling of each word that no broker's name has any longer, such as a region.
        self._words: dict[str, str] = {}
        if self._gone and self._fresh:
            self._find(old, changed_words=_words_in(before) ^ _words_in(after))

    def _find(self, old: Topology, changed_words: Collection[str]) -> None:
        old_arcs, new_arcs = _arcs([old], self._gone), _arcs(self._successors, self._fresh)
        shape = partial(_shape, changed_words=changed_words)
        self._names = {gone[0]: fresh[0] for gone, fresh in self._alike(shape, shape) if len(gone) == len(fresh) == 1}
        self._keep_linked_alike(old_arcs, new_arcs)
        unpaired = {*self._gone, *self._fresh} - {*self._names, *self._names.values()}

        def links_of(arcs: Mapping[str, set[_Arc]], name: str) -> Hashable:
            own = self._with_new_names(arcs[name])
            return frozenset(arc._replace(neighbour="") if arc.neighbour in unpaired else arc for arc in own)

        for gone, fresh in self._alike(partial(links_of, old_arcs), partial(links_of, new_arcs)):
            if len(gone) == len(fresh):
                self._names.update(zip(gone, fresh, strict=True))
        self._keep_linked_alike(old_arcs, new_arcs)
        for old_name, new_name in self._names.items():
            words = [[word for word in _WORD.findall(name) if word in changed_words] for name in (old_name, new_name)]
            if len(words[0]) == len(words[1]):
                self._words.update(zip(*words, strict=True))

    def _alike(
        self, old_key: Callable[[str], Hashable], new_key: Callable[[str], Hashable]
    ) -> list[tuple[list[str], list[str]]]:
        """Group the old and the new names that have no partner yet, in the order of their declarations."""
        groups: dict[Hashable, tuple[list[str], list[str]]] = defaultdict(lambda: ([], []))
        taken = set(self._names.values())
        for name in self._gone:
            if name not in self._names:
                groups[old_key(name)][0].append(name)
        for name in self._fresh:
            if name not in taken:
                groups[new_key(name)][1].append(name)
        return [*groups.values()]

    def _keep_linked_alike(self, old_arcs: Mapping[str, set[_Arc]], new_arcs: Mapping[str, set[_Arc]]) -> None:
        """Forget each pair whose links differ. Links to other brokers that are gone do not count."""
        removed = {*self._gone} - self._names.keys()
        kept = {}
        for old_name, new_name in self._names.items():
            arcs = {arc for arc in self._with_new_names(old_arcs[old_name]) if arc.neighbour not in removed}
            if 2 * len(arcs & new_arcs[new_name]) > len(arcs) or not (old_arcs[old_name] or new_arcs[new_name]):
                kept[old_name] = new_name
        self._names = kept

    def _with_new_names(self, arcs: Iterable[_Arc]) -> Iterator[_Arc]:
        return (arc._replace(neighbour=self._names.get(arc.neighbour, arc.neighbour)) for arc in arcs)

    @property
    def names(self) -> Mapping[str, str]:
        """Return the new name of each renamed broker."""
        return self._names

    def in_text(self, text: str) -> str:
        """Return a topic, a formula or a name with the new names of the brokers."""
        if text in self._names:
            return self._names[text]
        text = _NAME.sub(lambda match: self._names.get(match[0], match[0]), text)
        return _WORD.sub(lambda match: self._words.get(match[0], match[0]), text)

    def applied(self, old: LoadedTopology) -> LoadedTopology:
        """Return the old topology with the new names. A topic follows its broker only if a successor has it so."""
        before = old.topology
        assert before is not None
        if not self._names:
            return old
        stated = {text for topology in self._successors for text in _texts_in(topology)}

        def followed(text: str) -> str:
            return self.in_text(text) if text not in stated and self.in_text(text) in stated else text

        def members(names: Iterable[str]) -> tuple[str, ...]:
            return tuple(map(self.in_text, names))

        topology = replace(
            before,
            brokers=[replace(broker, id=self._names.get(broker.id, broker.id)) for broker in before.brokers],
            links=[replace(link, id=followed(link.id)) for link in before.links],
            topics=[_with_texts(topic, followed) for topic in before.topics],
            colours=[replace(colour, failed_members=members(colour.failed_members)) for colour in before.colours],
            groups=[replace(group, members=members(group.members)) for group in before.groups],
        )
        if before.subscriptions:
            topology.subscriptions = [replace(entry, filter=followed(entry.filter)) for entry in before.subscriptions]
        return replace(old, topology=topology)


def _words_in(names: Iterable[str]) -> set[str]:
    return set(_WORD.findall(" ".join(names)))


def _shape(name: str, changed_words: Collection[str]) -> tuple[str, ...]:
    """Return the words of a name that both versions use."""
    return tuple(word for word in _WORD.findall(name) if word not in changed_words)


def _arcs(topologies: Iterable[Topology], names: Iterable[str]) -> dict[str, set[_Arc]]:
    """Return the links of some brokers."""
    arcs: dict[str, set[_Arc]] = {name: set() for name in names}
    for topology in topologies:
        for link in topology.links:
            ends = topology.brokers[link.tail].id, topology.brokers[link.head].id
            directions = [ends] if link.one_way else [ends, ends[::-1]]
            for tail, head in directions:
                if tail in arcs:
                    arcs[tail].add(_Arc(head, is_outgoing=True, latency_ms=link.latency_ms))
                if head in arcs:
                    arcs[head].add(_Arc(tail, is_outgoing=False, latency_ms=link.latency_ms))
    return arcs


def _texts_in(topology: Topology) -> Iterator[str]:
    """Yield the texts that may contain the name of a broker."""
    yield from (link.id for link in topology.links)
    yield from (interest.filter for interest in topology.subscriptions or ())
    for topic in topology.topics:
        yield from filter(None, (topic.name, topic.stated_filter, topic.arrives_as))


def _with_texts(topic: Topic, followed: Callable[[str], str]) -> Topic:
    return replace(
        topic,
        name=followed(topic.name),
        stated_filter=topic.stated_filter and followed(topic.stated_filter),
        arrives_as=topic.arrives_as and followed(topic.arrives_as),
    )
