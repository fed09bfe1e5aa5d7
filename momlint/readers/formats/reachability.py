"""Records what a packaging format shows about which containers can reach each other, and at which addresses.

`momlint.readers.inputs.paths` evaluates the networks and policies.

A *claim* is an address that a deployment file declares, such as a published port, an Ingress host or a DNS record. A
link to a claimed address leads into the repository's own deployment, so momlint never treats it as external, even if it
cannot find the broker behind it.
"""

from __future__ import annotations

import enum
import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import NamedTuple, TypeAlias

from momlint.base.phrasing import listed
from momlint.model.network.hop_facts import ContainerNetworks
from momlint.source.values import Scalar

#: The other protocols of a Service's port. The name of a port has no capitals, so it is never one of these.
NOT_TCP = ("UDP", "SCTP")

UNREADABLE = "Unreadable"
#: Starts the key of a `SelectorTerm` that tests a label of the pod's namespace. No label has a space in its key.
OF_NAMESPACE = "namespace "
NAMESPACE_NAME = f"{OF_NAMESPACE}kubernetes.io/metadata.name"

#: As a claim's host: any name or address of the machine that runs the containers.
MACHINE = "*"
#: A dotted name or an IP address, such as ``mq.example.com``, ``*.example.com``, ``10.0.0.1`` or ``fd00::1``.
_HOST = re.compile(r"(?<![\w.*:-])(?:(?:\*|[\w-]+)(?:\.[\w-]+)+|[0-9a-f]*:[0-9a-f:]*:[0-9a-f]+)")


class Namespace(NamedTuple):
    """The namespace of a Kubernetes object. One that is not stated is chosen when the object is applied."""

    name: str
    is_stated: bool


class SelectorTerm(NamedTuple):
    """One term of a label selector. `operator` is ``In``, ``NotIn``, ``Exists``, ``DoesNotExist`` or `UNREADABLE`."""

    key: str
    operator: str
    values: frozenset[str] = frozenset()


#: All terms must hold, so an empty selector selects everything.
Selector: TypeAlias = tuple[SelectorTerm, ...]
UNKNOWN_SELECTOR: Selector = (SelectorTerm("", UNREADABLE),)


class Ports(NamedTuple):
    """A range of ports, or the container port with a `name`. An empty `protocol` means that the entry is unknown."""

    protocol: str
    first: int = 1
    last: int = 65_535
    name: str = ""


class Allowance(NamedTuple):
    """One peer of a rule of a NetworkPolicy, with the rule's ports. Without `ports`, it allows all."""

    peer: Selector
    #: Whether the peer must be in the policy's namespace.
    is_local: bool
    ports: tuple[Ports, ...]


class Direction(enum.StrEnum):
    """The connections that a NetworkPolicy restricts. Each value is the key of its rules."""

    INGRESS = "ingress"
    EGRESS = "egress"


class DirectedPolicy(NamedTuple):
    """The rules of one NetworkPolicy for one direction."""

    name: Scalar
    namespace: Namespace
    direction: Direction
    pods: Selector
    allowances: tuple[Allowance, ...]
    #: False if the policy may not be applied in this form.
    is_certain: bool = True

    @property
    def content(self) -> tuple[object, ...]:
        """Return a value that is equal for policies with the same effect."""
        return self.namespace, self.direction, self.pods, self.allowances


class Creator(enum.Enum):
    """What creates a pod."""

    #: The repository shows all its labels and ports.
    WORKLOAD = enum.auto()
    #: It may have further labels and ports.
    OPERATOR = enum.auto()
    #: A chart that was not rendered, or something outside the repository. It may add policies too.
    UNKNOWN = enum.auto()


class PodIdentity(NamedTuple):
    """What selectors can test about a pod. `ports` maps the name of each container port to its protocol and number."""

    namespace: Namespace
    labels: Mapping[str, str]
    ports: Mapping[str, tuple[str, int | None]]
    creator: Creator = Creator.WORKLOAD
    #: The labels by which its workload selects it.
    own_selector: Mapping[str, str] = {}
    #: Whether it asks the cluster's DNS server, and no other one.
    uses_cluster_dns: bool = True
    #: Whether it has a network stack of its own with only one container, so that loopback leads to that container.
    is_alone: bool = False


class MissedPod(NamedTuple):
    """A Service whose selector does not match the pod that it is evidently meant for."""

    name: Scalar
    #: It lacks the labels that Kustomize adds.
    selector: Mapping[str, str]
    at: Scalar
    #: The network and host name of each of the Service's names.
    hosts: frozenset[tuple[str, str]]
    ports: tuple[tuple[int, int | None], ...]


class NetworkMembership(NamedTuple):
    """The networks of a Compose service, by their keys in the file. `at` locates them, or else the service."""

    at: Scalar
    networks: tuple[str, ...]
    #: The service's name, container names and aliases.
    names: frozenset[str]
    #: The networks that are created outside the project.
    external: tuple[str, ...]
    #: The key that gives it further names to look up, such as ``dns``, or an empty string.
    lookup_key: str
    #: Whether it has networks, and all of them are ``internal``.
    is_internal: bool
    #: The services under its ``depends_on``.
    dependencies: frozenset[str] = frozenset()


@dataclass(slots=True, kw_only=True)
class Placement:
    """How a container is attached to networks."""

    #: Maps the real name of each network to the lower-case host names and IP addresses that reach the container on it.
    networks: Mapping[str, frozenset[str]] = field(default_factory=dict)
    #: Maps host ports to container ports.
    published: Mapping[int, int] = field(default_factory=dict)
    #: ``host``, or the name of the service whose network stack this one uses.
    shares_network: str | None = None
    #: Maps host names to an address or to another service's name.
    extra_hosts: Mapping[str, str] = field(default_factory=dict)
    #: The host names that forward only some ports, each to a container port or to an unknown one (None).
    ports: Mapping[str, Mapping[int, int | None]] = field(default_factory=dict)
    #: The first labels of the host names whose domain is unknown.
    first_labels: frozenset[str] = frozenset()
    #: Maps each host IP address and port that the service publishes on to the container port.
    bound: Mapping[tuple[str, int], int] = field(default_factory=dict)
    #: The names under which an earlier replica stands for this one. A connection may reach either.
    balanced: frozenset[str] = frozenset()
    #: Set for a container of a Kubernetes pod.
    pod: PodIdentity | None = None
    missed_by: Sequence[MissedPod] = ()
    #: Maps the host name and port of a Kubernetes Service to a named target port that the pod lacks, or to `NOT_TCP`.
    missing_ports: Mapping[tuple[str, int], Scalar] = field(default_factory=dict)
    #: Set for a Compose service whose networks are all known.
    membership: NetworkMembership | None = None

    def container_networks(self, service: str) -> ContainerNetworks | None:
        """Return the networks of a service in this network stack, or None unless all of them are known."""
        if self.membership is None:
            return None
        label = f"`{service}` is on {listed(self.membership.networks) or 'no network'}"
        return ContainerNetworks(service, frozenset(self.networks), self.membership.at.related(label))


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
