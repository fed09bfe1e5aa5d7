"""Reads RabbitMQ brokers and links them by federation and shovels.

This module registers the product. Start with `reader`, which builds one broker from its definitions, and then `links`,
which connects the brokers. `model` holds the records that both use. `launch` reads a node that runs in a container,
and `designs` builds the brokers of a topology file. From the lowest layer up:

- `syntax` parses the files, `nodes` reads a node's settings, and `objects` describes what definitions declare.
- `exchanges` follows messages inside a virtual host, and `access` decides what users may do.
- `reading` reads definitions, federation links and shovels.
- `clustering` joins the nodes of a cluster, and `linking` computes what travels between clusters.
- `packaging` reads operators, charts, Terraform and scripts.
"""

import re

from momlint.base.spelling import SuggestedEdit, swap
from momlint.model.facts.forwarding import FORWARDING
from momlint.model.network.protocols import Family
from momlint.readers.products.product import Product, has


def has_static_shovels(data: bytes) -> bool:
    """Return whether an Erlang configuration has a list of shovels that is not empty or commented out."""
    if b"shovels" not in data or not re.match(rb"(?:\s++|%[^\n]*+)*+\[", data):
        return False
    code = re.sub(rb'"[^"\n]*+"|%[^\n]*', b"", data)
    return has(code, rb"\{\s*'?shovels'?\s*,\s*+(?!\[\s*\])")


def _detect(data: bytes) -> bool:
    """Return whether a file has static shovels, or JSON keys that are typical of RabbitMQ definitions."""
    if has_static_shovels(data):
        return True
    if has(data, rb'"rabbit(?:mq)?_version"\s*:') and has(data, rb'"(?:users|vhosts|queues|policies)"\s*:\s*\['):
        return True
    if has(data, rb'"policies"\s*:\s*\[') and has(data, rb'"federation-upstream(?:-set|-pattern)?"\s*:\s*"'):
        return True
    if has(data, rb'"exchanges"\s*:\s*\[') and has(data, rb'"(?:vhosts?|queues|bindings|rabbit(?:mq)?_version)"\s*:'):
        return True
    if has(data, rb'"bindings"\s*:\s*\[') and has(data, rb'"destination_type"\s*:') and has(data, rb'"vhost"\s*:'):
        return True
    return has(data, rb'"parameters"\s*:\s*\[') and has(
        data, rb'"(?:rabbit(?:mq)?_version|global_parameters|vhosts)"\s*:|"component"\s*:\s*"(?:federation|shovel)'
    )


_FAMILY = Family(
    "amqp",
    FORWARDING["rabbitmq"].syntax,
    FORWARDING["rabbitmq"].guard,
    mqtt_prefix="amq.topic",
    has_queues=True,
    transfers=f"{__name__}.links:transfers",
    link=f"{__name__}.links:link",
    clusters=f"{__name__}.clustering.stores:clusters",
    accounts=f"{__name__}.access.accounts:accounts",
    client_rights=f"{__name__}.access.accounts:client_rights",
    facts=f"{__name__}.facts:facts",
    client_protocols=("amqp", "mqtt"),
    inner_parts=f"{__name__}.exchanges.inner_parts:inner_parts",
)
RABBITMQ = Product(
    kind="rabbitmq",
    title="RabbitMQ",
    family=_FAMILY,
    names=(),
    suffixes=(".json", ".conf", ".config"),
    detect=_detect,
    read=f"{__name__}.reader:read",
    launch=f"{__name__}.launch:launch",
    isolation=f"{__name__}.clustering.clusters:isolation",
    comments=("#", "%%", "%"),
    images=r"^rabbitmq|(?:library|docker\.io|bitnami|bitnamilegacy|amd64|arm\d+v\d)/rabbitmq",
    packaging=f"{__name__}.packaging:PACKAGING",
    managed_resources=f"{__name__}.packaging.operator_managed:describe",
    imports=f"{__name__}.imported:describe",
    design=f"{__name__}.designs:brokers_of",
    writer=f"{__name__}.writer:RabbitMQWriter",
    switches=(
        SuggestedEdit(
            r"\b(src|dest)-uri\b(?:(?!-uri\b)(?s:.)){0,1000}?\b(?!\1)(?:src|dest)-uri\b", swap("src-uri", "dest-uri")
        ),
        SuggestedEdit(
            r"(?i:apply[-_]?to)[\"' \t=:]+(?P<at>queues)\b",
            {"queues": "all"},
            reverses=False,
        ),
        SuggestedEdit(r"(?i:key)[\"' \t=:]+[\w.-]*(?P<at>\*)[\"']", {"*": "#"}, reverses=False),
    ),
)
