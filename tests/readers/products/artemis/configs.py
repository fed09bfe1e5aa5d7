"""Builds the configuration of Artemis brokers."""

from __future__ import annotations

from tests.readers.products.artemis.model import HEAD


def broker(name: str, body: str, *peers: str) -> str:
    """Return a ``broker.xml`` with a connector for each peer. The connectors are on one line."""
    connectors = "".join(f'<connector name="to-{peer}">tcp://{peer}.example:61616?x=y</connector>' for peer in peers)
    return (
        f"{HEAD}<name>{name}</name><connectors>{connectors}</connectors>\n{body}\n"
        '<acceptors><acceptor name="all">tcp://0.0.0.0:61616?protocols=CORE,AMQP</acceptor>'
        '<acceptor name="amqp">tcp://0.0.0.0:5672</acceptor></acceptors>\n'
        "</core>\n</configuration>\n"
    )


def policy(hops: int | None = 1, more: str = "", element: str = "address-policy", name: str = "news") -> str:
    limit = "" if hops is None else f' max-hops="{hops}"'
    return f'<{element} name="{name}"{limit}>\n<include address-match="news.#"/>{more}\n</{element}>\n'


def federation(*upstreams: str, policies: str, kind: str = "upstream", ref: str = "news") -> str:
    """Return a federation with two lines for each upstream, followed by the policies."""
    streams = "".join(
        f'<{kind} name="{peer}"><static-connectors><connector-ref>to-{peer}</connector-ref></static-connectors>\n'
        f'<policy ref="{ref}"/></{kind}>\n'
        for peer in upstreams
    )
    return f'<federations><federation name="f">\n{streams}{policies}</federation></federations>'


def over_amqp(*peers: str, hops: int | None = None, both: bool = False) -> str:
    """Return an AMQP connection with federation for each peer."""
    inside = policy(hops, element="local-address-policy", name="in")
    inside += policy(hops, element="remote-address-policy", name="out") if both else ""
    connections = "".join(
        f'<amqp-connection uri="tcp://{peer}.example:5672?a=b" name="to-{peer}"><federation>\n{inside}'
        "</federation></amqp-connection>\n"
        for peer in peers
    )
    return f"<broker-connections>\n{connections}</broker-connections>"


def cluster(*peers: str, hops: int | None = 1, direct: bool = True, more: str = "") -> str:
    limit = "" if hops is None else f"<max-hops>{hops}</max-hops>"
    only = ' allow-direct-connections-only="true"' if direct else ""
    refs = "".join(f"<connector-ref>to-{peer}</connector-ref>" for peer in peers)
    return (
        f'<cluster-connections><cluster-connection name="c">{more}\n{limit}\n'
        f"<static-connectors{only}>{refs}</static-connectors></cluster-connection></cluster-connections>"
    )


def bridge(peer: str, address: str, forwarding: str = "", more: str = "") -> str:
    to = f"<forwarding-address>{forwarding}</forwarding-address>" if forwarding else ""
    return (
        f'<bridges><bridge name="to-{peer}">\n<queue-name>q</queue-name>{to}{more}\n'
        f"<static-connectors><connector-ref>to-{peer}</connector-ref></static-connectors></bridge></bridges>\n"
        f'<addresses><address name="{address}"><multicast><queue name="q"/></multicast></address></addresses>'
    )
