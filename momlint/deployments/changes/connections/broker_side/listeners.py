"""Finds a listener that moves to loopback, advertises loopback, or starts to demand a login or TLS."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

from momlint.base.hosts import ANY_HOST, is_internal, is_loopback
from momlint.base.phrasing import phrase
from momlint.deployments.changes.connections.addresses import Setting
from momlint.deployments.changes.connections.broker_side.edited import EditedBroker
from momlint.deployments.changes.connections.change import BrokenConnection, MentionPair, title_of
from momlint.deployments.changes.connections.edits import EditableSpan
from momlint.deployments.changes.connections.logins import logins_of, may_have_login
from momlint.deployments.changes.connections.revisions import name_at
from momlint.deployments.changes.connections.sites import Server
from momlint.deployments.changes.containers import has_same_start, start_of
from momlint.deployments.changes.renames.files import word_lists
from momlint.model.network.addresses import read_address
from momlint.model.network.locations import TOP
from momlint.model.network.model import Listener
from momlint.readers.products.applications.keys import key_table, words_of

_UPDATE_CLIENTS: Final = "update the clients in the same change"
_BIND_ANY: Final = "bind the listener to `0.0.0.0`, so that other containers reach it"


def signature_of(server: Server) -> object:
    """Return all that these checks compare."""
    listeners = [
        (
            listener.port,
            listener.uses_tls,
            _admits_anonymous(server, listener),
            listener.loopback is None,
            _advertised(listener),
        )
        for listener in server.client_listeners
    ]
    return listeners, {key: is_local for key, (_, is_local) in _stated_binds(server).items()}, bool(logins_of(server))


def local_listeners(broker: EditedBroker) -> Iterator[BrokenConnection]:
    """Yield the listeners for clients that move to loopback."""
    reachable = {listener.port for listener in broker.new.client_listeners if listener.loopback is None}
    moved: dict[int, EditableSpan] = {}
    for old, new in _paired(broker):
        if old.loopback is None and new.loopback is not None and old.port not in reachable:
            moved[old.port] = broker.locate(
                [broker.new.place_of(new.loopback)], new.bind or "", old.bind or str(old.port)
            )
    if not broker.new.has_known_ports or not moved:
        before = _stated_binds(broker.old)
        for (key, port), (setting, is_local) in _stated_binds(broker.new).items():
            if is_local and (key, port) in before and not before[key, port][1]:
                moved.setdefault(port, broker.locate([setting.place], setting.value))
    for port, edit in moved.items():
        if not (broker.is_taken_over(port) or (reachable and _have_clients_moved(broker, port))):
            message = phrase("listener-turns-to-loopback", broker=broker.new.name, port=port)
            yield broker.alone(message, _BIND_ANY, edit, _host_network_doubt(broker))


def local_advertisements(broker: EditedBroker) -> Iterator[BrokenConnection]:
    """Yield the listeners that advertise loopback in place of the broker's name."""
    has_other = any(map(_is_reachable, broker.new.client_listeners))
    for old, new in _paired(broker):
        if not (old.advertised and old.advertised.text and new.advertised and is_loopback(new.advertised.host)):
            continue
        host = old.advertised.host
        was_name = not is_loopback(host) and (host in broker.old.hosts or is_internal(host))
        if not was_name or (has_other and _have_clients_moved(broker, old.port)):
            continue
        edit = broker.locate([broker.new.place_of(new.advertised.at)], new.advertised.host, host)
        message = phrase("broker-advertises-loopback", broker=broker.new.name, old=host, new=new.advertised.host)
        advice = "advertise the broker's name, and use a second listener for the machine"
        doubt = "other containers use another listener" if has_other else _host_network_doubt(broker)
        yield broker.alone(message, advice, edit, doubt)


def _host_network_doubt(broker: EditedBroker) -> str:
    """Return a doubt if the broker uses the host's network, where other containers share its loopback."""
    container = broker.new.container
    return "all its clients run on its machine" if container and container.shares_network == "host" else ""


def new_demands(broker: EditedBroker) -> Iterator[BrokenConnection]:
    """Yield the first listener that starts to demand a login or TLS, while a client stays as it is."""
    server = broker.new
    for old, new in _paired(broker):
        if old.loopback is not None:
            continue
        logins, users = [*logins_of(server).values()], server.users_at(new)
        pairs = [pair for pair in broker.staying if pair.new.address.port_number in _ports_to(server, pair, new)]
        pairs = [pair for pair in pairs if not broker.is_own(pair)]
        if old.uses_tls is False and new.uses_tls:
            demand, place, unprepared = "TLS", server.place_of(new.protocol_at or new.at), []
        elif _starts_to_demand_login(broker, old, new):
            if pairs and all(any(login.admits(pair.new.address) for login in logins) for pair in pairs):
                continue  # An earlier change has prepared the clients.
            demand, place = "a login", logins[0].place if logins else server.place_of((users and users.at) or new.at)
            unprepared = [pair for pair in pairs if _stays_without_login(broker, pair)]
        else:
            continue
        edit = broker.change.edits.first_in(server.files, place)
        if not broker.may_edit_clients:
            message = phrase("broker-starts-to-demand", broker=server.name, demand=demand, port=new.port)
            broken = broker.alone(message, _UPDATE_CLIENTS, edit, "its clients already have that")
        elif unprepared:
            cited = broker.best_of(unprepared).new
            message = phrase("client-lacks-new-login", broker=server.name, port=new.port, other=title_of(cited))
            broken = broker.alone(message, _UPDATE_CLIENTS, edit, "its code has a login")._replace(other=cited.place)
        else:
            continue
        yield broken._replace(secrets=[*broken.secrets, *(login.secret for login in logins)])
        return


def _starts_to_demand_login(broker: EditedBroker, old: Listener, new: Listener) -> bool:
    admits, had_logins = _admits_anonymous(broker.new, new), bool(logins_of(broker.old))
    if broker.old.users_at(old) is None:
        # An image's own configuration shows no list of users.
        return admits is False and not had_logins and broker.old.broker is not None and broker.old.broker.is_fully_read
    # A reader does not always know what a flag or a variable with a password admits.
    gains_logins = admits is None and not had_logins and bool(logins_of(broker.new))
    return bool(_admits_anonymous(broker.old, old)) and (admits is False or gains_logins)


def _ports_to(server: Server, pair: MentionPair, listener: Listener) -> set[int | None]:
    """Return the ports with which an address may reach a listener. None stands for a port that is not stated."""
    forwards = server.forwards.get(name_at(server, pair.new), {})
    return {None, listener.port, *(port for port, target in forwards.items() if target == listener.port)}


def _stays_without_login(broker: EditedBroker, pair: MentionPair) -> bool:
    """Return whether the client with an address shows no login, and the change leaves it alone."""
    change, address = broker.change, pair.new.address
    before, after = change.old.containers_of(pair.old), change.new.containers_of(pair.new)
    if address.user or address.password or not after or len(before) != len(after):
        return False
    for old, new in zip(before, after, strict=True):
        if not has_same_start(old.container, new.container) or start_of(old.container) != start_of(new.container):
            return False
        if change.edits_files_of(new, broker.new) or may_have_login(new, pair.new.host):
            return False
    return True


def _paired(broker: EditedBroker) -> Iterator[tuple[Listener, Listener]]:
    """Pair the client listeners by their port, or else by their name."""
    listeners = broker.new.client_listeners
    for old in broker.old.client_listeners:
        same = [new for new in listeners if new.port == old.port]
        same = same or [new for new in listeners if old.name and new.name == old.name]
        if same:
            yield old, same[0]


def _stated_binds(server: Server) -> dict[tuple[str, int], tuple[Setting, bool]]:
    """Return the variables and flags that bind a usual port, by key and port, with whether they bind loopback.

    They show the listeners that a broker's reader does not evaluate.
    """
    binds = {}
    for setting in server.settings:
        words = {*words_of(setting.key)}
        if words.isdisjoint(word_lists()["bind_keys"]) or not words.isdisjoint(word_lists()["advertising_keys"]):
            continue
        address = read_address(setting.value, TOP)
        is_any = address.host in ANY_HOST
        if address.port and address.port in key_table().ports and (is_any or is_loopback(address.host)):
            binds[setting.key, address.port] = setting, not is_any
    return binds


def _have_clients_moved(broker: EditedBroker, port: int) -> bool:
    """Return whether some addresses had a port at the base, and all of them have another one now."""
    pairs = [pair for pair in broker.pairs if pair.old.address.port_number == port and not broker.is_own(pair)]
    return bool(pairs) and all(pair.new.address.port_number != port for pair in pairs)


def _advertised(listener: Listener) -> str | None:
    return listener.advertised.host if listener.advertised else None


def _is_reachable(listener: Listener) -> bool:
    advertised = listener.advertised
    is_named = advertised is None or (bool(advertised.text) and not is_loopback(advertised.host))
    return listener.loopback is None and is_named


def _admits_anonymous(server: Server, listener: Listener) -> bool | None:
    users = server.users_at(listener)
    return users.admits_anonymous if users else None
