"""Resolves the publishers and subscribers of topics, and the topics that a simulation refers to."""

from __future__ import annotations

from collections.abc import Sequence

from momlint.findings import Place
from momlint.topology.resolve_brokers import Brokers
from momlint.topology.resolve_context import Context
from momlint.topology.resolved import Topic


class Topics:
    """Resolves topics and records the references to undeclared topics."""

    def __init__(self, context: Context, brokers: Brokers) -> None:
        self._context = context
        self._brokers = brokers
        self.names: dict[str, None] = {}
        self.unknown: dict[str, list[Place]] = {}

    def resolve(self) -> list[Topic]:
        """Return the topics of all documents, with their brokers resolved."""
        topics: list[Topic] = []
        first_places: dict[str, Place] = {}
        index = self._brokers.index
        for number, model in self._context.models:
            partial_topics = self._context.documents[number].partial_topics
            for name, entry in (model.topics or {}).items():
                place = Place(number, ("topics", name))
                first = first_places.setdefault(name, place)
                if first is not place:
                    self._context.report_duplicate(
                        f"topic `{name}`", place._replace(part="key"), first._replace(part="key")
                    )
                    continue
                partial = name in partial_topics
                if entry is None:
                    topics.append(Topic(name, place, (), (), incomplete=partial))
                    continue
                listed = entry.subscribers or ()
                try:
                    publishers = tuple(dict.fromkeys([index[broker] for broker in entry.publishers or ()]))
                    subscribers = tuple(dict.fromkeys([index[broker] for broker in listed]))
                except KeyError:
                    publishers = subscribers = ()
                    partial = True
                    self._context.incomplete.add("topics")
                sending = entry.publishers or ()
                positions: Sequence[int] = range(len(subscribers))
                sending_positions: Sequence[int] = range(len(publishers))
                if len(subscribers) != len(listed) or len(publishers) != len(sending) or partial:
                    # A broker is unknown, repeated or dropped, so use the slow path that tracks positions.
                    path = (*place.path, "publishers")
                    publishers, sending_positions = self._brokers.look_up_list(sending, number, path)
                    subscribers, positions = self._brokers.look_up_list(listed, number, (*place.path, "subscribers"))
                topics.append(
                    Topic(
                        name,
                        place,
                        publishers,
                        subscribers,
                        entry.max_latency_ms,
                        entry.max_hops,
                        partial,
                        positions,
                        sending_positions,
                        tuple(entry.tags or ()),
                    )
                )
        return topics

    def check_simulation(self, topics: Sequence[Topic], *, relays: bool) -> None:
        """Record the undeclared topics in `simulation.traffic`, and report a second `simulation` section."""
        self.names = dict.fromkeys(topic.name for topic in topics)
        # Skip the check if a topic may be in unread input, or if the topology has no routes to simulate.
        unsure = "topics" in self._context.lost or any(
            "topics" in checked.incomplete for checked in self._context.documents
        )
        unsure = unsure or not self._brokers.declared or relays or self._context.is_routing_unread()
        first: Place | None = None
        for number, model in self._context.models:
            if model.simulation is None:
                continue
            place = Place(number, ("simulation",), "key")
            if first is not None:
                self._context.report_duplicate("`simulation`", place, first)
                continue
            first = place
            path = ("simulation", "traffic")
            for position, entry in enumerate(model.simulation.traffic or ()):
                if not unsure and entry.topic not in self.names:
                    at = (*path, self._context.source_index(number, path, position), "topic")
                    self.unknown.setdefault(entry.topic, []).append(Place(number, at, "value"))
