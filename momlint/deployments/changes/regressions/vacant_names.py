"""Decides whether a host name that led to a broker in the base now leads nowhere."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Hashable, Iterable, Mapping, Sequence
from functools import cached_property

from momlint.base.hosts import is_internal, is_loopback, service_of
from momlint.deployments.changes.regressions.reached import project_of
from momlint.deployments.changes.regressions.revisions import Revisions
from momlint.model.network.addresses import Address
from momlint.model.units import Deployment
from momlint.readers.formats.model import Project
from momlint.readers.inputs.addresses.endpoints import names_on_networks
from momlint.readers.products.identification import broker_distribution


class VacantNames:
    """The host names that a change gives up. `applied` has the files that each kustomization applied in the base."""

    def __init__(self, revisions: Revisions, applied: Mapping[str, set[str]]) -> None:
        self._revisions, self._applied = revisions, applied

    def is_gone(self, address: Address, targets: Sequence[str], unit: Deployment) -> bool:
        """Return whether an address named the container of a broker, and nothing can have that name now."""
        broker = self._revisions.old.contents(unit).opened.workloads.get(targets[0]) if targets else None
        if broker is None or is_loopback(address.host):
            return False
        is_qualified_name = broker.pod and service_of(address.host, "")[1] == broker.pod.namespace.name
        if not (is_internal(address.host) or is_qualified_name) or self._may_be_replaced:
            return False
        home = project_of(targets[0])
        homes = {(package.file, package.variant) for package in unit.packages if package.file == home}
        brokers = ((target, variant) for target in targets for _, variant in homes)
        if not self._new_brokers.isdisjoint(brokers):
            return False  # The broker still runs, and has only lost the name.
        dropped = self._applied.get(home, ())
        for host in (address.host, service_of(address.host, "")[0]):
            takers = self._holders[host] - (self._old_holders[host] - homes)
            if any(file not in dropped for file, _ in takers):
                return False
        return True

    @cached_property
    def _new_brokers(self) -> set[tuple[str, str]]:
        """Return the id of each broker in the work tree, with each variant that starts it."""
        packages = (package for unit in self._revisions.new.units for package in unit.packages)
        return {(f"{package.file}#{name}", package.variant) for package in packages for name in package.services}

    @cached_property
    def _holders(self) -> Mapping[str, set[tuple[str, str]]]:
        return _holders_of_names(self._revisions.new.projects.values())

    @cached_property
    def _old_holders(self) -> Mapping[str, set[tuple[str, str]]]:
        return _holders_of_names(self._revisions.old.projects.values())

    @cached_property
    def _may_be_replaced(self) -> bool:
        """Return whether the change adds a broker, unread input or another possible source of names."""
        revisions = self._revisions
        added = _name_takers(revisions.new.projects.values()) - _name_takers(revisions.old.projects.values())
        return bool(added) or revisions.additions.may_supply_names


def _holders_of_names(projects: Iterable[Project]) -> Mapping[str, set[tuple[str, str]]]:
    """Map each host name to the main file and variant of each project in which a running service has it."""
    holders = defaultdict(set)
    for project in projects:
        for service in project.services:
            # A Kubernetes Service without pods has a placeholder without an image.
            if service.container.image or project.compose_files:
                for _, host in names_on_networks(service):
                    holders[host].add((project.file, project.variant))
    return holders


def _name_takers(projects: Iterable[Project]) -> set[Hashable]:
    """Return the brokers, the unread workloads and the gaps of some projects."""
    takers: set[Hashable] = set()
    for project in projects:
        # The files show every name of a pod, so `_holders_of_names` decides for it.
        takers.update(service.name for service in project.services if broker_distribution(service) and not service.pod)
        takers.update((workload.name, workload.file) for workload in project.unread)
        takers.update((problem.file, problem.message) for problem in project.problems)
    return takers
