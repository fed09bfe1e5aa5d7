"""Translates the ``Interconnect`` resources of the Qpid Dispatch (AMQ Interconnect) operator to router pods."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

from momlint.base.phrasing import phrase
from momlint.readers.formats.containers import MAX_REPLICAS
from momlint.readers.formats.kubernetes.addresses.networks import route_host
from momlint.readers.formats.kubernetes.model.cluster import KubernetesCluster, Pod
from momlint.readers.formats.kubernetes.model.mappings import pick
from momlint.readers.formats.kubernetes.model.objects import KubernetesObject, number, tables
from momlint.source.generated_text import TextBuilder
from momlint.source.values import Invalid, Table, table_of

_CONFIG: Final = "/etc/qpid-dispatch/qdrouterd.conf"
_LISTENERS: Final = {"listeners": "normal", "interRouterListeners": "inter-router", "edgeListeners": "edge"}
_CONNECTORS: Final = {"connectors": "normal", "interRouterConnectors": "inter-router", "edgeConnectors": "edge"}
#: The operator opens 5671 and 55671 if cert-manager is installed, and 55672 if not. The repository does not show which.
_DEFAULT_PORTS: Final = {"normal": ("5672", "5671", "8080"), "inter-router": ("55671", "55672"), "edge": ("45672",)}
#: The address prefixes that the operator adds to a resource without `addresses`, by distribution.
_DEFAULT_PREFIXES: Final = {"closest": ("closest", "unicast", "exclusive"), "multicast": ("multicast", "broadcast")}
#: The lists that become sections of the configuration, with the fields that affect routing.
_SECTIONS: Final = {
    "addresses": ("address", "prefix pattern distribution waypoint ingressPhase egressPhase enableFallback"),
    "autoLinks": ("autoLink", "address direction containerId connection externalAddress phase fallback"),
    "linkRoutes": ("linkRoute", "prefix pattern direction containerId connection addExternalPrefix delExternalPrefix"),
}


def read(cluster: KubernetesCluster) -> None:
    """Add a pod for each router of each resource."""
    for resource in cluster.of_kind("Interconnect"):
        with cluster.reading(resource):
            plan = resource.spec.table("deploymentPlan")
            # `Every` starts a router on each node, whatever the size is.
            is_sized = plan.string("placement") in ("", "Any", "AntiAffinity")
            size = (plan.scalar("size") if is_sized else None) or resource.name.with_value("1")
            count = number(size.value)
            if count is None or count > MAX_REPLICAS:
                raise Invalid(size, phrase("invalid-size", limit=MAX_REPLICAS))
            name = resource.name.value
            pods = [_pod(resource, f"{name}-{index}" if count > 1 else name) for index in range(count or 1)]
            pods[0].services, pods[0].routes = [name], [*_routes(resource)]
            if not is_sized and tables(resource.spec, "autoLinks"):  # Each router may carry its own copy.
                problem = plan.at["placement"].problem(phrase("replicas-unknown"), "use `AntiAffinity` with a `size`")
                pods[0].problems.append(problem)
            cluster.pods += pods


def _mode(resource: KubernetesObject) -> str:
    return resource.spec.table("deploymentPlan").string("role") or "interior"


def _pod(resource: KubernetesObject, name: str) -> Pod:
    """Return a router pod with the configuration file and the variables that the operator generates."""
    at, text = resource.name, TextBuilder(resource.name)
    for section, entry in _sections(resource):
        text.add(f"{section} {{\n", next(iter(entry.at.values()), at))
        for key in entry:
            # The operator omits a zero, unless it is a phase.
            if (value := entry.scalar(key)) and value.value and (value.value != "0" or key.lower().endswith("phase")):
                text.add(f"  {key}: {value.value}\n", value)
        text.add("}\n")
    variables = {"QDROUTERD_CONF": _CONFIG, "APPLICATION_NAME": at.value, "POD_NAMESPACE": resource.namespace}
    if _mode(resource) == "interior":
        variables["QDROUTERD_AUTO_MESH_DISCOVERY"] = "QUERY"
    environment = {key: at.with_value(value) for key, value in variables.items()}
    labels = dict.fromkeys(("application", "interconnect_cr"), at.value)
    return Pod(
        owner=resource,
        name=name,
        product="qpid",
        image="qdrouterd",
        files={_CONFIG: text},
        environment=environment,
        labels=labels,
    )


def _sections(resource: KubernetesObject) -> Iterator[tuple[str, Table]]:
    """Yield the type and the attributes of each section in the generated configuration.

    A resource without ``addresses`` gets the default address prefixes.
    """
    at = resource.name
    yield "router", table_of(mode=at.with_value(_mode(resource)))
    connectors = [(role, entry) for field, role in _CONNECTORS.items() for entry in tables(resource.spec, field)]
    for section, entries in (("listener", [*_listeners(resource)]), ("connector", connectors)):
        for role, entry in entries:
            is_container = role == "normal" and entry.string("routeContainer") == "true"
            settings = pick(entry, "name", "host", "port", "cost", "sslProfile")
            entry_at = next(iter(entry.at.values()), at)
            settings.put(entry_at.with_value("role"), entry_at.with_value("route-container" if is_container else role))
            yield section, settings
    for field, (section, keys) in _SECTIONS.items():
        yield from ((section, pick(entry, *keys.split())) for entry in tables(resource.spec, field))
    if tables(resource.spec, "addresses"):
        return
    for distribution, prefixes in _DEFAULT_PREFIXES.items():
        for prefix in prefixes:
            yield "address", table_of(prefix=at.with_value(prefix), distribution=at.with_value(distribution))


def _listeners(resource: KubernetesObject) -> Iterator[tuple[str, Table]]:
    text = resource.name.with_value
    for field, role in _LISTENERS.items():
        ports = _DEFAULT_PORTS[role] if role == "normal" or _mode(resource) == "interior" else ()
        defaults = [table_of(port=text(port), expose=text("true" if port == "55671" else "false")) for port in ports]
        yield from ((role, entry) for entry in tables(resource.spec, field) or defaults)


def _routes(resource: KubernetesObject) -> Iterator[str]:
    for _, listener in _listeners(resource):
        if listener.string("expose") == "true":
            target = listener.string("name") or listener.string("port")
            yield route_host(f"{resource.name.value}-{target}", resource.namespace)
