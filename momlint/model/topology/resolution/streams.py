"""Gives the entries of a NATS design their JetStream streams, and reports MOM206 for streams that cannot exist.

    "orders.>":  {publishers: [main], subscribers: [main], replicas: 3}
    orders.paid: {publishers: [main], subscribers: [main], durable: true}

The servers refuse a second stream for ``orders.paid``, so both entries use one origin with three replicas.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence

from momlint.base.phrasing import phrase
from momlint.findings import Draft, Place, RelatedDraft
from momlint.model.facts.designed_stores import EntryStore
from momlint.model.facts.designed_streams import API_SUBJECTS, Origin, StoredSubject, covering_subject
from momlint.model.topology.covering import TopicIndex, covers, overlap
from momlint.model.topology.resolution.context import ResolutionContext
from momlint.model.topology.resolution.stream_origins import OriginTable, Proposal, Reason, Writer
from momlint.model.topology.resolved import Topic, Topology


class StreamResolver:
    """Resolves the streams of one topology. `stated` has the store of each `written` entry with ``replicas``."""

    def __init__(
        self,
        context: ResolutionContext,
        topology: Topology,
        written: Sequence[Topic],
        stated: Mapping[Place, EntryStore],
    ) -> None:
        self._context = context
        self._topology = topology
        self._stated = stated
        self._written = {topic.place: topic for topic in written if not topic.incomplete}
        self._by_key = {topic.name: topic for topic in self._written.values()}
        self._reported: set[tuple[Place, str]] = set()
        #: The subscribers of the entries without publishers, by filter.
        self._listeners: dict[str, list[int]] = defaultdict(list)
        for topic in self._written.values():
            if not topic.publishers:
                self._listeners[topic.filter] += topic.subscribers
        self._listener_index = TopicIndex(self._listeners, "nats")
        #: The stores of the origins of each entry that lies inside a stored subject.
        self._origins: dict[Place, tuple[EntryStore, ...]] = {}
        #: The stores of the origins that may lie in each cluster.
        self.stores_at: dict[str, list[EntryStore]] = defaultdict(list)
        self._add_origins()

    def entry_stores(self) -> dict[str, tuple[EntryStore, ...]]:
        """Return `Topology.entry_stores`. It omits an entry whose publishers only the analyser can find."""
        stores: dict[str, tuple[EntryStore, ...]] = {}
        for topic in self._topology.topics:
            written = self._written.get(topic.place)
            if written is None:
                stores[topic.name] = ()
                continue
            needed = self._origins.get(topic.place) or self._of_publishers(topic, written)
            if not written.publishers and topic.place in self._stated:
                needed += (self._stated[topic.place],)
            if needed or topic.publishers:
                stores[topic.name] = needed
        return stores

    def _of_publishers(self, topic: Topic, written: Topic) -> tuple[EntryStore, ...]:
        """Return the origins of the entry whose publishers an overlap has got, unless core NATS serves the overlap."""
        sharing = self._topology.sharing.get(topic.name)
        source = None if sharing is None else self._by_key.get(sharing.source or "")
        # An entry without subscribers has no route of its own, so the routes that read its messages need its origins.
        if source is None or (written.publishers and source.subscribers):
            return ()
        return self._origins.get(source.place, ())

    def _add_origins(self) -> None:
        listening = [topic for topic in self._written.values() if topic.publishers and topic.replicas]
        if not listening:
            return
        subjects = _disjoint_subjects([topic.filter for topic in listening])
        index = TopicIndex(subjects, "nats")
        inside: dict[str, list[Topic]] = defaultdict(list)
        for topic in self._written.values():
            for subject in index.overlapping(topic.filter):
                if covers(subject, topic.filter, "nats"):
                    inside[subject].append(topic)
        table = OriginTable(self._topology)
        for subject, topics in inside.items():
            writers = [*self._writers(topics)]
            self._reject_api_subject(subject, writers)
            origins = tuple(self._origin(subject, proposals) for proposals in table.proposals(writers))
            stores = self._stores(StoredSubject(subject, origins), writers)
            self._origins.update(dict.fromkeys((topic.place for topic in topics), tuple(stores.values())))
            for origin in origins:
                for name in origin.brokers:
                    self.stores_at[name].append(stores[origin.entry])

    def _writers(self, topics: Sequence[Topic]) -> Iterator[Writer]:
        """Yield the entries that publish. Each takes the keys that it lacks from an entry that contains it."""
        publishing = [topic for topic in topics if topic.publishers]
        replicated = [topic for topic in publishing if topic.replicas]
        placed = [topic for topic in replicated if topic.placement]
        for topic in publishing:
            readers = [*topic.subscribers]
            for text in self._listener_index.overlapping(topic.filter):
                readers += self._listeners[text]
            replicated_by = topic if topic.replicas else _containing(topic, replicated) or replicated[0]
            placed_by = topic if topic.placement else _containing(topic, placed)
            yield Writer(topic, replicated_by, placed_by, tuple(readers))

    def _stores(self, stored: StoredSubject, writers: Sequence[Writer]) -> dict[str, EntryStore]:
        """Return the stores of the entries that state the ``replicas`` of some origins, by key."""
        # These clusters refuse more replicas than they have servers.
        named: set[str] = set()
        for topic, _, _, _ in writers:
            named.update(self._topology.brokers[broker].id for broker in topic.publishers)
            if topic.placement:
                named.add(topic.placement)
        stores = {}
        for key in dict.fromkeys(origin.entry for origin in stored.origins) or [writers[0].replicated_by.name]:
            stores[key] = self._stated[self._by_key[key].place]._replace(stream=stored, publishers=frozenset(named))
        return stores

    def _origin(self, subject: str, proposals: Sequence[Proposal]) -> Origin:
        """Return the origin in one supercluster, and report the entries that state different things about it."""
        first_reason = min(proposal.reason for proposal in proposals)
        deciding = [proposal for proposal in proposals if proposal.reason == first_reason]
        names = tuple(self._topology.brokers[broker].id for broker in sorted({each.broker for each in deciding}))
        replicated = [proposal.writer.replicated_by for proposal in proposals]
        self._reject_difference(subject, "replicas", replicated)
        if first_reason != Reason.PLACEMENT:
            return Origin(names, replicated[0].name)
        placed = [proposal.writer.placed_by for proposal in deciding if proposal.writer.placed_by]
        self._reject_difference(subject, "placement", placed)
        return Origin((placed[0].placement or "",), replicated[0].name, placed[0].name)

    def _reject_difference(self, subject: str, key: str, topics: Sequence[Topic]) -> None:
        first = topics[0]
        for topic in topics:
            if getattr(topic, key) == getattr(first, key) or not self._is_new(topic, key):
                continue
            # The advice must not weaken the entry that asks for more replicas.
            kept, changed = (first, topic)
            if key == "replicas" and (topic.replicas or 0) > (first.replicas or 0):
                kept, changed = (topic, first)
            message = phrase("origin-stated-twice", entry=changed.name, other=kept.name, subject=subject, key=key)
            help_ = f"set `{key}: {getattr(kept, key)}` here too, or give the entries subjects that do not overlap"
            related = [RelatedDraft(kept.place.below(key), f"`{key}` of `{kept.name}`")]
            self._context.drafts.append(Draft("MOM206", changed.place.below(key), message, help_, related=related))

    def _reject_api_subject(self, subject: str, writers: Sequence[Writer]) -> None:
        reserved = next((api for api in API_SUBJECTS if overlap(subject, api, "nats")), None)
        if reserved is None:
            return
        replicated = [writer.topic for writer in writers if writer.topic.replicas]
        topic = next(topic for topic in replicated if topic.filter.startswith(("$", "*", ">")))
        if self._is_new(topic, "topic"):
            message = phrase("origin-overlaps-api", entry=topic.name, subject=subject, api=reserved)
            help_ = "start the subject with a word of your own, as in `events.>`, or remove `replicas`"
            self._context.drafts.append(Draft("MOM206", topic.place.key, message, help_))

    def _is_new(self, topic: Topic, key: str) -> bool:
        """Return whether a key has no finding yet. The matches of one written entry share a finding."""
        mistake = self._context.origins.written(topic.place), key
        is_new = mistake not in self._reported
        self._reported.add(mistake)
        return is_new


def _containing(topic: Topic, others: Sequence[Topic]) -> Topic | None:
    return next((other for other in others if covers(other.filter, topic.filter, "nats")), None)


def _disjoint_subjects(filters: Sequence[str]) -> list[str]:
    """Replace overlapping subjects with one that covers them, until none overlap. That one may overlap a third."""
    subjects = [*dict.fromkeys(filters)]
    while True:
        index = TopicIndex(subjects, "nats")
        absorbed: set[str] = set()
        widened = []
        for subject in subjects:
            if subject in absorbed:
                continue
            covering = subject
            for other in index.overlapping(subject):
                if other not in absorbed:
                    covering = covering_subject(covering, other)
                    absorbed.add(other)
            widened.append(covering)
        if len(widened) == len(subjects):
            return subjects
        subjects = [*dict.fromkeys(widened)]
