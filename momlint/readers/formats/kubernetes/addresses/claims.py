"""Finds the addresses that Kubernetes objects declare, such as Service names, Ingress hosts and node ports.

Each becomes an `AddressClaim`. A link to such an address leads into the cluster, so it is never treated as external.
"""

from __future__ import annotations

import re
from collections.abc import Iterator

from momlint.base.hosts import DEFAULT_NAMESPACE
from momlint.readers.formats.allow_lists import allow_lists
from momlint.readers.formats.known_products import Products
from momlint.readers.formats.kubernetes import document_ranges, without_blobs
from momlint.readers.formats.kubernetes.model.cluster import dns_names
from momlint.readers.formats.kubernetes.model.objects import KubernetesObject
from momlint.readers.formats.reachability import MACHINE, AddressClaim, hosts_in
from momlint.source.values import Invalid, PackagingFile, Table, Value, text_at, walk
from momlint.source.yaml_values import parse

#: The keys under which a route names the Services behind it.
_BACKENDS = frozenset(("backendRefs", "backend", "services", "to", "alternateBackends", "destination", "upstreams"))
_ENDPOINTS = ("Endpoints", "EndpointSlice")
#: The parts of a custom resource or a release's values that expose it. Their other hosts are those of other servers.
_EXPOSING = re.compile("ingress|route|service|listener|acceptor|gateway|annotations", re.IGNORECASE)
#: A CoreDNS rule that makes one name an alias of another.
_DNS_REWRITE = re.compile(r"(?m)^[ \t]*rewrite +(?:(?:stop|continue) +)?name +(?:exact +)?([\w.-]+) +([\w.-]+) *$")
#: An ingress controller forwards the port in a ConfigMap's key to the ``NAMESPACE/SERVICE:PORT`` in its value.
_PROXIED_PORT = re.compile(r"[\w-]+/([\w-]+):[\w:-]+")


def claims_in(source: PackagingFile, word: str, products: Products) -> Iterator[AddressClaim]:
    """Yield the claims of the documents in a manifest that contain the lower-case `word`."""
    text = source.text.text
    for start, end in document_ranges(text):
        document = without_blobs(text[start:end])
        if word in document.lower() and "\nkind: CustomResourceDefinition" not in document:
            try:
                bodies = parse(source, start, end, unique_keys=False)
            except Invalid:
                continue  # A cluster rejects it too. The readers report malformed objects that concern brokers.
            for body in bodies:
                yield from _claims(body, text_at(body, "kind"), source.file, products)


def claims_of(resource: KubernetesObject, products: Products) -> Iterator[AddressClaim]:
    """Yield the claims of an object that no file shows as a whole, such as a patched one."""
    for claim in _claims(resource.body, resource.kind, resource.file, products):
        if not claim.is_internal:
            yield claim._replace(namespace=resource.namespace if resource.has_namespace else "")


def addresses_in(value: Value) -> set[str]:
    """Return the host names and IP addresses that the fields and annotations of a Service or route give it."""
    return {host for _, host in _addresses(value) if "*" not in host}


def _addresses(value: Value) -> Iterator[tuple[tuple[str, ...], str]]:
    keys = allow_lists("kubernetes")["address"]
    for path, scalar in walk(value):
        if path and keys.status(path[-1]) == "modelled":
            yield from ((path, host) for host in hosts_in(scalar.value))


def _claims(body: Table, kind: str, file: str, products: Products) -> Iterator[AddressClaim]:
    """Yield the host names and node ports that an object declares, each with the Services or hosts behind it."""
    if kind.endswith("List") or kind == "Template":
        yield from _item_claims(body, kind, file, products)
        return
    status = allow_lists("kubernetes")["exposing-kind"].status(kind)
    if kind == "ConfigMap":
        yield from _proxy_claims(body, file)
    if status == "harmless":
        return
    name, namespace = text_at(body, "metadata", "name").lower(), text_at(body, "metadata", "namespace")
    claim = AddressClaim("", file, namespace=namespace)
    if kind in _ENDPOINTS:
        name = text_at(body, "metadata", "labels", "kubernetes.io/service-name") or name
        aliases = tuple(scalar.value.lower() for path, scalar in walk(body) if path[-1] in ("ip", "addresses"))
        yield from _service_names(name, claim._replace(aliases=aliases))
        return
    # Find what lies behind the object: another host, or the Services that it routes to.
    if target := text_at(body, "spec", "externalName").lower().rstrip("."):
        claim = claim._replace(aliases=(target,))
    elif kind == "Service" and not any(path[:2] == ("spec", "selector") for path, _ in walk(body)):
        claim = claim._replace(aliases=(name,))  # An Endpoints object of the same name supplies its addresses.
    elif kind == "Service" or kind in products.kubernetes.services:
        claim = claim._replace(backends=(products.kubernetes.services.get(kind, "{}").format(name),))
    else:
        claim = claim._replace(backends=tuple(_backends(body)))
    if kind in ("Service", "ServiceImport"):
        if claim.aliases == (name,):
            yield from _service_names(name, claim._replace(aliases=(), awaits_aliases=True))
        else:
            yield from _service_names(name, claim)
    if kind == "Listener" and (service := text_at(body, "spec", "host").lower()):
        # Skupper creates a Service of that name, which leads to another site.
        yield from _service_names(service, claim)
    for path, host in _addresses(body):
        if status == "modelled" or _EXPOSING.search(" ".join(path[:-1])):
            yield claim._replace(host=host)
    for path, port in walk(body):
        if path[-1] in ("nodePort", "hostPort") and re.fullmatch("[0-9]{1,5}", port.value):
            yield claim._replace(host=MACHINE, port=int(port.value))


def _item_claims(body: Table, kind: str, file: str, products: Products) -> Iterator[AddressClaim]:
    """Yield the claims of the objects in a ``List`` or an OpenShift template."""
    items = body.get("objects" if kind == "Template" else "items")
    if not isinstance(items, list):
        return
    for item in items:
        if isinstance(item, Table):
            yield from _claims(item, text_at(item, "kind") or kind.removesuffix("List"), file, products)


def _proxy_claims(body: Table, file: str) -> Iterator[AddressClaim]:
    """Yield the ports and names that an ingress controller or CoreDNS forwards because of a ConfigMap."""
    for path, scalar in walk(body):
        if re.fullmatch("[0-9]{1,5}", path[-1]) and (service := _PROXIED_PORT.fullmatch(scalar.value)):
            yield AddressClaim(MACHINE, file, int(path[-1]), backends=(service[1].lower(),), is_proxied=True)
        for host, target in _DNS_REWRITE.findall(scalar.value.lower()):
            yield AddressClaim(host.rstrip("."), file, aliases=(target.rstrip("."),))


def _service_names(name: str, claim: AddressClaim) -> Iterator[AddressClaim]:
    namespace = claim.namespace or DEFAULT_NAMESPACE
    for host in (name, *sorted(dns_names(name, namespace))):
        yield claim._replace(host=host, is_internal=True)


def _backends(body: Table) -> Iterator[str]:
    for path, scalar in walk(body):
        if not _BACKENDS.isdisjoint(path) and path[-1] in ("name", "serviceName", "service", "host"):
            yield scalar.value.lower().partition(".")[0]
