"""MOM854: a change separates an address from its broker. The base is assumed to work."""

from __future__ import annotations

from collections.abc import Iterator

from momlint.renames.connections.broker_side import EditedBroker
from momlint.renames.connections.change import BrokenConnection, Change
from momlint.renames.connections.client_side import edited_addresses
from momlint.renames.connections.edits import Place
from momlint.renames.connections.kubernetes_side import EditedService, edited_services
from momlint.renames.connections.revisions import paired_servers
from momlint.renames.connections.sites import Site


def broken_connections(change: Change) -> list[BrokenConnection]:
    """Return one break for each edited line. Several variants of a site, and several clients, may share an edit."""
    by_line: dict[tuple[str, int], BrokenConnection] = {}
    places: dict[tuple[str, int], list[Place]] = {}
    clients: dict[tuple[str, int], list[str]] = {}
    for broken in (*_edited_brokers(change), *edited_addresses(change)):
        line = broken.edit.line
        if line not in by_line or (by_line[line].doubt and not broken.doubt):
            by_line[line] = broken
        places.setdefault(line, []).extend(broken.places)
        clients.setdefault(line, []).extend(broken.clients)
    return [broken._replace(places=places[line], clients=clients[line]) for line, broken in by_line.items()]


def _edited_brokers(change: Change) -> Iterator[BrokenConnection]:
    brokers: list[EditedBroker] = []
    services: list[EditedService] = []
    stopped: list[tuple[EditedBroker, Place]] = []
    for key, old in change.old.sites.items():
        new = change.new.sites.get(key)
        if new is None or new is old:
            continue
        stopped += _stopped_workloads(change, old, new)
        for before, after in paired_servers(old, new):
            broker = EditedBroker(change, before, after)
            if broker.is_edited:
                brokers.append(broker)
            services += [service for service in edited_services(broker) if service.is_edited]
    concerned = (*brokers, *(edited.broker for edited in services), *(broker for broker, _ in stopped))
    change.load({word for broker in concerned for word in broker.search_words})
    yield from (broker.stopped(count) for broker, count in stopped if broker.is_broker)
    explained = set()
    for service in services:
        for broken in service.breaks() if service.broker.is_broker else ():
            explained.add(service.broker)
            yield broken
    for broker in brokers:
        if broker not in explained and broker.is_broker:
            yield from broker.breaks()


def _stopped_workloads(change: Change, old: Site, new: Site) -> Iterator[tuple[EditedBroker, Place]]:
    """Yield the servers whose Kubernetes workload has no replicas any more, each with that count."""
    for server in old.servers.values():
        before = server.workload
        after = before and new.objects.workload_named(before.name, before.namespace)
        if before and after and after.stopped_at and not before.stopped_at:
            yield EditedBroker(change, server, server), after.stopped_at
