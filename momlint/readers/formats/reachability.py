"""What a packaging format shows about which containers can reach each other.

`momlint.readers.inputs.paths` evaluates it.
"""

from __future__ import annotations

import enum
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import NamedTuple, TypeAlias

from momlint.base.phrasing import listed
from momlint.model.network.hop_facts import ContainerNetworks
from momlint.source.values import Scalar

#: The other protocols of a Service's port. The name of a port has no capitals, so it is never one of these.
NOT_TCP = ("UDP", "SCTP")


class Namespace(NamedTuple):
    """The namespace of a Kubernetes object. One that is not stated is chosen when the object is applied."""

    name: str
    is_stated: bool


class SelectorTerm(NamedTuple):
    """One term of a label selector. `operator` is ``In``, ``NotIn``, ``Exists``, ``DoesNotExist`` or `UNREADABLE`."""

    key: str
    operator: str
    values: frozenset[str] = frozenset()


UNREADABLE = "Unreadable"
#: All terms must hold, so an empty selector selects everything.
Selector: TypeAlias = tuple[SelectorTerm, ...]
UNKNOWN_SELECTOR: Selector = (SelectorTerm("", UNREADABLE),)
#: Starts the key of a `SelectorTerm` that tests a label of the pod's namespace. No label has a space in its key.
OF_NAMESPACE = "namespace "
NAMESPACE_NAME = f"{OF_NAMESPACE}kubernetes.io/metadata.name"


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
