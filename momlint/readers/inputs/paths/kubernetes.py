"""Finds the connections that a Kubernetes Service or a NetworkPolicy keeps from their broker.

A Service does not lead to the broker if its selector does not match the labels of the broker's pod, or if its
``targetPort`` names a port that the pod lacks. The connection keeps its target, and gets a closed `NetworkPath` that
explains the mistake. A connection that reaches the pod must also pass the `NetworkPolicies`.

A running client may also use a Service that selects only a broker without replicas. Such a broker belongs to no
deployment, so no check of a connection sees it. `stopped_broker_faults` reports that client.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping, Sequence
from functools import cached_property
from itertools import islice
from typing import NamedTuple

from momlint.base.environments import are_apart
from momlint.base.hosts import CLUSTER_NETWORK, service_of
from momlint.base.phrasing import listed, phrase
from momlint.findings import Problem, Related
from momlint.model.network.hop_facts import NetworkPath
from momlint.model.network.peers import Resolution
from momlint.readers.checks.certainty import graded
from momlint.readers.formats.kubernetes.addresses.surroundings import ANYWHERE, Surroundings
from momlint.readers.formats.kubernetes.policies.advice import allowing_dns, allowing_link, flow
from momlint.readers.formats.kubernetes.policies.evaluation import PolicySet, PolicyTraffic, Scoped, allows_dns, to_port
from momlint.readers.formats.kubernetes.policies.selectors import PodEndpoint, any_of, is_automatic, is_known
from momlint.readers.formats.model import Project, Service, real_place
from momlint.readers.formats.reachability import NOT_TCP, Creator, DirectedPolicy, Direction, MissedPod, Namespace
from momlint.readers.inputs.addresses.endpoints import ClientEnd, NetworkEnd, place_of, workload_of
from momlint.readers.inputs.paths.ends import Packaged, PackagedBroker, PackagedEnd, Repository, broken_connection
from momlint.readers.products.identification import broker_distribution
from momlint.source.values import join

MAY_BE_CLOSED = NetworkPath(None, "the input does not show whether NetworkPolicies allow the connection")
#: The number of policies that a finding shows for each direction.
_MAX_SHOWN = 3
_CLUSTER_DOMAIN = re.compile(r"\.svc(?:\.cluster\.local\.?)?$")

#: A command or an autoscaler that changes the replicas of the workload with a name.
_SCALING = rb"(?:\b(?:kubectl|oc)\b.*\bscale\b.*|scaleTargetRef:(?s:.{0,200}?)name\W+)(?:\$|\b%b(?![\w-]))"


class PodPaths:
    """The paths from one pod to another."""

    def __init__(self, repository: Repository) -> None:
        self._repository = repository
        self._paths: dict[tuple[object, ...], NetworkPath | None] = {}
        self._policies: dict[Surroundings, NetworkPolicies] = {}

    def to_pods(
        self,
        source: PackagedEnd,
        targets: Sequence[PackagedBroker],
        host: str,
        port: int | None,
        resolution: Resolution,
    ) -> Resolution:
        """Add the path to the pods behind an address. It is closed only if the path to each of them is."""
        # The container port behind the port of the Service.
        inner = dict(resolution.forwarded).get(port or 0) if resolution.forwarded else port
        paths = [
            _missing_port(target, host, port) or self._policy_path(source, target, host, inner)
            for target in targets
            if target.placement.pod
        ]
        if not any(paths):
            return resolution
        is_closed = all(path is not None and path.is_open is False for path in paths)
        return resolution._replace(path=paths[0] if is_closed else MAY_BE_CLOSED)

    def _policy_path(
        self, source: PackagedEnd, target: PackagedBroker, host: str, port: int | None
    ) -> NetworkPath | None:
        if not self._repository.has_policies:
            return None
        if source.placement.pod is None:  # KEDA's own pod opens the connection of a scaler.
            return MAY_BE_CLOSED if target.project.policies else None
        surroundings = self._repository.around(target)
        if surroundings not in self._policies:
            self._policies[surroundings] = NetworkPolicies(self._repository.projects, surroundings)
        return self._policies[surroundings].path(source, target, host, port)

    def through_selector(
        self, source: PackagedEnd, targets: Sequence[PackagedBroker], host: str, resolution: Resolution
    ) -> Resolution:
        """Return a broken connection if the Service `host` misses exactly one broker, or else `resolution`."""
        targets = [end for end in targets if end.project is source.project] or targets
        if len(targets) != 1:
            return resolution
        (target,) = targets
        is_guess = resolution.kind in ("service", "similar", "external")
        if not is_guess and resolution.targets != (target.endpoint.broker.id,):
            return resolution
        if target.project.file != source.project.file and source.endpoint.sees_other_service(host):
            return resolution
        missed = next(missed for missed in target.placement.missed_by if any(host == name for _, name in missed.hosts))
        key = target.endpoint, missed.name.value
        if key not in self._paths:
            self._paths[key] = self._path(target, missed)
        path = self._paths[key]
        return broken_connection(source, target, path)._replace(forwarded=missed.ports) if path else resolution

    def _path(self, target: PackagedBroker, missed: MissedPod) -> NetworkPath | None:
        """Return the closed path through a Service that misses the broker, or None if its selector may match a pod."""
        pod = target.placement.pod
        assert pod is not None
        unmet = {key: value for key, value in missed.selector.items() if pod.labels.get(key) != value}
        if not unmet or any(map(is_automatic, unmet)):
            return None
        stopped = (service.pod for service in target.project.stopped if service.pod)
        if any(missed.selector.items() <= other.labels.items() for other in stopped):
            return None  # The Service is meant for a workload without replicas.
        if target.project.problems or self._repository.around(target).may_start_pod(missed.selector, unmet.values()):
            return None
        message = phrase("service-selects-nothing", service=missed.name.value, broker=target.name)
        advice = f"if it is meant for that broker, set its selector to `{flow(pod.own_selector)}`"
        if not pod.own_selector:
            advice = "give the broker's pod a label of its own, and select that label"
        missing_labels = [f"{key}: {value}" for key, value in unmet.items()]
        label = f"the pod lacks {listed(missing_labels)}"
        return NetworkPath(is_open=False, reason=message, advice=advice, settings=(missed.at.related(label),))


class NetworkPolicies:
    """The policies of all `projects`, and those elsewhere in the repository, which may or may not be applied.

    A connection needs ingress at the server's pod, and egress and DNS at the client's pod. Each answer is True, False
    or None for unknown. A path is reported as closed only if an answer is certainly False.

    A *party* is one of the two pods. A *foreign* policy belongs to a network plugin, such as Cilium, and is not
    evaluated.
    """

    def __init__(self, projects: Sequence[Project], surroundings: Surroundings) -> None:
        self._surroundings = surroundings
        self._parties: dict[NetworkEnd, PodEndpoint] = {}
        self._applied: dict[tuple[str, str], PolicySet] = {}
        self._dns: dict[PodEndpoint, bool | None] = {}
        self._foreign: set[Namespace] = set()
        #: The main files of the kustomizations with a patch file for a policy, which momlint has not applied.
        self._patched: set[str] = set()
        self._possible = PolicySet(self._possible_policies(projects))
        self._has_foreign_anywhere = not all(map(is_known, self._foreign))

    def _possible_policies(self, projects: Sequence[Project]) -> list[Scoped]:
        """Return each distinct policy, with the names of the pods whose own projects account for it."""
        distinct: dict[tuple[object, ...], Scoped] = {}

        def add(policy: DirectedPolicy, alternatives: frozenset[str]) -> None:
            known = distinct.get(policy.content)
            distinct[policy.content] = Scoped(policy, alternatives & known.alternatives if known else alternatives)

        read: set[str] = set()
        rendered: set[str] = set()
        for project in projects:
            names = frozenset(service.name for service in project.services)
            for policy in project.policies:
                add(policy, names if policy.is_certain else frozenset())
            read.update(join("", policy.name.source.file) for policy in project.policies)
            rendered.update(join("", file) for file in project.rendered)
        unread: set[str] = set()
        for file, in_file in self._surroundings.policies():
            self._foreign.update(in_file.foreign)
            if file in rendered:
                continue
            if in_file.changes:
                self._foreign.add(ANYWHERE)
            policies = in_file.unknown if file in read else in_file.plain + in_file.unknown
            for policy in policies:
                add(policy, frozenset())
                if file not in read:
                    unread.add(file)
        for project in projects:
            if project.policies and any(join("", file) in unread for file in project.covers):
                self._patched.add(project.file)
        return [*distinct.values()]

    def path(self, source: PackagedEnd, target: PackagedEnd, host: str, port: int | None) -> NetworkPath | None:
        """Return the path to the container `port` of `target`, or None if no policy can close it."""
        client, server = self._party(source), self._party(target)
        if self._may_be_denied(client) or self._may_be_denied(server):
            return MAY_BE_CLOSED
        projects = [source.project] if source.project is target.project else [source.project, target.project]
        sets = [*map(self._applied_in, projects), self._possible]
        has_port = to_port(port, server.pod)
        needs = (
            (server, Direction.INGRESS, PolicyTraffic(client, has_port)),
            (client, Direction.EGRESS, PolicyTraffic(server, has_port)),
        )
        checks = []
        for party, direction, traffic in needs:
            if (is_isolated := any_of(policies.isolates(party, direction) for policies in sets)) is False:
                continue
            has_rule = any_of(policies.allows(party, direction, traffic) for policies in sets)
            checks.append(_Check(_is_allowed(party, is_isolated, has_rule), party, direction))
            if direction is Direction.EGRESS:
                has_rule = self._has_dns_rule(source, client)
                checks.append(_Check(_is_allowed(party, is_isolated, has_rule), party, direction, is_dns=True))
        # No policy separates a pod from itself, but the address may also lead to another replica.
        is_own_pod = source.placement is target.placement
        if not checks or (is_own_pod and all(check.is_allowed for check in checks)):
            return None
        if is_own_pod or not _is_between_pods(source, target, host):
            return MAY_BE_CLOSED
        if failed := [check for check in checks if check.is_allowed is False]:
            # A part that was not read, such as a remote base, may have further policies.
            if any(project.problems for project in projects):
                return MAY_BE_CLOSED
            return _closed(failed, sets, client, server, port)
        return None if all(check.is_allowed for check in checks) else MAY_BE_CLOSED

    def _party(self, end: PackagedEnd) -> PodEndpoint:
        if end.endpoint not in self._parties:
            assert end.placement.pod is not None
            party = PodEndpoint(end.name, end.project.file, end.placement.pod, self._surroundings.namespace_label)
            self._parties[end.endpoint] = party
        return self._parties[end.endpoint]

    def _applied_in(self, project: Project) -> PolicySet:
        key = project.file, project.variant
        if key not in self._applied:
            certain = (Scoped(policy) for policy in project.policies if policy.is_certain)
            self._applied[key] = PolicySet(certain, project.file)
        return self._applied[key]

    def _may_be_denied(self, party: PodEndpoint) -> bool:
        """Return whether a policy of a network plugin may apply to a pod, or a patch may change its policies."""
        if party.project in self._patched:
            return True
        namespace = party.pod.namespace
        if self._has_foreign_anywhere:
            return True
        return namespace in self._foreign if is_known(namespace) else bool(self._foreign)

    def _has_dns_rule(self, source: PackagedEnd, client: PodEndpoint) -> bool | None:
        """Return whether an egress rule lets the client's pod reach DNS.

        Return None if that is unknown, or if no rule does but the pod may not need the cluster's DNS.
        """
        if client not in self._dns:
            sets = (self._applied_in(source.project), self._possible)
            entries = (entry for policies in sets for entry in policies.allowances(client, Direction.EGRESS))
            results = ((allows_dns(allowance, client.pod.namespace), applies) for allowance, applies in entries)
            has_rule = any_of(allows and applies for allows, applies in results)
            if has_rule is False and (not client.pod.uses_cluster_dns or self._may_avoid_dns):
                has_rule = None
            self._dns[client] = has_rule
        return self._dns[client]

    @cached_property
    def _may_avoid_dns(self) -> bool:
        """Return whether pods may get an address from a Service's variables, or from a cache on their own node."""
        return self._surroundings.mentions(rb"_SERVICE_HOST|_TCP_ADDR|(?i:node-?local-?dns)")


def stopped_broker_faults(unanswered: Sequence[tuple[ClientEnd, str]], repository: Repository) -> Iterator[Problem]:
    """Yield one problem for each stopped broker that is needed. `unanswered` has the hosts that lead to no broker."""
    stopped = {
        workload_of(service): (project, service)
        for project in repository.projects
        for service in project.stopped
        if service.pod and broker_distribution(service)
    }
    for project, broker in stopped.values():
        place = place_of(project.file, project.variant, repository.claims.workspace.root_of(project.file))
        for client, host in unanswered:
            if client.placement is None or are_apart(client.place.environments, place.environments):
                continue
            source = Packaged(client, client.home.project, client.placement)
            if _leads_only_to(broker, project.file, source, host=host, repository=repository):
                yield graded(_problem(project, broker, source.name, host), _doubt(broker, source, repository))
                break


def _missing_port(target: PackagedBroker, host: str, port: int | None) -> NetworkPath | None:
    """Return the closed path to a Service whose named target port the broker's pod lacks."""
    name = target.placement.missing_ports.get((host.rstrip("."), port or 0))
    if name is None or target.placement.pod is None:
        return None
    if name.value in NOT_TCP:
        message, setting = phrase("port-not-forwarded", host=host, port=port), name.related("the caller uses TCP")
        return NetworkPath(is_open=False, reason=message, advice="set `protocol: TCP`", settings=(setting,))
    declared = listed(sorted(target.placement.pod.ports))
    label = f"the pod has the ports {declared}" if declared else "the pod has no named port"
    message = phrase("target-port-missing", host=host, name=name.value, broker=target.name)
    advice = "set `targetPort` to the number of the broker's listener, or give that container port this name"
    return NetworkPath(is_open=False, reason=message, advice=advice, settings=(name.related(label),))


class _Check(NamedTuple):
    """Whether the policies of the pod `party` allow one kind of traffic that a link needs. None means unknown."""

    is_allowed: bool | None
    party: PodEndpoint
    direction: Direction
    is_dns: bool = False


def _is_allowed(party: PodEndpoint, is_isolated: bool | None, has_rule: bool | None) -> bool | None:
    """Return whether an isolated pod allows some traffic. A missing rule proves nothing if the pod is uncertain."""
    if has_rule is False and (is_isolated is None or party.pod.creator is Creator.UNKNOWN):
        return None
    return has_rule


def _is_between_pods(source: PackagedEnd, target: PackagedEnd, host: str) -> bool:
    """Return whether a connection goes straight from one pod's address to another's, inside one cluster."""
    if "host" in (source.placement.shares_network, target.placement.shares_network):
        return False
    assert target.placement.pod is not None
    namespace = target.placement.pod.namespace.name.lower()
    names = target.placement.networks.get(f"{CLUSTER_NETWORK}/{namespace}", frozenset())
    return host in names or _CLUSTER_DOMAIN.sub("", host).removesuffix(f".{namespace}") in names


def _closed(
    failed: Sequence[_Check], sets: Sequence[PolicySet], client: PodEndpoint, server: PodEndpoint, port: int | None
) -> NetworkPath:
    """Describe the first fault. The advice covers all of them, because the link needs every rule."""
    settings: dict[Related, None] = {}
    for check in failed:
        isolating = (policy for policies in sets for policy in policies.isolating(check.party, check.direction))
        for policy in islice(isolating, _MAX_SHOWN):
            settings[policy.name.related(f"restricts the {check.direction} of `{check.party.name}`")] = None
    additions = [
        allowing_dns(client) if check.is_dns else allowing_link(check.direction, client, server, port)
        for check in failed
    ]
    advice = f"if the connection is intended, add {', and '.join(additions)}"
    return NetworkPath(
        is_open=False, reason=_message(failed[0], client.name, server.name), advice=advice, settings=(*settings,)
    )


def _message(check: _Check, source: str, target: str) -> str:
    if check.is_dns:
        return phrase("policy-blocks-dns", source=source, target=target)
    if check.direction is Direction.EGRESS:
        return phrase("policy-blocks-egress", source=source, target=target)
    return phrase("policy-blocks-ingress", source=source, target=target)


def _leads_only_to(broker: Service, file: str, source: Packaged[ClientEnd], host: str, repository: Repository) -> bool:
    assert broker.pod is not None
    name, namespace = service_of(host, source.endpoint.namespace)
    if broker.container.replicas != 0 or broker.pod.namespace.name != namespace:
        return False
    selectors = [*repository.around(source).selectors_of(name)]
    if file == source.project.file and source.endpoint.sees_other_service(host):
        # The Service of this project has a selector, so a document without one is a patch or belongs elsewhere.
        selectors = [*filter(None, selectors)]
    # A project further away, such as a chart beside these manifests, is another way to deploy the broker.
    depth_of = source.endpoint.place.shared_depth
    near = (project for project in repository.projects if depth_of(project.file) >= depth_of(file))
    running = [service for project in near for service in project.services]
    return bool(selectors) and all(
        _selects(selector, broker) and not any(_selects(selector, service) for service in running)
        for selector in selectors
    )


def _selects(selector: Mapping[str, str], service: Service) -> bool:
    return bool(selector) and service.pod is not None and selector.items() <= service.pod.labels.items()


def _doubt(broker: Service, source: Packaged[ClientEnd], repository: Repository) -> str:
    if repository.around(source).mentions(_SCALING % re.escape(broker.name.encode())):
        return "a script or an autoscaler starts the broker"
    if any(workload.distribution for workload in repository.unread):
        return "a part that was not read starts a broker"
    return ""


def _problem(project: Project, broker: Service, client: str, host: str) -> Problem:
    at = broker.container.service
    file, span = real_place(project, at.file, at.span)
    why = phrase("broker-without-replicas", host=host, broker=broker.name)
    return Problem(
        code="MOM808",
        span=span,
        message=phrase("client-refused", client=client, why=why),
        help="give the broker at least one replica, or stop its clients too",
        file=file,
        label="scaled to zero",
        data={"client": client},
    )
