"""Reads ActiveMQ Artemis: ``broker.xml``, broker properties, container images and the Kubernetes operator.

This module describes the product for the registry. Start with `reader`, which fills the records of `model` for one
broker. `links` then adds the routes that depend on several brokers, such as those of a cluster.

Brokers with the same UDP group or JGroups channel discover each other if one project starts them, or else if they lie
in the nearest folder that holds several brokers. If a cluster has only one file and its connector has a placeholder,
momlint adds a second member, ``NAME/replica``.
"""

from momlint.base.spelling import SuggestedEdit, swap
from momlint.model.network.protocols import Family
from momlint.readers.products.product import Product, has, has_line

#: The first line of the outline of a generated ``broker.xml``.
OUTLINE = "<!--\u2026-->"
#: The root elements of included files that define links.
_FRAGMENTS = (b"cluster-connections", b"federations", b"bridges", b"broker-connections")
_COLLECTIONS = rb"(?:AMQPConnections|(?:bridge|cluster|federation|acceptor)Configurations)"


def is_properties(data: bytes) -> bool:
    """Return whether the content is broker properties that define links or acceptors."""
    if b"AMQPConnections" not in data and b"Configurations" not in data:
        return False
    if data.lstrip().startswith(b"{") and has(data, b'"' + _COLLECTIONS + rb'"\s*:\s*\{'):
        return has(data, rb'"(?:uri|staticConnectors|params)"\s*:') and b'"$schema"' not in data
    is_xml = data.lstrip().startswith(b"<")
    return not is_xml and has_line(data.replace(b"\r", b"\n"), _COLLECTIONS + rb"\.[^=\n]+\.")


def _detect(data: bytes) -> bool:
    if b"urn:activemq" not in data:
        return is_properties(data)
    # Files from before Artemis 2.0 may lack the namespace of the `core` element.
    if not has(data, rb"[\"']urn:activemq(?::core)?[\"']"):
        return False
    from momlint.readers.products.xml_detection import outline

    root, data = outline(data)
    is_jms_only = has(data, rb"<jms\s") and not has(data, rb"<(?:[\w.-]+:)?core[\s>/]")
    return root in (b"configuration", b"core", *_FRAGMENTS) and not is_jms_only


# AMQP federation does not return a message to the broker that it came from.
_FAMILY = Family(
    "artemis",
    "amqp",
    {"split_horizon": "connection"},
    has_queues=True,
    transfers=f"{__name__}.other_products:transfers",
    link=f"{__name__}.links:link",
    facts=f"{__name__}.facts:facts",
    clusters=f"{__name__}.stores:clusters",
    client_protocols=("jms", "amqp", "mqtt"),
)
ARTEMIS = Product(
    kind="artemis",
    title="ActiveMQ Artemis",
    family=_FAMILY,
    names=(),
    suffixes=(".xml", ".properties", ".json"),
    detect=_detect,
    read=f"{__name__}.reader:read",
    launch=f"{__name__}.launch:launch",
    isolation=f"{__name__}.launch:isolation",
    comments=("<!--", "#"),
    images="apache/(?:activemq-)?artemis|vromero/activemq-artemis",
    packaging=f"{__name__}.packaging:PACKAGING",
    switches=(
        SuggestedEdit(
            r"<(local|remote)-address-policy\b(?s:.){0,5000}?</\1-address-policy>",
            swap("local-address-policy", "remote-address-policy"),
        ),
        SuggestedEdit(r"<(?P<at>sender|receiver) [^<>]*/>", swap("sender", "receiver")),
        SuggestedEdit(r"\.(?P<at>\*)[\"<]", {"*": "#"}, reverses=False),
    ),
)
