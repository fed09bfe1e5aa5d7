"""Finds a listener that moves to loopback, advertises loopback, or starts to demand a login or TLS."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

from momlint.base.hosts import ANY_HOST, is_internal, is_loopback
from momlint.base.phrasing import phrase
from momlint.comparison.connections.addresses import Setting
from momlint.comparison.connections.broker_side.edited import EditedBroker
from momlint.comparison.connections.change import BrokenConnection
from momlint.comparison.connections.edits import Place
from momlint.comparison.connections.logins import logins_of
from momlint.comparison.connections.sites import Server
from momlint.comparison.renames.files import word_lists
from momlint.model.network.addresses import read_address
from momlint.model.network.locations import TOP
from momlint.model.network.model import Listener
from momlint.readers.products.applications.keys import words_of
from momlint.readers.products.applications.table import key_table

_BIND_ANY: Final = "bind the listener to `0.0.0.0`, so that other containers reach it"


def outline_of(server: Server) -> object:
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
    moved: dict[int, Place] = {}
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
    """Yield the first listener that starts to demand a login or TLS, if no client changes."""
    server = broker.new
    for old, new in _paired(broker):
        users, admits = server.users_at(new), _admits_anonymous(server, new)
        # A reader does not always know what a flag or a variable with a password admits.
        logins = [] if admits or logins_of(broker.old) else [*logins_of(server).values()]
        if old.uses_tls is False and new.uses_tls:
            demand, place = "TLS", server.place_of(new.protocol_at or new.at)
        elif _admits_anonymous(broker.old, old) and (admits is False or logins):
            demand, place = "a login", logins[0].place if logins else server.place_of((users and users.at) or new.at)
        else:
            continue
        if old.loopback is None and not broker.may_edit_clients:
            message = phrase("broker-starts-to-demand", broker=server.name, demand=demand, port=new.port)
            edit = broker.change.edits.first_in(server.files, place)
            broken = broker.alone(
                message, "update the clients in the same change", edit, "its clients already have that"
            )
            yield broken._replace(secrets=[*broken.secrets, *(login.text for login in logins_of(server).values())])
            return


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
