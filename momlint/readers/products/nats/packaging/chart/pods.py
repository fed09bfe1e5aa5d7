"""Builds the pods of one release of the NATS chart."""

from __future__ import annotations

import json
import re
from dataclasses import replace
from functools import partial
from typing import NamedTuple

from momlint.base.phrasing import phrase
from momlint.base.versions import parse_version
from momlint.findings import Problem
from momlint.readers.formats.kubernetes.model.cluster import Pod
from momlint.readers.formats.kubernetes.model.mappings import build, merged
from momlint.readers.formats.kubernetes.model.objects import KubernetesObject
from momlint.readers.formats.kubernetes.model.value_patches import customised
from momlint.readers.products.nats.declared import WholeConfiguration
from momlint.readers.products.nats.packaging.chart import layouts
from momlint.readers.products.nats.packaging.chart.extra_resources import outer_names, read_extra_resources
from momlint.readers.products.nats.packaging.chart.placement import pod_sets
from momlint.source.generated_text import TextBuilder
from momlint.source.values import Invalid, Scalar, Table, Value, walk

CONFIG = "/etc/nats-config/nats.conf"
#: The largest number of values in the configuration after patches.
MAX_VALUES = 50_000
#: The paths of the values that may change how the server starts, or whose result only Helm knows.
_UNMODELLED = re.compile(
    r"(?:container|podTemplate|statefulSet)\.(?:patch|merge\.(?:.*\.)?(?:containers|command|args|ports))\b"
    r"|(?:config|container|service)\..*\$tplYaml"
)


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
