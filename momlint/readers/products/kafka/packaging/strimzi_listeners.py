"""Lists what Strimzi refuses in the listeners of a ``Kafka``, and derives the addresses of the external ones.

The operator's `ListenersValidator` has the rules.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Final

from momlint.base.phrasing import phrase
from momlint.readers.formats.kubernetes.addresses.networks import route_host
from momlint.readers.formats.kubernetes.admission.refusals import Refusal, is_placeholder, lacks, missing, switch_at
from momlint.readers.formats.kubernetes.model.cluster import dns_names
from momlint.readers.formats.kubernetes.model.objects import KubernetesObject
from momlint.readers.formats.reachability import AddressClaim, hosts_in
from momlint.readers.products.kafka.model.declared import DeclaredMember
from momlint.readers.products.kafka.packaging.strimzi_fields import stated, tables_at
from momlint.source.values import Table, table_at, text_at

#: The ports of the metrics and of JMX. The schema refuses the ports below 9092.
_RESERVED_PORTS: Final = ("9404", "9999")
ROUTED: Final = ("route", "ingress", "tlsroute")
_EXPOSED: Final = (*ROUTED, "loadbalancer", "nodeport", "cluster-ip")
#: The types of listener that may have each field of ``configuration``.
_CONFIGURATION: Final = {
    "allocateLoadBalancerNodePorts": ("loadbalancer",),
    "class": ("ingress", "loadbalancer"),
    "externalTrafficPolicy": ("loadbalancer", "nodeport"),
    "finalizers": ("loadbalancer",),
    "hostTemplate": ROUTED,
    "ipFamilies": _EXPOSED,
    "ipFamilyPolicy": _EXPOSED,
    "loadBalancerSourceRanges": ("loadbalancer",),
    "parentRefs": ("tlsroute",),
    "perBrokerAnnotationsTemplate": _EXPOSED,
    "perBrokerLabelsTemplate": _EXPOSED,
    "preferredNodePortAddressType": ("nodeport",),
    "publishNotReadyAddresses": _EXPOSED,
    "useServiceDnsDomain": ("internal", "cluster-ip"),
}
#: The same for ``configuration.bootstrap`` and each of ``configuration.brokers``.
_ENDPOINT: Final = {
    "annotations": _EXPOSED,
    "externalIPs": ("nodeport",),
    "host": ROUTED,
    "labels": _EXPOSED,
    "loadBalancerIP": ("loadbalancer",),
    "nodePort": ("nodeport", "loadbalancer"),
}

_TEMPLATES: Final = ("hostTemplate", "advertisedHostTemplate")


def listener_refusals(spec: Table, brokers: int) -> Iterator[Refusal]:
    """Yield the faults in ``spec.kafka.listeners``. The cluster has at least that many `brokers`."""
    if spec.get("listeners") == []:
        yield missing(spec.at["listeners"], "listeners", "add a listener")
    used: set[tuple[str, str]] = set()
    for listener in tables_at(spec, "listeners"):
        for field in ("name", "port"):
            value = stated(listener, field)
            if value is None or is_placeholder(value.value):
                continue
            if (field, value.value) in used:
                yield Refusal(value, phrase("listener-field-repeated", field=field), f"choose another {field}")
            used.add((field, value.value))
        if text_at(listener, "port") in _RESERVED_PORTS:
            advice = "choose another port; Strimzi reserves 9404 and 9999"
            yield Refusal(listener.at["port"], phrase("field-invalid", field="port"), advice)
        yield from _missing_tls(listener)
        yield from _foreign_fields(listener)
        yield from _missing_hosts(listener, brokers)


def generated_claims(kafka: KubernetesObject, members: Sequence[DeclaredMember]) -> Iterator[AddressClaim]:
    """Yield the Services of single brokers, the hosts of Routes, and the hosts that a template gives the brokers."""
    bootstrap = f"{kafka.name.value}-kafka-bootstrap"
    claim = AddressClaim("", kafka.file, namespace=kafka.namespace if kafka.has_namespace else "")
    brokers = [member for member in members if member.is_broker]
    for listener in tables_at(table_at(kafka.body, "spec", "kafka"), "listeners"):
        if text_at(listener, "type") == "internal":
            continue
        infix = _infix(listener)
        services = [_service_of(broker, infix) for broker in brokers]
        for service in services:
            for host in (service, *sorted(dns_names(service, kafka.namespace))):
                yield claim._replace(host=host, aliases=(f"{bootstrap}.{kafka.namespace}.svc",), is_internal=True)
        hosts = [host for broker in brokers for host in _templated_hosts(listener, broker)]
        if text_at(listener, "type") == "route":
            routes = [f"{kafka.name.value}-kafka{infix}-bootstrap", *services]
            hosts += (route_host(route, kafka.namespace) for route in routes)
        yield from (claim._replace(host=host, backends=(bootstrap,)) for host in hosts)


def _missing_tls(listener: Table) -> Iterator[Refusal]:
    if switch_at(listener, "tls") is not False:
        return
    kind = text_at(listener, "type")
    needs_tls = {
        f"type: {kind}": kind in ("route", "ingress"),
        "authentication.type: tls": text_at(listener, "authentication", "type") == "tls",
        "brokerCertChainAndKey": bool(table_at(listener, "configuration", "brokerCertChainAndKey")),
    }
    if field := next(filter(needs_tls.get, needs_tls), None):
        advice = "set `tls: true`, and enable TLS in the listener's clients"
        yield Refusal(listener.at["tls"], phrase("field-needs", field=field, other="tls: true"), advice)


def _foreign_fields(listener: Table) -> Iterator[Refusal]:
    kind, configuration = text_at(listener, "type"), table_at(listener, "configuration")
    if kind not in ("internal", *_EXPOSED):
        return
    endpoints = [table_at(configuration, "bootstrap"), *tables_at(configuration, "brokers")]
    for table, allowed in ((configuration, _CONFIGURATION), *((endpoint, _ENDPOINT) for endpoint in endpoints)):
        for field, kinds in allowed.items():
            if table.get(field) and kind not in kinds:
                why = phrase("field-not-for-listener", type=kind, field=field)
                yield Refusal(table.at[field], why, f"remove `{field}`")


def _missing_hosts(listener: Table, brokers: int) -> Iterator[Refusal]:
    """Count the hosts of the brokers, and ignore their ids: these depend on the history of the cluster."""
    kind, configuration = text_at(listener, "type"), listener.get("configuration")
    if kind not in ("ingress", "tlsroute"):
        return
    at = listener.at["type"]
    if kind == "tlsroute" and lacks(configuration, "parentRefs"):
        yield missing(at, "configuration.parentRefs")
    if lacks(configuration, "bootstrap", "host"):
        yield missing(at, "configuration.bootstrap.host")
    elif lacks(configuration, "hostTemplate"):
        entries = table_at(configuration).get("brokers") or []
        if isinstance(entries, list) and sum(not lacks(entry, "host") for entry in entries) < max(brokers, 1):
            yield missing(at, "configuration.brokers[].host", "give each broker a host, or add a `hostTemplate`")


def _infix(listener: Table) -> str:
    """Return a listener's part in the names of its objects. The external listener of old API versions has none."""
    name = text_at(listener, "name")
    return "" if (name, text_at(listener, "port")) == ("external", "9094") else f"-{name}"


def _service_of(broker: DeclaredMember, infix: str) -> str:
    pool, _, node_id = broker.name.value.rpartition("-")
    return f"{pool}{infix}-{node_id}"


def _templated_hosts(listener: Table, broker: DeclaredMember) -> Iterator[str]:
    for key in _TEMPLATES:
        template = text_at(listener, "configuration", key)
        yield from hosts_in(
            template.replace("{nodeId}", str(broker.node_id)).replace("{nodePodName}", broker.name.value)
        )
