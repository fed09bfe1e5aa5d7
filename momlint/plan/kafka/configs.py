"""Gives each planned topic and mirror its ``config``, and finds the values that no plan can keep.

    links:
      - {from: east, to: hub}
      - {from: hub, to: lake, backlog: {max_age: 10d}}
    topics:
      orders:
        publishers: [east]
        subscribers: [lake]
        arrives_as: hub.east.orders
        config: {retention.ms: 3d, compression.type: zstd, message.timestamp.type: LogAppendTime}

``orders`` has these three values. Both mirrors have ``zstd`` too, but keep the timestamps of their source. The link to
``lake`` raises the retention of ``east.orders`` to ten days, and ``hub.east.orders`` takes that from its source.

The *sources* of a topic are those that a flow copies to it, or whose producers fail over to it. Its *origins* are the
published topics among all its direct and indirect sources, and itself.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping, Sequence
from typing import Final, NamedTuple, TypeAlias

from momlint.base.errors import TooLarge
from momlint.base.phrasing import phrase
from momlint.base.search import reachable
from momlint.findings import Draft, RelatedDraft
from momlint.model.bridged.requirements import MirroredNames
from momlint.model.facts import settings as facts
from momlint.model.facts.amounts import duration_text
from momlint.model.facts.backlogs import Backlog
from momlint.model.facts.kafka_topics import CLEANUP, MESSAGE_SIZE, RETENTION, is_compacted, is_copied, seconds_in
from momlint.model.topology.covering import covers
from momlint.model.topology.topic_configs import Config, ConfigValue, TopicConfigs, texts_of
from momlint.plan.kafka.records import PlannedFlow, PlannedTopic, Value

#: The number of a broker, and the name of a topic there.
Held: TypeAlias = tuple[int, str]

#: MirrorMaker would copy these settings, although a mirror of a design does not get them.
_COPIED_BY_DEFAULT: Final = ("remote.", "local.retention.", "message.timestamp.before.", "message.timestamp.after.")
_MOST_MIRRORS: Final = 50_000


class RoutedTopic(NamedTuple):
    """A named topic whose records are `published` under some name. `backlogs` are those of the links that carry it."""

    topic: PlannedTopic
    published: str
    sources: Collection[Held]
    backlogs: Sequence[Backlog]


class ConfigPlanner:
    """Decides the configs of some `topics`, which have their derived retentions. `clusters` names the brokers."""

    def __init__(self, configs: TopicConfigs, topics: Mapping[Held, RoutedTopic], clusters: Sequence[str]) -> None:
        self._configs = configs
        self._topics = topics
        self._clusters = clusters
        self._planned: dict[Held, Config] = {}

    def config_of(self, held: Held) -> Config:
        """Return the settings of a topic."""
        if held not in self._planned:
            self._planned[held] = {}  # A loop has its own finding.
            self._planned[held] = self._decided(held)
        return self._planned[held]

    def is_raised(self, held: Held) -> bool:
        """Return whether the retention of a topic exceeds the one that an entry states for it or for a source."""
        value = self.config_of(held)[RETENTION]
        return all(self._stated(each).get(RETENTION) != value for each in reachable([held], self._sources))

    def _stated(self, held: Held) -> Config:
        """Return the values that the entries state for the topic itself."""
        (broker, name), routed = held, self._topics[held]
        if routed.topic.is_published:
            return self._configs.of(name, broker)
        return self._configs.of_mirror(name, routed.published)

    def _sources(self, held: Held) -> list[Held]:
        return sorted(source for source in self._topics[held].sources if source in self._topics)

    def _decided(self, held: Held) -> Config:
        routed, stated = self._topics[held], self._stated(held)
        if routed.topic.is_published:
            return stated
        of_sources = [self.config_of(source) for source in self._sources(held)]
        inherited = {key: value for config in reversed(of_sources) for key, value in config.items()}
        if routed.topic.is_mirror:
            inherited = _copied(inherited)
        if RETENTION in inherited:
            kept = [seconds_in(config[RETENTION].text) or 0 for config in of_sources if RETENTION in config]
            needed = [routed.topic.outage, *(backlog.amount("max_age") or 0 for backlog in routed.backlogs)]
            inherited[RETENTION] = inherited[RETENTION]._replace(text=facts.retention_ms(max(*kept, *needed)))
        return {**inherited, **stated}

    def faults(self) -> Iterator[Draft]:
        """Yield a finding for each topic whose stated values contradict its links or its other origins."""
        for held in self._topics:
            yield from self._short_retentions(held)
            if self._topics[held].sources:
                upstream = sorted(reachable([held], self._sources))
                yield from self._conflicts(held, [each for each in upstream if self._topics[each].topic.is_published])

    def _short_retentions(self, held: Held) -> Iterator[Draft]:
        stated = self._stated(held).get(RETENTION)
        seconds = stated and seconds_in(stated.text)
        if stated is None or seconds is None:
            return
        for backlog in self._topics[held].backlogs:
            age = backlog.amount("max_age") or 0
            if seconds < age:
                kept = duration_text(seconds, is_exact=True)
                message = phrase("retention-below-backlog", topic=self._shown(held), kept=kept, age=backlog.max_age)
                help_ = f"set `{RETENTION}` to {facts.retention_ms(age)}, or lower `max_age`"
                related = RelatedDraft(backlog.place.below("max_age"), "this link needs the records for longer")
                yield Draft("MOM102", stated.place, message, help_, related=[related])

    def _conflicts(self, held: Held, origins: Sequence[Held]) -> Iterator[Draft]:
        if len(origins) < 2:
            return
        apart = "give each source its own mirror, by removing `kind: identity` from the links"
        policy = self.config_of(held).get(CLEANUP)
        if policy is not None and is_compacted(policy.text):
            first, second = map(self._shown, origins[:2])
            message = phrase("shared-topic-compacted", topic=self._shown(held), first=first, second=second)
            yield Draft("MOM102", policy.place, message, f"use the policy `delete`, or {apart}")
        overridden = () if self._topics[held].topic.is_published else self._stated(held)
        expected = _copied(self._stated(origins[0]))
        for origin in origins[1:]:
            config = _copied(self._stated(origin))
            for key in sorted((expected.keys() | config.keys()).difference(overridden)):
                values = [own[key] for own in (config, expected) if key in own]
                if len(values) == 1 or values[0].text != values[1].text:
                    first, second = self._shown(origins[0]), self._shown(origin)
                    message = phrase("sources-disagree", topic=self._shown(held), first=first, second=second, key=key)
                    related = [RelatedDraft(value.place, "the other value") for value in values[1:]]
                    yield Draft(
                        "MOM102", values[0].place, message, f"give both the same value, or {apart}", related=related
                    )

    def _shown(self, held: Held) -> str:
        return f"`{held[1]}` at `{self._clusters[held[0]]}`"


def _copied(config: Config) -> dict[str, ConfigValue]:
    return {key: value for key, value in config.items() if is_copied(key)}


def is_overwritten(flow: PlannedFlow, mirrors: MirroredNames) -> bool:
    """Return whether MirrorMaker's sync may give a topic at a flow's target another ``config`` than its own."""
    wildcards = [topic.name for topic in flow.source.wildcards]
    for name, mirror in flow.target.topics.items():
        published = name.removeprefix(flow.prefix)
        source = flow.source.topics.get(published)
        if not (name.startswith(flow.prefix) and (mirror.config or (source and source.config))):
            continue
        if source is None and not any(covers(wildcard, published, "kafka") for wildcard in wildcards):
            continue
        copied = {} if source is None else _copied(source.config)
        differs = texts_of(copied) != texts_of(mirror.config)
        # No file shows the retention of an external source, so the mirror must keep its own.
        differs |= flow.source.is_external and RETENTION in mirror.config
        if differs and any(mirrors.may_carry(link, published) for link in flow.link_numbers):
            return True
    return False


def withholds_configs(carried: Collection[PlannedTopic]) -> bool:
    """Return whether a flow must exclude further settings of the topics that it carries."""
    return any(key.startswith(_COPIED_BY_DEFAULT) for topic in carried for key in topic.config)


def size_values(flows: Sequence[PlannedFlow], mirrors: MirroredNames) -> Iterator[tuple[PlannedFlow, Value]]:
    """Yield the limits of each flow's producer that a ``max.message.bytes`` raises. One large record stops a flow.

    A flow may carry a topic that no route needs, so this follows the filters. Raises `TooLarge`.
    """
    leaving: dict[str, list[int]] = {}
    for number, flow in enumerate(flows):
        leaving.setdefault(flow.source.name, []).append(number)
    largest: dict[int, int] = {}
    for cluster in {flow.source.name: flow.source for flow in flows}.values():
        for name, topic in cluster.topics.items():
            size = topic.config.get(MESSAGE_SIZE)
            if size is not None and size.text.isdecimal():
                for number in _carrying(flows, leaving, mirrors, cluster.name, name):
                    largest[number] = max(largest.get(number, 0), int(size.text))
    for number, most in largest.items():
        for setting in (facts.MIRROR_REQUEST_SIZE, facts.MIRROR_BUFFER_SIZE):
            if most > int(setting.default or 0):
                yield flows[number], Value(setting, most)


def _carrying(
    flows: Sequence[PlannedFlow], leaving: Mapping[str, Sequence[int]], mirrors: MirroredNames, cluster: str, name: str
) -> Iterator[int]:
    """Yield the positions of the flows that may carry a topic of a cluster, or one of its mirrors."""
    reached = [(cluster, name)]
    seen = set(reached)
    for source, topic in reached:
        for number in leaving.get(source, ()):
            flow = flows[number]
            is_returning = not flow.keeps_names and f".{flow.target.name}." in f".{topic}"
            if not is_returning and any(mirrors.may_carry(link, topic) for link in flow.link_numbers):
                yield number
                if (mirror := (flow.target.name, flow.prefix + topic)) not in seen:
                    seen.add(mirror)
                    reached.append(mirror)
        if len(reached) > _MOST_MIRRORS:
            raise TooLarge
