"""Host names with a special meaning."""

from __future__ import annotations

import re
from functools import lru_cache

#: Host names of the local machine.
LOOPBACK = frozenset(("localhost", "127.0.0.1", "::1", "0.0.0.0", "::"))
#: The names under which a container reaches the machine that runs it.
DOCKER_HOST = frozenset(
    ("host.docker.internal", "gateway.docker.internal", "host.containers.internal", "host-gateway", "172.17.0.1")
)
#: Bind addresses that mean every interface.
ANY_HOST = frozenset(("", "0.0.0.0", "::", "*", "0"))
#: The network of the names that work in a whole Kubernetes cluster. Short names are on ``kubernetes/NAMESPACE``.
CLUSTER_NETWORK = "kubernetes"
DEFAULT_NAMESPACE = "default"
#: Stands for the cluster's domain in the host that OpenShift generates for a route.
ANY_DOMAIN = "*"
#: Kubernetes' default range of node ports. No product listens there by default.
NODE_PORTS = range(30_000, 32_768)
#: Stands for the node port that Kubernetes picks from that range.
ASSIGNED_PORT = -1
#: Ends the name under which a Service is exported to other Kubernetes clusters.
MULTI_CLUSTER = ".svc.clusterset.local"
#: The ends of the host names that work only in a local network.
_LOCAL_DOMAINS = (".local", ".lan", ".internal", ".home.arpa", ".localdomain")
#: The IP addresses that the Internet does not route: private, shared (as in a VPN), link-local and unique local ones.
_PRIVATE_NETWORKS = (
    "10.0.0.0/8",
    "172.16.0.0/12",
    "192.168.0.0/16",
    "100.64.0.0/10",
    "169.254.0.0/16",
    "fc00::/7",
    "fe80::/10",
)
#: The name of a Service or of one of its pods, and the namespace.
_QUALIFIED = re.compile(r"(.+)\.([^.]+)\.svc(?:\.cluster(?:set)?\.local)?|([^.]+)\.([^.]+)")


def is_loopback(host: str) -> bool:
    """Return whether `host` names the local machine."""
    return host in LOOPBACK or host.startswith("127.")


def is_short(host: str) -> bool:
    """Return whether a host has no domain, so that no public DNS record supplies it."""
    return "." not in host and ":" not in host


def is_private(host: str) -> bool:
    """Return whether `host` is an IP address, or a name that works only in a local network."""
    is_local = "." not in host or host.endswith(_LOCAL_DOMAINS)
    return is_local or host.replace(".", "").isdigit()


def is_ip_address(host: str) -> bool:
    """Return whether `host` has the form of an IPv4 or IPv6 address."""
    return ":" in host or host.replace(".", "").isdigit()


@lru_cache(maxsize=256)  # The brokers of a fleet dial the same few hubs.
def local_network_of(host: str) -> str | None:
    """Return the subnet of a private IP address, or the domain of a local name. A single label has an empty domain.

    Return None for a public host, and for one that names the machine itself or a Kubernetes Service.
    """
    if not host or is_loopback(host) or host in DOCKER_HOST or ".svc." in host:
        return None
    if not is_ip_address(host):
        return host.partition(".")[2] if is_private(host) else None
    from ipaddress import ip_address, ip_network

    try:
        address = ip_address(host)
    except ValueError:
        return None
    if not any(address in ip_network(network) for network in _PRIVATE_NETWORKS):
        return None
    return str(ip_network((address.packed, 24 if address.version == 4 else 64), strict=False))


def is_public(host: str) -> bool:
    """Return whether `host` means the same machine in every network."""
    is_special = is_loopback(host) or host in DOCKER_HOST or host.endswith(".svc") or ".svc." in host
    return not is_special and local_network_of(host) is None


def server_name(server: str) -> str:
    """Return what the spellings of ``host:port`` share: a local host's first label, or else the whole host."""
    host = server.partition(" ")[0].partition(":")[0]
    if is_loopback(host):
        return "localhost"
    return host.partition(".")[0] if host.count(".") == 1 or ".svc" in host else host


def service_of(host: str, namespace: str) -> tuple[str, str]:
    """Split a host of a Kubernetes cluster into its name and its namespace. A short name is in `namespace`."""
    match = _QUALIFIED.fullmatch(host)
    return (match[1] or match[3], match[2] or match[4]) if match else (host, namespace)


def without_cluster_id(host: str) -> str:
    """Remove the id of a Kubernetes cluster from ``[POD.]ID.SERVICE.NAMESPACE.svc.clusterset.local``."""
    labels = host.removesuffix(MULTI_CLUSTER).split(".")
    if not host.endswith(MULTI_CLUSTER) or len(labels) < 3:
        return host
    return ".".join([*labels[:-3], *labels[-2:]]) + MULTI_CLUSTER


def is_internal(host: str) -> bool:
    """Return whether a host is local to a machine or cluster. A load balancer may terminate TLS for other hosts."""
    return ("." not in host and ":" not in host) or host.endswith((".svc", ".svc.cluster.local")) or is_loopback(host)
