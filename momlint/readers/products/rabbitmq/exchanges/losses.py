"""Finds RabbitMQ dead-letter and alternate exchanges that lose messages (MOM811).

Confirmed on RabbitMQ 3.10.8: a missing exchange drops messages silently, and an alternate exchange gets the original
routing key. A message in a dead-letter cycle is dropped on its second visit to a queue, unless a consumer rejected it.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Iterable
from typing import Any

from momlint.base.phrasing import phrase
from momlint.findings import Fix, ProvedStatement
from momlint.model.network.locations import Token
from momlint.model.network.topics import EVERYTHING, TooMany, Words, covered, example, literal, may_meet
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.rabbitmq.exchanges.dead_letter_cycles import CycleSearch
from momlint.readers.products.rabbitmq.exchanges.retries import RetrySearch
from momlint.readers.products.rabbitmq.exchanges.routing import QUEUES, VhostRouting, binding_words
from momlint.readers.products.rabbitmq.exchanges.undeclared import similar_name
from momlint.readers.products.rabbitmq.model import rabbit
from momlint.readers.products.rabbitmq.objects.declarations import DeclaredBinding, DeclaredExchange, RabbitQueue, Vhost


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
