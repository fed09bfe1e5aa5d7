"""Normalises bootstrap addresses, so that two connectors which use one Kafka cluster get a common identifier.

A *site* is one Kubernetes cluster or host. An address is *local* if it works only inside its site, as ``kafka:9092``
does, and *external* otherwise.
"""

from __future__ import annotations

import re
from collections.abc import Collection
from typing import Final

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


def identifiers(alias: str, own: set[str], other: set[str]) -> set[str]:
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
    """Return whether an external address is named after the Strimzi Service in a `canonical` local one."""
    service = re.split("[. ]", local)[0]
    if not service.endswith("-kafka-bootstrap") or not is_local([local]) or is_local([external]):
        return False
    return re.match(rf"{re.escape(service.removesuffix('bootstrap'))}(?:\w+-)?bootstrap\b", external) is not None


def canonical(server: str, namespace: str) -> str:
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
