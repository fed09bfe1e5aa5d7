"""Records the addresses that deployment files declare, such as published ports, Ingress hosts and DNS records.

Such a declaration is a *claim*. A link to a claimed address leads into the repository's own deployment, so momlint
never treats it as external, even if it cannot find the broker behind it.
"""

from __future__ import annotations

import re
from typing import NamedTuple

#: As a claim's host: any name or address of the machine that runs the containers.
MACHINE = "*"
#: A dotted name or an IP address, such as ``mq.example.com``, ``*.example.com``, ``10.0.0.1`` or ``fd00::1``.
_HOST = re.compile(r"(?<![\w.*:-])(?:(?:\*|[\w-]+)(?:\.[\w-]+)+|[0-9a-f]*:[0-9a-f:]*:[0-9a-f]+)")


class AddressClaim(NamedTuple):
    """States that `host` leads into a Compose project or, without a `project`, into a Kubernetes cluster.

    `host` is lower-case, and may start or end with a wildcard. The claim may reach any broker there, unless
    `aliases` or `backends` narrow it down.
    """

    host: str
    file: str
    #: None stands for any port.
    port: int | None = None
    project: str = ""
    #: The hosts that the name stands for, as in a DNS record.
    aliases: tuple[str, ...] = ()
    #: The names of the services behind the address.
    backends: tuple[str, ...] = ()
    #: Empty if the object leaves its namespace open.
    namespace: str = ""
    #: Whether the name works only inside the cluster.
    is_internal: bool = False
    #: Whether another object supplies the `aliases`, as for a Service without a selector.
    awaits_aliases: bool = False
    #: Whether a proxy listens on the port, so that the `backends` need not publish it.
    is_proxied: bool = False


def hosts_in(text: str) -> list[str]:
    """Return the qualified host names and IP addresses in a list or a routing rule.

    A host whose domain is a placeholder ends with ``.*``.
    """
    labels = re.findall(r"(?<![\w.-])([\w-]+)\.[${]", text.lower())
    return [*_HOST.findall(text.lower()), *(f"{label}.*" for label in labels)]


def patterns_for(host: str) -> list[str]:
    """Return the hosts of the claims that cover a host name: the name itself, and then the wildcards."""
    labels = host.rstrip(".").split(".")
    parents = (".".join(["*", *labels[start:]]) for start in range(1, len(labels) - 1))
    return [".".join(labels), *([f"{labels[0]}.*"] if len(labels) > 2 else ()), *parents]
