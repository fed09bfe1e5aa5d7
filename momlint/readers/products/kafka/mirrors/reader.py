"""Reads and edits MirrorMaker 2's ``mm2.properties``: the Kafka clusters and the enabled flows between them."""

from __future__ import annotations

import re
from collections.abc import Iterator
from functools import partial
from itertools import permutations
from typing import Final

from momlint.base.phrasing import phrase
from momlint.base.spelling import most_alike
from momlint.findings import Severity
from momlint.model.facts.settings import MIRROR_INTERNAL_REST
from momlint.model.network.applications import ApplicationUse, ClientSession
from momlint.model.network.hop_facts import SizeLimit
from momlint.model.network.locations import TOP, At, Token
from momlint.model.network.model import Node
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.certificates import name_in
from momlint.readers.products.context import ReaderContext
from momlint.readers.products.java_placeholders import fill
from momlint.readers.products.kafka import is_connector
from momlint.readers.products.kafka.mirrors.connect import add_connectors, connectors_in, default_limit, stated_limit
from momlint.readers.products.kafka.mirrors.flows import (
    CreatedTopics,
    FlowClients,
    FlowReader,
    IdleWorkers,
    MirrorFlows,
    check_flow_values,
    check_servers,
    check_storage_replicas,
)
from momlint.readers.products.kafka.mirrors.sessions import ClientSettings, session_of, worker_uses
from momlint.readers.products.properties_syntax import JavaProperty, Value, read_properties
from momlint.readers.products.refused_links import report_missing
from momlint.readers.products.support import support_of
from momlint.readers.products.templates import RENDER, mask_template
from momlint.readers.products.text import read_text
from momlint.source.decoding import Text
from momlint.source.files import File
from momlint.source.patching import Patches
from momlint.source.placeholders import PLACEHOLDER, unknown_names
from momlint.source.writer import EditSite, Writer

#: The key of a flow setting, such as ``east->west.topics``. The first group is the source alias. The other groups are
#: not used, because both an alias and a setting may contain dots.
_FLOW: Final = re.compile(r"(.+?)->(.+)\.([^.]+(?:\.[^>]*)?)")
#: Flow settings that have an effect even if the flow is disabled.
_HEARTBEAT_KEY: Final = re.compile(r"\.(?:emit\.)?heartbeats\.")
#: The largest numbers of misspelt settings to report, and of clusters that a global `enabled` joins.
_MAX_NOTES, _MAX_CLUSTERS = 20, 50
_HEARTBEATS: Final = "emit.heartbeats.enabled"
#: Earlier releases start a worker for every pair of clusters, even without heartbeats.
_SKIPS_WORKERS_FROM: Final = (2, 7, 1)
#: The settings that affect routing.
_ROUTING_KEYS: Final = (
    "clusters",
    "topics",
    "topics.exclude",
    "topics.blacklist",
    "replication.policy.class",
    "replication.policy.separator",
    "topic.filter.class",
    "enabled",
)


def read(file: File, context: ReaderContext) -> BrokerBuilder:
    """Read an ``mm2.properties`` or a connector file. Bad content becomes a problem, never an exception."""
    text, problems, is_text = read_text(file.data, file.name, latin1=True)
    broker = BrokerBuilder("mm2", [(file.name, text)], problems=problems, id=context.id, shares_nodes=True)
    if is_text and is_connector(text.text.encode("utf-8", "replace")):
        connectors, errors = connectors_in(file.name, text)
        broker.problems += errors
        add_connectors(broker, connectors, context)
    elif is_text:
        _Reader(broker, context).run()
    if not broker.nodes:
        broker.nodes.append(Node("", TOP))
    return broker


class _Reader(FlowReader):
    def __init__(self, broker: BrokerBuilder, context: ReaderContext) -> None:
        super().__init__(broker, context)
        source, self.partial = mask_template(broker, 0)
        written = list(read_properties(Text(source)))
        self.providers.update(
            provider.text for key, value in written if key.text == "config.providers" for provider in value.items()
        )
        self.settings: dict[str, JavaProperty] = {}
        for key, value in written:
            name = fill(key.text, context.variables)
            if PLACEHOLDER.fullmatch(key.text):
                self.partial = True
                broker.incomplete(key.at, phrase("generated-settings"), RENDER)
            # The last value of a key wins.
            self.settings[name] = JavaProperty(Token(name, key.at), value.substitute(PLACEHOLDER, self.resolve))

    def run(self) -> None:
        clusters = self.read_clusters()
        for (source, target), at in self.mentioned_flows(clusters).items():
            self.flow(source, target, at, clusters)
        if self.flows and not self.partial:
            self.broker.settings_as(MirrorFlows).idle_workers = [*self.idle_workers(clusters)]
        self.report_misspellings(clusters)
        self.check_interceptors((key, setting.value) for key, setting in self.settings.items())
        # A global setting is read once for each flow.
        unique = {(problem.span, problem.message): problem for problem in self.broker.problems}
        self.broker.problems[:] = unique.values()

    def read_clusters(self) -> dict[str, Token]:
        """Add a node for each known alias in the setting `clusters`, and return the aliases."""
        clusters: dict[str, Token] = {}
        declared = self.settings.get("clusters")
        if declared is not None:
            for token in declared.value.items():
                if self.is_unknown(token, "cluster alias"):
                    self.partial = True
                else:
                    clusters.setdefault(token.text, token)
        for key, setting in self.settings.items():
            if key.endswith((*_ROUTING_KEYS, "bootstrap.servers")) and not self.partial:
                self.partial = self.is_unknown(setting.key, "setting name")
        is_client = "bootstrap.servers" in self.settings and not any("->" in key for key in self.settings)
        if declared is None and is_client:
            message = phrase("client-properties")
            self.broker.incomplete(TOP, message, "check the connectors, then exclude this file")
        elif not clusters and not self.partial:
            at = declared.key.at if declared is not None else TOP
            self.broker.report(
                "MOM813",
                at,
                phrase("no-clusters"),
                "add `clusters = A, B` and the servers of each: `A.bootstrap.servers = a.example:9092`",
            )
        for name, token in clusters.items():
            self.cluster(name, token)
        return clusters

    def mentioned_flows(self, clusters: dict[str, Token]) -> dict[tuple[str, str], At]:
        """Return the source and target of each flow that has a setting. A global `enabled` applies to every pair."""
        flows: dict[tuple[str, str], At] = {}
        for key, setting in self.settings.items():
            match = _FLOW.fullmatch(key)
            if match is not None and not unknown_names(key) and not _HEARTBEAT_KEY.search(key):
                flow = self.flow_of(match[1], key.partition("->")[2], clusters)
                flows.setdefault(flow, setting.key.at)
        if "enabled" in self.settings:
            at = self.settings["enabled"].key.at
            if len(clusters) > _MAX_CLUSTERS:
                message = phrase("enabled-cluster-limit", limit=_MAX_CLUSTERS)
                self.broker.incomplete(at, message, "enable each flow separately")
            for source, target in permutations(list(clusters)[:_MAX_CLUSTERS], 2):
                flows.setdefault((source, target), at)
        return flows

    def flow_of(self, source: str, rest: str, clusters: dict[str, Token]) -> tuple[str, str]:
        """Return the source and target aliases of a flow setting. An alias may contain dots."""
        known = [name for name in clusters if rest.startswith(f"{name}.")]
        return source, max(known, key=len) if known else rest.partition(".")[0]

    def cluster(self, name: str, token: Token) -> None:
        servers = self.settings.get(f"{name}.bootstrap.servers") or self.settings.get("bootstrap.servers")
        if servers is None and not self.partial:
            self.broker.report(
                "MOM813",
                token.at,
                phrase("no-bootstrap-servers", name=name),
                f"add `{name}.bootstrap.servers = host:9092`",
                label="no bootstrap.servers",
            )
        if servers is not None:
            check_servers(self.broker, Token(servers.value.text, servers.value.at))
        self.broker.nodes.append(Node(name, token.at, frozenset(() if servers is None else self.hosts(servers.value))))

    def value(self, flow: str, key: str) -> Value | None:
        """Return a flow's own value for a setting, else the global value."""
        setting = self.settings.get(f"{flow}.{key}") or self.settings.get(key)
        return None if setting is None else setting.value

    def token(self, flow: str, key: str) -> Token | None:
        """Return `value` as a token."""
        value = self.value(flow, key)
        return None if value is None else Token(value.text, value.at)

    def has_worker(self, flow: str, enabled: Value) -> bool:
        """Return whether MirrorMaker starts a worker for an enabled flow. This test does not trim values."""
        is_own = f"{flow}.enabled" in self.settings
        may_have_one = self.is_true(flow, _HEARTBEATS) or self.always_has_worker(flow)
        if (is_own and enabled.text.lower() == "true") or may_have_one:
            return True
        if is_own:
            message = phrase("enabled-with-space", flow=flow)
            self.broker.report("MOM805", enabled.at, message, "remove the white space", label="never used")
        return False

    def always_has_worker(self, flow: str) -> bool | None:
        """Return whether a flow gets a worker even if it is off, or None if that is unknown."""
        heartbeats = self.value(flow, _HEARTBEATS)
        if heartbeats is None or not self.context.version.at_least(*_SKIPS_WORKERS_FROM):
            return True
        return None if unknown_names(heartbeats.text) else heartbeats.text.lower() == "true"

    def idle_workers(self, clusters: dict[str, Token]) -> Iterator[IdleWorkers]:
        """Yield the workers of the unused flows into each cluster. They share the settings of that cluster."""
        used = {flow.route.id for flow in self.flows}
        aliases = list(clusters)[:_MAX_CLUSTERS]
        for target, token in clusters.items():
            unused = [source for source in aliases if source != target and f"{source}->{target}" not in used]
            certain = [source for source in unused if self.always_has_worker(f"{source}->{target}")]
            sources = certain or [source for source in unused if self.always_has_worker(f"{source}->{target}") is None]
            session = self.worker_session(target)
            if not sources or session is None:
                continue
            uses: list[ApplicationUse] = []
            creates: list[CreatedTopics] = []
            for source in sources:
                # A worker can start without writing.
                uses += (use for use in self.worker_needs(source, target, session.at) if use.direction == "reads")
                creates += self.worker_topics(source, target, token.at, advised_prefix=f"{target}.")
            session = session._replace(uses=tuple(uses), doubt="" if certain else "heartbeats are off")
            yield IdleWorkers(target, session, tuple(creates), self.idle_purpose(sources[0], target))

    def idle_purpose(self, source: str, target: str) -> str:
        """Explain the worker of an unused flow, and how to avoid it."""
        flow = f"{source}->{target}"
        can_skip = self.context.version.at_least(*_SKIPS_WORKERS_FROM)
        remedy = f"`{flow}.{_HEARTBEATS}` is `false`" if can_skip else f"`--clusters` omits `{target}`"
        return f"the unused flow `{flow}` also gets a worker, which creates topics at `{target}`, unless {remedy}"

    def is_enabled(self, source: str, target: str, at: At, clusters: dict[str, Token]) -> bool:
        """Return whether a flow certainly runs. Report settings for a flow that cannot run."""
        flow = f"{source}->{target}"
        missing = next((name for name in (source, target) if name not in clusters), None)
        enabled = self.value(flow, "enabled")
        if missing is None and enabled is not None:
            if source == target or self.is_unknown(enabled, phrase("setting", key="enabled")):
                return False
            if not enabled.text.strip("\"' ").lower().startswith("false"):
                check_flow_values(self.broker, lambda key: self.token(flow, key))
                for topic in self.worker_topics(source, target, at):
                    check_storage_replicas(self.broker, topic.key, Token(topic.factor or "", topic.at))
            return enabled.text.strip().lower() == "true" and self.has_worker(flow, enabled)
        if self.partial:
            return False
        if missing is not None:
            message = phrase("unlisted-cluster", name=missing, source=source, target=target)
            help_ = f"correct the alias, or add `{missing}` to `clusters`"
            report_missing(self.broker, Token(missing, at), message, help_, "unknown cluster")
        else:
            message = phrase("flow-disabled", flow=flow)
            help_ = f"add `{flow}.enabled = true`, or remove the setting"
            self.broker.report("MOM805", at, message, help_, label="never used")
        return False

    def flow(self, source: str, target: str, at: At, clusters: dict[str, Token]) -> None:
        """Add the link for a flow if it is enabled and its topic names are known."""
        flow = f"{source}->{target}"
        if not self.is_enabled(source, target, at, clusters):
            return
        enabled = self.settings.get(f"{flow}.enabled")
        place = enabled.key.at.to(enabled.value.at) if enabled is not None else at
        shared = self.settings.get("security.protocol")
        protocols = [self.settings.get(f"{alias}.security.protocol", shared) for alias in (source, target)]
        is_tls = all(protocol is not None and "SSL" in protocol.value.text.upper() for protocol in protocols)
        if read := self.read_flow(flow, source, target, place, is_tls=is_tls):
            emits = any(self.is_true(name, _HEARTBEATS) for name in (flow, f"{target}->{source}"))
            route = read.route._replace(size_limit=self.producer_limit(flow, target, read.route.at))
            self.add_flow(read._replace(route=route, emits=emits), self.clients(source, target))

    def producer_limit(self, flow: str, target: str, at: At) -> SizeLimit | None:
        """Return the size limit of the producer of the flow at `at`, or None if it is unknown."""
        for key in (f"{flow}.producer.override.max.request.size", f"{target}.producer.max.request.size"):
            if value := self.written(key):
                return stated_limit(value.text.strip(), value.at, key)
        if self.partial or any(key.endswith("max.request.size") for key in self.settings):
            return None
        return default_limit(at, f"{flow}.producer.override.max.request.size")

    def clients(self, source: str, target: str) -> FlowClients:
        """Return the clients of a flow. MirrorMaker copies the settings of a cluster to each of its clients."""
        flow = f"{source}->{target}."

        def client(end: str, alias: str, role: str) -> ClientSession | None:
            copied = (f"{alias}.{role}.", f"{alias}.", "")
            prefixes = (f"{flow}{end}.{role}.", *copied, f"{flow}{role}.", f"{flow}{end}.cluster.")
            return session_of(self.client_settings(*prefixes), self.namespace)

        producer = self.client_settings(f"{flow}producer.override.", f"{target}.producer.", f"{target}.", "")
        if worker := self.worker_session(target):
            worker = worker._replace(uses=self.worker_needs(source, target, worker.at))
        return FlowClients(
            consumer=client("source", source, "consumer"),
            producer=session_of(producer, self.namespace),
            worker=worker,
            source_admin=client("source", source, "admin"),
            target_admin=client("target", target, "admin"),
        )

    def worker_session(self, target: str) -> ClientSession | None:
        """Return the session of any worker at a cluster."""
        return session_of(self.client_settings(f"{target}.", ""), self.namespace)

    def client_settings(self, *prefixes: str) -> ClientSettings:
        """Return the settings of a client that takes each from the first prefix that has it."""
        return ClientSettings(self.written, prefixes, not self.partial, partial(name_in, self.context))

    def worker_needs(self, source: str, target: str, at: At) -> tuple[ApplicationUse, ...]:
        """Return the group and the topics that the worker of a flow uses."""
        names = (f"{source}-mm2", *(f"mm2-{use}.{source}.internal" for use in ("configs", "offsets", "status")))
        group = ClientSettings(self.written, (f"{target}.",))
        storage = ClientSettings(self.written, ("", f"{target}."))
        return worker_uses(group, storage, names, at)

    def written(self, key: str) -> Value | None:
        """Return the value of a whole key."""
        setting = self.settings.get(key)
        return None if setting is None else setting.value

    def created_topics(self, flow: str, source: str, target: str, place: At) -> Iterator[CreatedTopics]:
        """Add the topics of the flow's Connect worker."""
        yield from super().created_topics(flow, source, target, place)
        yield from self.worker_topics(source, target, place)

    def worker_topics(self, source: str, target: str, place: At, advised_prefix: str = "") -> Iterator[CreatedTopics]:
        """Yield the topics of a flow's worker. A global setting overrides the target's own.

        The advice about a default replication factor names the setting with `advised_prefix`.
        """
        storage = ClientSettings(self.written, ("", f"{target}."))
        for kind, topic in (("offset", "offsets"), ("config", "configs"), ("status", "status")):
            key = f"{kind}.storage.replication.factor"
            name = next((name for name in (key, f"{target}.{key}") if name in self.settings), advised_prefix + key)
            value = self.settings[name].value if name in self.settings else None
            stated = storage.get(f"{kind}.storage.topic")
            topic_name = "" if stated is None else stated.text.strip()
            yield self.created(topic_name or f"mm2-{topic}.{source}.internal", name, value, "3", place)

    def kept_settings(self, flow: str) -> Iterator[tuple[str, Token]]:
        """Add the setting of the whole process, which has no effect after the prefix of a flow."""
        yield from super().kept_settings(flow)
        if (value := self.written(MIRROR_INTERNAL_REST.name)) is not None:
            yield MIRROR_INTERNAL_REST.name, Token(value.text.strip(), value.at)

    def has_own_topics(self, flow: str) -> bool:
        return f"{flow}.topics" in self.settings

    def report_misspellings(self, clusters: dict[str, Token]) -> None:
        """Report keys that resemble a routing setting. Kafka has hundreds of other settings, which are ignored."""
        reported = 0
        for key, setting in list(self.settings.items())[:2000]:
            _, arrow, rest = key.partition("->")
            name = rest[len(self.flow_of("", rest, clusters)[1]) + 1 :] if arrow else key
            if len(name) > 40 or support_of("mm2").find("flow", name):
                continue
            near = most_alike(name, _ROUTING_KEYS if arrow else _ROUTING_KEYS[:-1], alike=0.85)
            if near and reported < _MAX_NOTES:
                reported += 1
                self.report_misspelling(setting.key, near)

    def report_misspelling(self, key: Token, meant: str) -> None:
        """Report an unknown key. No Kafka version reads a quoted key, so that one is reported as unused."""
        if key.text.strip("\"'") == meant:
            message = phrase("quoted-property", key=key.text)
            help_ = "remove the line, or remove its quotes and check the file again"
            self.broker.report("MOM805", key.at, message, help_, label="never used", severity=Severity.NOTE)
        else:
            message = phrase("unknown-property", key=key.text[:80], meant=meant)
            self.broker.report("MOM814", key.at, message, "check the spelling; momlint ignores this setting")


class MirrorMakerWriter(Writer):
    """Edits ``mm2.properties``."""

    def __init__(self, patches: Patches) -> None:
        super().__init__(patches)
        self.settings = list(read_properties(patches.text))

    def remove_forwarding(self, site: EditSite) -> None:
        """Remove a topic from a flow's list, or else disable the flow."""
        for setting in self.settings:
            items = list(setting.value.items())
            spans = [item.at.span for item in items]
            if setting.key.text.endswith(".topics") and site.span in spans and len(items) > 1:
                index = spans.index(site.span)
                ends = [self.patches.range(span) for span in spans]
                if index == 0:  # Remove the separator after the first item, or before any other.
                    start, end = ends[0][0], ends[1][0]
                else:
                    start, end = ends[index - 1][1], ends[index][1]
                self.patches.put(start, end, "")
                return
        self.disconnect(site)

    def disconnect(self, site: EditSite) -> None:
        """Disable the flow at the given source location."""
        flow = self.flow(site)
        for setting in self.settings:
            if setting.key.text == f"{flow}.enabled":
                self.write(setting, "false")
                return
        raise self.unsupported(site)

    def add_filter(self, site: EditSite, filter_: str) -> None:
        """Append a filter to the flow's topics as a regular expression."""
        flow = self.flow(site)
        if not re.fullmatch(r"[\w.*-]+", filter_):
            raise self.unsupported(site)
        written = filter_.replace(".", r"\\.").replace("*", ".*")
        for setting in self.settings:
            if setting.key.text == f"{flow}.topics" and setting.value.text:
                at = self.patches.index(setting.value.at.end_line, setting.value.at.end_column)
                self.patches.put(at, at, f", {written}")
                return
        raise self.unsupported(site)

    def flow(self, site: EditSite) -> str:
        """Return the name of the flow at the given source location."""
        for setting in self.settings:
            rows = range(setting.key.at.line, setting.value.at.end_line + 1)
            if site.row in rows and "->" in setting.key.text:
                return setting.key.text.rpartition(".")[0]
        raise self.unsupported(site)

    def write(self, setting: JavaProperty, value: str) -> None:
        """Replace the value of a setting."""
        at = setting.value.at
        self.patches.put(self.patches.index(at.line, at.column), self.patches.index(at.end_line, at.end_column), value)
