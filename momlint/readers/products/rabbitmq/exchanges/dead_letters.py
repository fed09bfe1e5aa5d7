"""Finds the dead-letter and alternate exchanges of RabbitMQ that lose messages (MOM811) or duplicate them (MOM804).

Confirmed on RabbitMQ 3.10.8: a missing exchange drops messages silently, and an alternate exchange gets the original
routing key. A message in a dead-letter cycle is dropped on its second visit to a queue, unless a consumer rejected it.

`CycleSearch` finds the queues that dead-letter messages to each other without a consumer. For example, `a` and `b` both
have a TTL, and the dead-letter exchange of each routes to the other.

`RetrySearch` finds the retry paths that give a queue a second copy of a message. A consumer rejects a message, the
message waits in queues with a TTL or length limit, and dead-lettering returns it to the first queue. On its way back it
can also reach the queues that already have it. Confirmed on RabbitMQ 4.2.5.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator
from dataclasses import replace
from typing import Any, Final, NamedTuple

from momlint.base.phrasing import phrase
from momlint.findings import Fix, ProvedStatement
from momlint.model.network.locations import At, Token
from momlint.model.network.topics import (
    EVERYTHING,
    TooMany,
    Words,
    covered,
    example,
    has_wildcard,
    literal,
    matches,
    may_meet,
    shared,
)
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.rabbitmq.exchanges.routing import (
    QUEUES,
    KeyFlow,
    Node,
    VhostRouting,
    binding_words,
    takes,
)
from momlint.readers.products.rabbitmq.exchanges.undeclared import similar_name
from momlint.readers.products.rabbitmq.model import rabbit
from momlint.readers.products.rabbitmq.objects.declarations import DeclaredBinding, DeclaredExchange, RabbitQueue, Vhost

#: The largest number of steps in the search for dead-letter cycles in one virtual host.
_MAX_CYCLE_STEPS = 20_000

#: The largest number of patterns that the search compares in one virtual host.
_MAX_RETRY_STEPS: Final = 1_000_000


def find_losses(broker: BrokerBuilder, vhost: Vhost, tapped: Iterable[str], consumed: Collection[str]) -> None:
    """Report the message losses in a virtual host. `tapped` lists the exchanges that links consume from.

    `consumed` lists the queues that clients consume, and may declare.
    """
    dead = [queue for queue in vhost.queues.values() if queue.dead is not None]
    alternate = [exchange for exchange in vhost.exchanges.values() if exchange.alternate is not None]
    broker.add_checked(
        {
            ProvedStatement("dead-letter route", "dead-letter routes"): len(dead),
            ProvedStatement("alternate exchange", "alternate exchanges"): len(alternate),
        }
    )
    if dead or alternate:
        _Losses(broker, vhost, set(tapped), consumed).run(dead, alternate)


class _Losses:
    """Checks the dead-letter and alternate exchanges of one virtual host."""

    def __init__(self, broker: BrokerBuilder, vhost: Vhost, tapped: set[str], consumed: Collection[str]) -> None:
        self.broker = broker
        self.vhost = vhost
        self.consumed = consumed
        self.routing = VhostRouting(vhost, tapped)
        #: The routing keys with which a message gets from each exchange to some queue.
        self.to_queues = self.routing.flows(QUEUES)
        # Other brokers often use federated exchanges as upstreams, so those need no local queue.
        self.tapped = tapped | {*filter(vhost.is_federated, vhost.exchanges)}
        definitions = rabbit(broker).definitions
        self.has_bindings = definitions.has_bindings
        self.lists_exchanges = not definitions.open or any(exchange.declared for exchange in vhost.exchanges.values())
        self.without_dead = VhostRouting(vhost, self.tapped, dead_letters=False)
        #: The exchanges that receive dead-lettered or unroutable messages, and so only known routing keys.
        self.fallbacks = {queue.dead.text for queue in vhost.queues.values() if queue.dead}
        self.fallbacks.update(exchange.alternate.text for exchange in vhost.exchanges.values() if exchange.alternate)
        self.bindings_to: dict[str, list[DeclaredBinding]] = defaultdict(list)
        for binding in vhost.bindings:
            if not binding.to_exchange:
                self.bindings_to[binding.destination.text].append(binding)

    def run(self, dead: list[RabbitQueue], alternate: list[DeclaredExchange]) -> None:
        """Check the queues that have a dead-letter exchange, and the exchanges that have an alternate exchange."""
        for exchange in alternate:
            self.alternate(exchange)
        lost = {queue.name for queue in dead if self.dead(queue)}
        search = CycleSearch(self.routing, self.without_dead)
        for cycle in search.cycles([queue for queue in dead if queue.expires and queue.name not in lost]):
            self._report_cycle([self.vhost.queues[name] for name in cycle])
            lost.update(cycle)
        retries = RetrySearch(self.vhost, self.tapped)
        retries.report_copies(self.broker, [queue for queue in dead if queue.name not in lost])
        if self.routing.cut or search.cut or retries.cut:
            message = phrase("too-many-bindings", vhost=self.vhost.name)
            self.broker.incomplete(self.vhost.at, message, "check an export that omits per-client queues")

    def report(self, token: Token, message: str, help_: str, label: str, **more: Any) -> None:
        self.broker.report("MOM811", token.at, message, help_, label=label, about={"broker": token.text}, **more)

    def _report_undeclared(self, name: Token, message: str, noun: str) -> None:
        self.report(name, message, f"correct the name, or declare the {noun}", "not declared")

    def _report_unbound(self, exchange: Token, message: str) -> None:
        if self.has_bindings:
            self.report(exchange, message, f"bind a queue to `{exchange.text}`", "nothing is bound to it")

    def _is_unknown(self, target: DeclaredExchange | None) -> bool:
        """Return whether an application may declare an exchange, and bind to it."""
        return not self.lists_exchanges if target is None else target.assumed

    def alternate(self, exchange: DeclaredExchange) -> None:
        """Report an alternate exchange that is missing, has no bindings, or routes only some keys."""
        token = exchange.alternate
        assert token is not None
        target = self.vhost.exchanges.get(token.text)
        if self._is_unknown(target):
            return
        if target is None:
            message = phrase("undeclared-alternate-exchange", name=token.text, exchange=exchange.name)
            self._report_undeclared(token, message, "exchange")
            return
        bound_keys = self.routing.bound(exchange.name)
        if self.tapped & {exchange.name, target.name} or (exchange.routes_by_key and covered(EVERYTHING, bound_keys)):
            return
        routed_keys = [flow.pattern for flow in self.to_queues.get(("exchange", target.name), ())]
        if not routed_keys:
            self._report_unbound(
                token, phrase("unbound-alternate-exchange", target=target.name, exchange=exchange.name)
            )
            return
        if not exchange.routes_by_key or target.kind != "direct":
            return
        others = self._ring(exchange)
        if any(setting.at > token.at for setting in others):
            return  # All exchanges of a ring lose the same messages, so only the last one is reported.
        try:
            key = example(EVERYTHING, [*bound_keys, *routed_keys])
        except TooMany:
            return
        if key is not None:
            self.report(
                token,
                phrase("direct-alternate-exchange", target=target.name, exchange=exchange.name, key=".".join(key)),
                f"make `{target.name}` a fanout exchange, because messages keep their original routing keys",
                "routes only some keys",
                related=tuple(
                    self.broker.related(setting.at, "this alternate exchange leads back") for setting in others
                ),
                fix=Fix("fan_out", (token.text,)),
            )

    def _ring(self, exchange: DeclaredExchange) -> list[Token]:
        """Return the other `alternate-exchange` settings if direct exchanges form a ring through `exchange`."""
        settings: list[Token] = []
        current = exchange
        while current.alternate is not None and current.kind == "direct":
            following = self.vhost.exchanges.get(current.alternate.text)
            if following is exchange:
                return settings
            if following is None or following.alternate is None or following.alternate in settings:
                return []
            settings.append(following.alternate)
            current = following
        return []

    def dead(self, queue: RabbitQueue) -> bool:
        """Report and return whether all of a queue's dead-lettered messages are lost."""
        token = queue.dead
        assert token is not None
        if not token.text:
            return self._dead_to_queue(queue)
        target = self.vhost.exchanges.get(token.text)
        if self._is_unknown(target):
            return False
        if target is None:
            message = phrase("undeclared-dead-letter-exchange", name=token.text, queue=queue.name)
            self._report_undeclared(token, message, "exchange")
            return True
        if self.routing.cut or target.name in self.tapped or not target.routes_by_key:
            return False
        routed_keys = [flow.pattern for flow in self.to_queues.get(("exchange", target.name), ())]
        if not routed_keys:
            self._report_unbound(token, phrase("unbound-dead-letter-exchange", target=target.name, queue=queue.name))
            return self.has_bindings
        keys = self.keys(queue)
        if may_meet(keys, routed_keys):
            if queue.dead_key is None:
                self._partial_loss(queue, token, routed_keys)
            return False
        shown = ".".join(keys[0]) or '""'
        self.report(
            token if queue.dead_key is None else queue.dead_key,
            phrase("dead-letters-unmatched", target=target.name, queue=queue.name, key=shown),
            f"bind a queue to `{target.name}` with that key, or set `x-dead-letter-routing-key`",
            "never matches",
        )
        return True

    def _partial_loss(self, queue: RabbitQueue, token: Token, routed_keys: list[Words]) -> None:
        """Report a binding key of a queue that its dead-letter exchange does not route."""
        for binding in self.bindings_to[queue.name]:
            source = self.vhost.exchanges.get(binding.source.text)
            if source is None or source.kind not in ("topic", "direct") or source.name in self.fallbacks:
                continue
            pattern = binding_words(source.kind, binding.key.text)
            # A delay queue accepts any key, and relies on publishers to use those that its target routes.
            if pattern == EVERYTHING and queue.expires and self.vhost.exchanges[token.text].kind == "direct":
                continue
            try:
                key = None if covered(pattern, routed_keys) else example(pattern, routed_keys)
            except TooMany:
                self.routing.cut = True
                return
            if key:
                self.report(
                    token,
                    phrase("dead-letters-partly-routed", name=token.text, queue=queue.name, key=".".join(key)),
                    f"bind a queue to `{token.text}` with that key, or set `x-dead-letter-routing-key`",
                    "routes only some keys",
                    related=(self.broker.related(binding.at, "this binding accepts the key"),),
                )
                return

    def _dead_to_queue(self, queue: RabbitQueue) -> bool:
        """Report and return whether a queue dead-letters through the default exchange to a missing queue."""
        key = queue.dead_key
        # The dead-letter key names the target queue. A client that consumes that queue may also declare it.
        if key is None or not key.text or key.text in self.vhost.queues or key.text in self.consumed:
            return False
        if rabbit(self.broker).definitions.open and not similar_name(key.text, self.vhost.queues):
            return False
        self._report_undeclared(key, phrase("undeclared-dead-letter-queue", key=key.text, queue=queue.name), "queue")
        return True

    def keys(self, queue: RabbitQueue) -> list[Words]:
        """Return the routing keys that a queue's dead-lettered messages can have."""
        if queue.dead_key is not None:
            return [literal(queue.dead_key.text)]
        return self.routing.keys_in(queue.name)

    def _report_cycle(self, cycle: list[RabbitQueue]) -> None:
        last = max(cycle, key=lambda queue: queue.dead.at if queue.dead is not None else queue.at)
        token = last.dead
        assert token is not None
        names = [f"`{queue.name}`" for queue in cycle]
        path = " to ".join([*names, names[0]])
        related = tuple(
            self.broker.related(queue.dead.at, f"`{queue.name}` dead-letters its messages here")
            for queue in cycle
            if queue is not last and queue.dead is not None
        )
        self.report(
            token,
            phrase("dead-letter-cycle", path=path),
            "remove the limit from one queue, or have a consumer reject or republish the messages",
            "this closes the cycle",
            related=related,
        )


class _Hop(NamedTuple):
    """A dead-letter step to `queue` for the keys in `patterns`. `key` replaces the routing key unless it is None."""

    queue: str
    patterns: tuple[Words, ...]
    key: Words | None


class CycleSearch:
    """Searches one virtual host. `without_dead` is its routing graph without dead-lettering."""

    def __init__(self, routing: VhostRouting, without_dead: VhostRouting) -> None:
        self.steps = 0
        self._routing = routing
        self._without_dead = without_dead
        #: For each queue, the exchanges that route to it, with the routing keys that they pass on.
        self._reached: dict[str, dict[Node, list[KeyFlow]]] = {}

    @property
    def cut(self) -> bool:
        """Return whether the search reached its step limit."""
        return self.steps > _MAX_CYCLE_STEPS

    def cycles(self, queues: list[RabbitQueue]) -> Iterator[list[str]]:
        """Yield the cycles of queues that dead-letter to each other by TTL or length limit."""
        # Index the queues by the exchanges that reach them, because an export may have thousands of queues.
        reached: dict[str, list[RabbitQueue]] = {}
        for queue in queues:
            self._reached[queue.name] = self._without_dead.flows(("queue", queue.name))
            for kind, name in self._reached[queue.name]:
                if kind == "exchange":
                    reached.setdefault(name, []).append(queue)
        expiring = {queue.name for queue in queues}
        hops = {queue.name: self.hops(queue, reached, expiring) for queue in queues}
        reported: set[frozenset[str]] = set()
        for queue in queues:
            cycle = self._cycle(queue, hops)
            if cycle is None or frozenset(cycle) in reported:
                continue
            reported.add(frozenset(cycle))
            yield cycle

    def hops(self, queue: RabbitQueue, reached: dict[str, list[RabbitQueue]], expiring: set[str]) -> list[_Hop]:
        """Return the steps from a queue to the expiring queues that receive its dead-lettered messages.

        `expiring` names the queues with a TTL or length limit. `reached` lists those that each exchange routes to.
        """
        assert queue.dead is not None
        key = None if queue.dead_key is None else literal(queue.dead_key.text)
        if not queue.dead.text and queue.dead_key is not None:
            return [_Hop(queue.dead_key.text, (EVERYTHING,), key)] if queue.dead_key.text in expiring else []
        if not queue.dead.text:
            # The default exchange gives each message to the queue that its own key names.
            keys = sorted(self._declared_keys(queue))
            return [_Hop(".".join(words), (words,), None) for words in keys if ".".join(words) in expiring]
        hops = []
        for target in reached.get(queue.dead.text, ()):
            flows = self._reached[target.name]["exchange", queue.dead.text]
            patterns = tuple(flow.pattern for flow in flows)
            if key is not None:
                patterns = (EVERYTHING,) if any(matches(pattern, key) for pattern in patterns) else ()
            if patterns:
                hops.append(_Hop(target.name, patterns, key))
        return hops

    def _declared_keys(self, queue: RabbitQueue) -> set[Words]:
        """Return the keys that bindings and dead-lettering give the messages in a queue, or else the queue's name."""
        sources = {name: flows for (kind, name), flows in self._reached[queue.name].items() if kind == "exchange"}
        keys = {flow.pattern for flows in sources.values() for flow in flows}
        for other in self._routing.vhost.queues.values():
            if other.dead and other.dead_key:
                key = other.dead_key.text
                is_routed = any(takes(flow, key) for flow in sources.get(other.dead.text, ()))
                if is_routed or (not other.dead.text and key == queue.name):
                    keys.add(literal(key))
        return keys or {literal(queue.name)}

    def _cycle(self, first: RabbitQueue, hops: dict[str, list[_Hop]]) -> list[str] | None:
        """Return the queues of a shortest dead-letter cycle through `first`, or None."""
        # Search breadth first. Each entry is (queue, the keys that its messages can have, the queues so far).
        waiting: list[tuple[str, tuple[Words, ...], tuple[str, ...]]]
        waiting = [(first.name, tuple(self._routing.keys_in(first.name)), (first.name,))]
        for name, keys, path in waiting:
            for hop in hops[name]:
                self.steps += 1
                if self.steps > _MAX_CYCLE_STEPS:
                    return None
                remaining_keys = self._keys_after(keys, hop)
                if not remaining_keys:
                    continue
                if hop.queue == first.name:
                    return list(path)
                if hop.queue not in path:
                    waiting.append((hop.queue, remaining_keys, (*path, hop.queue)))
        return None

    def _keys_after(self, keys: tuple[Words, ...], hop: _Hop) -> tuple[Words, ...]:
        """Return the routing key patterns that remain after messages with `keys` take a hop."""
        if hop.key is not None:
            return (hop.key,)
        try:
            return tuple(
                dict.fromkeys(
                    overlap for pattern in keys for other in hop.patterns for overlap in shared(pattern, other)
                )
            )
        except TooMany:
            self._routing.cut = True
            return ()


class _Arrival(NamedTuple):
    """A message in `queue`. It came over the binding at `binding`, and `sender` dead-lettered it."""

    queue: str
    key: str
    binding: At | None
    sender: RabbitQueue | None = None


class RetrySearch:
    """Follows sample messages through one virtual host. `cut` is true once the search reached its limit."""

    def __init__(self, vhost: Vhost, tapped: set[str]) -> None:
        self.cut = False
        self._vhost = vhost
        self._steps = 0
        # The other types select queues by headers or at random, so their bindings prove no copy.
        keyed = {
            name: exchange
            for name, exchange in vhost.exchanges.items()
            if exchange.routes_by_key and not exchange.assumed
        }
        routing = VhostRouting(replace(vhost, exchanges=keyed), tapped, dead_letters=False)
        self._entries: dict[str, list[tuple[str, KeyFlow]]] = defaultdict(list)
        #: The flows from each exchange to each queue, by their only key. Those with wildcards are under None.
        self._flows: dict[str, dict[Words | None, list[tuple[str, KeyFlow]]]] = defaultdict(lambda: defaultdict(list))
        for queue in vhost.queues:
            for (kind, name), flows in routing.flows(("queue", queue)).items():
                if kind != "exchange":
                    continue
                for flow in flows:
                    self._entries[queue].append((name, flow))
                    self._flows[name][None if has_wildcard(flow.pattern) else flow.pattern].append((queue, flow))
        waits = (queue.name for queue in vhost.queues.values() if queue.expires and queue.dead)
        #: The exchanges that lead to a wait queue.
        self._delaying = {exchange for name in waits for exchange, _ in self._entries[name]}

    def report_copies(self, broker: BrokerBuilder, queues: list[RabbitQueue]) -> None:
        """Report each dead-letter exchange setting that copies a message which one of `queues` retries."""
        reported: set[At] = set()
        for queue in filter(self._may_return, queues):
            try:
                copy = next(self._copies(queue), None)
            except TooMany:
                self.cut = True
                return
            dead = copy and copy.sender and copy.sender.dead
            if copy and dead and dead.at not in reported:
                reported.add(dead.at)
                broker.report(
                    "MOM804",
                    dead.at,
                    phrase("retry-copies", queue=queue.name, other=copy.queue),
                    f"give `{queue.name}` a wait queue of its own, which dead-letters to the default exchange "
                    f'(`""`) with the routing key `{queue.name}`',
                    label="this returns the message",
                    related=(broker.related(copy.binding, "the copy arrives here"),) if copy.binding else (),
                )

    def _may_return(self, queue: RabbitQueue) -> bool:
        """Return False if all dead letters of a queue end in other queues, as they do without retries."""
        assert queue.dead is not None
        is_source = any(exchange == queue.dead.text for exchange, _ in self._entries[queue.name])
        return is_source or not queue.dead.text or queue.dead.text in self._delaying

    def _copies(self, queue: RabbitQueue) -> Iterator[_Arrival]:
        """Yield the second copies that one rejection in `queue` causes."""
        # For each sample message that returns to the queue: the binding that it first came over, the queues that got
        # the original, all arrivals after the rejection, and those of them in this queue.
        rounds = []
        for exchange, key in dict.fromkeys(self._samples(queue)):
            first = self._route(exchange, key)
            if queue.name in first:
                retried = self._retried(queue, key, set(first))
                returns = [arrival for arrival in retried if arrival.queue == queue.name]
                if returns:
                    rounds.append((first[queue.name].binding, first, retried, returns))
        # Publishers do not use a binding that exists to return the messages of another one.
        returning = {back.binding for binding, *_, returns in rounds for back in returns if back.binding != binding}
        for binding, first, retried, returns in rounds:
            if binding not in returning:
                yield from returns[1:]
                yield from (arrival for arrival in retried if arrival.queue != queue.name and arrival.queue in first)

    def _samples(self, queue: RabbitQueue) -> Iterator[tuple[str, str]]:
        """Yield exchanges and keys that reach a queue: one for each pattern, and one for each overlap with another."""
        for exchange, flow in self._entries[queue.name]:
            patterns = [flow.pattern]
            if has_wildcard(flow.pattern):
                for name in (exchange, queue.dead.text if queue.dead else ""):
                    others = {other.pattern for flows in self._flows[name].values() for _, other in flows}
                    self._spend(len(others))
                    patterns += (both for other in sorted(others) for both in shared(flow.pattern, other))
            keys = (example(pattern, flow.without) if has_wildcard(pattern) else pattern for pattern in patterns)
            yield from ((exchange, ".".join(key)) for key in keys if key is not None)
        if not self._entries[queue.name]:
            yield "", queue.name

    def _route(self, exchange: str, key: str, sender: RabbitQueue | None = None) -> dict[str, _Arrival]:
        """Return the queues that get a message. Each gets one copy, however many bindings match."""
        if not exchange:
            return {key: _Arrival(key, key, None, sender)} if key in self._vhost.queues else {}
        flows = [*self._flows[exchange].get(literal(key), ()), *self._flows[exchange].get(None, ())]
        self._spend(len(flows))
        return {name: _Arrival(name, key, flow.at, sender) for name, flow in flows if takes(flow, key)}

    def _retried(self, queue: RabbitQueue, key: str, holders: set[str]) -> list[_Arrival]:
        """Return the arrivals of a message that `queue` rejects. It waits in queues that did not get the original."""
        arrivals: list[_Arrival] = []
        waiting = [(queue, key, frozenset[str]())]
        for sender, old_key, waited in waiting:
            assert sender.dead is not None
            self._spend(1)
            routed = self._route(sender.dead.text, sender.dead_key.text if sender.dead_key else old_key, sender)
            arrivals += routed.values()
            if queue.name in routed:
                continue
            for name, arrival in routed.items():
                wait = self._vhost.queues[name]
                # Follow a queue that dead-letters by itself, unless it got the original or is already on this path.
                if wait.expires and wait.dead and name not in holders and name not in waited:
                    waiting.append((wait, arrival.key, waited | {name}))
        return arrivals

    def _spend(self, steps: int) -> None:
        self._steps += steps
        if self._steps > _MAX_RETRY_STEPS:
            raise TooMany
