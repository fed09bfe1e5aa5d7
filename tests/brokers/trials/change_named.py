"""Holds a series for each product with the ordinary changes, which ``render`` must not refuse.

Each step replaces some texts in the design before it.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from itertools import islice

#: The keys for which a word in capitals stands.
_KEYS = {
    "DURABLE": "durable: true, max_outage: 1h, rate: 1/min",
    "KEEPING": "durable: true, backlog: {max_messages: 500}",
    "KEEPING_MORE": "durable: true, backlog: {max_messages: 2000}",
}

_MOSQUITTO = """
momlint: 1
routing: {product: mosquitto}
brokers: [shop, hub]
links:
  - {from: shop, to: hub, topics: ["sales/eu/#"], KEEPING}
  - {from: hub, to: shop, topics: ["prices/#"], KEEPING}
topics:
  "sales/eu/#": {publishers: [shop], subscribers: [hub], DURABLE}
  "prices/list/#": {publishers: [hub], subscribers: [shop], DURABLE}
"""
_MOSQUITTO_EDGE = {
    "[shop, hub]": "[shop, hub, kiosk]",
    "links:\n": 'links:\n  - {from: kiosk, to: hub, topics: ["tickets/#"], KEEPING}\n',
    "\ntopics:\n": '\ntopics:\n  "tickets/#": {publishers: [kiosk], subscribers: [hub], DURABLE}\n',
}
_MOSQUITTO_STEPS = {
    "a new topic": {
        '["sales/eu/#"]': '["sales/eu/#", "stock/#"]',
        '  "prices/list/#":': '  "stock/#": {publishers: [shop], subscribers: [hub], DURABLE}\n  "prices/list/#":',
    },
    "a new edge broker": _MOSQUITTO_EDGE,
    "a wider filter": {"sales/eu/#": "sales/#"},
    "a removed edge broker": {new: old for old, new in _MOSQUITTO_EDGE.items()},
    "a larger backlog": {"KEEPING": "KEEPING_MORE"},
    "a narrower filter": {"sales/#": "sales/eu/#"},
    "a new never": {
        '["prices/#"]': '["prices/list/#"]',
        "\ntopics:\n": '\ntopics:\n  "prices/drafts/#": {publishers: [hub], never: [shop], rate: 1/min}\n'
        '  "sales/us/#": {publishers: [shop], never: [hub], rate: 1/min}\n',
    },
}

_NATS = """
momlint: 1
routing: {product: nats}
brokers:
  "hub-{n}": {for_each: {n: 1..3}, cluster: hub}
  shop:
links:
  - {between: [shop, hub], kind: leaf, topics: ["sales.eu.>", "prices.>"], KEEPING}
topics:
  "sales.eu.>": {publishers: [shop], subscribers: [hub], replicas: 1, DURABLE}
  "prices.list.>": {publishers: [hub], subscribers: [shop], replicas: 1, DURABLE}
"""
_NATS_EDGE = {
    "  shop:\n": "  shop:\n  kiosk:\n",
    "links:\n": 'links:\n  - {between: [kiosk, hub], kind: leaf, topics: ["tickets.>"], KEEPING}\n',
    "\ntopics:\n": '\ntopics:\n  "tickets.>": {publishers: [kiosk], subscribers: [hub], replicas: 1, DURABLE}\n',
}
_NATS_STEPS = {
    "a new topic": {
        '"prices.>"]': '"prices.>", "stock.>"]',
        '  "prices.list.>":': '  "stock.>": {publishers: [shop], subscribers: [hub], replicas: 1, DURABLE}\n'
        '  "prices.list.>":',
    },
    "a new edge broker": _NATS_EDGE,
    "a wider filter": {"sales.eu.>": "sales.>"},
    "a removed edge broker": {new: old for old, new in _NATS_EDGE.items()},
    "a larger backlog": {"KEEPING": "KEEPING_MORE"},
    "a narrower filter": {"sales.>": "sales.de.>"},
    "a new never": {
        '"prices.>"': '"prices.list.>"',
        "\ntopics:\n": '\ntopics:\n  "prices.drafts.>": {publishers: [hub], never: [shop], rate: 1/min}\n'
        '  "sales.us.>": {publishers: [shop], never: [hub], rate: 1/min}\n',
    },
    "more replicas": {
        "replicas: 1": "replicas: 3",
        "links:": "failures: {tolerate: {brokers: 1, among: [hub]}}\nlinks:",
    },
}

_RABBITMQ = """
momlint: 1
routing: {product: rabbitmq}
brokers:
  "hub-{n}": {for_each: {n: 1..3}, cluster: hub}
  shop:
links:
  - {from: shop, to: hub, kind: shovel, topics: ["sales.eu.#"], KEEPING}
  - {from: hub, to: shop, kind: federation, topics: ["prices.#"], KEEPING}
topics:
  "sales.eu.#": {publishers: [shop], subscribers: [hub], replicas: 2, DURABLE}
  "prices.list.#": {publishers: [hub], subscribers: [shop], replicas: 2, DURABLE}
"""
_RABBITMQ_EDGE = {
    "  shop:\n": "  shop:\n  kiosk:\n",
    "links:\n": 'links:\n  - {from: hub, to: kiosk, kind: federation, topics: ["tickets.#"], KEEPING}\n',
    "\ntopics:\n": '\ntopics:\n  "tickets.#": {publishers: [hub], subscribers: [kiosk], replicas: 2, DURABLE}\n',
}
_RABBITMQ_STEPS = {
    "a new topic": {
        '["sales.eu.#"]': '["sales.eu.#", "stock.#"]',
        '  "prices.list.#":': '  "stock.#": {publishers: [shop], subscribers: [hub], replicas: 2, DURABLE}\n'
        '  "prices.list.#":',
    },
    "a new edge broker": _RABBITMQ_EDGE,
    "a wider filter": {"sales.eu.#": "sales.#"},
    "a removed edge broker": {new: old for old, new in _RABBITMQ_EDGE.items()},
    "a larger backlog": {"KEEPING": "KEEPING_MORE"},
    "a narrower filter": {"sales.#": "sales.eu.#"},
    "a new never": {
        '["prices.#"]': '["prices.list.#"]',
        "\ntopics:\n": '\ntopics:\n  "prices.drafts.#": {publishers: [hub], never: [shop], rate: 1/min}\n'
        '  "sales.us.#": {publishers: [shop], never: [hub], rate: 1/min}\n',
    },
    "more replicas": {
        "replicas: 2": "replicas: 3",
        "links:": "failures: {tolerate: {brokers: 1, among: [hub]}}\nlinks:",
    },
}

_KAFKA = """
momlint: 1
routing: {product: kafka}
brokers:
  shop-1: {cluster: shop}
  hub-1: {cluster: hub}
links:
  - {from: shop, to: hub, topics: [sales.eu], backlog: {max_age: 2d}}
topics:
  sales.eu: {publishers: [shop], subscribers: [hub], arrives_as: shop.sales.eu, DURABLE}
  audit: {publishers: [hub], subscribers: [hub], replicas: 1}
"""
_KAFKA_EDGE = {
    "brokers:\n": "brokers:\n  kiosk-1: {cluster: kiosk}\n",
    "links:\n": "links:\n  - {from: kiosk, to: hub, topics: [tickets]}\n",
    "\ntopics:\n": "\ntopics:\n  tickets: {publishers: [kiosk], subscribers: [hub], arrives_as: kiosk.tickets}\n",
}
_KAFKA_STEPS = {
    "a new topic": {
        "[sales.eu]": "[sales.eu, stock]",
        "  audit:": "  stock: {publishers: [shop], subscribers: [hub], arrives_as: shop.stock, DURABLE}\n  audit:",
    },
    "a new edge broker": _KAFKA_EDGE,
    "a wider filter": {
        "[sales.eu, ": '["sales.*", ',
        "  audit:": "  sales.us: {publishers: [shop], subscribers: [hub], arrives_as: shop.sales.us}\n  audit:",
    },
    "a removed edge broker": {new: old for old, new in _KAFKA_EDGE.items()},
    "a larger backlog": {"max_age: 2d": "max_age: 20d"},
    "a narrower filter and a new never": {
        '["sales.*", ': "[sales.eu, ",
        "subscribers: [hub], arrives_as: shop.sales.us": "never: [hub]",
    },
    "a further broker": {"  hub-1: {cluster: hub}\n": "  hub-1: {cluster: hub}\n  hub-2: {cluster: hub}\n"},
    "more replicas": {"replicas: 1": "replicas: 2, min_insync_replicas: 2"},
}

_SERIES = {
    "mosquitto": (_MOSQUITTO, _MOSQUITTO_STEPS),
    "nats": (_NATS, _NATS_STEPS),
    "rabbitmq": (_RABBITMQ, _RABBITMQ_STEPS),
    "kafka": (_KAFKA, _KAFKA_STEPS),
}


def named_designs(product: str) -> Iterator[str]:
    """Yield the text of each design of a product's series."""
    design, steps = _SERIES[product]
    yield _written_out(design)
    for description, replacements in steps.items():
        for old, new in replacements.items():
            assert old in design, f"{description}: the design has no {old!r}"
            design = design.replace(old, new)
        yield f"# {description}{_written_out(design)}"


def small_designs(product: str) -> list[str]:
    """Return the first design of a product's series with one server for each broker, and then its first change."""
    designs = islice(named_designs(product), 2)
    return [design.replace("1..3", "1..1").replace("replicas: 2", "replicas: 1") for design in designs]


def _written_out(design: str) -> str:
    return re.sub(r"\b[A-Z_]+\b", lambda word: _KEYS[word[0]], design)
