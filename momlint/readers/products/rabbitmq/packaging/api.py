"""Describes the RabbitMQ management API to the readers of scripts, so that they recognise the calls that matter.

`_ManagementApi` implements `Api`, which documents each method. The path of a request starts after ``/api/``, as in
``parameters/shovel/VHOST/NAME``.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator, Sequence

from momlint.base.hosts import is_loopback
from momlint.model.network.addresses import read_address
from momlint.model.network.locations import TOP
from momlint.readers.formats.containers import ApiRequest
from momlint.readers.formats.setups import Api, keys_in, plain_value
from momlint.source.values import Scalar, Table

_OBJECTS = "(?:operator-)?policies|bindings|exchanges|queues|vhosts|(?:topic-)?permissions|(?:global-)?parameters"
#: Matches ``/api/queues/%2f/orders``, or ``/queues/%2f/orders`` after an unknown base URL. Group 1 holds
#: ``queues/%2f/orders``. A ``users`` path matches only after ``/api/``.
_PATH = re.compile(rf"(?:/api|^)/((?:{_OBJECTS})/.+|(?:definitions|cluster-name)(?:/.*)?|(?<=/api/)users/[^/]+/?)$")
#: Calls that move messages or restart a link, and leave the definitions unchanged.
_ACTION = re.compile(r"(?:exchanges|queues)/[^/]+/[^/]*/(?:publish|get|contents|actions)$")
#: Other products have similar paths, so the script must also show which product it means.
_CONTEXT = re.compile(r"rabbit|rmq|amqp|567\d|%2f|vhost|federation|shovel")
_AMQP_PORT = 5672
#: By convention, the management port is this much above the AMQP port.
_MANAGEMENT_OFFSET = 10_000


def unknown_permission(at: Scalar) -> ApiRequest:
    """Return a call that stands for one that was not evaluated, and that may give any user any permission."""
    return ApiRequest("PUT", tuple(map(at.with_value, ("permissions", "${vhost}", "${user}"))), None, at)


class _ManagementApi(Api):
    product = "rabbitmq"
    port = _AMQP_PORT + _MANAGEMENT_OFFSET

    def find_path(self, path: str, *, has_unknown_base: bool) -> re.Match[str] | None:
        match = _PATH.search(path)
        return match if match and (match[0].startswith("/api") or has_unknown_base) else None

    def accepts(self, path: str, context: str, *, has_body: bool) -> bool:
        return not _ACTION.match(path) and _CONTEXT.search(context) is not None

    def may_link(self, request: ApiRequest) -> bool:
        return self.is_remote_end(request) or _has_upstream(keys_in(request.body))

    def hides_path(self, url: str) -> bool:
        return re.search(r":1567\d/(?:api/?)?\$", url) is not None

    def is_optional(self, path: str) -> bool:
        return re.match("users|vhosts|(?:topic-)?permissions", path) is not None

    def doubts(self, requests: Sequence[ApiRequest]) -> list[ApiRequest]:
        permissions = [request for request in requests if request.path[0].value.endswith("permissions")]
        uncertain = [request._replace(is_certain=False) for request in requests if self.is_auxiliary(request)]
        return [*(unknown_permission(request.at) for request in permissions), *uncertain]

    def is_auxiliary(self, request: ApiRequest) -> bool:
        return request.path[0].value in ("users", "plugins")

    def routes(self, request: ApiRequest) -> bool:
        if request.path[0].value in ("parameters", "definitions", "bindings"):
            return True
        if self.is_auxiliary(request):
            return False
        return any(re.search(r"federation-upstream|-exchange$|^\$", key) for key in keys_in(request.body))

    def defines_links(self, request: ApiRequest) -> bool:
        is_federated = request.path[0].value == "policies" and "federation-upstream" in repr(plain_value(request.body))
        return request.method != "DELETE" and (is_federated or self.is_remote_end(request))

    def is_remote_end(self, request: ApiRequest) -> bool:
        return request.path[0].value in ("parameters", "definitions")

    def is_link_policy(self, request: ApiRequest) -> bool:
        definition = request.body.get("definition") if isinstance(request.body, Table) else None
        return isinstance(definition, Table) and _has_upstream(definition)

    def link_hosts(self, requests: Sequence[ApiRequest]) -> Iterator[str]:
        for request in requests:
            value = request.body.get("value") if isinstance(request.body, Table) else None
            if not isinstance(value, Table):
                continue
            for key, uri in value.items():
                if key.endswith("uri") and isinstance(uri, Scalar):
                    yield read_address(uri.value, TOP).host

    def joined_host(self, request: ApiRequest) -> str:
        return request.path[-1].value.rpartition("@")[2].lower() if request.path[0].value == "nodes" else ""

    def upstream_hosts(self, requests: Sequence[ApiRequest]) -> set[str]:
        upstreams = [
            request for request in requests if "federation-upstream" in (part.value for part in request.path[1:2])
        ]
        # A URI with a path may select another virtual host of the same broker.
        has_path = any(re.search(r"://[^/']*/", repr(plain_value(upstream.body))) for upstream in upstreams)
        return set() if has_path else remote_hosts(upstreams)

    def has_whole_link(self, requests: Sequence[ApiRequest]) -> bool:
        kinds = {part.value for request in requests for part in request.path[:2]}
        is_whole = "shovel" in kinds or {"federation-upstream", "policies"} <= kinds
        return is_whole and bool(remote_hosts(requests))

    def published_ports(self, port: int) -> dict[int, int]:
        return {port - _MANAGEMENT_OFFSET: _AMQP_PORT}


API = _ManagementApi()


def uri_hosts(text: str) -> set[str]:
    """Return the hosts of the AMQP URIs in a text, except for loopback addresses."""
    hosts = re.findall(r"""amqps?://(?:[^@/'\s]*@)?+([^:/?'"\\\s]+)""", text)
    return {host.lower() for host in hosts if not is_loopback(host)}


def remote_hosts(requests: Sequence[ApiRequest]) -> set[str]:
    """Return the other hosts that the links in RabbitMQ requests connect to."""
    return uri_hosts(repr([plain_value(request.body) for request in requests]))


def _has_upstream(keys: Iterable[str]) -> bool:
    return any(key.startswith("federation-upstream") for key in keys)
