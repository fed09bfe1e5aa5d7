"""Finds an address that a change edits in place, so that it leads nowhere."""

from __future__ import annotations

from collections.abc import Hashable, Iterator, Sequence
from typing import NamedTuple

from momlint.base.hosts import DEFAULT_NAMESPACE, is_loopback, service_of
from momlint.base.old_files import plain_name
from momlint.base.phrasing import phrase
from momlint.base.spelling import is_near, is_slip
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
    label_of,
    name_at,
    title_of,
)
from momlint.deployments.changes.connections.sites import COMPOSE, Client, Server, admits_anybody, logins_of
from momlint.deployments.changes.containers import unread_sources
from momlint.deployments.changes.renames.files import word_lists
from momlint.readers.products.applications.keys import key_table, words_of
from momlint.readers.products.container_files import is_stand_in


class _Keeper(NamedTuple):
    """The broker or the other service that keeps the old value."""

    title: str
    place: EditableSpan
    #: The broker in the work tree, if the repository deploys it.
    server: Server | None = None
    secret_place: EditableSpan | None = None


def edited_addresses(change: Change) -> Iterator[BrokenConnection]:
    """Yield the addresses whose new host, port or password nothing else has."""
    pairs = [pair for pairs in change.pairs.values() for pair in pairs if _is_edited(pair)]
    change.load({label_of(mention) for pair in pairs for mention in (pair.old, pair.new)} - {"localhost", "127"})
    is_used: dict[Hashable, bool] = {}
    for pair in pairs:
        if broken := _EditedAddress(change, pair, is_used).broken():
            yield broken


def _is_edited(pair: MentionPair) -> bool:
    old, new = pair.old.address, pair.new.address
    is_own = not (word_lists()["bind_keys"] | word_lists()["advertising_keys"]).isdisjoint(words_of(new.host.key)[-3:])
    return old.values != new.values and not is_own and not is_loopback(pair.old.host)


class _EditedAddress:
    """Applies the conditions of the client's side to one edit. Many clients may share the answers in `is_used`."""

    def __init__(self, change: Change, pair: MentionPair, is_used: dict[Hashable, bool]) -> None:
        self._change, self._pair, self._answers = change, pair, is_used
        self._old, self._new = pair.old, pair.new
        servers = change.old.led_to(pair.old)
        self._brokers = [server for server in servers if change.is_broker(server, [pair.old])]
        #: The same brokers in the work tree, as far as they keep the old address.
        keys = {(server.site.key, server.name) for server in self._brokers}
        former = pair.old._replace(client=pair.new.client)
        self._kept = [server for server in change.new.led_to(former) if (server.site.key, server.name) in keys]
        self._is_outside = not change.old.named(pair.old)

    def broken(self) -> BrokenConnection | None:
        """Return the finding, if the edit has one."""
        old, new = self._old.address, self._new.address
        if len(self._kept) < len(self._brokers) or self._is_external(self._new):
            return None
        if old.text != new.text and self._follows_own_broker():
            return None
        if self._old.host != self._new.host:
            return self._host() if self._applies(old.host, new.host) else None
        if old.port_number != new.port_number:
            # Another scheme has another default port, and a change of TLS is not this rule's.
            is_stated = new.port and new.port_number and old.port_number not in key_table().other_ports
            return self._port() if new.port and is_stated and self._applies(old.port or old.host, new.port) else None
        if old.password and new.password and old.user == new.user and self._applies(old.password, new.password):
            return self._password(old.password, new.password)
        return None

    def _follows_own_broker(self) -> bool:
        """Return whether the client's site has no broker, and the same line leads to one in a site that has.

        A release may switch its chart's broker off. A namesake elsewhere then says nothing about the chart's edit.
        """
        new = self._new
        if new.client is None or any(server.site is new.client.site for server in self._kept):
            return False
        return self._change.reaches_own_site(new.place, new.address.text)

    def _applies(self, old: Setting, new: Setting) -> bool:
        gains_expression = new.has_expression and not old.has_expression
        return not gains_expression and not self._change.new.is_overridden(self._new, new)

    def _host(self) -> BrokenConnection | None:
        change, new, doubt = self._change, self._new, ""
        edit = self._edit(new.address.host, self._old.address.host)
        if is_loopback(new.host):
            if new.source == "code" or (new.client and _shares_network(new.client)):
                return None
            doubt = "" if new.source == "variable" else "the service runs on the broker's machine"
        else:
            if self._beside_broker(change.new.named(new)) or change.new.is_alias(new):
                return None
            is_renamed = label_of(new) != label_of(self._old)
            if is_renamed and (
                self._beside_broker(change.new.nearby(label_of(new), new)) or self._may_be_defined(label_of(new))
            ):
                return None
            if is_renamed and change.edits.adds_elsewhere(label_of(new), edit):
                return None
            if self._is_used(new.host, edit):
                return None
            doubt = self._namespace_doubt() or self._lookup_doubt()
        keeper = self._keeper()
        if keeper is None:
            return None
        message = phrase("address-leads-nowhere", old=self._old.host, new=new.host, other=keeper.title)
        if is_loopback(new.host):
            message = phrase("address-turns-to-loopback", old=self._old.host, new=new.host, other=keeper.title)
        return self._broken(message, "restore the host, or give the broker this name too", edit, keeper, doubt)

    def _may_be_defined(self, label: str) -> bool:
        """Return whether a file that no site has, or a broker that was not read, may have a name."""
        sites = [server.site for server in self._kept] or ([self._new.client.site] if self._new.client else [])
        unread = (workload for site in sites for workload in site.project.unread if workload.distribution)
        return self._change.files.defines(label) or any(workload.name.lower() in label for workload in unread)

    def _beside_broker(self, servers: Sequence[Server]) -> list[Server]:
        """Return the servers that may run beside the broker. Another site with its name is an alternative."""
        client = self._new.client
        if client is None or all(server.site is not client.site for server in self._kept):
            return [*servers]
        with_name = {server.site for server in self._change.new.nearby(label_of(self._old), self._new)}
        return [server for server in servers if server.site is client.site or server.site not in with_name]

    def _port(self) -> BrokenConnection | None:
        old, new = self._old.address, self._new.address
        assert new.port is not None
        edit = self._edit(new.port, old.port or old.host)
        if any(self._may_listen(server, new.port.value, edit) for server in self._kept):
            return None
        if self._is_used(new.port.value, edit) or not (keeper := self._keeper()):
            return None
        message = phrase("address-leads-nowhere", old=old.text, new=new.text, other=keeper.title)
        return self._broken(message, "restore the port, or open the new one at the broker", edit, keeper)

    def _password(self, old: Setting, new: Setting) -> BrokenConnection | None:
        edit = self._edit(new, old)
        if old.value == new.value or self._change.edits.adds_elsewhere(new.value, edit):
            return None
        if self._is_used(new.value, edit):
            return None
        if is_stand_in(new.value) and self._unread_overrides(edit):
            return None
        keeper = None
        for server in self._kept:
            logins = logins_of(server).values()
            if admits_anybody(server) or any(login.admits(self._new.address) for login in logins):
                return None
            for login in logins:
                if login.admits(self._old.address):
                    keeper = _Keeper(phrase("named-broker", name=server.name), login.place, server, login.place)
        keeper = keeper or self._other_service(with_login=True)
        if keeper is None:
            return None
        message = phrase("address-password-edited", host=self._new.host, other=keeper.title)
        broken = self._broken(message, "restore the password, or change it at the broker too", edit, keeper)
        secret_places = [edit if edit != self._new.place else None, keeper.secret_place]
        return broken._replace(secret_places=[*filter(None, secret_places)])

    def _broken(
        self, message: str, advice: str, edit: EditableSpan, keeper: _Keeper, doubt: str = ""
    ) -> BrokenConnection:
        if self._new.source == "code":
            doubt = ONLY_CODE
        elif self._pair.alternatives:
            doubt = doubt or ALTERNATIVE
        elif self._kept and all(self._change.new.is_for_other_deployment(self._new, kept.site) for kept in self._kept):
            doubt = doubt or OTHER_DEPLOYMENT
        if self._unread_overrides(edit) - _unread_sources(self._change.old.containers_of(self._old)):
            doubt = doubt or "the new source of settings, which momlint cannot read, replaces this value"
        passwords = filter(None, (self._old.address.password, self._new.address.password))
        return BrokenConnection(
            message=message,
            advice=advice,
            edit=edit,
            other=keeper.place,
            other_label="the other side",
            doubt=doubt,
            broker=keeper.server.name if keeper.server else self._old.host,
            places=[part.place for part in self._new.address.parts],
            clients=self._change.workloads_with([self._pair]),
            hosts=[self._new.host],
            secrets=[password.value for password in passwords],
        )

    def _unread_overrides(self, edit: EditableSpan) -> set[str]:
        """Return the unread sources that may replace an edited value. None replaces a variable in a definition."""
        clients = self._change.new.containers_of(self._new)
        if self._new.source == "variable" and edit.file.endswith((".yaml", ".yml", ".json")):
            return set()
        return _unread_sources(clients)

    def _edit(self, new: Setting, old: Setting) -> EditableSpan:
        files = self._change.edited_files(self._new.client.site) if self._new.client else ()
        word = new.value
        if new is self._new.address.host:  # A chart or a variable may supply only one label.
            word = next((label for label in word.split(".") if label not in old.value.split(".")), word)
        return self._change.edits.locate([new.place], files, word, old.value)

    def _keeper(self) -> _Keeper | None:
        for server in self._kept:
            return _Keeper(phrase("named-broker", name=server.name), server.place, server)
        return self._other_service(with_login=False) if self._is_outside else None

    def _other_service(self, *, with_login: bool) -> _Keeper | None:
        """Return another service that had the same address at the base, and keeps it."""
        address = self._old.address
        if not (self._kept or address.shows_broker or address.has_marker):
            return None
        for pair in self._change.kept[address.text]:
            is_kept = not with_login or pair.old.address.values == pair.new.address.values == address.values
            is_other = pair.new.source != "code" and not pair.new.service.is_same(self._new.service)
            is_shared = is_kept and is_other and self._may_meet(pair.new)
            if is_shared and not self._change.new.is_overridden(pair.new, pair.new.address.host):
                return _Keeper(title_of(pair.new), pair.new.place)
        return None

    def _is_used(self, value: str, edit: EditableSpan) -> bool:
        """Return whether another address of the new host has a value, and does not take it from the same edit."""
        new = self._new
        key = label_of(new), value, edit.line, new.client and new.client.site
        if key not in self._answers:
            others = self._change.users[label_of(new), value]
            self._answers[key] = any(self._may_meet(other) and not self._follows(other, edit) for other in others)
        return self._answers[key]

    def _follows(self, other: AddressMention, edit: EditableSpan) -> bool:
        places = [part.place for part in other.address.parts]
        if any(place.line == edit.line for place in places):
            return True
        is_fed = other.client is not None and plain_name(edit.file) in other.client.site.files
        return is_fed and other.slot in self._change.edited_slots and not any(map(self._change.edits.touches, places))

    def _may_meet(self, other: AddressMention) -> bool:
        own, theirs = self._new.client, other.client
        if own and theirs and own.site is not theirs.site and own.site.project.file == theirs.site.project.file:
            return False
        return self._change.new.scope_of(self._new).meets(self._change.new.scope_of(other))

    def _may_listen(self, server: Server, port: str, edit: EditableSpan) -> bool:
        name = name_at(server, self._new)
        if server.forwards.get(name) or server.has_known_ports:
            return server.accepts(name, int(port))
        return int(port) in server.stated_ports or self._change.edits.adds_elsewhere(port, edit)

    def _is_external(self, mention: AddressMention) -> bool:
        host = mention.host
        if "." not in host or is_loopback(host):
            return ":" in host and not is_loopback(host)
        if host.endswith((".svc", ".svc.cluster.local")):
            return bool(self._kept) and all(server.site.platform == COMPOSE for server in self._kept)
        name, namespace = service_of(host, "")
        is_service = namespace in self._change.new.namespaces or (name == label_of(self._old) and self._is_slip())
        return not (self._change.new.named(mention) or (namespace and is_service))

    def _namespace_doubt(self) -> str:
        namespace = service_of(self._new.host, "")[1]
        known = {"", DEFAULT_NAMESPACE, service_of(self._old.host, "")[1], *self._change.new.namespaces}
        return (
            "" if namespace in known or self._is_slip() else f"another repository deploys the namespace `{namespace}`"
        )

    def _lookup_doubt(self) -> str:
        """Return a doubt if the change gives the client an external network or other name servers.

        Those that it already had may know the new host too, unless that is a misspelling of the old one.
        """
        old, new = (
            _lookups(self._change.old.containers_of(self._old)),
            _lookups(self._change.new.containers_of(self._new)),
        )
        is_certain = not new or (new <= old and is_slip(self._new.host, self._old.host))
        return "" if is_certain else "something outside the project has that name"

    def _is_slip(self) -> bool:
        """Return whether the new namespace is a misspelling of the old one."""
        old, new = (service_of(mention.host, "")[1] for mention in (self._old, self._new))
        return bool(old and self._kept) and is_near(new, old, 1)


def _unread_sources(clients: Sequence[Client]) -> set[str]:
    return {source for client in clients for source in unread_sources(client.container, client.site.files)}


def _lookups(clients: Sequence[Client]) -> set[str]:
    memberships = filter(None, (client.stack.membership for client in clients))
    return {name for membership in memberships for name in (*membership.external, membership.lookup_key) if name}


def _shares_network(client: Client) -> bool:
    """Return whether loopback may lead from a container to another one, or to the machine."""
    container = client.container
    has_sidecar = bool(client.site.sidecars.get(container.name)) or (container.pod and not container.pod.is_alone)
    is_broker = (server := client.site.servers.get(container.name)) is not None and server.is_known_broker
    return bool(container.shares_network or has_sidecar or is_broker)
