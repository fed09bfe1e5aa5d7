"""Describes Kafka's admin calls for topics and ACLs as an `Api`, so that they are matched to clusters like HTTP calls.

`momlint.readers.products.kafka.model.declared` builds the requests. A `Setup` is a list of requests for one cluster.
"""

from __future__ import annotations

import re
from collections.abc import Collection, Sequence

from momlint.base.hosts import is_loopback
from momlint.model.network.addresses import read_address
from momlint.model.network.locations import TOP
from momlint.readers.formats.containers import ApiRequest, Container
from momlint.readers.formats.setups import Api, Setup
from momlint.readers.products.kafka.model.declared import KEY_STORES, SECRETS, DeclaredTopic, topic_request
from momlint.source.placeholders import unknown_names
from momlint.source.values import Scalar

#: The name of a cluster whose address is unknown.
UNNAMED = "kafka"


class _TopicApi(Api):
    product = "kafka"
    has_shared_replicas = True
    has_links = False

    def routes(self, request: ApiRequest) -> bool:
        return False

    may_link = defines_links = routes

    def is_auxiliary(self, request: ApiRequest) -> bool:
        return request.path[0].value in (SECRETS, KEY_STORES)

    def doubts(self, requests: Sequence[ApiRequest]) -> list[ApiRequest]:
        return [request._replace(is_certain=False) for request in requests if request.method != "DELETE"]

    def managed_cluster(self, container: Container, hosts: Collection[str]) -> str:
        """Return a server's ZooKeeper path if it uses one of the hosts, because ``--zookeeper`` names no server."""
        for name, connect in container.environment.items():
            if name.endswith("ZOOKEEPER_CONNECT"):
                servers, _, path = connect.value.lower().partition("/")
                if any(server.strip().partition(":")[0] in hosts for server in servers.split(",")):
                    return f"/{path}"
        return ""

    def is_global(self, host: str) -> bool:
        """Return whether a host is the same in every environment. A Kubernetes Service, for example, is not."""
        is_local = is_loopback(host) or re.search(r"\.(?:svc|local|internal|computed)\b|/", host)
        return host.count(".") > 1 and not is_local and not unknown_names(host)

    def published_ports(self, port: int) -> dict[int, int]:
        return {port: port}


API = _TopicApi()


def setup_for(at: Scalar, servers: Sequence[str]) -> Setup:
    """Return an empty set-up for the cluster with these bootstrap servers. Their order does not matter."""
    urls = (f"kafka://{server.strip().rpartition('://')[2]}" for server in sorted(servers) if server.strip())
    addresses = [read_address(url, TOP) for url in urls]
    known = [address for address in addresses if address.host and not unknown_names(address.host)]
    if not known:
        return Setup(API, at, host=addresses[0].host if addresses else "${bootstrap_servers}", name=UNNAMED)
    others = frozenset(address.host for address in known if address.host != known[0].host)
    return Setup(API, at, host=known[0].host, port=known[0].port, aliases=others)


def unknown_topic(at: Scalar) -> ApiRequest:
    """Return the request for input that may create any topic."""
    return topic_request(DeclaredTopic(at.with_value("${topic}")), is_certain=False)
