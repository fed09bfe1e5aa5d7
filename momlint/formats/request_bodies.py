"""Reads values and hosts from the bodies of management API requests."""

from __future__ import annotations

import re
from collections.abc import Sequence

from momlint.base.hosts import is_loopback
from momlint.formats.containers import Request
from momlint.source.values import Table, Value


def plain_value(value: Value) -> object:
    """Return a value without its locations."""
    if isinstance(value, Table):
        return {key: plain_value(entry) for key, entry in value.items()}
    return [plain_value(entry) for entry in value] if isinstance(value, list) else value and value.value


def uri_hosts(text: str) -> set[str]:
    """Return the hosts of the AMQP URIs in a text, except for loopback addresses."""
    hosts = re.findall(r"""amqps?://(?:[^@/'\s]*@)?+([^:/?'"\\\s]+)""", text)
    return {host.lower() for host in hosts if not is_loopback(host)}


def remote_hosts(requests: Sequence[Request]) -> set[str]:
    """Return the other hosts that the links in RabbitMQ requests connect to."""
    return uri_hosts(repr([plain_value(one.body) for one in requests]))
