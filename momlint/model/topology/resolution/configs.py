"""Resolves the ``config`` of a Kafka design, and reports the entries that disagree or that nothing would apply.

`cluster_keys` has rejected the key in any other topology. The readers check the names and values against Kafka's.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import TYPE_CHECKING

from momlint.base.phrasing import phrase
from momlint.findings import Draft, Place, RelatedDraft
from momlint.model.facts.kafka_topics import KEEPING_DEFAULTS, MINIMUM
from momlint.model.topology.covering import is_filter
from momlint.model.topology.resolution.context import ResolutionContext
from momlint.model.topology.resolved import Topic, Topology
from momlint.model.topology.rows import MAX_ALIKE, for_all_places
from momlint.model.topology.topic_configs import ConfigValue, StatedConfig, TopicConfigs

if TYPE_CHECKING:
    from momlint.model.topology.resolution.link_kinds import Locate


def add_configs(
    context: ResolutionContext, topology: Topology, entries: Sequence[Topic], locate: Locate | None
) -> None:
    """Set `Topology.topic_configs` from all written `entries`. With `locate`, the proof reads their limits too."""
    stated = []
    for entry in entries:
        config = {key: ConfigValue(text, entry.config_place(key)) for key, text in entry.config.items()}
        stated.append(StatedConfig(entry.filter, context.origins.written(entry.place), entry.publishers, config))
    prefixes = {entry.add for link in topology.links for entry in link.filters or () if entry.add}
    configs = topology.topic_configs = TopicConfigs(stated, sorted(prefixes))
    if locate is not None:
        places = (value.place for entry in stated for key, value in entry.config.items() if key in KEEPING_DEFAULTS)
        topology.config_locations = {place: locate(place)[:2] for place in places}
    drafts = [*_minimums(context, entries), *_disagreements(context, configs)]
    if "topics" not in context.incomplete:  # A dropped entry may have named the topics.
        drafts += _unapplied_wildcards(context, configs, entries)
    if drafts:
        context.drafts += drafts
        context.incomplete.add("topics")


def _minimums(context: ResolutionContext, entries: Sequence[Topic]) -> Iterator[Draft]:
    """Report Kafka's own name for ``min_insync_replicas``. The proof reads only that key."""
    values = {entry.config_place(MINIMUM).key: entry.config[MINIMUM] for entry in entries if MINIMUM in entry.config}
    for place in context.distinct(values):
        help_ = f"remove it, and write `min_insync_replicas: {values[place]}` beside `replicas`"
        if not context.origins.members:
            help_ += "; both need brokers with `cluster`, as in `east-1: {cluster: east}`"
        yield Draft("MOM102", place, phrase("config-has-own-key", key=MINIMUM), help_)


def _unapplied_wildcards(
    context: ResolutionContext, configs: TopicConfigs, entries: Sequence[Topic]
) -> Iterator[Draft]:
    wildcards = {entry.filter: entry for entry in entries if entry.config and is_filter(entry.filter, "kafka")}
    unapplied = {
        entry.place.below("config").key: text for text, entry in wildcards.items() if not configs.names_a_topic_of(text)
    }
    for place in context.distinct(unapplied):
        why = phrase("wildcard-names-no-topic", filter=unapplied[place])
        help_ = "give each of its topics an entry or a row, or remove `config`"
        yield Draft("MOM102", place, phrase("key-cannot-apply", key="config", why=why), help_)


def _disagreements(context: ResolutionContext, configs: TopicConfigs) -> Iterator[Draft]:
    """Report each pair of values once. Many rows of two written entries share a finding."""
    by_entries: dict[tuple[Place, Place], dict[object, tuple[str, ConfigValue, ConfigValue]]] = {}
    for name, first, other in configs.disagreements():
        written = context.origins.written(first.place), context.origins.written(other.place)
        cells = context.origins.cell_of(first.place), context.origins.cell_of(other.place)
        by_entries.setdefault(written, {}).setdefault(cells, (name, first, other))
    for alike in by_entries.values():
        count = len(alike) if len(alike) > MAX_ALIKE else 1
        for name, first, other in [*alike.values()][: 1 if count > 1 else None]:
            message = for_all_places(phrase("configs-disagree", topic=name, key=other.place.path[-1]), count)
            help_ = "give both the same value, or state it in only one of them"
            yield Draft("MOM102", other.place, message, help_, related=[RelatedDraft(first.place, "the other value")])
