"""States the permissions that each federation link and shovel needs, and stops the links that lack one.

A link declares only the exchanges and queues that do not exist. A URI without a host and a user needs no permission.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator
from functools import cache, partial
from typing import Final, NamedTuple

from momlint.base.phrasing import phrase
from momlint.network.locations import At, Token
from momlint.network.model import Route
from momlint.network.rights import Grant, Login, Need
from momlint.products.builder import BrokerBuilder
from momlint.products.rabbitmq.model import Terminus, has_unread_packaging, rabbit
from momlint.products.rabbitmq.patterns import safe_pattern
from momlint.products.rabbitmq.peers import Move, Pull, VhostId, Wiring
from momlint.products.rabbitmq.users import ACCESS, ACTIONS
from momlint.source.gaps import Effect
from momlint.source.template_variables import unknown_names

#: Stands for the part of a name that is known only at run time.
_UNKNOWN: Final = "…"
#: The releases in which a passive declaration needs ``configure``. Later ones accept any permission.
_STRICT: Final = ((4, 2, 6), (4, 3, 0))


def apply_permissions(wiring: Wiring) -> None:
    """Record the logins of all links. Remove the links that cannot run, and mark those that may not."""
    permissions = _Permissions(wiring)
    wiring.pulls = [pull for pull in wiring.pulls if permissions.admit_pull(pull)]
    wiring.shovels = [*filter(None, map(permissions.admit_shovel, wiring.shovels))]
    wiring.crossings = [*filter(None, map(permissions.admit_shovel, wiring.crossings))]
    for broker, at in permissions.doubts:
        help_ = "check that the link's user may use its exchanges, queues and routing keys"
        broker.incomplete(at, phrase("link-permission"), help_, effect=Effect.FILTER)


class _Rights(NamedTuple):
    """What a user may do in a virtual host. `restrictions` locates a narrow pattern of each entry that may apply."""

    grants: tuple[Grant, ...]
    restrictions: list[At]
    #: Whether no entry with a placeholder may also apply.
    is_exact: bool
    is_complete: bool


class _Permissions:
    def __init__(self, wiring: Wiring) -> None:
        self.wiring = wiring
        self.unread = {broker.id for broker in wiring.brokers if has_unread_packaging(broker)}
        self.rights: dict[tuple[VhostId, str], _Rights] = {}
        #: The links of a mesh need the same permissions from each upstream.
        self.need = cache(_need)
        #: The patterns that may block a link.
        self.doubts: dict[tuple[BrokerBuilder, At], None] = {}
        #: The links that use each exchange or queue. Any of them may declare it.
        self.links: dict[tuple[VhostId, str], set[At]] = {}
        for spot, end, _ in wiring.uses():
            self.links.setdefault((spot, end.name.text), set()).add(end.name.at)
        for pull in wiring.pulls:
            for _, remote in pull.pairs:
                self.links.setdefault((pull.source, remote), set()).add(pull.route.at)

    def admit_pull(self, pull: Pull) -> bool:
        """Keep the exchanges or queues that a link may federate, and return whether it still runs."""
        user, pairs = pull.federation.user, []
        if user is None or pull.source.broker is None or not pull.pairs:
            return True
        for pair in pull.pairs:
            route = self._log_in(pull.broker, pull.route, pull.source, user, self._pull_needs(pull, *pair))
            if route is not None:
                pull.route = route
                pairs.append(pair)
        pull.pairs = pairs
        return bool(pairs)

    def admit_shovel(self, move: Move) -> Move | None:
        """Return a shovel, or None if it cannot run."""
        broker, shovel, source, target = move
        route, is_refused = shovel.route, False
        for spot, end, needs in (
            (source, shovel.source, self._source_needs(source, shovel.source)),
            (target, shovel.target, self._target_needs(target, shovel.target, republishes=shovel.republishes)),
        ):
            if spot.broker is not None and end.user is not None:
                admitted = self._log_in(broker, route, spot, end.user, needs)
                route, is_refused = admitted or route, is_refused or admitted is None
        return None if is_refused else move._replace(shovel=shovel._replace(route=route))

    def _pull_needs(self, pull: Pull, local: str, remote: str) -> Iterator[Need]:
        spot, what, here = pull.source, pull.federation.what, self.wiring.vhost(pull.target)
        needs = [self.need("read", what, remote), *self._declaration_needs(spot, what, remote)]
        if what == "exchange":
            cluster = rabbit(pull.broker).definitions.cluster
            suffix = "" if local == remote else f":{local}"
            suffix = suffix if spot.vhost == pull.target.vhost else f":{pull.target.vhost}:{local}"
            queue = f"federation: {remote} -> {cluster.text if cluster else _UNKNOWN}{suffix}"
            for kind, name in (("queue", queue), ("exchange", f"{queue} A"), ("exchange", f"{queue} B")):
                needs += (self.need(action, kind, name, f"federation: {remote} -> ") for action in ACTIONS)
            needs += self._key_needs(spot, "read", remote, None)
        # The other names only stand for those that applications may declare.
        exists = here is not None and local in (here.exchanges if what == "exchange" else here.queues)
        return (need if exists else need._replace(is_certain=False) for need in needs)

    def _source_needs(self, spot: VhostId, end: Terminus) -> Iterator[Need]:
        yield _need("read", end.what, end.name.text)
        yield from self._end_needs(spot, end)
        if end.what == "exchange":
            for action in ACTIONS:
                need = _need(action, "queue", f"amq.gen-{_UNKNOWN}", "amq.gen-")
                yield need._replace(is_certain=end.protocol == "amqp091")
            yield from self._key_needs(spot, "read", end.name.text, end.key)

    def _target_needs(self, spot: VhostId, end: Terminus, *, republishes: bool) -> Iterator[Need]:
        if republishes:
            yield _need("write", "exchange", _UNKNOWN, "")._replace(what=phrase("right-publish"))
        elif end.what == "queue":
            yield _need("write", "exchange", "amq.default")
            yield from self._end_needs(spot, end)
        else:
            yield _need("write", "exchange", end.name.text)
        if end.what == "exchange":
            yield from self._key_needs(spot, "write", end.name.text, end.key)

    def _end_needs(self, spot: VhostId, end: Terminus) -> Iterator[Need]:
        """Yield the needs of a shovel's declarations. Only those of a dynamic AMQP 0-9-1 shovel are certain."""
        if end.declares or end.protocol != "amqp091":
            yield _need("configure", end.what, end.name.text)._replace(is_certain=False)
        elif end.declares_queue:
            yield from self._declaration_needs(spot, "queue", end.name.text)

    def _declaration_needs(self, spot: VhostId, what: str, name: str) -> Iterator[Need]:
        """Yield the needs of a link that first declares an object passively, and then creates it if it is missing."""
        definitions, configure = self.wiring.definitions(spot), self.need("configure", what, name)
        assert definitions is not None
        vhost = definitions.vhosts[spot.vhost]
        if name not in (vhost.exchanges if what == "exchange" else vhost.queues):
            is_listed = not self.wiring.is_partial(spot) and (what == "exchange" or definitions.has_queues)
            yield configure._replace(is_certain=is_listed and len(self.links.get((spot, name), ())) < 2)
        version = definitions.version
        if version.numbers in _STRICT:
            yield configure
        elif version.at_least(*_STRICT[0]):
            is_certain = version.numbers > _STRICT[0]  # A tag such as `4.2` may be an earlier release.
            yield _need("write", what, name)._replace(actions=ACTIONS, is_certain=is_certain)

    def _key_needs(self, spot: VhostId, action: str, exchange: str, key: Token | None) -> Iterator[Need]:
        """Yield the topic permission that a routing key needs. Other types of exchange have none."""
        vhost = self.wiring.vhost(spot)
        known = vhost.exchanges.get(exchange) if vhost else None
        is_topic = known is not None and known.kind == "topic" and not known.assumed
        if is_topic or known is None or known.assumed:
            name = key.text if key else _UNKNOWN
            what = phrase("right-routing-key", key=name, name=exchange)
            advice = f"add `^{_escaped(name)}$` to the user's `{action}` topic permission for that exchange"
            yield Need((f"{action} {exchange}",), name, what, advice, is_topic and key is not None)

    def _log_in(
        self, broker: BrokerBuilder, route: Route, spot: VhostId, user: Token, needs: Iterable[Need]
    ) -> Route | None:
        """Record a login, and return the link's route under its permissions. Return None if the link cannot run."""
        assert spot.broker is not None
        remote, peers = self.wiring.leaders[spot.broker], self.wiring.linker.peers
        if (spot, user.text) not in self.rights:
            self.rights[spot, user.text] = _rights(remote, spot.vhost, user.text)
        rights = self.rights[spot, user.text]
        # Routing keys are unrestricted until the user has a topic permission for the exchange.
        checked = {*ACTIONS, *(grant.action for grant in rights.grants)}
        what = phrase("right-on", action="use", kind="virtual host", name=spot.vhost)
        access = Need((ACCESS,), spot.vhost, what, f"give the user a permission entry for `{spot.vhost}`")
        samples = f"rabbit@{peers.name_of(broker)}", "Jx7_qWv0-ZkR3uYh9sLpTg"
        login = Login(
            user.at,
            peers.name_of(remote),
            (access, *(need for need in needs if need.actions[0] in checked)),
            rights.grants,
            partial(_covers, samples),
            partial(_meet, samples),
            rights.is_complete and remote.id not in self.unread,
        )
        broker.logins.append(login)
        if login.missing:
            return None
        if not rights.restrictions or (rights.is_exact and login.is_granted):
            return route
        self.doubts.update(dict.fromkeys((remote, at) for at in rights.restrictions))
        return route.may_block()


def _rights(broker: BrokerBuilder, vhost: str, user: str) -> _Rights:
    users = rabbit(broker).definitions.users
    grants, candidates = users.grants(vhost, user), [*users.candidates(vhost, user)]
    is_exact, has_entry = candidates in ([], [(vhost, user)]), any(grant.action == ACCESS for grant in grants)
    restrictions = []
    for key in candidates:
        narrow = [pattern.at for pattern in users.patterns[key].values() if pattern and not _is_all(pattern.text)]
        restrictions += narrow[:1]
    is_complete = is_exact and _is_complete(broker, vhost, user, has_entry=has_entry)
    return _Rights(tuple(map(_checked, grants)), restrictions, is_exact, is_complete)


def _is_complete(broker: BrokerBuilder, vhost: str, user: str, *, has_entry: bool) -> bool:
    """Return whether the input shows all the permissions that a user has in a virtual host."""
    server = rabbit(broker)
    node, users = server.node, server.definitions.users
    if server.definitions.partial or server.inputs.has_other_rights:
        return False
    if has_entry:
        return True
    if user not in users.names or unknown_names(user) or not (node or users.has_permissions):
        return False
    if vhost == (server.inputs.vhost.value if server.inputs.vhost else "/"):
        # A new node gives its default user all rights in the default virtual host.
        defaults = node.default_users if node else ("guest",)
        if user in defaults or unknown_names(" ".join(defaults)):
            return False
        if node:
            return True
    creator = users.creators.get(vhost)
    return creator is not None and creator != user and not unknown_names(creator)


def _need(action: str, kind: str, name: str, prefix: str | None = None) -> Need:
    """Return the need for one permission. The advice covers `prefix` if the name is generated."""
    pattern = f"^{_escaped(name)}$" if prefix is None else f"^{_escaped(prefix)}.*"
    what = phrase("right-on", action="write to" if action == "write" else action, kind=kind, name=name)
    advice = f"add `{pattern}` to the user's `{action}` pattern"
    if name == _UNKNOWN:
        advice = "add the exchanges that the messages come from to the user's `write` pattern"
    return Need((action,), name, what, advice)


def _escaped(text: str) -> str:
    return re.sub(r"[][\\.^$*+?{}|()]", r"\\\g<0>", text)


def _checked(grant: Grant) -> Grant:
    """Return a grant whose pattern is unknown if it is unsupported, or has a variable such as ``{username}``."""
    is_known = grant.pattern is not None and safe_pattern(grant.pattern) and not re.search(r"\{[a-z]", grant.pattern)
    return grant if is_known else grant._replace(pattern=None)


def _is_all(pattern: str) -> bool:
    return pattern.strip("^$") in (".*", ".+")


def _matches(samples: tuple[str, ...], pattern: str, name: str) -> list[bool]:
    """Match a name with each sample for its unknown part. An empty pattern matches only the empty name."""
    compiled = safe_pattern(pattern or "^$")
    assert compiled is not None
    return [compiled.search(name.replace(_UNKNOWN, sample)[:255]) is not None for sample in samples]


def _covers(samples: tuple[str, ...], pattern: str, name: str) -> bool:
    if name == _UNKNOWN or unknown_names(name):
        return _is_all(pattern)
    return all(_matches(samples, pattern, name))


def _meet(samples: tuple[str, ...], pattern: str, name: str) -> str | None:
    if name == _UNKNOWN or unknown_names(name):
        return None if pattern in ("", "^$") else name
    # Such a pattern may spell out the unknown name of the downstream cluster.
    may_name_cluster = f"-> {_UNKNOWN}" in name and re.search("@|federation(?!: [^|]* -> \\.\\*)", pattern)
    return name if may_name_cluster or any(_matches(samples, pattern, name)) else None
