"""Finds a broker that loses a name, a port or all its replicas, while an address still needs them."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator

from momlint.base.phrasing import phrase
from momlint.deployments.changes.connections.broker_side.edited import NO_CLIENT, EditedBroker
from momlint.deployments.changes.connections.change import BrokenConnection, MentionPair
from momlint.deployments.changes.connections.edits import EditableSpan
from momlint.deployments.changes.connections.revisions import labels_of, name_at
from momlint.readers.formats.reachability import Creator
from momlint.readers.products.applications.keys import key_table

_KEEP_PORT = "update the address, or keep the old port too"


def stopped(broker: EditedBroker, count: EditableSpan) -> BrokenConnection:
    """Describe a broker that is scaled to zero."""
    edit = broker.locate([count], "0")
    message = phrase("broker-scaled-to-zero", broker=broker.old.name)
    advice = "keep a replica, or move the clients first"
    pairs = [pair for pair in broker.staying if not broker.is_own(pair) and _has_no_other(broker, pair)]
    return (
        broker.with_address(message, advice, edit, pairs) if pairs else broker.alone(message, advice, edit, NO_CLIENT)
    )


def lost_names(broker: EditedBroker) -> Iterator[BrokenConnection]:
    """Yield each name that an address still has, and that now leads nowhere."""
    old, new = broker.old, broker.new
    lost: dict[str, list[MentionPair]] = defaultdict(list)
    for pair in broker.staying:
        is_kept = name_at(new, pair.new) or name_at(new, pair.old) or broker.change.new.is_alias(pair.new)
        if not (is_kept or broker.running_at(pair)):
            lost[name_at(old, pair.old).partition(".")[0]].append(pair)
    gained = sorted(labels_of(new) - labels_of(old), key=lambda label: (label != new.name, label))
    if new.namespace != old.namespace:
        gained.append(new.namespace)
    services = new.site.objects.services
    places = [*(services[name].place for name in gained if name in services), new.place]
    for label, pairs in lost.items():
        if not broker.change.files.defines(label, is_new=True):
            edit = broker.locate(places, next(iter(gained), ""), label)
            clause = phrase("broker-loses-name", name=broker.best_of(pairs).new.host)
            yield broker.with_address(clause, "update the address, or keep the old name as an alias", edit, pairs)


def lost_ports(broker: EditedBroker) -> Iterator[BrokenConnection]:
    """Yield the ports that a Service no longer forwards, and those on which the broker no longer listens."""
    of_services: dict[tuple[int, str], list[MentionPair]] = defaultdict(list)
    of_listeners: dict[int, list[MentionPair]] = defaultdict(list)
    for pair in broker.staying:
        port, name = _port_of(broker, pair), name_at(broker.new, pair.new)
        if port is None or not name or not _has_no_other(broker, pair):
            continue
        if forwarded := broker.new.forwards.get(name):
            if port not in forwarded:
                of_services[port, name.partition(".")[0]].append(pair)
        elif broker.has_lost_listener(port):
            of_listeners[port].append(pair)
    for (port, name), pairs in of_services.items():
        service = broker.new.site.objects.services.get(name)
        places = [forward.place for forward in service.ports.values()] if service else []
        edit = broker.locate([*places, broker.new.place], old_word=str(port))
        yield broker.with_address(phrase("service-loses-port", service=name, port=port), _KEEP_PORT, edit, pairs)
    for port, pairs in of_listeners.items():
        if any(pair.new.source != "code" for pair in pairs):
            yield _lost_listener(broker, port, pairs)


def _lost_listener(broker: EditedBroker, port: int, pairs: list[MentionPair]) -> BrokenConnection:
    new = broker.new
    places = [new.place_of(listener.at) for listener in new.client_listeners]
    edit = broker.locate([*places, new.place], old_word=str(port))
    broken = broker.with_address(phrase("broker-loses-listener", broker=new.name, port=port), _KEEP_PORT, edit, pairs)
    pod = new.container.pod if new.container else None
    if pod is not None and pod.creator is Creator.OPERATOR:
        return broken  # The operator takes the port from its Service too.
    return broken._replace(doubt=broken.doubt or "something else opens that port")


def _port_of(broker: EditedBroker, pair: MentionPair) -> int | None:
    """Return the port that an address dials. Without one, that is the only usual port, unless a client changes."""
    address, old = pair.new.address, broker.old
    if address.port is not None:
        return None if broker.change.new.is_overridden(pair.new, address.port) else address.port_number
    if address.default_port is not None:
        return address.default_port
    opened = old.forwards.get(name_at(old, pair.old)) or {listener.port for listener in old.client_listeners}
    usual = [port for port in opened if port in key_table().ports]
    return usual[0] if len(usual) == 1 and not broker.may_edit_clients else None


def _has_no_other(broker: EditedBroker, pair: MentionPair) -> bool:
    """Return whether an address leads to no server besides the variants of this one."""
    return all(server.place == broker.new.place for server in broker.running_at(pair))
