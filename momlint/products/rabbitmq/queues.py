"""Checks the links that consume from RabbitMQ queues. A queue gives each message to only one consumer."""

from __future__ import annotations

from momlint.findings import Severity
from momlint.products.builder import BrokerBuilder
from momlint.products.rabbitmq.bindings import report_undeclared, similar_name
from momlint.products.rabbitmq.model import ShovelLink, rabbit, set_severity
from momlint.products.rabbitmq.peers import Peers, Pull, VhostId


def merge_competing_shovels(peers: Peers) -> None:
    """Report shovels that split a queue between destinations (MOM818). Keep one of those with the same destination."""
    consumers: dict[tuple[VhostId, str], dict[object, tuple[BrokerBuilder, ShovelLink]]] = {}
    kept = []
    for native, shovel, source, target in peers.shovels:
        vhost, name, end = peers.vhost(source), shovel.source.name, shovel.target
        is_stream = vhost is not None and name.text in vhost.queues and vhost.queues[name.text].kind == "streams"
        if shovel.source.what == "queue" and not is_stream and not name.text.startswith("amq.gen-"):
            others = consumers.setdefault((source, name.text), {})
            destination = (target, end.what, end.name.text, end.key and end.key.text, shovel.republishes)
            if destination in others:
                native.links[:] = [one for one in native.links if one is not shovel.link]
                continue
            if others:
                _report_split(native, shovel, *next(iter(others.values())))
            others[destination] = native, shovel
        kept.append((native, shovel, source, target))
    peers.shovels = kept


def _report_split(native: BrokerBuilder, shovel: ShovelLink, owner: BrokerBuilder, first: ShovelLink) -> None:
    native.report(
        "MOM818",
        shovel.source.name.at,
        f"two shovels consume the queue `{shovel.source.name.text}`, so each destination gets only some messages",
        "if each destination needs every message, bind a separate queue for each shovel",
        label="shared with another shovel",
        related=(owner.related(first.source.name.at, "the other shovel"),),
    )


def check_federated_queues(peers: Peers) -> None:
    """Check upstream queue names, and make federated queues pull only where a manifest declares a consumer.

    Another federation link does not count as a consumer, so messages do not pass through a broker that has none.
    """
    pulls = [pull for pull in peers.pulls if pull.one.what == "queue"]
    subscribed = peers.network.subscribed
    has_consumers = bool(pulls) and any(
        subscribed(native, key) for native in peers.files for key in rabbit(native).keys.values()
    )
    shovelled = peers.shovelled_queues()
    for pull in pulls:
        _check_name(peers, pull)
        if has_consumers and shovelled.isdisjoint((pull.target, local) for local, _ in pull.one.pairs):
            pull.one.link.demand_hops = 1


def _check_name(peers: Peers, pull: Pull) -> None:
    """Report an upstream queue that is probably misnamed. The link creates it, and nothing publishes to it."""
    there, given = peers.vhost(pull.source), pull.one.renamed
    names = [remote for _, remote in pull.one.pairs]
    if there is None or not there.queues or any(name in there.queues for name in names):
        return
    here = peers.vhost(pull.target)
    is_declared = here is not None and names[0] in here.queues
    is_misspelt = (given or is_declared) and similar_name(names[0], there.queues)
    if is_misspelt or (given and not peers.is_partial(pull.source)):
        token = given or pull.one.upstream.uris[0]._replace(text=names[0])
        message = f"the queue `{token.text}` is not declared at the upstream, so federation creates an empty one"
        if report_undeclared(pull.native, token, message, "queue"):
            set_severity(pull.native, Severity.WARNING)
