"""Reads cluster connections, as elements or URIs, and the address prefixes of clusters and mirrors."""

from __future__ import annotations

import re
from typing import Final
from urllib.parse import unquote

from momlint.base.phrasing import phrase
from momlint.model.network.locations import Token
from momlint.readers.products.artemis.config import ArtemisConfig
from momlint.readers.products.artemis.model import ClusterConnection
from momlint.readers.products.artemis.prefixes import EVERYTHING, NOTHING, AddressSet
from momlint.readers.products.artemis.properties import Properties
from momlint.readers.products.artemis.transports import add_core_connections
from momlint.readers.products.xml_syntax import XmlElement
from momlint.source.gaps import Effect
from momlint.source.template_variables import unknown_names

#: The largest number of cluster connections that are read from one broker, and the longest list of prefixes.
_MAX_CLUSTERS, _MAX_LENGTH = 50, 10_000
_MODES: Final = ("OFF", "STRICT", "ON_DEMAND", "OFF_WITH_REDISTRIBUTION")
#: Matches ``static://(tcp://a:61616,tcp://b:61616)?maxHops=1`` or ``multicast://group``. The groups are the member
#: URIs, the discovery group and the parameters.
_URI: Final = re.compile(r"(?s)(?:static|multicast):(?://)?(?:\((.*)\)|([^?()]+))(?:\?(.*))?")


def expand_uris(config: ArtemisConfig, core: XmlElement) -> None:
    """Rewrite each ``cluster-connection-uri`` as a ``cluster-connection``. Its parameters are broker properties."""
    for element in list(core.all("cluster-connection-uri")):
        uri = element.attributes.pop("address", Token("", element.at))
        match = _URI.fullmatch(uri.text.strip())
        if match is None:
            config.invalid("address", uri, "a `static:` or `multicast:` URI")
            continue
        element.name = "cluster-connection"
        name = element.attributes.setdefault("name", Token("cluster", element.at)).text
        member_uris = enumerate((match[1] or "").split(","))
        members = {f"{name} member {number}": Token(text, uri.at) for number, text in member_uris if text}
        config.connectors.update(members)
        peers = f"discoveryGroupName={match[2]}" if match[2] else f"staticConnectors={','.join(members)}"
        properties = Properties(config, core)
        for parameter in (peers, *re.split("[;&]", match[3] or "")):
            key, _, value = parameter.partition("=")
            properties.set(Token(f'clusterConfigurations."{name}".{key}', uri.at), Token(unquote(value), uri.at))


def read_cluster(config: ArtemisConfig, element: XmlElement) -> None:
    """Record a cluster connection."""
    config.check(element, "cluster-connection", "a cluster connection")
    name, limit = element.attribute("name", "cluster"), element.value("max-hops")
    cluster = ClusterConnection(name.text, (limit or name).at, hops=config.whole("max-hops", limit, 1))
    cluster.announced = config.advertise(element.child("connector-ref"))
    static = element.child("static-connectors")
    only = None if static is None else static.attributes.get("allow-direct-connections-only")
    cluster.direct = config.truth("allow-direct-connections-only", only, default=False, unknown=True)
    cluster.seeds = [addresses for addresses in config.peers(element) if addresses]
    config.broker.peers += [addresses[0] for addresses in cluster.seeds]
    add_core_connections(config, element)
    if address := element.value("address"):
        # The broker puts each prefix in a `LIKE 'prefix%'` selector, so a final `%` changes nothing.
        plain = address if unknown_names(address.text) else Token(re.sub(r"%(?=,|$)", "", address.text), address.at)
        cluster.carries, cluster.carries_at = read_prefixes(config, plain, "cluster address"), address.at
    if mode := element.value("message-load-balancing"):
        cluster.balancing = mode.text.upper()
        if cluster.balancing not in _MODES and not unknown_names(mode.text):
            config.invalid("message-load-balancing", mode, "OFF, STRICT, ON_DEMAND or OFF_WITH_REDISTRIBUTION")
    if len(config.server.clusters) < _MAX_CLUSTERS:
        config.server.clusters.append(cluster)
    else:
        config.incomplete(cluster.at, phrase("cluster-limit", limit=_MAX_CLUSTERS))


def read_prefixes(config: ArtemisConfig, given: Token, what: str) -> AddressSet:
    """Convert a comma-separated list of literal prefixes, in which ``!`` excludes. Report one that cannot match."""
    assumed = EVERYTHING if config.context.widen else NOTHING
    if config.broker.is_unknown(given.text, given.at, what, effect=Effect.FILTER):
        return assumed
    if len(given.text) > _MAX_LENGTH or re.search(r"[%?\\]", given.text):
        help_ = f"use plain prefixes, in at most {_MAX_LENGTH:,} characters"
        config.incomplete(given.at, phrase("unsupported", what=what), help_, is_filter=True)
        return assumed
    parts = [part for part in given.text.split(",") if part not in ("", "!")]
    usable = [config.dotted(part) for part in parts if _can_match(config, Token(part, given.at))]
    includes = AddressSet.starting(prefix for prefix in usable if not prefix.startswith("!"))
    excludes = AddressSet.starting(prefix[1:] for prefix in usable if prefix.startswith("!"))
    has_only_exclusions = all(part.startswith("!") for part in parts)
    return (EVERYTHING if has_only_exclusions else includes) - excludes


def _can_match(config: ArtemisConfig, prefix: Token) -> bool:
    text = prefix.text
    if text != text.strip():
        why, help_ = phrase("space-in-prefix"), "remove the white space around the commas"
    elif any(sign in text for sign in ("#", "*", *config.wildcards[1:])):
        why, help_ = phrase("literal-prefix"), "remove the wildcard and the text after it"
    else:
        return True
    message = phrase("prefix-matches-nothing", prefix=text.strip()[:80], why=why)
    config.broker.report("MOM805", prefix.at, message, help_, label="never used")
    return False
