"""Finds an edit of a broker that cuts off its clients."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from functools import cached_property
from itertools import chain
from typing import Final

from momlint.base.environments import environments_in
from momlint.base.hosts import is_internal, is_loopback
from momlint.base.phrasing import phrase
from momlint.network.model import Listener
from momlint.products.applications.keys import read_key, words_of
from momlint.products.applications.table import key_table
from momlint.renames.connections.addresses import Setting
from momlint.renames.connections.change import BrokenConnection, Change, MentionPair, title_of
from momlint.renames.connections.edits import Place, longest_word
from momlint.renames.connections.logins import Login, logins_of
from momlint.renames.connections.mentions import AddressMention
from momlint.renames.connections.revisions import labels_of, name_at
from momlint.renames.connections.sites import Server
from momlint.renames.files import word_lists
from momlint.renames.services import Service

_ONLY_CODE: Final = "the program does not use this value"
_NO_CLIENT: Final = "its clients are configured elsewhere, and change too"


class EditedBroker:
    """Both revisions of a server."""

    def __init__(self, change: Change, old: Server, new: Server) -> None:
        self.change, self.old, self.new = change, old, new

    @cached_property
    def is_edited(self) -> bool:
        """Return whether its names, ports, replicas or logins have changed, so that its mentions are needed."""
        old, new = self.old, self.new
        if (old.names, old.forwards, old.is_stopped) != (new.names, new.forwards, new.is_stopped):
            return True
        return [*map(_outline, old.client_listeners)] != [*map(_outline, new.client_listeners)] or bool(self._relogins)

    @property
    def search_words(self) -> set[str]:
        """Return words of which a file with one of its addresses has at least one. A variable may supply the host."""
        return labels_of(self.old).union(longest_word(old.text) for old, _ in self._relogins if old.text)

    @cached_property
    def pairs(self) -> list[MentionPair]:
        """Return the addresses that led to the server at the base, and that the change does not remove."""
        return self.change.pairs_at(self.old)

    @property
    def is_broker(self) -> bool:
        """Return whether both revisions are brokers, and of one product."""
        kinds = {server.broker.kind for server in (self.old, self.new) if server.broker}
        return len(kinds) < 2 and self.change.is_broker(self.old, (pair.old for pair in self.pairs))

    def breaks(self) -> Iterator[BrokenConnection]:
        """Yield the effects of the edits, but only the first of those that one edit may cause together."""
        if self.new.is_stopped:
            if self.new.container is not None and not self.old.is_stopped:  # A Kubernetes workload has its own check.
                yield self.stopped(self.new.place)
            return
        for check in (self._lost_names, self._loopback, self._advertised, self._lost_ports, self._demands):
            if found := [*check()]:
                yield from found
                break
        yield from self._passwords()

    def stopped(self, count: Place) -> BrokenConnection:
        """Describe a broker that is scaled to zero."""
        edit = self.locate([count], "0")
        staying = [pair for pair in self._staying if not self._running(pair)]
        message = phrase("broker-scaled-to-zero", broker=self.old.name)
        advice = "keep a replica, or move the clients first"
        return self._with_clients(message, advice, edit, staying) or self.alone(message, advice, edit, _NO_CLIENT)

    def alone(self, message: str, advice: str, edit: Place, doubt: str = "") -> BrokenConnection:
        """Describe an edit that needs no remaining address. It cites one if there is one, and else the broker."""
        broken = BrokenConnection(message, advice, edit, self.new.place, "the broker", doubt)
        if pairs := [pair for pair in self._staying if not self._is_own(pair)]:
            cited = min(pairs, key=lambda pair: pair.new.source == "code")
            broken = broken._replace(other=cited.new.place, other_label="a client's address")
        return self._about(broken, pairs)

    def _about(self, broken: BrokenConnection, pairs: Sequence[MentionPair]) -> BrokenConnection:
        """Add the facts about the clients that an edit cuts off."""
        addresses = [pair.new.address for pair in pairs]
        return broken._replace(
            broker=self.new.name,
            places=[part.place for address in addresses for part in address.parts],
            clients=self.change.workloads_with(pairs),
            hosts=[*{address.host.value for address in addresses}],
            secrets=[address.password.value for address in addresses if address.password],
        )

    def locate(self, places: Sequence[Place], new_word: str = "", old_word: str = "") -> Place:
        """Return the edited line behind one of the server's values."""
        in_sites = map(self.change.edited_files, (self.new.site, self.old.site))
        return self.change.edits.locate(places, chain(*in_sites, self.new.files, self.old.files), new_word, old_word)

    @cached_property
    def _staying(self) -> list[MentionPair]:
        """Return the addresses that keep their host and port, and that no variable overrides."""
        kept = (pair for pair in self.pairs if pair.old.address.text == pair.new.address.text)
        return [pair for pair in kept if not self.change.new.is_overridden(pair.new, pair.new.address.host)]

    def _running(self, pair: MentionPair) -> list[Server]:
        """Return the servers to which an address leads now. A server of an alternative project does not count."""
        servers = [server for server in self.change.new.led_to(pair.new) if not server.is_stopped]
        client = pair.old.client
        if client is None or client.site is not self.old.site:
            return servers
        own = [server for server in servers if server.site.key == client.site.key]
        return own or [server for server in servers if not self.change.had_name(server, pair.old)]

    def _lost_names(self) -> Iterator[BrokenConnection]:
        lost: dict[str, list[MentionPair]] = {}
        for pair in self._staying:
            if not name_at(self.new, pair.new) and not name_at(self.new, pair.old) and not self._running(pair):
                lost.setdefault(name_at(self.old, pair.old).partition(".")[0], []).append(pair)
        gained = sorted(labels_of(self.new) - labels_of(self.old), key=lambda label: (label != self.new.name, label))
        for label, pairs in lost.items():
            if self.change.files.defines(label, is_new=True):
                continue
            services = self.new.site.objects.services
            places = [services[name].place for name in gained if name in services]
            new_word = gained[0] if gained else self.new.namespace * (self.new.namespace != self.old.namespace)
            edit = self.locate([*places, self.new.place], new_word, label)
            message = phrase("broker-loses-name", name=min(pairs, key=self._rank).new.host)
            advice = "update the address, or keep the old name as an alias"
            yield from filter(None, [self._with_clients(message, advice, edit, pairs)])

    def _lost_ports(self) -> Iterator[BrokenConnection]:
        """Yield the ports that a Service no longer forwards, and those on which the broker no longer listens."""
        lost: dict[tuple[int, str], list[MentionPair]] = {}
        for pair in self._staying:
            port, name = pair.new.address.port_number or self._implied_port(pair), name_at(self.new, pair.new)
            if port is None or not name or (pair.new.address.port and self._is_overridden(pair, pair.new.address.port)):
                continue
            if self.new.forwards.get(name):
                if port not in self.new.forwards[name] and self._has_no_other(pair):
                    lost.setdefault((port, name.partition(".")[0]), []).append(pair)
            elif self.has_lost_listener(port) and self._has_no_other(pair):
                lost.setdefault((port, ""), []).append(pair)
        for (port, name), pairs in lost.items():
            if name:
                service = self.new.site.objects.services.get(name)
                places = [forward.place for forward in service.ports.values()] if service else []
                message, doubt = phrase("service-loses-port", service=name, port=port), ""
            else:
                places = [self.new.place_of(listener.at) for listener in self.new.client_listeners]
                message = phrase("broker-loses-listener", broker=self.new.name, port=port)
                doubt = "something else opens that port"
            edit = self.locate([*places, self.new.place], old_word=str(port))
            yield from filter(
                None, [self._with_clients(message, "update the address, or keep the old port too", edit, pairs, doubt)]
            )

    def _implied_port(self, pair: MentionPair) -> int | None:
        """Return the port of an address without one, if the server had one usual port and no client changes."""
        opened = self.old.forwards.get(name_at(self.old, pair.old)) or {
            listener.port for listener in self.old.client_listeners
        }
        usual = [port for port in opened if port in key_table().ports]
        if pair.new.address.port or len(usual) != 1 or self._may_edit_clients:
            return None
        return usual[0]

    @cached_property
    def _may_edit_clients(self) -> bool:
        return self.change.may_edit_clients(self.old, self.new)

    def _has_no_other(self, pair: MentionPair) -> bool:
        """Return whether an address leads to no server besides the variants of this one."""
        return all(server.place == self.new.place for server in self._running(pair))

    def has_lost_listener(self, port: int) -> bool:
        """Return whether the broker's settings had a listener for clients on a port, and have none there now."""
        had = any(listener.port == port for listener in self.old.client_listeners)
        broker = self.new.broker
        return had and broker is not None and broker.ports_known and port not in broker.ports

    def _loopback(self) -> Iterator[BrokenConnection]:
        reachable = {listener.port for listener in self.new.client_listeners if listener.loopback is None}
        for old, new in self._listener_pairs:
            if (
                old.loopback is not None
                or new.loopback is None
                or old.port in reachable
                or self.is_taken_over(old.port)
            ):
                continue
            if reachable and self._have_clients_moved(old.port):
                continue
            edit = self.locate([self.new.place_of(new.loopback)], new.bind or "", old.bind or str(old.port))
            is_on_host = self.new.container is not None and self.new.container.shares_network == "host"
            message = phrase("listener-turns-to-loopback", broker=self.new.name, port=old.port)
            doubt = "all its clients run on its machine" if is_on_host else ""
            yield self.alone(message, "bind the listener to `0.0.0.0`, so that other containers reach it", edit, doubt)

    def _advertised(self) -> Iterator[BrokenConnection]:
        for old, new in self._listener_pairs:
            if not (old.advertised and new.advertised and is_loopback(new.advertised.host)):
                continue
            host = old.advertised.host
            if is_loopback(host) or not old.advertised.text or not (host in self.old.hosts or is_internal(host)):
                continue
            has_other = any(map(_is_reachable, self.new.client_listeners))
            if has_other and self._have_clients_moved(old.port):
                continue
            edit = self.locate([self.new.place_of(new.advertised.at)], new.advertised.host, host)
            message = phrase("broker-advertises-loopback", broker=self.new.name, old=host, new=new.advertised.host)
            advice = "advertise the broker's name, and use a second listener for the machine"
            yield self.alone(message, advice, edit, "other containers use another listener" if has_other else "")

    def _demands(self) -> Iterator[BrokenConnection]:
        for old, new in self._listener_pairs:
            demand = ""
            if old.uses_tls is False and new.uses_tls:
                demand, at = "TLS", new.protocol_at or new.at
            elif _admits_anonymous(self.old, old) and _admits_anonymous(self.new, new) is False:
                users = new.users or (self.new.broker and self.new.broker.users)
                demand, at = "a login", (users and users.at) or new.at
            if demand and old.loopback is None and not self._may_edit_clients:
                message = phrase("broker-starts-to-demand", broker=self.new.name, demand=demand, port=new.port)
                edit = self.change.edits.first_in(self.new.files, self.new.place_of(at))
                yield self.alone(
                    message, "update the clients in the same change", edit, "its clients already have that"
                )
                return

    def _passwords(self) -> Iterator[BrokenConnection]:
        logins = logins_of(self.new).values() if self._relogins else ()
        for old, new in self._relogins:
            edit = self.locate([new.place], new.text, old.text)
            stale = []
            for pair in self.pairs:
                password = pair.new.address.password
                if password and old.admits(pair.new.address) and not self._is_overridden(pair, password):
                    is_admitted = any(login.admits(pair.new.address) for login in logins)
                    if not (is_admitted or self._is_admitted_elsewhere(pair) or self._is_replaced(pair, new, edit)):
                        stale.append(pair)
            message = phrase("broker-password-changes", broker=self.new.name)
            advice = "give the clients the new password in the same change"
            broken = self._with_clients(message, advice, edit, stale, is_login=True)
            broken = broken or self._with_variable(message, advice, edit, old)
            if broken is None and not self._is_used(new, edit):
                broken = self.alone(phrase("password-unused", edit=message), advice, edit, _NO_CLIENT)
            if broken is not None:
                secret_places = [edit, *(pair.new.address.secret_place for pair in stale)]
                secrets = [*broken.secrets, old.text, new.text]
                yield broken._replace(secrets=secrets, secret_places=[*filter(None, secret_places)])

    def _is_replaced(self, pair: MentionPair, login: Login, edit: Place) -> bool:
        """Return whether an address no longer leads here, or only has defaults that the change overrides elsewhere."""
        if not name_at(self.new, pair.new):
            return True
        is_default = self._is_overridden(pair, pair.new.address.host)
        return is_default and (not login.text or self.change.edits.adds_elsewhere(login.text, edit))

    def _with_variable(self, edit_text: str, advice: str, edit: Place, old: Login) -> BrokenConnection | None:
        """Describe a new password with a variable that keeps the old one, in a container whose address is unknown."""
        site, protocols = self.new.site, self.new.broker.family.client_protocols if self.new.broker else ()
        kept = (login for server in site.servers.values() if server.broker for login in logins_of(server).values())
        if not old.text or any(login.password.matches(old.text) for login in kept):
            return None
        dialling = {mention.service for mention in site.mentions}
        for client in site.clients:
            is_client = client.service not in dialling and client.container is not self.new.container
            for name, variable in client.container.container.environment.items() if is_client else ():
                key = read_key(name)
                if key.role == "password" and key.protocol in protocols and variable.value == old.text:
                    message = phrase(
                        "login-remains", edit=edit_text, other=phrase("rename-service", name=client.container.name)
                    )
                    place = site.setting(name, variable).place
                    return BrokenConnection(message, advice, edit, place, "the old login", broker=self.new.name)
        return None

    def _is_admitted_elsewhere(self, pair: MentionPair) -> bool:
        """Return whether an address may be meant for another deployment's broker, which still has its login."""
        for server in self._running(pair):
            if server.site is not self.new.site:
                logins = logins_of(server).values()
                if not logins or any(login.admits(pair.new.address) for login in logins):
                    return True
        return False

    def _is_used(self, login: Login, edit: Place) -> bool:
        """Return whether anything but the broker has a password."""
        if any(login.admits(pair.new.address) for pair in self.pairs):
            return True
        if not login.text:
            return self._may_edit_clients
        others = (client.container for client in self.new.site.clients if client.container is not self.new.container)
        values = (value.value for other in others for value in other.container.environment.values())
        return self.change.edits.adds_elsewhere(login.text, edit) or any(login.text in value for value in values)

    @cached_property
    def _relogins(self) -> list[tuple[Login, Login]]:
        """Return the old and the new login of each user whose password changes."""
        old, new = logins_of(self.old), logins_of(self.new)
        return [(old[key], new[key]) for key in old if key in new and old[key].password != new[key].password]

    @cached_property
    def _listener_pairs(self) -> list[tuple[Listener, Listener]]:
        """Pair the client listeners by their port, or else by their name."""
        pairs = []
        for old in self.old.client_listeners:
            same = [new for new in self.new.client_listeners if new.port == old.port]
            same = same or [new for new in self.new.client_listeners if old.name and new.name == old.name]
            pairs += [(old, new) for new in same[:1]]
        return pairs

    def is_taken_over(self, port: int | None) -> bool:
        """Return whether another container in the broker's network stack may have a port."""
        container = self.new.container
        if container is None:
            return False
        workload = self.new.workload
        images = (
            [workload.images[name] for name in workload.containers_with(port)]
            if workload and len(workload.images) > 1
            else []
        )
        return any(image != container.container.image for image in images) or self._gains_sidecar

    @property
    def _gains_sidecar(self) -> bool:
        old, new = (
            len(server.site.sidecars.get(server.container.name, ())) if server.container else 0
            for server in (self.old, self.new)
        )
        return new > old

    def _have_clients_moved(self, port: int) -> bool:
        """Return whether some addresses had a port at the base, and all of them have another one now."""
        pairs = [pair for pair in self.pairs if pair.old.address.port_number == port and not self._is_own(pair)]
        return bool(pairs) and all(pair.new.address.port_number != port for pair in pairs)

    def _is_own(self, pair: MentionPair) -> bool:
        client = pair.new.client
        return client.container is self.new.container if client else pair.new.place.file in self.new.files

    def _is_overridden(self, pair: MentionPair, part: Setting) -> bool:
        return self.change.new.is_overridden(pair.new, part)

    def _with_clients(
        self,
        edit_text: str,
        advice: str,
        edit: Place,
        pairs: Sequence[MentionPair],
        doubt: str = "",
        *,
        is_login: bool = False,
    ) -> BrokenConnection | None:
        """Describe an edit with the remaining address that shows the fault best. Return None if there is none."""
        if not pairs:
            return None
        best = min(pairs, key=self._rank)
        address = best.new.address
        if doubt and best.new.source == "code":
            return None
        other = address.password.place if is_login and address.password else best.new.place
        if is_login:
            message = phrase("login-remains", edit=edit_text, other=title_of(best.new))
        else:
            message = phrase("address-remains", edit=edit_text, other=title_of(best.new), address=address.text)
        label = "the old login" if is_login else "the old address"
        return self._about(BrokenConnection(message, advice, edit, other, label, doubt or self._doubt(best)), pairs)

    def _rank(self, pair: MentionPair) -> tuple[object, ...]:
        return pair.new.source == "code", bool(self._doubt(pair)), self._is_own(pair), pair.new.place

    def _doubt(self, pair: MentionPair) -> str:
        """Return why a remaining address may do no harm."""
        mention = pair.new
        if mention.source == "code":
            return _ONLY_CODE
        for other in pair.others:
            if other.address.text != mention.address.text and self._running(pair._replace(new=other)):
                return "another address in the list serves the client"
        if mention.client is not None:
            return ""
        if self._is_superseded(mention):
            return "the service takes the address from its other setting, which this change updates"
        environments = self.change.new.scope_of(mention).environments - word_lists()["own_environments"]
        if not environments <= self._site_words:
            return "the file is meant for another deployment"
        owners = self.change.new.owners_of(mention.service)
        if mention.address.host.has_expression and not all(owner.container.environment_known for owner in owners):
            return "an environment file that was not read sets the variable"
        return ""

    def _is_superseded(self, mention: AddressMention) -> bool:
        """Return whether the change updates a variable of a mention's service, or the same key in another file."""
        for pair in self._updated.get_for(mention.service):
            is_same_key = (
                pair.new.address.host.key == mention.address.host.key and pair.new.place.file != mention.place.file
            )
            if pair.new.source == "variable" or (
                is_same_key and _is_default_of(mention.place.file, pair.new.place.file)
            ):
                return True
        return False

    @cached_property
    def _updated(self) -> _ByService:
        return _ByService(
            pair for pair in self.pairs if pair.old.address.values != pair.new.address.values and not self._is_own(pair)
        )

    @cached_property
    def _site_words(self) -> frozenset[str]:
        """Return the environments that the site's path, or a variable such as a profile, names."""
        variables = (client.container.container.environment for client in self.new.site.clients)
        words = (word for environment in variables for value in environment.values() for word in words_of(value.value))
        return self.new.site.environments | environments_in(words)


class _ByService:
    """Finds the pairs of one service."""

    def __init__(self, pairs: Iterable[MentionPair]) -> None:
        self._pairs: dict[str, list[MentionPair]] = {}
        for pair in pairs:
            for key in {pair.new.service.folder, *pair.new.service.labels()} - {""}:
                self._pairs.setdefault(key, []).append(pair)

    def get_for(self, service: Service) -> list[MentionPair]:
        return [pair for key in (service.folder, *service.labels()) for pair in self._pairs.get(key, ())]


def _is_default_of(file: str, other: str) -> bool:
    """Return whether a file has the defaults for another one, as ``app.yml`` has for ``app-docker.yml``."""
    return {*words_of(file)} - word_lists()["default_files"] < {*words_of(other)}


def _outline(listener: Listener) -> object:
    advertised = listener.advertised.host if listener.advertised else None
    anonymous = listener.users.admits_anonymous if listener.users else None
    return listener.port, listener.loopback is None, listener.uses_tls, advertised, anonymous


def _is_reachable(listener: Listener) -> bool:
    advertised = listener.advertised
    return listener.loopback is None and (
        advertised is None or (bool(advertised.text) and not is_loopback(advertised.host))
    )


def _admits_anonymous(server: Server, listener: Listener) -> bool | None:
    users = listener.users or (server.broker.users if server.broker else None)
    return users.admits_anonymous if users else None
