"""Converts the ``neighbours`` of brokers to links, and their ``publishes`` and ``subscribes`` to topics.

It reads the brokers in all documents of a topology, and reports where a list and the long form disagree.

``neighbours`` names every broker to which a broker has a two-way link. An entry of ``links`` may repeat such a link, to
give it attributes.

A *role* is ``publishers`` or ``subscribers``. An entry of ``topics`` may omit a role, and the brokers' lists then fill
it. Every list that is written must be complete.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from itertools import count
from typing import Final, NamedTuple

from momlint.base.phrasing import phrase
from momlint.findings import Draft, Place, RelatedDraft
from momlint.model.topology.model import TopicEntry
from momlint.model.topology.sections.links import LinkEntry
from momlint.model.topology.selectors import BrokerIndex
from momlint.model.topology.short_forms.origins import Origins
from momlint.model.topology.validation.validate import ValidatedDocument
from momlint.source import Document, SequenceNode

#: The key of a broker that mirrors each key of a topic.
KEY_OF_ROLE: Final = {"publishers": "publishes", "subscribers": "subscribes"}


class NeighbourExpander:
    """Adds the links of ``neighbours`` to the validated `documents`. `trees` are the same documents as written."""

    def __init__(self, documents: Sequence[ValidatedDocument], trees: Sequence[Document], origins: Origins) -> None:
        self._documents = documents
        self._trees = trees
        self._origins = origins
        self._lists = broker_lists(documents, "neighbours")
        self._brokers = broker_names(documents)
        # The link that carries messages in each direction, by (source, target).
        self._directions: dict[tuple[str, str], Place] = {}
        self._free_indices: dict[int, Iterator[int]] = {}

    def expand(self) -> None:
        """Add each link once, at the first broker that lists it."""
        if not self._lists:
            return
        self._read_links()
        for broker, neighbours in self._lists.items():
            for neighbour, (place, *repeats) in neighbours.items.items():
                forth, back = self._directions.get((broker, neighbour)), self._directions.get((neighbour, broker))
                existing = forth or back
                if existing is None:
                    self._add_link(broker, neighbour, place)
                    self._record_two_way(broker, neighbour, place)
                elif not (forth and back):
                    self._report_one_way(broker, neighbour, place, existing)
                for repeat in repeats:
                    self._add_link(broker, neighbour, repeat)  # Resolution reports it as a duplicate link.

    def _read_links(self) -> None:
        for number, checked in enumerate(self._documents):
            links = (checked.model and checked.model.links) or []
            for index, link in zip(checked.kept.get(("links",), range(len(links))), links, strict=False):
                place = Place(number, ("links", index))
                if link.between:
                    self._record_two_way(link.between[0], link.between[1], place)
                else:
                    self._directions[link.source, link.target] = place

    def _record_two_way(self, tail: str, head: str, place: Place) -> None:
        """Record the two-way link at `place`, and report it if the ``neighbours`` of an end omit it."""
        self._directions[tail, head] = self._directions[head, tail] = place
        omissions = [(end, other) for end, other in ((tail, head), (head, tail)) if self._omits(end, other)]
        if not omissions:
            return
        broker, neighbour = omissions[0]
        message = phrase("neighbour-omitted", broker=broker, neighbour=neighbour)
        additions = " and ".join(f"`{other}` to the `neighbours` of `{end}`" for end, other in omissions)
        related = [RelatedDraft(self._lists[end].place, f"`{other}` is missing here") for end, other in omissions]
        self._report(Draft("MOM102", place, message, f"add {additions}, or remove this entry", related=related))

    def _omits(self, broker: str, neighbour: str) -> bool:
        """Return whether a broker's list lacks a neighbour. An invalid or unknown name may be meant for it."""
        listed = self._lists.get(broker)
        if listed is None or neighbour in listed.items or neighbour == broker:
            return False
        return listed.is_whole and all(name in self._brokers for name in (neighbour, *listed.items))

    def _report_one_way(self, broker: str, neighbour: str, place: Place, link: Place) -> None:
        message = phrase("one-way-neighbours", broker=broker, neighbour=neighbour)
        help_ = "write the link with `between`, or remove the brokers from each other's `neighbours`"
        related = [RelatedDraft(place, "this declares a two-way link")]
        self._report(Draft("MOM102", link, message, help_, related=related))
        # The list of the other broker must not cause a second finding.
        self._directions[broker, neighbour] = self._directions[neighbour, broker] = link

    def _report(self, draft: Draft) -> None:
        checked = self._documents[draft.place.document]
        checked.drafts.append(draft)
        checked.incomplete.add("links")

    def _add_link(self, broker: str, neighbour: str, place: Place) -> None:
        """Append a link to the document of `place`. Its index follows those of all written links, valid or not."""
        checked = self._documents[place.document]
        assert checked.model is not None
        declare_section(checked, "links", place, self._origins)
        links = checked.model.links = checked.model.links or []
        if ("links",) not in checked.kept:
            checked.kept["links",] = list(range(len(links)))
        if place.document not in self._free_indices:
            self._free_indices[place.document] = count(first_free_link(checked, self._trees[place.document]))
        index = next(self._free_indices[place.document])
        checked.kept["links",].append(index)
        links.append(LinkEntry.model_validate({"between": [broker, neighbour]}))
        self._origins.add(Place(place.document, ("links", index)), place)


class TopicExpander:
    """Adds the topics of ``publishes`` and ``subscribes`` to the validated `documents`."""

    def __init__(self, documents: Sequence[ValidatedDocument], origins: Origins) -> None:
        self._documents = documents
        self._origins = origins
        self._lists = {role: broker_lists(documents, key) for role, key in KEY_OF_ROLE.items()}
        self._brokers = BrokerIndex(broker_names(documents))
        # The number of the first document that declares each topic.
        self._homes: dict[str, int] = {}
        for number, checked in enumerate(documents):
            for topic in (checked.model and checked.model.topics) or ():
                self._homes.setdefault(topic, number)

    def expand(self, *, is_partial: bool) -> None:
        """Fill or compare each role of each topic. `is_partial` means that some broker's list may be unreadable."""
        if not any(self._lists.values()):
            return
        # The place at which each broker lists a topic, by (topic, role).
        mentions: dict[tuple[str, str], dict[str, Place]] = {}
        for role, lists in self._lists.items():
            for broker, listed in lists.items():
                for topic, places in listed.items.items():
                    mentions.setdefault((topic, role), {})[broker] = places[0]
                    self._declare(topic, places[0])
        for topic, number in self._homes.items():
            entry = self._entry(topic)
            for role in KEY_OF_ROLE:
                brokers = mentions.get((topic, role), {})
                if getattr(entry, role) is not None:
                    self._compare(topic, role, getattr(entry, role), brokers)
                elif brokers:
                    setattr(entry, role, list(brokers))
                    for index, place in enumerate(brokers.values()):
                        self._origins.add(Place(number, ("topics", topic, role, index)), place)
            if is_partial:
                self._documents[number].partial_topics.add(topic)

    def _declare(self, topic: str, place: Place) -> None:
        if topic not in self._homes:
            self._homes[topic] = place.document
            declare_section(self._documents[place.document], "topics", place, self._origins)
            self._origins.add(Place(place.document, ("topics", topic)), place)

    def _entry(self, topic: str) -> TopicEntry:
        """Return the model of a topic, and create it if it is missing or empty."""
        model = self._documents[self._homes[topic]].model
        assert model is not None
        model.topics = model.topics or {}
        if model.topics.get(topic) is None:
            model.topics[topic] = TopicEntry.model_validate({})
        entry = model.topics[topic]
        assert entry is not None
        return entry

    def _compare(self, topic: str, role: str, items: Sequence[object], mentions: Mapping[str, Place]) -> None:
        """Report the differences between the `items` of a role and the brokers that list the topic."""
        role_place = Place(self._homes[topic], ("topics", topic, role))
        checked = self._documents[role_place.document]
        kept = checked.kept.get(role_place.path)
        named: dict[str, Place] = {}
        for index, item in zip(kept or range(len(items)), items, strict=True):
            if isinstance(item, str):
                for broker in self._brokers.select(item, {}):
                    named.setdefault(broker, Place(role_place.document, (*role_place.path, index)))
        key = KEY_OF_ROLE[role]
        for broker, place in named.items():
            listed = self._lists[role].get(broker)
            if listed is not None and listed.is_whole and broker not in mentions:
                message = phrase("topic-omitted", broker=broker, topic=topic, role=role, key=key)
                help_ = f"add `{topic}` to `{key}`, or remove `{broker}` from `{role}`"
                related = [RelatedDraft(listed.place, f"`{topic}` is missing here")]
                self._report(topic, Draft("MOM102", place, message, help_, related=related))
        for broker, place in mentions.items():
            if broker not in named and checked.is_whole(role_place.path):
                message = phrase("broker-omitted", broker=broker, topic=topic, role=role, key=key)
                help_ = f"add `{broker}` to `{role}`, or remove `{topic}` from `{key}`"
                related = [RelatedDraft(role_place, f"`{broker}` is missing here")]
                self._report(topic, Draft("MOM102", place, message, help_, related=related))

    def _report(self, topic: str, draft: Draft) -> None:
        checked = self._documents[self._homes[topic]]
        checked.drafts.append(draft)
        checked.partial_topics.add(topic)
        checked.incomplete.add("topics")


class BrokerList(NamedTuple):
    """One list of a broker. `items` has the places of each name, and `is_whole` is false if an item was invalid."""

    place: Place
    items: dict[str, list[Place]]
    is_whole: bool


def broker_lists(documents: Sequence[ValidatedDocument], key: str) -> dict[str, BrokerList]:
    """Return the list at `key` of each broker that has one."""
    lists: dict[str, BrokerList] = {}
    for number, checked in enumerate(documents):
        for broker, entry in ((checked.model and checked.model.brokers) or {}).items():
            names: list[str] | None = None if entry is None else getattr(entry, key)
            if names is None or broker in lists:
                continue
            path = ("brokers", broker, key)
            items: dict[str, list[Place]] = {}
            for index, name in zip(checked.kept.get(path, range(len(names))), names, strict=True):
                items.setdefault(name, []).append(Place(number, (*path, index)))
            lists[broker] = BrokerList(Place(number, path), items, is_whole=checked.is_whole(path))
    return lists


def broker_names(documents: Sequence[ValidatedDocument]) -> dict[str, None]:
    """Return the names of the declared brokers, in order."""
    return {name: None for checked in documents if checked.model for name in checked.model.brokers or ()}


def declare_section(checked: ValidatedDocument, section: str, item: Place, origins: Origins) -> None:
    """Mark a section as present in a document. If it is not written, locate it at the list that contains `item`."""
    assert checked.model is not None
    checked.model.model_fields_set.add(section)
    if section not in checked.order:
        checked.order[section] = checked.order["brokers"]
        origins.add(Place(item.document, (section,)), Place(item.document, item.path[:-1]))


def first_free_link(checked: ValidatedDocument, tree: Document) -> int:
    """Return an index that follows those of all links in a document, whether written, invalid or generated."""
    written = tree.find(("links",))
    count = len(written.items) if isinstance(written, SequenceNode) else 0
    return max(count, max(checked.kept.get(("links",), ()), default=-1) + 1)
