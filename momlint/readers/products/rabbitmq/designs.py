"""Gives the brokers of a design the shovels and upstreams that their definitions would have.

Each link carries all messages of a topic exchange that both its ends have. A design does not say which exchanges,
bindings and policies select the topics of a link, so its written ``topics`` replace the linked filters.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence

from momlint.model.facts.forwarding import FEDERATION_HOPS
from momlint.model.network.designed_links import DesignedLink
from momlint.model.network.locations import Token
from momlint.model.network.model import Node
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.context import ReaderContext
from momlint.readers.products.rabbitmq.model import Federation, Rabbit, RabbitInputs, RabbitTerminus, ShovelLink, rabbit
from momlint.readers.products.rabbitmq.objects.declarations import DeclaredExchange, RabbitDefinitions, Upstream, Vhost
from momlint.readers.products.rabbitmq.reading.federation import upstream_route
from momlint.readers.products.rabbitmq.reading.shovels import shovel_route
from momlint.readers.products.rabbitmq.syntax.json_objects import JsonInput
from momlint.source.decoding import Text
from momlint.source.files import NoFiles

_VHOST = "/"


def brokers_of(links: Sequence[DesignedLink]) -> Sequence[BrokerBuilder]:
    """Return a broker for each name that the links have."""
    brokers: dict[str, BrokerBuilder] = {}
    parallel = Counter(ends for link in links for ends in _directions(link))
    added: Counter[tuple[str, str]] = Counter()
    for link in links:
        for name in (link.tail, link.head):
            if name not in brokers:
                brokers[name] = _broker(name, link)
        for source, target in _directions(link):
            name = f"{source}->{target}" if parallel[source, target] == 1 else f"{source}->{target} {link.number}"
            # The linker would merge parallel upstreams of one exchange. Each further exchange costs it time.
            added[source, target] += 1
            exchange = f"exchange-{added[source, target]}"
            for end in (source, target):
                _vhost_of(brokers[end]).exchanges[exchange] = DeclaredExchange(exchange, "topic", link.at)
            if link.kind == "shovel":
                _add_shovel(brokers[source], link, name, exchange, target)
            else:
                _add_upstream(brokers[target], link, name, exchange, source)
    return [*brokers.values()]


def _directions(link: DesignedLink) -> list[tuple[str, str]]:
    return [(link.tail, link.head)] if link.one_way else [(link.tail, link.head), (link.head, link.tail)]


def _broker(name: str, link: DesignedLink) -> BrokerBuilder:
    """Return a broker with one virtual host. Its definitions are partial, because a design has no queues or users."""
    broker = BrokerBuilder("rabbitmq", [(name, Text(""))], nodes=[Node("", link.implied_at)], ports_known=False)
    vhosts = {_VHOST: Vhost(_VHOST, link.implied_at)}
    definitions = RabbitDefinitions(JsonInput(broker, variables={}), vhosts, partial=True)
    inputs = RabbitInputs(ReaderContext(name, NoFiles(), variables={}), definitions=(), erlang=())
    broker.settings = Rabbit(definitions, {_VHOST: ""}, inputs)
    return broker


def _vhost_of(broker: BrokerBuilder) -> Vhost:
    return rabbit(broker).definitions.vhosts[_VHOST]


def _add_shovel(broker: BrokerBuilder, link: DesignedLink, name: str, exchange: str, target: str) -> None:
    address = link.address(target)
    source = RabbitTerminus("exchange", Token(exchange, link.at), Token("#", link.at), address=None, vhost=_VHOST)
    destination = source._replace(key=None, address=address)
    route = shovel_route(broker, _vhost_of(broker), Token(name, link.at), source, destination)
    rabbit(broker).shovels.append(ShovelLink(source, destination, route))
    broker.routes.append(route)
    broker.peers.append(address)


def _add_upstream(broker: BrokerBuilder, link: DesignedLink, name: str, exchange: str, source: str) -> None:
    address = link.address(source)
    hops = FEDERATION_HOPS if link.max_hops is None else link.max_hops
    upstream = Upstream(name, uris=(Token(source, link.at),), exchange=None, queue=None, hops=hops, at=link.at)
    route = upstream_route(broker, _vhost_of(broker), "exchange", upstream, address)
    rabbit(broker).federations.append(Federation(_VHOST, "exchange", upstream, address, route, ((exchange, exchange),)))
    broker.routes.append(route)
    broker.peers.append(address)
