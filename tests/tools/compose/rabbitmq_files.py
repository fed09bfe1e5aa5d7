"""Builds small RabbitMQ designs, and reads and edits their written files."""

import json
from pathlib import Path

from tests.deployments.designs.round_trip import round_trip


def design(links, topics='"sales.#": {publishers: [shop], subscribers: [hub]}', brokers="hub: {}", more=""):
    return (
        f"momlint: 1\nrouting: {{product: rabbitmq}}\nbrokers:\n  shop: {{}}\n  {brokers}\n"
        f"links:\n  - {links}\ntopics:\n  {topics}\n{more}"
    )


def link(kind, keys=""):
    return f"{{from: shop, to: hub, kind: {kind}, {keys}}}"


def confirmed(text):
    """Write the files of a design to ``deploy``, and require that they keep its promises."""
    trip = round_trip(text, Path.cwd())
    assert (trip.outcome, trip.details) == ("confirmed", ())


def definitions(broker):
    return json.loads(Path("deploy", broker, "definitions.json").read_text())


def edit(file, old, new):
    """Replace the first occurrence of some text in a written file, and return the number of its line."""
    path = Path("deploy", file)
    text = path.read_text()
    path.write_text(text.replace(old, new, 1))
    return text[: text.index(old)].count("\n") + 1
