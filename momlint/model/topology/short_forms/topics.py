"""Converts the ``publishes`` and ``subscribes`` of brokers to topics, and reports where the two forms disagree.

A *role* is ``publishers`` or ``subscribers``. An entry of ``topics`` may omit a role, and the brokers' lists then fill
it. Every list that is written must be complete.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING

from momlint.base.phrasing import phrase
from momlint.findings import Draft, Place, RelatedDraft
from momlint.model.topology.model import TopicEntry
from momlint.model.topology.selectors import BrokerIndex
from momlint.model.topology.short_forms.broker_lists import KEY_OF_ROLE, broker_lists, broker_names, declare_section
from momlint.model.topology.short_forms.origins import Origins
from momlint.model.topology.validation.validate import ValidatedDocument

if TYPE_CHECKING:
    from momlint.model.topology.model import TopicEntry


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
