"""Finds an edit of a broker that cuts off its clients.

`EditedBroker` holds both revisions of a broker, with the addresses that led to it. The checks find these edits:

- The broker loses a name, a port or all its replicas, while an address still needs them.
- A listener moves to loopback, advertises loopback, or starts to demand a login or TLS.
- The broker gets another password, while a client keeps the old one or none has the new one.
- A Kubernetes Service no longer leads to the broker.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from functools import cached_property
from itertools import chain
from typing import Final, NamedTuple

from momlint.base.hosts import ANY_HOST, is_internal, is_loopback
from momlint.base.phrasing import phrase
from momlint.deployments.changes.connections.addresses import Setting
from momlint.deployments.changes.connections.edits import EditableSpan
from momlint.deployments.changes.connections.mentions import AddressMention
from momlint.deployments.changes.connections.revisions import (
    ALTERNATIVE,
    ONLY_CODE,
    OTHER_DEPLOYMENT,
    BrokenConnection,
    Change,
    MentionPair,
    labels_of,
    name_at,
    title_of,
)
from momlint.deployments.changes.connections.sites import (
    Forward,
    KubernetesService,
    Login,
    Server,
    Workload,
    knows_all_users,
    logins_of,
    may_have_login,
)
from momlint.deployments.changes.containers import has_same_start, start_of
from momlint.deployments.changes.renames.files import word_lists
from momlint.model.network.addresses import read_address
from momlint.model.network.locations import TOP
from momlint.model.network.model import Listener
from momlint.readers.formats.reachability import Creator
from momlint.readers.products.applications.keys import key_table, read_key, words_of

_UPDATE_CLIENTS: Final = "update the clients in the same change"
_BIND_ANY: Final = "bind the listener to `0.0.0.0`, so that other containers reach it"

_KEEP_PORT = "update the address, or keep the old port too"

_ADVICE: Final = "give the clients the new login in the same change"

#: The doubt about an edit that no remaining address contradicts.
NO_CLIENT: Final = "its clients are configured elsewhere, and change too"


class EditedBroker:
    """Both revisions of a server. Use `pairs` only after the change has loaded the mentions of its names."""

    def __init__(self, change: Change, old: Server, new: Server) -> None:
        self.change, self.old, self.new = change, old, new

    @cached_property
    def pairs(self) -> list[MentionPair]:
        """Return the addresses that led to the server at the base, and that the change does not remove."""
        return self.change.pairs_at(self.old)

    @cached_property
    def staying(self) -> list[MentionPair]:
        """Return those of them that keep their host and port, and whose host no variable overrides."""
        kept = (pair for pair in self.pairs if pair.old.address.text == pair.new.address.text)
        return [pair for pair in kept if not self.change.new.is_overridden(pair.new, pair.new.address.host)]

    @cached_property
    def is_broker(self) -> bool:
        """Return whether both revisions are brokers, and of one product."""
        kinds = {server.broker.kind for server in (self.old, self.new) if server.broker}
        return len(kinds) < 2 and self.change.is_broker(self.old, (pair.old for pair in self.pairs))

    @cached_property
    def may_edit_clients(self) -> bool:
        """Return whether the change edits anything that may be a client."""
        return self.change.may_edit_clients(self.old, self.new)

    def running_at(self, pair: MentionPair) -> list[Server]:
        """Return the servers to which an address leads now. A server of an alternative project does not count."""
        servers = [server for server in self.change.new.led_to(pair.new) if not server.is_stopped]
        client = pair.old.client
        if client is None or client.site is not self.old.site:
            return servers
        own = [server for server in servers if server.site.key == client.site.key]
        return own or [server for server in servers if not self.change.had_name(server, pair.old)]

    def is_own(self, pair: MentionPair) -> bool:
        """Return whether an address is among the broker's own settings."""
        client = pair.new.client
        return client.container is self.new.container if client else pair.new.place.file in self.new.files

    def has_lost_listener(self, port: int) -> bool:
        """Return whether the broker's settings had a listener for clients on a port, and have none there now."""
        had = any(listener.port == port for listener in self.old.client_listeners)
        broker = self.new.broker
        return had and broker is not None and broker.ports_known and port not in broker.ports

    def is_taken_over(self, port: int) -> bool:
        """Return whether another container in the broker's network stack may have a port."""
        container, workload = self.new.container, self.new.workload
        if container is None:
            return False
        if len(self.new.sidecars) > len(self.old.sidecars):
            return True
        if workload is None or len(workload.images) < 2:
            return False
        return any(workload.images[name] != container.container.image for name in workload.containers_with(port))

    def locate(self, places: Sequence[EditableSpan], new_word: str = "", old_word: str = "") -> EditableSpan:
        """Return the edited line behind one of the server's values."""
        in_sites = map(self.change.edited_files, (self.new.site, self.old.site))
        return self.change.edits.locate(places, chain(*in_sites, self.new.files, self.old.files), new_word, old_word)

    def alone(self, message: str, advice: str, edit: EditableSpan, doubt: str = "") -> BrokenConnection:
        """Describe an edit that needs no remaining address. It cites one if there is one, and else the broker."""
        broken = BrokenConnection(message, advice, edit, self.new.place, "the broker", doubt)
        if pairs := [pair for pair in self.staying if not self.is_own(pair)]:
            cited = min(pairs, key=lambda pair: pair.new.source == "code")
            broken = broken._replace(other=cited.new.place, other_label="a client's address")
        return self._with_clients(broken, pairs)

    def with_address(
        self, clause: str, advice: str, edit: EditableSpan, pairs: Sequence[MentionPair]
    ) -> BrokenConnection:
        """Describe an edit with the remaining address that shows the fault best. `clause` says what the edit does."""
        best = self.best_of(pairs)
        message = phrase("address-remains", edit=clause, other=title_of(best.new), address=best.new.address.text)
        broken = BrokenConnection(message, advice, edit, best.new.place, "the old address", self._doubt(best))
        return self._with_clients(broken, pairs)

    def with_login(
        self, clause: str, advice: str, edit: EditableSpan, pairs: Sequence[MentionPair]
    ) -> BrokenConnection:
        """Describe an edit in the same way, with a remaining login."""
        best = self.best_of(pairs)
        message = phrase("login-remains", edit=clause, other=title_of(best.new))
        place = best.new.address.secret_place or best.new.place
        return self._with_clients(
            BrokenConnection(message, advice, edit, place, "the old login", self._doubt(best)), pairs
        )

    def best_of(self, pairs: Sequence[MentionPair]) -> MentionPair:
        """Return the address that is most certainly in use."""
        return min(pairs, key=self._rank)

    def _rank(self, pair: MentionPair) -> tuple[bool, bool, bool, EditableSpan]:
        return pair.new.source == "code", bool(self._doubt(pair)), self.is_own(pair), pair.new.place

    def _with_clients(self, broken: BrokenConnection, pairs: Sequence[MentionPair]) -> BrokenConnection:
        addresses = [pair.new.address for pair in pairs]
        return broken._replace(
            broker=self.new.name,
            places=[part.place for address in addresses for part in address.parts],
            clients=self.change.workloads_with(pairs),
            hosts=[*{address.host.value for address in addresses}],
            secrets=[address.password.value for address in addresses if address.password],
            secret_places=[*filter(None, (address.secret_place for address in addresses))],
        )

    def _doubt(self, pair: MentionPair) -> str:
        """Return why a remaining address may do no harm."""
        mention = pair.new
        if mention.source == "code":
            return ONLY_CODE
        if any(self.running_at(pair._replace(new=other)) for other in pair.alternatives):
            return ALTERNATIVE
        if mention.client is not None:
            return ""
        if self._is_superseded(mention):
            return "the service takes the address from its other setting, which this change updates"
        if self.change.new.is_for_other_deployment(mention, self.new.site):
            return OTHER_DEPLOYMENT
        owners = self.change.new.owners_of(mention.service)
        if mention.address.host.has_expression and not all(owner.container.environment_known for owner in owners):
            return "an environment file that was not read sets the variable"
        return ""

    def _is_superseded(self, mention: AddressMention) -> bool:
        """Return whether the change updates a variable of a mention's service, or the same key in a later file."""
        file, key = mention.place.file, mention.address.host.key
        for updated in (other for name in mention.service.keys for other in self._updated.get(name, ())):
            if updated.source == "variable":
                return True
            if updated.address.host.key == key and _is_default_of(file, updated.place.file):
                return True
        return False

    @cached_property
    def _updated(self) -> Mapping[str, Sequence[AddressMention]]:
        """Return the addresses that the change edits, by the keys of their service."""
        updated = defaultdict(list)
        for pair in self.pairs:
            if pair.old.address.values != pair.new.address.values and not self.is_own(pair):
                for name in pair.new.service.keys:
                    updated[name].append(pair.new)
        return updated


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


class EditedLogin(NamedTuple):
    """Both revisions of a user's login."""

    old: Login
    new: Login


def edited_logins(broker: EditedBroker) -> list[EditedLogin]:
    """Return the logins whose password changes. If one user goes and one comes, that counts as an edit too."""
    old, new = _plain_logins(broker.old), _plain_logins(broker.new)
    edited = [EditedLogin(old[key], new[key]) for key in old if key in new and old[key].password != new[key].password]
    gone = [login for key, login in old.items() if key not in new and login.user]
    added = [login for key, login in new.items() if key not in old and login.user]
    if len(gone) == len(added) == 1 and knows_all_users(broker.new):
        edited.append(EditedLogin(gone[0], added[0]))
    return edited


def new_passwords(broker: EditedBroker) -> Iterator[BrokenConnection]:
    """Yield each new password that cuts off a client, or that no client has."""
    for login in edited_logins(broker):
        part = "password" if login.old.user == login.new.user else "login"
        clause = phrase("broker-login-changes", broker=broker.new.name, part=part)
        edit = broker.locate([login.new.place], login.new.text, login.old.text)
        if stale := [pair for pair in broker.pairs if _is_refused(broker, pair, login, edit)]:
            broken = broker.with_login(clause, _ADVICE, edit, stale)
        elif part == "password" and (variable := _stale_variable(broker, login.old)):
            name, place = variable
            message = phrase("login-remains", edit=clause, other=phrase("rename-service", name=name))
            broken = BrokenConnection(message, _ADVICE, edit, place, "the old login", broker=broker.new.name)
        elif not _is_used(broker, login.new, edit):
            broken = broker.alone(phrase("password-unused", edit=clause), _ADVICE, edit, NO_CLIENT)
        else:
            continue
        secrets = [*broken.secrets, login.old.secret, login.new.secret]
        yield broken._replace(secrets=secrets, secret_places=[edit, *broken.secret_places])


def _plain_logins(server: Server) -> dict[str, Login]:
    """Return the logins without their other spellings, such as ``VHOST:USER``."""
    logins = logins_of(server)
    return {key: login for key, login in logins.items() if ":" not in key or key.rpartition(":")[2] not in logins}


def _is_refused(broker: EditedBroker, pair: MentionPair, login: EditedLogin, edit: EditableSpan) -> bool:
    """Return whether an address still leads to the broker with the old login, which no broker there admits."""
    address, change = pair.new.address, broker.change
    if address.password is None or not name_at(broker.new, pair.new) or not login.old.admits(address):
        return False
    if change.new.is_overridden(pair.new, address.password):
        return False
    # If a variable replaces the file's host, its password may be a mere default too.
    is_default = change.new.is_overridden(pair.new, address.host)
    if is_default and (not login.new.text or change.edits.adds_elsewhere(login.new.text, edit)):
        return False
    others = [server for server in broker.running_at(pair) if server.site is not broker.new.site]
    for server in (broker.new, *others):
        logins = logins_of(server).values()
        if not logins or any(other.admits(address) for other in logins):
            return False
    return True


def _stale_variable(broker: EditedBroker, old: Login) -> tuple[str, EditableSpan] | None:
    """Find a container without a known address that keeps the old password for the broker's protocol."""
    server, site = broker.new, broker.new.site
    kept = (login for other in site.servers.values() if other.broker for login in logins_of(other).values())
    if not old.text or server.broker is None or any(login.password.matches(old.text) for login in kept):
        return None
    dialling = {found.client.service for found in site.addresses}
    for client in site.clients:
        if client.service in dialling or client.container is server.container:
            continue
        for name, variable in client.container.container.environment.items():
            key = read_key(name)
            is_password = key.role == "password" and key.protocol in server.broker.family.client_protocols
            if is_password and variable.value == old.text:
                return client.container.name, site.setting(name, variable).place
    return None


def _is_used(broker: EditedBroker, login: Login, edit: EditableSpan) -> bool:
    """Return whether anything but the broker has the password of a login."""
    if any(login.admits(pair.new.address) for pair in broker.pairs):
        return True
    if not login.text:
        return broker.may_edit_clients
    others = (client.container for client in broker.new.site.clients if client.container is not broker.new.container)
    values = (value.value for other in others for value in other.container.environment.values())
    return broker.change.edits.adds_elsewhere(login.text, edit) or any(login.text in value for value in values)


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


def _is_default_of(file: str, other: str) -> bool:
    """Return whether a file has the defaults for another one, as ``app.yml`` has for ``app-docker.yml``."""
    return file != other and {*words_of(file)} - word_lists()["default_files"] < {*words_of(other)}
