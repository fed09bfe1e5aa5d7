"""Turns the settings of one replication flow into a link. ``mm2.properties`` and Kafka Connect share them.

The default replication policy prefixes a topic with its source's alias, and skips a topic whose name contains the
target's alias. The identity policy keeps names and has no loop prevention.

A flow selects topics with comma-separated lists of Java regular expressions, which `read_topic_list` reads as topic
filters. To compare these filters, `globs_of` writes them as globs, where ``*`` matches any text and ``?`` matches one
character.

`check_flow_values` reports the values that Kafka refuses, mostly because they have a trailing comment or quotes. A
properties file treats both as part of the value. The checked settings are those that ``MirrorSourceConfig`` gives a
type, and the replicas of a worker's own topics. One bad value stops the flow.

`cluster_identifiers` normalises bootstrap addresses, so that two connectors which use one Kafka cluster get a common
identifier. A *site* is one Kubernetes cluster or host. An address is *local* if it works only inside its site, as
``kafka:9092`` does, and *external* otherwise.
"""

from __future__ import annotations

import re
from abc import ABC, abstractmethod
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Final, NamedTuple, TypeAlias

from momlint.base.phrasing import phrase, reason_of
from momlint.base.regex import ALPHABET, expression_in
from momlint.base.regex.automata import automaton_of
from momlint.base.regex.globs import enclosing_glob, expanded
from momlint.base.regex.syntax import Alternation, Malformed, Unsupported, parse
from momlint.findings import Problem
from momlint.model.facts.backlogs import Durability, worst
from momlint.model.facts.links import TLS
from momlint.model.network.addresses import Address, read_address
from momlint.model.network.applications import ClientSession, LinkSession
from momlint.model.network.broker import Broker, BrokerView, Settings
from momlint.model.network.durability import lost_by, unknown
from momlint.model.network.hop_facts import SizeLimit
from momlint.model.network.locations import At, Token
from momlint.model.network.model import End, Filter, Node, Route
from momlint.model.network.topics import glob_words, subsumes
from momlint.readers.checks.certainty import doubt_about
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.context import ReaderContext
from momlint.readers.products.java_placeholders import fill
from momlint.readers.products.kafka.mirrors.sessions import SERVER_PLACEHOLDER
from momlint.readers.products.properties_syntax import Value as PropertyValue
from momlint.readers.products.properties_syntax import property_values
from momlint.readers.products.support import support_of
from momlint.readers.products.text import optional_file
from momlint.source.gaps import Effect, Gap
from momlint.source.placeholders import unknown_names

_IDENTITY: Final = ("IdentityReplicationPolicy", "LegacyReplicationPolicy")
DEFAULT_POLICY: Final = "DefaultReplicationPolicy"
#: A config provider reference: ``${provider:path:key}`` or ``${provider:key}``.
_PROVIDER: Final = re.compile(r"\$\{([\w-]+):(?:([^{}:]*):)?([^{}:]+)\}")
DECLARE_LINKS: Final = "to check these flows, declare equivalent `links` in a topology file"
#: Connect's internal topics before Kafka 4.0, which narrowed the rule to MirrorMaker's own topics.
_FORMERLY_INTERNAL: Final = ("*-internal", "*.internal")
#: The default of `topics.exclude`, without the topics that are always internal.
EXCLUDED_BY_DEFAULT: Final = ("*.replica", "mm2*.internal")
SYNC_CONFIGS: Final = "sync.topic.configs.enabled"
OFFSET_SYNCS_LOCATION: Final = "offset-syncs.topic.location"
#: The settings that decide the retention of mirrors, and those that a design may list.
_KEPT_KEYS: Final = (
    SYNC_CONFIGS,
    "sync.topic.configs.interval.seconds",
    "config.properties.exclude",
    "config.properties.blacklist",
    "use.defaults.from",
    "replication.factor",
    "offset-syncs.topic.replication.factor",
    OFFSET_SYNCS_LOCATION,
    "refresh.topics.interval.seconds",
    "dedicated.mode.enable.internal.rest",
    "producer.override.max.request.size",
    "producer.override.buffer.memory",
)

_HELP = {
    "nothing-to-repeat": "write `.*` to match any text",
    "invalid-repetition": "write the counts as alternatives, such as `a{1}|a{2}`, because a comma separates list items",
}

_BOOLEAN, _NUMBER, _CLASS = r"(?i:true|false)", r"-?[0-9]+", r"[\w.$]+"
_TYPES: Final = {
    "enabled": _BOOLEAN,
    "refresh.topics.enabled": _BOOLEAN,
    "sync.topic.acls.enabled": _BOOLEAN,
    "sync.topic.configs.enabled": _BOOLEAN,
    "admin.timeout.ms": _NUMBER,
    "consumer.poll.timeout.ms": _NUMBER,
    "offset-syncs.topic.replication.factor": _NUMBER,
    "offset.lag.max": _NUMBER,
    "refresh.topics.interval.seconds": _NUMBER,
    "replication.factor": _NUMBER,
    "sync.topic.acls.interval.seconds": _NUMBER,
    "sync.topic.configs.interval.seconds": _NUMBER,
    "tasks.max": _NUMBER,
    "replication.policy.class": _CLASS,
    "topic.filter.class": _CLASS,
}
#: The words for a boolean in other formats.
_OTHER_BOOLEANS: Final = ("yes", "no", "on", "off", "1", "0")
_REMARK: Final = r"\s*(?:[#;!]|//).*"
AS_TYPED: Final = "remove any quotes, and move a comment to its own line"

#: The variable that holds the Kubernetes namespace of a worker.
NAMESPACE: Final = "POD_NAMESPACE"
#: Starts an identifier that holds an alias instead of an address.
SITE: Final = "alias "
#: Aliases that name a role, and so mean a different cluster at each site.
_ROLE: Final = re.compile(r"(?i)source|src|target|dest|dst|local|remote|upstream|downstream|^$")
#: Matches ``kafka.prod.svc.cluster.local:9092``. The groups are the Service, the namespace, the suffix from ``.svc``
#: and the port with its colon. Only the Service is required.
_SERVICE: Final = re.compile(r"([\w-]+)(?:\.([\w-]+)(\.svc(?:\.cluster\.local)?\.?)?)?(:\d+)?")
#: The host in an address of the local machine, such as ``127.0.0.1:9092``.
_LOOPBACK: Final = re.compile(r"^(?:127\.0\.0\.1|0\.0\.0\.0|\[::1\])(?=:|$)")
_STRIMZI: Final = re.compile(r"-kafka-(?:brokers|(?:\w+-)?bootstrap)$")
#: Strimzi names a broker's pod ``CLUSTER-POOL-ID``, below the cluster's headless Service.
_STRIMZI_POD: Final = re.compile(r"^([\w-]{1,63})-[\w-]{1,63}-\d+\.(?=\1-kafka-brokers(?:[.:]|$))")
#: The Service of one broker for an outer listener, if the pool has the default name.
_STRIMZI_BROKER: Final = re.compile(r"-kafka-(?:[a-z0-9]{1,11}-)?\d+$")
#: The number of a broker in the host that OpenShift generates for its Route.
_STRIMZI_ROUTE: Final = re.compile(r"^([\w-]{1,63}-kafka-(?:[a-z0-9]{1,11}-)?)\d+(?=-[\w-]+\.apps\.)")


def flow_of(broker: BrokerView, route_id: str) -> MirrorFlow | None:
    """Return the flow that has a route, or None if the route is no flow."""
    return next((flow for flow in flows_of(broker) if flow.route.id == route_id), None)


def flows_of(broker: BrokerView) -> list[MirrorFlow]:
    """Return the flows that were read so far."""
    return broker.settings.flows if isinstance(broker.settings, MirrorFlows) else []


class ListValue(NamedTuple):
    """A value that is already split into its items."""

    text: str
    at: At
    parts: Sequence[Token] = ()

    def items(self) -> Iterator[Token]:
        """Yield the items."""
        return iter(self.parts)


#: The value of a setting, with its `text`, its location `at` and its comma-separated `items`.
Value: TypeAlias = ListValue | PropertyValue


class CreatedTopics(NamedTuple):
    """A topic that a flow creates on its target, or all remote topics if `name` is empty.

    `factor` is the value of the setting `key`, or None if it is unknown. A default is located at the flow.
    """

    name: str
    key: str
    factor: str | None
    at: At


class MirrorFlow(NamedTuple):
    """An enabled flow, before loop prevention is added."""

    route: Route
    #: The target's alias.
    target: str
    #: The prefix that it adds to topic names.
    add: str
    #: None if the flow keeps topic names.
    separator: str | None
    overrides_alias: bool
    #: The prefix and separator of heartbeat topics, if they bypass the topic list.
    heartbeats: tuple[str, str] | None
    #: Whether it publishes heartbeats, or None if that is unknown.
    emits: bool | None = None
    #: The name of its Kafka Connect connector, or None for a flow in ``mm2.properties``. For MirrorMaker 1 it
    #: identifies the consumer group, and is None if that is unknown.
    connector: str | None = None
    #: Whether it belongs to MirrorMaker 1.
    is_legacy: bool = False
    creates: tuple[CreatedTopics, ...] = ()
    sessions: tuple[LinkSession, ...] = ()
    #: Those of `_KEPT_KEYS` that it states, and whether it can have no others.
    settings: Mapping[str, Token] = {}
    has_all_settings: bool = True
    #: The source's alias.
    source: str = ""


class IdleWorkers(NamedTuple):
    """The workers that MirrorMaker starts for unused flows into `target`. The process ends if one cannot start."""

    target: str
    session: ClientSession
    creates: tuple[CreatedTopics, ...]
    #: As in `LinkSession`.
    purpose: str


@dataclass(slots=True)
class MirrorFlows(Settings):
    """The enabled flows of a file. The process runs only those whose routes it also has."""

    flows: list[MirrorFlow]
    #: Whether API calls create the flows. No image or start script can then change their settings.
    are_requested: bool = False
    idle_workers: Sequence[IdleWorkers] = ()


def idle_workers_of(mirror: BrokerView) -> Sequence[IdleWorkers]:
    """Return the workers of a mirror's unused flows."""
    return mirror.settings.idle_workers if isinstance(mirror.settings, MirrorFlows) else ()


def sessions_of(mirror: Broker) -> Iterator[LinkSession]:
    """Yield the sessions of the flows that a mirror runs. Each has the doubt about the mirror's settings."""
    if not isinstance(mirror.settings, MirrorFlows):
        return
    running = {route.id for route in mirror.routes}
    doubt = "" if mirror.settings.are_requested and mirror.is_fully_read else doubt_about([mirror])
    for flow in mirror.settings.flows:
        if flow.route.id in running:
            for own in flow.sessions:
                yield own._replace(session=own.session._replace(doubt=doubt))
    for workers in idle_workers_of(mirror):
        session = workers.session._replace(doubt=doubt or workers.session.doubt)
        yield LinkSession(None, workers.target, session, purpose=workers.purpose)


class FlowClients(NamedTuple):
    """The sessions of a flow's clients. Each is None if the flow lacks that client, or if its servers are unknown."""

    consumer: ClientSession | None = None
    producer: ClientSession | None = None
    worker: ClientSession | None = None
    source_admin: ClientSession | None = None
    target_admin: ClientSession | None = None

    def of(self, route: Route) -> tuple[LinkSession, ...]:
        """Return the sessions at the ends of a route. Omit an administrator that connects like another client."""
        source, target = route.local.key, route.remote.key
        sessions: list[LinkSession] = []
        if self.consumer:
            sessions.append(LinkSession(route.id, source, self.consumer, "reads"))
        if self.producer:
            sessions.append(LinkSession(route.id, target, self.producer, "writes"))
        if self.worker:
            sessions.append(LinkSession(route.id, target, self.worker))
        for node, admin in ((source, self.source_admin), (target, self.target_admin)):
            if admin and all(other.session.connections != admin.connections for other in sessions):
                sessions.append(LinkSession(route.id, node, admin, only_creates=node == target))
        admin_connections = self.target_admin.connections if self.target_admin else None
        return tuple(
            own._replace(administers=own.node == target and own.session.connections == admin_connections)
            for own in sessions
        )


class FlowReader(ABC):
    """Adds flows to `broker`. A subclass looks up their settings."""

    def __init__(self, broker: BrokerBuilder, context: ReaderContext) -> None:
        self.broker = broker
        self.context = context
        self.providers = {"env", "file"}
        #: Whether a template may add settings, so that a missing one is neither an error nor a default.
        self.partial = False
        self.namespace = context.variables.get(NAMESPACE, "")
        self.flows = flows_of(broker)
        broker.settings = MirrorFlows(self.flows)

    @abstractmethod
    def value(self, flow: str, key: str) -> Value | None:
        """Return the value of a flow's setting."""

    @abstractmethod
    def has_own_topics(self, flow: str) -> bool:
        """Return whether no other flow shares this flow's `topics` setting."""

    def hosts(self, servers: Value) -> set[str]:
        """Return the known bootstrap servers in a list, as ``host:port``."""
        addresses = (read_address(text.strip("\"'"), at) for text, at in servers.items())
        known = (address.text for address in addresses if self.is_server(address))
        return {canonical_address(server.lower().rpartition("://")[2], self.namespace) for server in known}

    def is_server(self, address: Address) -> bool:
        """Return whether a bootstrap server is known. Report one that a variable, build step or user must fill in."""
        if self.broker.is_unknown(address.text, address.at, "bootstrap server"):
            return False
        if is_placeholder := SERVER_PLACEHOLDER.match(address.text) is not None:
            self.broker.incomplete(address.at, phrase("bootstrap-placeholder"), "replace it with `host:port`")
        return not is_placeholder

    def resolve(self, placeholder: str) -> str:
        """Return the value of a placeholder or config provider reference. An unknown one stays a placeholder."""
        reference = _PROVIDER.fullmatch(placeholder)
        if reference is None or reference[1] not in self.providers:
            return fill(placeholder, self.context.variables)
        _, path, key = reference.groups()
        file = optional_file(self.context.files, self.broker.file, path) if path else None
        values = property_values(file) if file else {}  # A placeholder is reported where routing depends on it.
        return self.context.variables.get(key, values.get(key, "${" + key + "}"))

    def is_unknown(self, value: Value | Token | None, what: str) -> bool:
        """Report MOM816 and return True if a value contains a placeholder."""
        return value is not None and self.broker.is_unknown(value.text, value.at, what)

    def is_true(self, flow: str, key: str, *, default: bool = True) -> bool:
        """Return the value of a boolean setting. Any text but ``false`` counts as true."""
        value = self.value(flow, key)
        return default if value is None else value.text.strip().lower() != "false"

    def read_flow(self, flow: str, source: str, target: str, place: At, *, is_tls: bool) -> MirrorFlow | None:
        """Return the flow between two clusters, or None if it carries nothing or an alias is unknown.

        A flow whose topic names are unknown keeps them, and may be blocked.
        """
        source_alias = self.text(flow, "source.cluster.alias", source)
        target_alias = self.text(flow, "target.cluster.alias", target)
        if source_alias is None or target_alias is None:
            return None
        problems, reported = self.broker.problems, len(self.broker.problems)
        renaming = self.renaming(flow, source_alias)
        problems[reported:] = [_as_rename(problem) for problem in problems[reported:]]
        add, separator = renaming or ("", None)
        if not set(add) <= set(ALPHABET):
            setting = self.value(flow, "replication.policy.separator") or self.value(flow, "source.cluster.alias")
            help_ = f"use letters, digits, `.`, `_` and `-`; {AS_TYPED}"
            self.broker.report("MOM813", setting.at if setting else place, phrase("invalid-topic-prefix"), help_)
            return None
        if source_alias == target_alias and self.policy(flow) == _IDENTITY[0]:
            help_ = "give the clusters different aliases; this policy does not add them to topic names"
            self.broker.report("MOM805", place, phrase("identity-with-one-alias"), help_, label="replicates nothing")
            return None
        filters = self.filters(flow, add, place)
        if all(entry.denied for entry in filters):
            return None
        has_offsets = self.is_true(flow, "sync.group.offsets.enabled", default=False)
        route = Route(
            id=flow,
            at=place,
            outward=True,
            filters=tuple(filters),
            remote=End(self.broker.id, target),
            local=End(key=source),
            certain=None if renaming else (),
            kind="identity" if self.policy(flow) in _IDENTITY else None,
            durability=self.durability(flow, target),
            guarantees=frozenset({TLS} if is_tls else ()),
            unmodelled="also synchronises consumer group offsets" if has_offsets else "",
        )
        # The identity policy also renames heartbeat topics.
        mark = self.separator(flow)
        has_heartbeats = source_alias and mark and self.is_true(flow, "heartbeats.replication.enabled")
        heartbeats = (source_alias + mark, mark) if has_heartbeats else None
        overrides_alias = (source_alias, target_alias) != (source, target)
        creates = tuple(self.created_topics(flow, source, target, place))
        return MirrorFlow(
            route,
            target=target_alias,
            add=add,
            separator=separator,
            overrides_alias=overrides_alias,
            heartbeats=heartbeats,
            creates=creates,
            settings=dict(self.kept_settings(flow)),
            has_all_settings=not self.partial,
            source=source_alias,
        )

    def kept_settings(self, flow: str) -> Iterator[tuple[str, Token]]:
        """Yield the keys and values for `MirrorFlow.settings`."""
        for key in _KEPT_KEYS:
            if (value := self.value(flow, key)) is not None:
                yield key, Token(value.text.strip(), value.at)

    def created_topics(self, flow: str, source: str, target: str, place: At) -> Iterator[CreatedTopics]:
        """Yield the topics that a flow cannot run without, and creates on its target."""
        yield self.created("", "replication.factor", self.value(flow, "replication.factor"), "2", place)

    def created(self, name: str, key: str, value: Value | None, default: str, place: At) -> CreatedTopics:
        """Return a topic whose replication factor is `value`, or else the `default`."""
        if value is None:
            return CreatedTopics(name, key, None if self.partial else default, place)
        return CreatedTopics(name, key, None if unknown_names(value.text) else value.text.strip(), value.at)

    def durability(self, flow: str, target: str) -> Durability:
        """Return whether a flow survives an outage. It resumes from the offset that the target has acknowledged."""
        parts = []
        for key in ("producer.override.acks", "target.producer.acks", "producer.acks"):
            if acks := self.value(flow, key) or self.value(flow, f"{target}.{key}"):
                value, reason = Token(acks.text.strip(), acks.at), phrase("producer-unacknowledged")
                parts.append(lost_by(self.broker, value, value.text == "0", reason, "set `acks` to `all`"))
        tolerance = self.value(flow, "errors.tolerance")
        if tolerance is not None and tolerance.text.strip().lower() != "none":
            reason = phrase("setting-may-apply", key="errors.tolerance")
            parts.append(unknown(self.broker, tolerance.at, reason, "set it to `none`"))
        return worst(*parts)

    def add_flow(self, flow: MirrorFlow, clients: FlowClients) -> None:
        """Add a flow with the sessions of its clients, and its route."""
        self.flows.append(flow._replace(sessions=clients.of(flow.route)))
        self.broker.routes.append(flow.route)

    def add_cluster(self, key: str, at: At, hosts: Iterable[str], size_limit: SizeLimit | None = None) -> None:
        """Add a cluster, or further hosts to a known one."""
        nodes = self.broker.nodes
        for number, node in enumerate(nodes):
            if node.key == key:
                nodes[number] = node._replace(hosts=node.hosts.union(hosts), size_limit=node.size_limit or size_limit)
                return
        nodes.append(Node(key, at, frozenset(hosts), size_limit=size_limit))

    def text(self, flow: str, key: str, default: str) -> str | None:
        """Return a flow's setting without surrounding spaces, or None if it is unknown."""
        value = self.value(flow, key)
        if self.is_unknown(value, phrase("setting", key=key)):
            return None
        return default if value is None else value.text.strip()

    def renaming(self, flow: str, alias: str) -> tuple[str, str | None] | None:
        """Return a flow's topic prefix and separator. Report MOM816 and return None if they are unknown."""
        transforms = self.value(flow, "transforms")
        if transforms is not None and transforms.text.strip():
            message = phrase("transforms")
            self.broker.incomplete(transforms.at, message, DECLARE_LINKS)
            return None
        policy = self.value(flow, "replication.policy.class")
        if self.is_unknown(policy, "replication policy"):
            return None
        name = self.policy(flow)
        if name in _IDENTITY:
            return "", None
        if policy is not None and name not in ("", DEFAULT_POLICY):
            message = phrase("unknown-replication-policy", name=name[:80])
            self.broker.incomplete(policy.at, message, DECLARE_LINKS)
            return None
        separator_setting = self.value(flow, "replication.policy.separator")
        if self.is_unknown(separator_setting, "separator"):
            return None
        if separator_setting is not None and not separator_setting.text and alias:
            message = phrase("alias-without-separator")
            self.broker.incomplete(separator_setting.at, message, DECLARE_LINKS)
            return None
        separator = self.separator(flow)
        return alias + separator, separator or None

    def policy(self, flow: str) -> str:
        """Return the name of a flow's replication policy without its package. It is empty by default."""
        policy = self.value(flow, "replication.policy.class")
        return "" if policy is None else policy.text.strip().rpartition(".")[2]

    def separator(self, flow: str) -> str:
        """Return the separator of a flow's replication policy."""
        setting = self.value(flow, "replication.policy.separator")
        return "." if setting is None else setting.text

    def check_interceptors(self, settings: Iterable[tuple[str, Value]]) -> None:
        """Report client interceptors, except those that only monitor."""
        for key, value in settings:
            if key.endswith("interceptor.classes") and any(
                "Monitoring" not in interceptor.text for interceptor in value.items()
            ):
                support_of("mm2").check(self.broker, "flow", key[key.rindex("interceptor") :], value.at)

    def internal_topics(self, flow: str) -> tuple[str, ...]:
        """Return the topics that a flow never replicates."""
        if not self.context.version.at_least(4):
            return "__*", ".*", *_FORMERLY_INTERNAL
        uses_separator = self.is_true(flow, "replication.policy.internal.topic.separator.enabled")
        mark = self.separator(flow) if uses_separator else "."
        return "__*", ".*", f"mm2*{mark}internal", f"*{mark}checkpoints{mark}internal"

    def exclusions(self, flow: str) -> Value | None:
        """Return a flow's exclude list. Without a stated version, `topics.blacklist` indicates an older Kafka."""
        former, version = self.value(flow, "topics.blacklist"), self.context.version
        if former is not None and version.numbers and version.at_least(4):
            self.report_unused(former.at, "Kafka 4.0 removed `topics.blacklist`", "rename it to `topics.exclude`")
            former = None
        return self.value(flow, "topics.exclude") or former

    def report_unused(self, at: At, reason: str, help_: str) -> None:
        """Report a setting that has no effect in this Kafka version."""
        assumed = self.context.version.assumed("Kafka", support_of("mm2").current)
        self.broker.report(
            "MOM805", at, phrase("under-assumption", why=reason, assumed=assumed), help_, label="never used"
        )

    def topic_list(self, value: Value, key: str) -> tuple[list[Token], list[Token]]:
        """Return the exact filters of the setting `key`, and filters that enclose its unknown expressions."""
        return read_topic_list(self.broker, value.items(), key)

    def filters(self, flow: str, add: str, place: At) -> list[Filter]:
        """Return a flow's filters, with the exclusions first."""
        internal = self.internal_topics(flow)
        filters = [Filter(pattern, "", "", place, denied=True, is_built_in=True) for pattern in internal]
        custom = self.value(flow, "topic.filter.class")
        if custom is not None and not custom.text.strip().endswith(".DefaultTopicFilter"):
            message = phrase("unknown-filter-class")
            self.broker.incomplete(custom.at, message, DECLARE_LINKS, effect=Effect.FILTER)
            return [*filters, Filter("*", "", add, place)] if self.context.widen else []
        denied = [Token(pattern, place) for pattern in EXCLUDED_BY_DEFAULT if pattern not in internal]
        included = [Token("*", place)]
        # Globs that enclose the unknown expressions in the exclude list, and those in the topic list.
        guessed: list[Token] = []
        possible: list[Token] = []
        if (excluded := self.exclusions(flow)) is not None:
            denied, guessed = self.topic_list(excluded, "topics.exclude")
        if (topics := self.value(flow, "topics")) is not None:
            included, possible = self.topic_list(topics, "topics")
        if _FORMERLY_INTERNAL[0] in internal:
            for topic in [*included]:
                if any(glob_covers(glob, topic.text) for glob in _FORMERLY_INTERNAL):
                    included.remove(topic)
                    reason = phrase("internal-topic", name=topic.text)
                    self.report_unused(topic.at, reason, "rename the topic, or upgrade to Kafka 4.0")
        if self.context.widen:
            included += possible
        else:
            denied += guessed
            included = [topic for topic in included if not any(glob_covers(glob, topic.text) for glob, _ in guessed)]
        for pattern, at in _distinct(denied):
            filters.append(Filter(pattern, "", "", at, denied=True, is_built_in=pattern in EXCLUDED_BY_DEFAULT))
        # `fix` must not edit a global list for one flow, so such filters are located at the flow.
        is_own = self.has_own_topics(flow)
        return filters + [Filter(pattern, "", add, at if is_own else place) for pattern, at in _distinct(included)]


def _as_rename(problem: Problem) -> Problem:
    return replace(problem, effect=Effect.RENAME) if isinstance(problem, Gap) else problem


def _distinct(globs: Sequence[tuple[str, At]]) -> list[tuple[str, At]]:
    """Return the first occurrence of each glob that no other glob covers."""
    first = dict(reversed(globs))
    return [(name, first[name]) for name in without_covered(name for name, _ in globs)]


def read_topic_list(broker: BrokerBuilder, items: Iterable[Token], key: str) -> tuple[list[Token], list[Token]]:
    """Return the exact filters of a list, and filters that enclose its unknown expressions."""
    exact: list[Token] = []
    enclosing: list[Token] = []
    for text, at in _expressions([*items]):
        if broker.is_unknown(text.replace("(?<", ""), at, phrase("setting", key=key), effect=Effect.FILTER):
            enclosing.append(Token("*", at))
            continue
        try:
            filters = globs_of(parse(text))
            if (filters is None or not set("".join(filters)) <= {*ALPHABET, *"*?"}) and not _matches_a_name(text):
                help_ = f"separate topics with commas; {AS_TYPED}"
                message = phrase("matches-no-topic-name", pattern=text[:80])
                broker.report("MOM805", at, message, help_, label="never used")
                continue
            exact += [Token(pattern, at) for pattern in filters or [f"/{text}/"]]
        except Malformed as error:
            message = phrase("invalid-java-regex", pattern=text[:80])
            help_ = _HELP.get(reason_of(str(error)), "correct the expression")
            broker.report("MOM813", at, message, help_, label=str(error))
        except Unsupported as error:
            message = phrase("unsupported-java-regex", pattern=text[:80], key=key)
            help_ = f"{error}; use character classes, repetition, alternatives, groups and lookahead"
            broker.incomplete(at, message, help_, effect=Effect.FILTER)
            enclosing.append(Token(enclosing_glob(text), at))
    return exact, enclosing


def _matches_a_name(expression: str) -> bool:
    """Return whether an expression matches a text of the characters that Kafka allows. May raise `Unsupported`."""
    return any(state.accepts for state in automaton_of(expression))


def _expressions(items: Sequence[Token]) -> Sequence[Token]:
    """Return independent expressions. MirrorMaker joins the items with ``|``, so a group or flag can span several."""
    for number, (text, at) in enumerate(items[:-1]):
        if "(?i)" in text or any(text.count(opening) > text.count(closing) for opening, closing in ("()", "[]", "{}")):
            return [*items[:number], Token("|".join(token.text for token in items[number:]), at.to(items[-1].at))]
    return items


def check_flow_values(broker: BrokerBuilder, value_of: Callable[[str], Token | None]) -> None:
    """Report the typed settings of a flow. Other invalid text may be a placeholder that a script replaces."""
    for key, valid in _TYPES.items():
        value = value_of(key)
        if value is None:
            continue
        text = value.text.strip()
        if re.fullmatch(rf"{valid}{_REMARK}|([\"']){valid}\1(?:{_REMARK})?", text):
            _report(broker, key, value, AS_TYPED)
        elif valid == _BOOLEAN and text.lower() in _OTHER_BOOLEANS:
            _report(broker, key, value, "write `true` or `false`")


def check_storage_replicas(broker: BrokerBuilder, key: str, factor: Token) -> None:
    """Report a topic of a worker that has no replicas. The value -1 stands for the brokers' default."""
    if re.fullmatch(r"-?[0-9]{1,9}", factor.text) and int(factor.text) < 1 and int(factor.text) != -1:
        message = phrase("worker-without-replicas", key=key)
        broker.report("MOM813", factor.at, message, "set it to 1 or more", label="invalid value")


def check_servers(broker: BrokerBuilder, servers: Token) -> None:
    """Report a list of bootstrap servers that has a comment or quotes."""
    if re.fullmatch(rf"[^#]*:[0-9]+{_REMARK}|([\"'])[^#]*:[0-9]+\1(?:{_REMARK})?", servers.text.strip()):
        _report(broker, "bootstrap.servers", servers, AS_TYPED)


def _report(broker: BrokerBuilder, key: str, value: Token, help_: str) -> None:
    broker.report("MOM813", value.at, phrase("value-not-parsed", key=key), help_, label="invalid value")


def globs_of(expression: Alternation) -> list[str] | None:
    """Return the fewest globs that match the same names as a parsed expression, or None if there are none."""
    globs = expanded(expression)
    return None if globs is None else without_covered(globs)


def glob_of(pattern: str) -> str:
    """Return a glob that covers the topics of a filter's pattern, which may hold a regular expression."""
    expression = expression_in(pattern)
    return pattern if expression is None else enclosing_glob(expression)


def without_covered(several: Iterable[str]) -> list[str]:
    """Return the globs that no other glob covers, in order. Of two that cover each other, keep the first."""
    kept = list(dict.fromkeys(several))
    position = {glob: number for number, glob in enumerate(kept)}
    # A glob covers only the globs that start with the text before its first wildcard.
    by_prefix: dict[str, list[str]] = {}
    for glob in kept:
        if "*" in glob or "?" in glob:  # A name covers only itself.
            by_prefix.setdefault(re.split(r"[*?]", glob)[0], []).append(glob)
    lengths = set(map(len, by_prefix))

    def is_covered(glob: str) -> bool:
        rivals = (other for length in lengths for other in by_prefix.get(glob[:length], ()))
        wider = (other for other in rivals if other != glob and glob_covers(other, glob))
        return any(position[other] < position[glob] or not glob_covers(glob, other) for other in wider)

    return [glob for glob in kept if not is_covered(glob)] if by_prefix else kept


def glob_covers(wide: str, narrow: str) -> bool:
    """Return whether `wide` matches every name that `narrow` matches, as far as their signs show one by one.

    Unlike `momlint.model.topology.covering.covers`, it builds no automaton, so it misses that ``?*`` covers ``*?`` and
    that ``/a+/`` covers ``aa``. A reader compares every pair of a list, and may not import the topology.
    """
    if expression_in(wide) or expression_in(narrow):
        return wide in ("*", narrow)
    if "?" not in wide and "*" not in wide[:-1]:  # Nearly all filters and ACLs are names or prefixes.
        return narrow.startswith(wide[:-1]) if wide.endswith("*") else wide == narrow
    ending = wide.rpartition("*")[2].rpartition("?")[2]
    return narrow.endswith(ending) and subsumes(glob_words(wide), glob_words(narrow))


def acl_overlap(pattern: str, glob: str) -> str | None:
    """Return `pattern`, a literal or prefixed ACL, if it matches some name that `glob` matches."""
    if not pattern.endswith("*"):
        return pattern if glob_covers(glob, pattern) else None
    head, star, _ = glob.partition("*")
    fits = all(sign in ("?", other) for sign, other in zip(head, pattern[:-1], strict=False))
    return pattern if fits and (star or len(head) >= len(pattern) - 1) else None


def cluster_identifiers(alias: str, own: set[str], other: set[str]) -> set[str]:
    """Return the identifiers of one end of a connector, given the bootstrap servers of both ends.

    Each site usually reaches its own cluster by a local name and the others by external names. Only the alias shows
    that two such addresses are one cluster, and different sites may use the same local name.
    """
    if _ROLE.search(alias) or not own or not other:
        return own
    qualified = {f"{server} {alias}" for server in own if is_local([server])}
    if is_local(own) == is_local(other):
        return own | qualified
    return {SITE + alias, *qualified, *(server for server in own if not is_local([server]) or alias.lower() in server)}


def is_local(hosts: Collection[str]) -> bool:
    """Return whether the identifiers are addresses that work only inside one site."""
    names = (re.split("[: ]", host)[0] for host in hosts if not host.startswith(SITE))
    return all("." not in name or name.endswith(".svc") for name in names)


def is_route_to(external: str, local: str) -> bool:
    """Return whether an external address is named after the Strimzi Service in a `canonical_address` local one."""
    service = re.split("[. ]", local)[0]
    if not service.endswith("-kafka-bootstrap") or not is_local([local]) or is_local([external]):
        return False
    return re.match(rf"{re.escape(service.removesuffix('bootstrap'))}(?:\w+-)?bootstrap\b", external) is not None


def canonical_address(server: str, namespace: str) -> str:
    """Normalise the address of localhost or a Kubernetes Service. A Strimzi cluster's listeners all get one name."""
    server = _STRIMZI_ROUTE.sub(r"\1bootstrap", _STRIMZI_POD.sub("", server))
    match = _SERVICE.fullmatch(_LOOPBACK.sub("localhost", server))
    if match is None:
        name, _, domain = server.partition(":")[0].partition(".")
        # Another cluster domain may belong to another Kubernetes cluster, so it stays in the name.
        is_service = ".svc." in domain and _STRIMZI.search(name)
        return f"{_STRIMZI.sub('-kafka-bootstrap', name)}.{domain}" if is_service else server
    name, stated, suffix, port = match.groups("")
    if suffix or (namespace and not stated):  # Outside Kubernetes, such names may belong to different clusters.
        name = _STRIMZI_BROKER.sub("-kafka-bootstrap", name)
    if _STRIMZI.search(name):
        name, port = _STRIMZI.sub("-kafka-bootstrap", name), ""
    elif stated and not suffix:
        return server
    namespace = stated or namespace
    return f"{name}{port}" if namespace in ("", "default") else f"{name}.{namespace}.svc{port}"
