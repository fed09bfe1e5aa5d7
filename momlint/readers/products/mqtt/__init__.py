"""Reads the MQTT brokers Mosquitto, VerneMQ, NanoMQ, EMQX and RSMB, and links them by their bridges.

This module registers the products. Start with `server`, which holds the settings that all of them share. Then read
`mosquitto`, a typical reader, and `links`, which links the brokers. The `emqx` modules also read NanoMQ.
"""

from momlint.base.spelling import SuggestedEdit, swap
from momlint.model.facts.forwarding import FORWARDING
from momlint.model.network.protocols import Family
from momlint.readers.products.product import Product, has, has_line

#: A listener of the MQTT-SN broker RSMB, whose other settings resemble Mosquitto's.
RSMB_LISTENER = r"listener[ \t]+[0-9]+[ \t]+(?:INADDR_ANY|[^\s#]+[ \t]+mqtts)\b"
#: A template expression that may comment out its line.
_SWITCH = rb"(?:\{\{[^{}\n]{1,200}\}\} ?)?"
_FLAT_BRIDGE = rb"bridge\.mqtt\.[^.\s=]+\."
_HOCON = (
    rb"(?:discovery_strategy|dashboard|node\.(?:cookie|name)|listeners?\.[a-z]+[. {]|rule_engine\b|"
    rb"(?:bridges|connectors|actions|sources)(?:\.|[ \t:=]*\{\s*)mqtt|(?:bridges|connectors|node)[ \t:=]*\{)"
)


def _is_rsmb(data: bytes) -> bool:
    return (b"INADDR_ANY" in data or b"mqtts" in data) and has_line(data, RSMB_LISTENER.encode())


def _is_mosquitto(data: bytes) -> bool:
    has_connection = has_line(data, _SWITCH + rb"connection[ \t]+[^\s=:]")
    return (has_connection and has_line(data, _SWITCH + rb"address(?:es)?[ \t]+[^\s=]")) or has_line(
        data,
        rb"(?:listener[ \t]+[0-9]+[ \t\r]*(?:$|[\w.:/*-]+[ \t\r]*$)|allow_anonymous[ \t]+(?:true|false)|"
        rb"per_listener_settings[ \t]+(?:true|false)|persistence_location[ \t]+/|include_dir[ \t]+[^\s=:'\"])",
    )


def _is_vernemq(data: bytes) -> bool:
    return has_line(
        data, rb"(?:vmq_bridge\.|plugins\.vmq_|listener\.vmq\.|metadata_plugin[ \t]*=|allow_anonymous *= *o(?:n|ff)\b)"
    )


def _is_nanomq(data: bytes) -> bool:
    if has_line(data, _FLAT_BRIDGE + rb"(?:start_type|forward_mountpoint|proto_ver[ \t]*=[ \t]*mqttv)"):
        return False  # Only EMQX 4 has these settings.
    return has_line(data, _FLAT_BRIDGE + rb"(?:bridge_mode[ \t]*=|address[ \t]*=.*mqtt-tcp)") or (
        has_line(data, _HOCON) and has(data, rb"mqtt-(?:tcp|quic)://|^[ \t]*forwards[ \t]*[=:]")
    )


def _is_emqx(data: bytes) -> bool:
    return has_line(data, _FLAT_BRIDGE + rb"address[ \t]*=") or (
        has_line(data, _HOCON)
        and has(
            data,
            rb"\b(?:in|e)gress\b|node\.cookie|rule_engine|discovery_strategy|emqx|"
            rb"(?:connectors|bridges|actions)[\s.:={]+mqtt",
        )
    )


#: A reader of this family starts with `momlint.readers.products.mqtt.server.add_server`.
FAMILY = Family(
    "mqtt",
    FORWARDING["mosquitto"].syntax,
    FORWARDING["mosquitto"].guard,
    "mqtt",
    may_copy_per_filter=True,
    has_fixed_filters=True,
    link=f"{__name__}.links:link",
    review=f"{__name__}.unknown_topics:review",
    facts=f"{__name__}.facts:facts",
    clusters=f"{__name__}.stores:clusters",
    accounts=f"{__name__}.accounts:accounts",
    client_rights=f"{__name__}.accounts:client_rights",
    client_protocols=("mqtt",),
)
_SUFFIXES = (".conf", ".config")
_DIRECTION = SuggestedEdit(
    r"\btopic(?:\.[0-9]+[ \t]*=)?[ \t]+\S+[ \t]+(?P<at>in|out)\b", swap("in", "out"), {"in": "both", "out": "both"}
)
_NO_DIRECTION = SuggestedEdit(
    r"^[ \t]*topic[ \t]+(?P<at>\S+)[ \t]*$", {r"\g<at>": r"\g<at> in"}, {r"\g<at>": r"\g<at> both"}
)
_ONE_LEVEL = SuggestedEdit(r"/(?P<at>\+)(?![/\w])", {"+": "#"}, reverses=False)
_INGRESS = SuggestedEdit(
    r"\b(?:in|e)gress[ \t=:]*\{(?:[^{}]|\{(?:[^{}]|\{[^{}]*+\})*+\})*+\}",
    swap("ingress", "egress") | swap("local", "remote"),
)
_DISABLED = SuggestedEdit(r"\benable[ \t]*[=:][ \t]*false\b", {"false": "true"}, reverses=False)
_FORWARDS = SuggestedEdit(r"\b(?P<at>forwards|subscription)[ \t=:]*\[[^][]*+\]", swap("forwards", "subscription"))
MOSQUITTO = Product(
    kind="mosquitto",
    title="Mosquitto",
    family=FAMILY,
    names=("mosquitto.conf",),
    suffixes=_SUFFIXES,
    detect=_is_mosquitto,
    read=f"{__name__}.mosquitto:read",
    launch=f"{__name__}.mosquitto:launch",
    isolation=f"{__name__}.clusters:without_clusters",
    images="eclipse-mosquitto",
    packaging=f"{__name__}.packaging:PACKAGING",
    writer=f"{__name__}.writer:MosquittoWriter",
    switches=(_DIRECTION, _NO_DIRECTION, _ONE_LEVEL),
    include_advice="to start the bridge, put the file in a folder that `include_dir` names in the main file",
)
RSMB = Product(
    kind="rsmb",
    title="RSMB",
    family=FAMILY,
    names=(),
    suffixes=_SUFFIXES,
    detect=_is_rsmb,
    read=f"{__name__}.rsmb:read",
    switches=(_DIRECTION, _NO_DIRECTION, _ONE_LEVEL),
)
VERNEMQ = Product(
    kind="vernemq",
    title="VerneMQ",
    family=FAMILY,
    names=("vernemq.conf",),
    suffixes=_SUFFIXES,
    detect=_is_vernemq,
    read=f"{__name__}.vernemq:read",
    launch=f"{__name__}.vernemq:launch",
    isolation=f"{__name__}.clusters:of_vernemq",
    images="vernemq/vernemq|erlio/docker-vernemq",
    packaging=f"{__name__}.packaging:PACKAGING",
    writer=f"{__name__}.writer:VerneMQWriter",
    switches=(_DIRECTION,),
)
NANOMQ = Product(
    kind="nanomq",
    title="NanoMQ",
    family=FAMILY,
    names=("nanomq.conf",),
    suffixes=_SUFFIXES,
    detect=_is_nanomq,
    read=f"{__name__}.emqx:read_nanomq",
    launch=f"{__name__}.emqx:launch_nanomq",
    isolation=f"{__name__}.clusters:without_clusters",
    images="(?:emqx|nanomq)/nanomq",
    comments=("#", "//"),
    packaging=f"{__name__}.packaging:PACKAGING",
    writer=f"{__name__}.writer:HoconWriter",
    switches=(_FORWARDS, _DISABLED, _ONE_LEVEL),
)
EMQX = Product(
    kind="emqx",
    title="EMQX",
    family=FAMILY,
    names=("emqx.conf",),
    suffixes=(*_SUFFIXES, ".hocon"),
    detect=_is_emqx,
    read=f"{__name__}.emqx:read",
    launch=f"{__name__}.emqx:launch",
    isolation=f"{__name__}.clusters:of_emqx",
    images="^emqx|library/emqx|emqx/emqx(?:-enterprise|-ee)?",
    comments=("#", "//"),
    packaging=f"{__name__}.packaging:PACKAGING",
    writer=f"{__name__}.writer:HoconWriter",
    switches=(_INGRESS, _DISABLED, _ONE_LEVEL),
)
