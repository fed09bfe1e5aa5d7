"""Reads nats-server configurations, and links the servers by routes, gateways and leaf nodes.

This module registers the product. Start with `reader`, which builds one server, and then `links`, which links the
servers. `server` holds the records that both use. `jetstream` models streams, and `packaging` reads charts, operators
and scripts.
"""

from momlint.base.spelling import SuggestedEdit, swap
from momlint.model.facts.forwarding import FORWARDING
from momlint.model.network.protocols import Family
from momlint.readers.products.product import Product, has, has_line

_KEY = rb"(?:\{[ \t]*)?[\"']?(?i:%s)[\"']?(?:[ \t]*[:=][ \t]*|[ \t]+|(?=[{\r\n]))"
#: Lines of nginx, Akka, Logstash, INI and similar files, which share some keys with nats-server.
_FOREIGN = (
    rb"(?:(?:akka|pekko|play|input|output|events|server|http)[ \t]*\{|(?:akka|pekko)\.|seed-nodes|discovery_strategy|"
    rb"(?:location|upstream|proxy_pass)[ \t]+[^\s:={]|server_name[ \t]+[^\s:=][^;\n]*;|\[[\w:. -]+\][ \t\r]*$)"
)
#: Comments and then a setting. A script or document that only quotes a server's configuration starts differently.
_START = rb"(?!#!)(?:\s|#.*)*+(?:server_name|listen|port|host|cluster|leafnodes|gateway) *[:={]"


def _detect(data: bytes) -> bool:
    """Return whether a file looks like a nats-server configuration.

    The most distinctive keys are tried first. The others count only if the file has no line of another format.
    """

    def has_key(names: bytes, value: bytes = b"") -> bool:
        return has_line(data, _KEY % names + value)

    if has_key(rb"leafnodes?", rb"\s*\{") or (has_key(rb"routes|remotes|gateways") and has(data, rb"nats[\w-]*://")):
        return not has_line(data, rb"(?:akka|pekko)\b")
    if has_key(rb"accounts", rb"\s*\{") and has(data, rb"\b(?:users|exports|imports)[\"' \t:=]*[\[$]"):
        return True
    if has_line(data, _FOREIGN):
        return False
    # A dotted or hyphenated key, such as `node.name =`, suggests another format.
    if has_key(rb"cluster|leaf|gateway", rb"\s*\{") and not has_line(data, rb"[a-z]+(?:[.-][a-z]+)+[ \t]*="):
        return has(data, rb"\b(?:listen|routes|remotes|gateways|server_name|jetstream|[4-7][0-9]2[0-9])\b|name[ \t]*:")
    # A port from 4220 to 4229, as in `listen: 0.0.0.0:4222`.
    if has_key(rb"listen|port", rb"[\"']?(?:[\w.]*:)?422[0-9]\b") and has_key(rb"include"):
        return True
    if has_key(rb"jetstream|system_account|no_auth_user|resolver_preload"):
        return True
    if has_key(rb"operator", rb"\S*(?:eyJ|\.jwt)"):
        return True
    if has_key(rb"listen|port") and has_key(rb"max_payload|write_deadline"):
        return True
    if not (has_key(rb"server_name|http_port|monitor_port") or has_key(rb"authorization|accounts|websocket", rb"\{")):
        return False
    # A value that ends in a digit or has a variable, such as `port: 5222` or `listen: $ADDRESS`.
    if has_key(rb"listen|port", rb"[\"']?(?:[\w.:-]{0,80}[0-9][\"']?[ \t\r,]*(?:$|#|//)|[\w.:-]{0,80}[${])"):
        return True
    return has_key(rb"server_name") and has_key(rb"include")


def may_be_config(name: str, data: bytes) -> bool:
    """Return whether a file that the user names could configure a server. This is too weak for searching folders."""
    keys = rb"listen|port|host|https?|debug|log_?file|max_\w+|tls|cluster|gateway|authorization|accounts|mappings"
    starts = rb"^(?:%s|trace|users)[ \t]*[:={]|^ *include +\S+\.conf[\"']?\s*$" % keys
    # A file for `include` may define only variables, such as permissions and password hashes.
    starts += rb"|^[A-Z][A-Z0-9_]*[ \t]*(?::[ \t]*\S|=?[ \t]*[{\[])"
    is_other = has_line(data, _FOREIGN) or has_line(data, rb"(?:momlint|brokers) *:")
    return name.endswith(NATS.suffixes) and has(data, starts) and not is_other


_FAMILY = Family(
    "nats",
    FORWARDING["nats"].syntax,
    FORWARDING["nats"].guard,
    "nats",
    link=f"{__name__}.links:link",
    clusters=f"{__name__}.jetstream.clusters:describe",
    accounts=f"{__name__}.applications:accounts",
    client_rights=f"{__name__}.applications:client_rights",
    facts=f"{__name__}.facts:facts",
    client_protocols=("nats", "mqtt"),
    has_queues=True,
)
NATS = Product(
    kind="nats",
    title="nats-server",
    family=_FAMILY,
    names=("nats-server.conf", "nats.conf"),
    suffixes=(".conf", ".config", ".cfg", ".cnf", ".nats", ".inc"),
    detect=_detect,
    read=f"{__name__}.reader:read",
    launch=f"{__name__}.launch:launch",
    isolation=f"{__name__}.link_faults:isolation",
    comments=("#", "//"),
    images=r"(?:^|library/|docker\.io/|bitnami/|bitnamilegacy/)nats|synadia/nats-server",
    packaging=f"{__name__}.packaging:PACKAGING",
    managed_resources=f"{__name__}.nack_managed:describe",
    unlinked_listeners=f"{__name__}.listeners:unlinked_listeners",
    design=f"{__name__}.designs:servers_of",
    writer=f"{__name__}.writer:NatsWriter",
    start=_START,
    # A pattern that starts with a literal is much faster than one that starts with `^`.
    include=rb"""(?m)include(?<![^\n]include) +["']?([\w./-]+)["']?[ \r]*$""",
    may_be_named=may_be_config,
    switches=(
        # Reversing a longer list would also release its other subjects.
        SuggestedEdit(
            r"\bdeny_(?:ex|im)ports[ \t=:\"]*(?:\[\s*[^],\s]+\s*\]|[\w$])", swap("deny_exports", "deny_imports")
        ),
        SuggestedEdit(
            r"\bpermissions[ \t=:\"]*\{(?:[^{}]|\{[^{}]*+\})*+\}",
            swap("publish", "subscribe") | swap("import", "export"),
        ),
        SuggestedEdit(r"\.(?P<at>\*)(?![.\w])", {"*": ">"}, reverses=False),
    ),
)
