"""Lists the supported broker products and detects which one a file belongs to."""

from __future__ import annotations

from typing import Final

from momlint.readers.products.activemq import ACTIVEMQ
from momlint.readers.products.artemis import ARTEMIS
from momlint.readers.products.aws import AWS
from momlint.readers.products.kafka import KAFKA, MIRRORMAKER
from momlint.readers.products.mqtt import EMQX, MOSQUITTO, NANOMQ, RSMB, VERNEMQ
from momlint.readers.products.nats import NATS
from momlint.readers.products.pipelines import REDPANDA_CONNECT
from momlint.readers.products.product import ManagedService, Product, has, has_line
from momlint.readers.products.qpid import QPID
from momlint.readers.products.rabbitmq import RABBITMQ
from momlint.source.decoding import as_utf8

#: The products by kind. Detection tries them in this order.
PRODUCTS: Final[dict[str, Product]] = {
    product.kind: product
    for product in (
        REDPANDA_CONNECT,
        QPID,
        RABBITMQ,
        VERNEMQ,
        RSMB,
        MOSQUITTO,
        NANOMQ,
        EMQX,
        NATS,
        ARTEMIS,
        ACTIVEMQ,
        MIRRORMAKER,
        KAFKA,
    )
}
#: The kinds that can have links. Unread input that mentions one of them may hide a link.
LINKING_KINDS: Final = tuple(kind for kind, product in PRODUCTS.items() if not product.is_cluster_server)
MANAGED_SERVICES: Final[dict[str, ManagedService]] = {AWS.kind: AWS}
FAMILIES: Final = {
    entry.family.name: entry.family for table in (PRODUCTS, MANAGED_SERVICES) for entry in table.values()
}
#: The file name suffixes of all products.
_ALL_SUFFIXES: Final = tuple(dict.fromkeys(suffix for product in PRODUCTS.values() for suffix in product.suffixes))
#: The suffixes that suggest a broker's configuration. Topologies and packaging files are YAML too.
SUFFIXES: Final = tuple(suffix for suffix in _ALL_SUFFIXES if suffix not in (".yaml", ".yml"))

_BY_NAME: Final = {name: product.kind for product in PRODUCTS.values() for name in product.names}
_TEMPLATE_SUFFIXES: Final = (".template", ".tpl", ".tmpl", ".j2", ".jinja", ".jinja2")


def is_cluster_server(kind: str) -> bool:
    """Return whether the brokers of a kind only run a shared cluster, as Kafka's servers do."""
    return kind in PRODUCTS and PRODUCTS[kind].is_cluster_server


def without_template_suffix(name: str) -> str:
    """Return the name of the file that a template produces, or the name itself for any other file."""
    if not name.endswith(_TEMPLATE_SUFFIXES):
        return name
    plain = name.rpartition(".")[0]
    return f"{plain}.conf" if f"{plain.rpartition('/')[2]}.conf" in _BY_NAME else plain


def may_be_native(name: str) -> bool:
    """Return whether a file with this name could be a broker's configuration."""
    return without_template_suffix(name).lower().endswith(SUFFIXES)


def is_config_of(kind: str, data: bytes) -> bool:
    """Return whether the content of a file is like the configuration of a product."""
    return PRODUCTS[kind].detect(as_utf8(data))


def kind_of(name: str, data: bytes) -> str | None:
    """Return the product that a file configures, or None. A name without a suffix counts as a ``.conf`` file."""
    base = name.replace("\\", "/").rpartition("/")[2].lower()
    # `mosquitto.j2` may also produce a start script, so only its content counts.
    is_whole_name = base.count(".") > 1 or not base.endswith(_TEMPLATE_SUFFIXES)
    base = without_template_suffix(base) if may_be_native(base) else base
    if base in _BY_NAME and is_whole_name:
        return _BY_NAME[base]
    if "." not in base:
        base += ".conf"
    if not base.endswith(_ALL_SUFFIXES):
        return None
    data = as_utf8(data).replace(b"\r\n", b"\n").replace(b"\r", b"\n")
    if b"momlint" in data and (has_line(data, rb"[\"']?momlint[\"']?[ \t]*:") or has(data, rb'"momlint"\s*:')):
        return None
    kind = next(
        (product.kind for product in PRODUCTS.values() if base.endswith(product.suffixes) and product.detect(data)),
        None,
    )
    if kind is None and base.endswith(".vernemq.conf") and has_line(data, rb"listener\."):
        return VERNEMQ.kind  # EMQX 4 has the same listener settings, so only the name identifies the product.
    return RABBITMQ.kind if kind is None and _is_truncated_export(base, data) else kind


def _is_truncated_export(name: str, data: bytes) -> bool:
    """Return whether a file is named like a RabbitMQ export but ends before its content can identify it."""
    is_named = name == "definitions.json" or (name.endswith(".json") and "rabbit" in name)
    return is_named and (not data.strip() or data.count(b"{") > data.count(b"}"))
