"""Add the servers of the declared clusters to a diagram, and the topics, queues and streams of the design's plan."""

from __future__ import annotations

from collections import Counter
from typing import TYPE_CHECKING

from momlint.base.clock import cpu_seconds
from momlint.base.phrasing import counted
from momlint.findings.masking import mask
from momlint.model.facts.designed_stores import CLUSTERING
from momlint.report.counts import PRODUCT_WORDS
from momlint.tools.view.diagram import DrawnPart, Picture, ServerRole, SiteZone
from momlint.tools.view.spellings import Spelling, topic_spelling

if TYPE_CHECKING:
    from momlint.answers.bridged.stores import PlannedStore
    from momlint.model.facts.stores import Cluster, ClusterMember
    from momlint.model.topology.load import LoadedTopology
    from momlint.model.topology.resolved import Topic

#: The remark on a stream that the proof also allows in another cluster.
ELSEWHERE = "or elsewhere"
#: The variable for the cluster that a Kafka topic mirrors.
SOURCE = "source"
#: A diagram lists this many topics, queues or streams of one broker.
_MAX_STORES = 1_000
#: The CPU time for the plan of a design.
_PLAN_SECONDS = 30


def add_design_parts(picture: Picture, loaded: LoadedTopology) -> None:
    """Add the parts of each broker, with secrets masked, and name the product of the brokers."""
    topology = loaded.topology
    assert topology is not None
    if topology.product is not None:
        title, _ = PRODUCT_WORDS[topology.product]
        for number, broker in enumerate(picture.brokers):
            picture.brokers[number] = broker._replace(product="" if broker.external else title)
    numbers = {broker.id: number for number, broker in enumerate(topology.brokers)}
    for cluster in topology.clusters:
        if cluster.is_designed:
            picture.parts += (_server(member, cluster, numbers[cluster.name]) for member in cluster.members)
    stores = _stores(picture, loaded)
    topics = {topic.name: topic for topic in topology.topics}
    counts: Counter[tuple[int, str]] = Counter()
    for store in stores:
        counts[store.broker, store.noun] += 1
        if counts[store.broker, store.noun] <= _MAX_STORES:
            entry = topics.get(store.keys[0]) if store.keys else None
            picture.store_names[len(picture.parts)] = _spelling(loaded, store, entry)
            picture.store_keys[len(picture.parts)] = store.keys
            picture.parts.append(_store_part(loaded, store))
    for (number, noun), count in counts.items():
        if count > _MAX_STORES:
            total = counted(count, noun)
            picture.notes.append(
                f"The diagram has {_MAX_STORES:,} of the {total} of {mask(picture.brokers[number].id)}."
            )


def location_of(member: ClusterMember) -> SiteZone:
    """Return where a server runs, with secrets masked."""
    return SiteZone(mask(member.site or ""), f"zone {mask(member.zone)}" if member.zone else "")


def _server(member: ClusterMember, cluster: Cluster, broker: int) -> DrawnPart:
    labels = {"site": member.site, "zone": member.zone, "rack": member.rack}
    facts = [f"{key} {mask(label)}" for key, label in labels.items() if label]
    rules = CLUSTERING[cluster.product]
    noun = cluster.server_noun
    role: ServerRole = "server"
    if member.holds_nothing:
        noun, role = rules.voter_noun, "controller"
        facts.append(f"{noun}, holds no messages")
    elif member.votes and "roles" in rules.keys:
        role = "combined"
        facts.append(f"also a {rules.voter_noun}")
    file, span = member.location
    return DrawnPart(
        id=mask(member.name),
        broker=broker,
        shape="member",
        noun=noun,
        about="; ".join(facts),
        location=f"{file}:{span.start.line}",
        runs_in=location_of(member),
        role=role,
    )


def _stores(picture: Picture, loaded: LoadedTopology) -> list[PlannedStore]:
    from momlint.answers.bridged.stores import planned_stores
    from momlint.tools.view.bridged import within

    assert loaded.topology is not None
    if loaded.topology.incomplete:
        return []
    stores = within(cpu_seconds() + _PLAN_SECONDS, lambda: planned_stores(loaded))
    if stores is None:
        picture.notes.append("The diagram has no topics, queues or streams: the search space is too large.")
    return stores or []


def _store_part(loaded: LoadedTopology, store: PlannedStore) -> DrawnPart:
    assert loaded.topology is not None
    notes = [f"×{store.replicas}"]
    facts = [f"{counted(store.replicas, 'replica')}, of which a write needs {store.needs}"]
    if store.is_pattern:
        notes.append("each match")
        facts.append("it stands for each topic that matches")
    if store.subjects:
        facts.append(f"it holds {mask(', '.join(store.subjects))}")
    if store.source is not None:
        notes.append("sourced copy")
        facts.append(f"it sources the stream at {mask(loaded.topology.brokers[store.source].id)}")
    if store.may_move:
        notes.append(ELSEWHERE)
        facts.append("without `placement`, the stream may also lie in another cluster")
    file, span, _ = loaded.locate(store.place)
    # The name of a stream respells its subject, so masking would no longer recognise a secret in it.
    has_secret = any(mask(text) != text for text in (*store.subjects, *store.keys))
    return DrawnPart(
        id=mask(store.subjects[0] if has_secret and store.subjects else store.name),
        broker=store.broker,
        shape="topic",
        noun=store.noun,
        about="; ".join(facts),
        location=f"{file}:{span.start.line}",
        note=", ".join(notes),
    )


def _spelling(loaded: LoadedTopology, store: PlannedStore, entry: Topic | None) -> Spelling:
    """Spell the name of a topic or a queue, or the subjects of a stream, with the variables of its entry.

    A mirror adds a prefix to the entry's topic, and a queue drops its last wildcard.
    """
    text = ", ".join(store.subjects) or store.name
    if entry is None:
        return Spelling(text, text)
    own = topic_spelling(loaded, entry, entry.filter)
    if text.endswith(own.text):
        # Like a variable, the prefix stays only if all mirrors of a bar have the same.
        source, dot, rest = text.removesuffix(own.text).partition(".")
        if dot and store.noun == "topic":
            return Spelling(text, f"{{{SOURCE}}}.{rest}{own.pattern}", ((SOURCE, source), *own.values))
        return Spelling(text, source + dot + rest + own.pattern, own.values)
    if own.text.startswith(text) and own.pattern.endswith(wildcard := own.text.removeprefix(text)):
        return Spelling(text, own.pattern.removesuffix(wildcard), own.values)
    return topic_spelling(loaded, entry, text)
