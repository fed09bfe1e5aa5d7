"""Reads Qpid Dispatch and Skupper routers, and links them to each other and to brokers.

This module registers the product. Start with `model`, then `reader`, which builds one router, and `links`, which
links the routers. `broker_links` models the messages between a router network and brokers.
"""

from momlint.model.facts.forwarding import FORWARDING
from momlint.model.network.protocols import Family, RouterHooks
from momlint.readers.products.product import Product, has, has_line

_SECTION = rb"(?:router|listener|connector|autoLink|linkRoute)"
_SETTING = (
    rb'\b(?:mode"?\s*:\s*"?(?:interior|edge|standalone)|role"?\s*:\s*"?(?:inter-router|inter-edge|route-container|edge)'
    rb"|saslMechanisms|authenticatePeer|port: *amqps?)\b"
)


def _detect(data: bytes) -> bool:
    has_section = has_line(data, _SECTION + rb"\s*\{") or has(data, rb'\[\s*"%s"\s*,\s*\{' % _SECTION)
    if not has_section:
        return False
    # A template may compute the mode and all roles.
    return has(data, _SETTING) or all(has_line(data, line) for line in (rb"router\s*\{", rb"mode\s*:", rb"role\s*:"))


_ROUTING = RouterHooks(
    f"{__name__}.links:links_of",
    f"{__name__}.links:networks",
    f"{__name__}.broker_links:bridged_routers",
    f"{__name__}.addresses:distribution_of",
)
_FAMILY = Family(
    "qpid",
    FORWARDING["qpid"].syntax,
    FORWARDING["qpid"].guard,
    accepts_mqtt=False,
    link=f"{__name__}.links:link",
    routing=_ROUTING,
)
QPID = Product(
    kind="qpid",
    title="Qpid Dispatch and Skupper",
    family=_FAMILY,
    names=(
        "qdrouterd.json",
        "skrouterd.json",
    ),  # Cyrus SASL also has a qdrouterd.conf, so only that file's content counts.
    suffixes=(".conf", ".json", ".cfg"),
    detect=_detect,
    read=f"{__name__}.reader:read",
    launch=f"{__name__}.launch:launch",
    isolation=f"{__name__}.launch:isolation",
    packaging=f"{__name__}.packaging:PACKAGING",
)
