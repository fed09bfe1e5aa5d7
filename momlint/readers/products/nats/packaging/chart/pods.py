"""Builds the pods and budgets of one release of the NATS chart, as its ``pod-template.yaml`` and ``_helpers.tpl`` do.

`read_extra_resources` reads the Services in the chart's ``extraResources``, and reports other entries that may affect
routing.
"""

from __future__ import annotations

import json
import re
from collections.abc import Iterator, Mapping
from dataclasses import replace
from functools import partial
from typing import Final, NamedTuple

from momlint.base.phrasing import phrase
from momlint.base.versions import parse_version
from momlint.findings import Problem
from momlint.readers.formats.kubernetes import BUDGET
from momlint.readers.formats.kubernetes.charts.adapters import CHART_LABELS
from momlint.readers.formats.kubernetes.model.cluster import Budget, Pod, PodSet, doubt_about
from momlint.readers.formats.kubernetes.model.mappings import build, is_on, merged, section
from momlint.readers.formats.kubernetes.model.objects import KubernetesObject, labels, tables
from momlint.readers.formats.kubernetes.model.patches import customised
from momlint.readers.formats.kubernetes.model.workloads import replica_count
from momlint.readers.formats.kubernetes.placement.budgets import generated_budget
from momlint.readers.formats.kubernetes.placement.selectors import stateful_pods
from momlint.readers.products.nats.declared import WholeConfiguration
from momlint.readers.products.nats.packaging.chart import layouts
from momlint.readers.products.nats.packaging.chart.layouts import Servers
from momlint.source.generated_text import TextBuilder
from momlint.source.values import Invalid, Scalar, Table, Value, text_at, walk

CONFIG = "/etc/nats-config/nats.conf"
#: The largest number of values in the configuration after patches.
MAX_VALUES = 50_000
#: The paths of the values that may change how the server starts, or whose result only Helm knows.
_UNMODELLED = re.compile(
    r"(?:container|podTemplate|statefulSet)\.(?:patch|merge\.(?:.*\.)?(?:containers|command|args|ports))\b"
    r"|(?:config|container|service)\..*\$tplYaml"
)

#: Matches ``key.path=value`` in a stream that copies messages, another server, or a Service that was not read.
_ROUTING = re.compile(
    r"^spec\.(?:mirror|sources|republish)\b|\b(?:mirror|sources|republish)\"?:|--(?:mirror|source|republish|routes)\b"
    r"|image[=:] *(?:\S*/)?nats(?::|$)|kind[=:] *Service\b|^\$tplYaml\w*=\s*\{\{-? *(?:include|tpl|toYaml)"
)
_LINK_PORTS = ("leafnodes", "cluster", "gateway", "websocket", "mqtt")

_INSTANCE: Final = "app.kubernetes.io/instance"


def read_pods(release: NatsRelease, owner: KubernetesObject, problems: list[Problem]) -> list[Pod]:
    """Read a release as one pod for each replica, and report the values that are not read in `problems`."""
    at, values = owner.name, release.values
    servers = release.servers(at)
    owner = replace(owner, namespace=values.string("namespaceOverride") or release.namespace)
    container, spec = _container(values, at), customised(Table(), values.table("podTemplate")).table("spec")
    store = values.table("configMap")
    if "data" in store.table("merge") or store.get("patch"):
        raise Invalid(values.at["configMap"], phrase("config-map-changed"))
    writer = _Writer(at)
    writer.entries(servers.config, 0)
    names, unread = read_extra_resources(values, servers.config)
    names += outer_names(customised(Table(), values.table("service")))
    problems += unread
    labels = {
        "app.kubernetes.io/name": values.string("nameOverride") or release.chart,
        "app.kubernetes.io/instance": release.name,
        "app.kubernetes.io/component": "nats",
    }
    pods, is_whole = [], release.is_whole
    for index in range(servers.replicas):
        name = f"{servers.name}-{index}"
        pod = Pod(owner, name, "nats", _image(values), {CONFIG: writer.builder}, container=container, spec=spec)
        pod.command = [at.with_value(word) for word in ("nats-server", "--config", CONFIG)]
        pod.environment = {"POD_NAME": at.with_value(name), "SERVER_NAME": at.with_value(servers.prefix + name)}
        pod.hostname, pod.subdomain = name, servers.headless
        pod.replica_names, pod.volumes = [name], servers.file_store.volumes
        pod.fixed_values = servers.file_store.fixed_values
        pod.hosts = [f"{name}.{servers.headless}.{owner.namespace}.svc.{servers.domain}"]
        pod.pod_sets = partial(pod_sets, owner, values, servers, labels, is_legacy=release.is_legacy)
        pod.declared = WholeConfiguration() if is_whole else None
        pod.labels, pod.shared_services = labels, [servers.service, servers.headless, *names]
        pod.release_name = servers.name if servers.replicas == 1 else ""
        pod.size_setting, pod.link_switch = servers.size_setting, servers.link_switch
        if not index:
            pod.services = pod.shared_services
            if is_whole and (ports := layouts.service_ports(values)):
                pod.service_ports = {servers.service: ports}
        pods.append(pod)
    return pods


class NatsRelease(NamedTuple):
    """An installation of the chart. `chart` is its name or alias. `version` may be a range, or empty."""

    name: str
    namespace: str
    values: Table
    chart: str = "nats"
    version: str = ""
    #: Whether the repository states the release, and has no further values for it.
    has_all_values: bool = False

    @property
    def is_legacy(self) -> bool:
        """Return whether the chart is older than 1.0."""
        major = re.match(r"[\^~=v ]*([0-9]+)\.", self.version)
        return major[1] == "0" if major else "config" not in self.values

    @property
    def is_whole(self) -> bool:
        """Return whether the derived configuration has all logins, TLS settings and ports of the rendered one."""
        if self.is_legacy or not self.has_all_values:
            return False
        return not any(_UNMODELLED.match(".".join(path)) for path, _ in walk(self.values))

    def servers(self, at: Scalar) -> layouts.Servers:
        """Return the release's servers. Raise `Invalid` for malformed values."""
        values = self.values
        chart = values.string("nameOverride") or self.chart
        name = values.string("fullnameOverride") or (self.name if chart in self.name else f"{self.name}-{chart}")
        name, namespace = name[:63].removesuffix("-"), values.string("namespaceOverride") or self.namespace
        if self.is_legacy:
            return layouts.legacy(values, name, namespace, at, chart, parse_version(self.version.lstrip("^~= "), ""))
        return layouts.current(values, name, namespace, at)


def _image(values: Table) -> str:
    """Return the server's image. Without a tag, the version is the current one."""
    nats, image = values.table("nats"), values.table("container").table("image")
    legacy = nats.get("image")
    if isinstance(legacy, Scalar):
        return legacy.value
    tag = image.string("tag") or nats.table("image").string("tag")
    return f"{image.string('repository') or 'nats'}:{tag or 'latest'}"


def _container(values: Table, at: Scalar) -> Table:
    variables = values.table("container").table("env")
    entries: list[Value] = [
        merged(build(at, name=variables.at[name]), value if isinstance(value, Table) else build(at, value=value))
        for name, value in variables.items()
    ]
    return customised(build(at, env=entries), values.table("container"))


class _Writer:
    """Writes a configuration as the chart does: with sorted keys, ``$include`` entries and unquoted ``<< >>``."""

    def __init__(self, at: Scalar) -> None:
        self.builder = TextBuilder(at)
        self._count = 0

    def entries(self, table: Table, depth: int) -> None:
        for key, value in sorted(table.items()):
            at = table.at[key]
            if key.startswith("$tplYaml"):
                self.builder.add("{% include template %}\n", at)
            elif value is not None:
                self.builder.add(
                    "include " if key.endswith("$include") else f"{json.dumps(key, ensure_ascii=False)}: ", at
                )
                self._value(value, at, depth + 1)
                self.builder.add("\n")

    def _value(self, value: Value, at: Scalar, depth: int) -> None:
        """Write a chart value as nats-server configuration. `at` locates a value that has no location of its own.

        A ``$tplYaml`` map becomes a template tag, and a string such as ``<< $NAME >>`` is written without quotes. Raise
        `Invalid` if the configuration is too large or too deep.
        """
        self._count += 1
        if self._count > MAX_VALUES or depth > 64:
            raise Invalid(at, phrase("chart-config-too-large", limit=MAX_VALUES))
        if isinstance(value, Table) and len(value) == 1 and (key := next(iter(value))).startswith("$tplYaml"):
            self.builder.add("{{ a Helm template }}", value.at[key])
        elif isinstance(value, Table):
            self.builder.add("{\n", next(iter(value.at.values()), at))
            self.entries(value, depth)
            self.builder.add("}")
        elif isinstance(value, list):
            self.builder.add("[\n", at)
            for item in value:
                self._value(item, at, depth + 1)
                self.builder.add("\n")
            self.builder.add("]")
        elif value and value.value.startswith("<< ") and value.value.endswith(" >>"):
            self.builder.copy(value, 3, len(value.value) - 3)
        else:
            self.builder.add_json(value, at)


def read_extra_resources(values: Table, config: Table) -> tuple[list[str], list[Problem]]:
    """Return the additional host names of a release, and a problem for each entry that is not read."""
    names, problems = [], []
    ports = {key: block.string("port") for key in _LINK_PORTS if isinstance(block := config.get(key), Table)}
    for entry in values.entries("extraResources"):
        hosts = _hosts(entry, ports) if isinstance(entry, Table) and entry.get("kind") else None
        if hosts is not None:
            names += hosts
        elif at := next(
            (scalar for path, scalar in walk(entry) if _ROUTING.search(f"{'.'.join(path)}={scalar.value}")), None
        ):
            message = phrase("extra-resource")
            problems.append(at._replace(end=at.start).problem(message, "check the output of `helm template` instead"))
    return names, problems


def _hosts(resource: Table, ports: dict[str, str]) -> list[str] | None:
    """Return the names of a Service for the release's link ports. Return None for anything that needs rendering."""
    if resource.string("kind") != "Service" or "externalName" in (spec := resource.table("spec")):
        return None
    pairs = [
        (service_port.string("port"), service_port.string("targetPort") or service_port.string("port"))
        for service_port in tables(spec, "ports")
    ]
    links = [(port, ports.get(target, target)) for port, target in pairs if ports.get(target, target) in ports.values()]
    if not links:
        return []
    metadata = resource.table("metadata")
    if isinstance(metadata.get("name"), Table) or any(port != target for port, target in links):
        return None
    return [metadata.string("name"), *outer_names(resource)]


def outer_names(service: Table) -> list[str]:
    """Return the names and addresses of a Service outside its cluster."""
    annotations = service.table("metadata").table("annotations")
    names = [name for key in annotations if key.endswith("/hostname") for name in annotations.string(key).split(",")]
    return [name.strip(" .") for name in (*names, service.table("spec").string("loadBalancerIP")) if name]


def pod_sets(
    owner: KubernetesObject, values: Table, servers: Servers, selector: Mapping[str, str], *, is_legacy: bool
) -> list[PodSet]:
    """Return the servers, which the chart selects by the labels `selector`, and its tool pod. May raise `Invalid`."""
    at = owner.name
    if is_legacy:
        raise Invalid(at, "its chart is older than 1.0")
    stateful_set = build(at, spec=build(at, template=_template(values, selector, at)))
    spec = customised(stateful_set, values.table("statefulSet")).table("spec")
    # A values file is no object of an operator, and does not state the name of its release.
    guessed = () if owner.operator else (_INSTANCE,)
    members = PodSet(
        owner=owner,
        cluster_names=[servers.name, selector["app.kubernetes.io/name"], selector[_INSTANCE]],
        at=section(values, "config.cluster").scalar("replicas") or at,
        pods=stateful_pods(f"{servers.name}-{ordinal}" for ordinal in range(servers.replicas)),
        labels=labels(section(spec, "template.metadata.labels")),
        spec=section(spec, "template.spec"),
        selector={key: value for key, value in selector.items() if key not in guessed},
        guessed_labels=guessed,
        affinity_place="`podTemplate.merge.spec` of the chart's values",
        spread_place="`podTemplate.merge.spec` of the chart's values",
        drain_advice="set `podDisruptionBudget.enabled: true` in the chart's values",
        budgets=[*_budgets(owner, values, servers.name, selector)],
        is_size_known=replica_count(spec, servers.replicas) == servers.replicas,
        doubt=doubt_about(owner),
    )
    if not _is_enabled(values.table("natsBox")):
        return [members]
    box = PodSet(
        owner=owner,
        cluster_names=[f"{servers.name}-box"],
        at=at,
        pods={f"{servers.name}-box": {}},
        labels={**_labels(values, selector), "app.kubernetes.io/component": "nats-box"},
        guessed_labels=guessed,
        are_members=False,
    )
    return [members, box]


def _labels(values: Table, selector: Mapping[str, str]) -> dict[str, str]:
    return {**labels(section(values, "global.labels")), **selector, **CHART_LABELS}


def _template(values: Table, selector: Mapping[str, str], at: Scalar) -> Table:
    options = values.table("podTemplate")
    by_key = options.table("topologySpreadConstraints")
    constraints: list[Value] = []
    for key in sorted(key for key in by_key if by_key[key] is not None):
        place = by_key.at[key]
        added = build(place, topologyKey=place, labelSelector=build(place, matchLabels=build(place, **selector)))
        constraints.append(merged(by_key.table(key), added))
    metadata = build(at, labels=build(at, **_labels(values, selector)))
    return customised(build(at, metadata=metadata, spec=build(at, topologySpreadConstraints=constraints)), options)


def _budgets(owner: KubernetesObject, values: Table, name: str, selector: Mapping[str, str]) -> Iterator[Budget]:
    options, at = values.table("podDisruptionBudget"), values.at.get("podDisruptionBudget", owner.name)
    if _is_enabled(options):
        spec = build(at, maxUnavailable="1", selector=build(at, matchLabels=build(at, **selector)))
        body = customised(build(at, spec=spec), options)
        advice = "make `maxUnavailable: {count}` the only limit in `podDisruptionBudget.merge.spec`"
        yield Budget(generated_budget(owner, at.with_value(options.string("name") or name), body), advice=advice)
    for entry in values.entries("extraResources"):
        mention = next((value for _, value in walk(entry) if BUDGET in value.value), None)
        if mention and isinstance(entry, Table):
            own_name = mention.with_value(text_at(entry, "metadata", "name") or "extraResources")
            doubt = "" if mention.value == BUDGET else "a template in `extraResources` creates a budget"
            yield Budget(generated_budget(owner, own_name, entry), doubt)


def _is_enabled(options: Table) -> bool:
    return "enabled" not in options or is_on(options)
