"""Finds the routing keys that cross a federation link between exchanges of different types."""

from __future__ import annotations

from momlint.base.phrasing import phrase
from momlint.model.network.topics import Words
from momlint.readers.products.rabbitmq.exchanges.routing import binding_words
from momlint.readers.products.rabbitmq.linking.peers import ResolvedFederation, Wiring
from momlint.readers.products.rabbitmq.model import rabbit
from momlint.readers.products.rabbitmq.objects.declarations import DeclaredExchange
from momlint.readers.products.rabbitmq.objects.settings import report_idle


def _binding_keys(wiring: Wiring, first: ResolvedFederation, exchange: str) -> set[str]:
    """Return the binding keys with which a federation link binds to its upstream exchange.

    These are the local exchange's binding keys, and those that downstream links propagate. The k-th link downstream
    propagates its keys if its `max-hops` exceeds k and it does not lead back to either end of `first`.
    """
    binding_keys: set[str] = set()
    waiting, seen = [(first.target, exchange, 1)], {(first.target, exchange)}
    for vhost_id, name, depth in waiting:
        vhost = wiring.vhost(vhost_id)
        if vhost is not None:
            binding_keys.update(binding.key.text for binding in vhost.bindings if binding.source.text == name)
        for spot, end, consumes in wiring.uses():
            if consumes and (spot, end.what, end.name.text) == (vhost_id, "exchange", name):
                binding_keys.add("" if end.key is None else end.key.text)
        for pull in wiring.pulls:
            far_enough = pull.federation.what == "exchange" and pull.federation.upstream.hops > depth
            if pull.source != vhost_id or not far_enough or pull.target in (first.source, first.target):
                continue
            for local, remote in pull.pairs:
                if remote == name and (pull.target, local) not in seen:
                    seen.add((pull.target, local))
                    waiting.append((pull.target, local, depth + 1))
    return binding_keys


def crossing(wiring: Wiring, pull: ResolvedFederation) -> dict[str, tuple[Words, ...] | None]:
    """Return the key patterns that cross to each local exchange whose upstream has another type. None means all keys.

    The upstream exchange interprets the local binding keys according to its own type.
    """
    downstream, upstream = wiring.vhost(pull.target), wiring.vhost(pull.source)
    if pull.federation.what == "queue" or downstream is None or upstream is None:
        return {}
    patterns = {}
    for local, remote in pull.pairs:
        local_exchange, upstream_exchange = downstream.exchanges.get(local), upstream.exchanges.get(remote)
        # The types can be compared only if both are known.
        if not local_exchange or not upstream_exchange or local_exchange.assumed or upstream_exchange.assumed:
            continue
        if local_exchange.kind != upstream_exchange.kind and upstream_exchange.kind in ("topic", "direct"):
            patterns[local] = _patterns(wiring, pull, local_exchange, upstream_exchange)
    return patterns


def _patterns(
    wiring: Wiring, pull: ResolvedFederation, local_exchange: DeclaredExchange, upstream_exchange: DeclaredExchange
) -> tuple[Words, ...] | None:
    """Return the key patterns that cross between two exchanges, or None for all keys. Report it if none can cross."""
    local, remote = local_exchange.name, upstream_exchange.name
    binding_keys = _binding_keys(wiring, pull, local)
    types = phrase(
        "exchange-types", remote=remote, kind=upstream_exchange.kind, local=local, other_kind=local_exchange.kind
    )
    if not binding_keys:
        pull.broker.incomplete(
            pull.route.at, phrase("all-keys-assumed", types=types, local=local), "add the bindings to the definitions"
        )
        return None
    if not rabbit(pull.broker).definitions.partial and all(
        _takes_nothing(upstream_exchange.kind, key) for key in binding_keys
    ):
        shown = ", ".join(f"`{key}`" for key in sorted(binding_keys)[:3])
        catch_all = "#" if upstream_exchange.kind == "topic" else "<key>"
        message = phrase("no-key-crosses", types=types, remote=remote, keys=shown)
        help_ = f"also bind `{local}` with `{catch_all}`, or federate exchanges of the same type"
        report_idle(pull.broker, pull.route.at, message, help_, "nothing crosses", key=min(binding_keys))
    return tuple(binding_words(upstream_exchange.kind, key) for key in sorted(binding_keys))


def _takes_nothing(kind: str, key: str) -> bool:
    """Return whether a binding key is useless: it is empty, or it has wildcards on a direct exchange."""
    return not key or (kind == "direct" and not {"*", "#"}.isdisjoint(key.split(".")))
