"""Reads ActiveMQ Classic: ``activemq.xml``, container images and Amazon MQ.

This module describes the product for the registry. Start with `reader`, which fills the records of `model` for one
file. `links` then checks the network connectors across all brokers.
"""

from momlint.base.spelling import SuggestedEdit
from momlint.model.network.protocols import Family
from momlint.readers.products.product import Product, has


def _detect(data: bytes) -> bool:
    if b"Connector" not in data:
        return False
    from momlint.readers.products.xml_detection import outline

    root, data = outline(data)
    if root not in (b"beans", b"blueprint", b"broker", b"networkConnectors", b"networkConnector"):
        return False
    return has(data, rb"<(?:[\w.-]+:)?(?:network|transport|jmsBridge)Connectors?[\s>/]")


# A message records the brokers that it has visited. Only one of several bridges to a broker forwards it.
_FAMILY = Family(
    "jms",
    "jms",
    {"visited": "broker", "once": True},
    has_queues=True,
    link=f"{__name__}.links:link",
    facts=f"{__name__}.facts:facts",
    clusters=f"{__name__}.stores:clusters",
    client_protocols=("jms", "amqp", "mqtt"),
)
ACTIVEMQ = Product(
    kind="activemq",
    title="ActiveMQ Classic",
    family=_FAMILY,
    names=("activemq.xml",),
    suffixes=(".xml",),
    detect=_detect,
    read=f"{__name__}.reader:read",
    launch=f"{__name__}.launch:launch",
    isolation=f"{__name__}.launch:isolation",
    comments=("<!--",),
    images=r"apache/activemq(?:-classic)?|(?:rmohr|webcenter|symptoma)/activemq",
    packaging=f"{__name__}.packaging:PACKAGING",
    writer=f"{__name__}.writer:ActiveMQWriter",
    switches=(
        SuggestedEdit(r"\bduplex=[\"']false\b", {"false": "true"}, reverses=False),
        SuggestedEdit(r"<(?P<at>queue) +physicalName=[^\n]*/>", {"queue": "topic"}, reverses=False),
    ),
)
