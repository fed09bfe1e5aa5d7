"""Finds a Kubernetes Service that no longer leads to its broker."""

from __future__ import annotations

from collections.abc import Iterator
from typing import NamedTuple

from momlint.base.phrasing import phrase
from momlint.deployments.changes.connections.broker_side.edited import EditedBroker
from momlint.deployments.changes.connections.change import BrokenConnection
from momlint.deployments.changes.connections.kubernetes import Forward, KubernetesService, Workload
from momlint.deployments.changes.connections.sites import Server
from momlint.readers.products.applications.keys import key_table


class Routing(NamedTuple):
    """A Service and the workload of its broker, in one revision."""

    service: KubernetesService
    workload: Workload


class EditedService(NamedTuple):
    """A Service that selected a server at the base. Both revisions have the Service and the server's workload."""

    broker: EditedBroker
    old: Routing
    new: Routing

    @property
    def is_edited(self) -> bool:
        """Return whether its selector, its targets or the labels of the pods have changed."""
        return _signature(self.old) != _signature(self.new)

    def breaks(self) -> Iterator[BrokenConnection]:
        """Yield the first way in which the Service misses the broker."""
        service, workload = self.new
        ports = [port for port, forward in self.old.service.ports.items() if self._is_for_clients(port, forward)]
        if not (service.is_certain and workload.is_certain and service.selector) or workload.stopped_at or not ports:
            return
        if workload not in self.broker.new.site.objects.selected_by(service):
            yield from self._lost_pods()
        elif not service.is_headless:
            for port in ports:
                if broken := self._lost_target(port):
                    yield broken
                    return

    def _is_for_clients(self, port: int, forward: Forward) -> bool:
        target, server = self.old.workload.port_named(forward.target), self.broker.old
        if any(listener.port == target and listener.loopback is None for listener in server.client_listeners):
            return True
        if server.has_known_ports or target is None:
            return False
        is_dialled = any(pair.old.address.port_number == port for pair in self.broker.pairs)
        return port in key_table().ports or (is_dialled and port not in key_table().other_ports)

    def _lost_pods(self) -> Iterator[BrokenConnection]:
        (service, workload), broker = self.new, self.broker
        site = broker.new.site
        for other in site.objects.selected_by(service):
            is_new = broker.old.site.objects.workload_named(other.name, other.namespace) is None
            runs_broker = any(server.broker and server.workload is other for server in site.servers.values())
            if is_new or runs_broker or not broker.old.is_known_broker:
                return  # A proxy or another broker takes over.
        if not site.objects.selected_by(service) and broker.change.labels_other_pods(service.selector.values(), site):
            return
        unmet = {key: value for key, value in service.selector.items() if workload.labels.get(key) != value}
        was_edited = self.old.service.selector != service.selector
        words = [*unmet.values()] if was_edited else [workload.labels.get(key, "") for key in unmet]
        places = [*service.selector_places, *workload.label_places]
        edit = broker.locate(places, next(iter(words), ""), next(iter(unmet), ""))
        message = phrase("service-loses-broker", service=service.name, broker=workload.name)
        broken = broker.alone(
            message, "make the selector match the labels and the namespace of the broker's pods", edit
        )
        cited, label = workload.place, "the broker"
        if edit in workload.label_places:
            cited, label = service.selector_places[0], "the selector"
        yield broken._replace(other=cited, other_label=label, places=[*broken.places, *places])

    def _lost_target(self, port: int) -> BrokenConnection | None:
        (service, workload), broker = self.new, self.broker
        former = self.old.service.ports[port]
        forward = service.ports.get(port)
        if forward is None:
            # A port that is renumbered in place still has to reach the broker.
            added = [service.ports[other] for other in service.ports.keys() - self.old.service.ports.keys()]
            is_renumbered = len(added) == 1 and len(service.ports) == len(self.old.service.ports)
            if not is_renumbered:
                return None
            forward = added[0]
        target, old_target = workload.port_named(forward.target), self.old.workload.port_named(former.target)
        if target is not None and not self._lacks(broker.new, target, old_target, forward):
            return None
        listeners = [broker.new.place_of(listener.at) for listener in broker.new.client_listeners]
        is_retargeted = forward.target != former.target
        word = forward.target if is_retargeted else str(target if target not in (None, old_target) else "")
        places = [forward.target_place, *listeners]
        edit = broker.locate(places, word, former.target)
        message = phrase(
            "service-misses-port", service=service.name, target=target or forward.target, broker=workload.name
        )
        broken = broker.alone(message, "set `targetPort` to a port on which the broker listens", edit)
        other, label = (workload.place, "the broker") if is_retargeted else (forward.target_place, "the Service")
        return broken._replace(other=other, other_label=label, places=[*broken.places, forward.target_place])

    def _lacks(self, server: Server, target: int, old_target: int | None, forward: Forward) -> bool:
        """Return whether nothing in the pod listens on a target port."""
        if server.broker is not None and target in server.broker.ports:
            return False
        if server.container is not None and self.broker.is_taken_over(target):
            return False
        if server.has_known_ports:
            return True
        if target == old_target:
            return self.broker.has_lost_listener(target)
        # The broker's settings are unknown, so it may listen on any port that the change gives it.
        is_added = self.broker.change.edits.adds_elsewhere(str(target), forward.target_place)
        return not (is_added or self.new.workload.containers_with(target) or target in server.stated_ports)


def edited_services(broker: EditedBroker) -> Iterator[EditedService]:
    """Yield the Services that selected a server at the base."""
    old, new = broker.old, broker.new
    old_workload, workload = old.workload, new.workload
    if old.kubernetes_service and old_workload:  # Its selector may no longer show which workload is meant.
        workload = new.site.objects.workload_named(old_workload.name, old_workload.namespace)
    if old_workload is None or workload is None:
        return
    if old.kubernetes_service and new.kubernetes_service:
        yield EditedService(
            broker, Routing(old.kubernetes_service, old_workload), Routing(new.kubernetes_service, workload)
        )
        return
    for key in old.site.objects.selecting(old_workload):
        if service := new.site.objects.services.get(key):
            yield EditedService(
                broker, Routing(old.site.objects.services[key], old_workload), Routing(service, workload)
            )


def _signature(routing: Routing) -> object:
    service, workload = routing
    targets = {port: workload.port_named(forward.target) for port, forward in service.ports.items()}
    return service.selector, service.namespace, targets, workload.labels, workload.namespace
