"""Converts Mosquitto and VerneMQ bridges, which have the same topic lines, to routes with their guarantees."""

from __future__ import annotations

import hashlib
import re
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field, replace
from enum import Enum, auto
from itertools import combinations, product
from operator import attrgetter
from typing import Final

from momlint.base.phrasing import phrase
from momlint.model.facts.forwarding import FORWARDING
from momlint.model.facts.links import ALWAYS_ON, PERSISTENCE, RETAIN, TLS
from momlint.model.network.addresses import Address
from momlint.model.network.hop_facts import SizeLimit
from momlint.model.network.locations import At, Token
from momlint.model.network.model import ClientId, End, Filter, Route
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.mqtt.filters import is_filter, overlap
from momlint.readers.products.mqtt.samples import record_topic, with_samples
from momlint.readers.products.mqtt.sessions import WITH_QOS, bridge_durability, with_levels
from momlint.readers.products.settings import widest_filter
from momlint.readers.products.templates import has_block
from momlint.source.gaps import Effect
from momlint.source.placeholders import MAY_BE_TEMPLATE, unknown_names

#: For each direction of a topic line: whether it sends, and whether it receives.
DIRECTIONS: Final = {"out": (True, False), "in": (False, True), "both": (True, True)}
FILTER_HELP: Final = "`+` must be a whole level, and `#` must be the whole last level"

#: The maximum number of filter pairs of one bridge that are tested for overlap.
_MAX_PAIRS: Final = 5_000
_READING_ORDER: Final = attrgetter("text", "line")
_SHARED: Final = re.compile(r"\$share/([^/+#]+)/(?=.)")

#: The settings whose value decides a guarantee.
SWITCHES: Final = ("cleansession", "local_cleansession", "start_type", "bridge_outgoing_retain", "bridge_insecure")
_TLS_KEYS: Final = ("bridge_cafile", "bridge_capath", "bridge_psk")
_IDENTIFIERS: Final = ("connection", "address", "addresses", "remote_clientid", "clientid", "local_clientid")
_ON: Final = ("true", "1", "on")


def add_connection(broker: BrokerBuilder, bridge: BridgeSettings, *, widen: bool) -> None:
    """Add the routes of a bridge, at most one in each direction. See `ReaderContext.widen`.

    A message that matches several topic lines crosses once, and the first line with a prefix renames it. The lines with
    prefixes therefore come first.
    """
    known = [evaluated for topic in bridge.topics if (evaluated := _evaluated(broker, bridge, topic, widen=widen))]
    usable = [_unshared(broker, topic) for topic in known if not _is_wrong(broker, topic)]
    if not bridge.addresses:
        return
    usable.sort(key=_renames, reverse=True)
    remote, extent = End(addresses=tuple(bridge.addresses)), bridge.at.to(bridge.end or bridge.at)
    if len(bridge.addresses) > 1:
        remote = _with_return(remote, bridge.values.get("round_robin"))
    guarantees = bridge_guarantees(dict(bridge.settings), tls=bridge.tls)
    digest = settings_digest(bridge.settings) if broker.kind == "mosquitto" else ""
    for outward in (True, False):
        lines = [topic for topic in usable if (topic.outward if outward else topic.inward)]
        if not lines:
            continue
        filters, levels = [_filter(topic, outward=outward) for topic in lines], [topic.qos for topic in lines]
        broker.routes.append(
            Route(
                f"{bridge.name}.{'out' if outward else 'in'}",
                min([topic.at for topic in lines], key=_READING_ORDER),
                outward,
                with_levels(broker, filters, levels),
                remote,
                durability=bridge_durability(
                    broker, bridge.values, bridge.at, outward=outward, has_standby=len(remote.addresses) > 1
                ),
                per_replica=True,
                bridge=bridge.name,
                is_self_contained=broker.kind == "mosquitto",
                connection=bridge.name if bridge.guarded else f"{bridge.name} {'out' if outward else 'in'}",
                echoes=bridge.remote_echoes if outward else bridge.local_echoes,
                guarantees=guarantees,
                qos={topic.at: int(topic.qos) for topic in lines if topic.qos in ("1", "2")},
                extent=extent,
                unmodelled=_unmodelled(bridge, filters, levels),
                settings=digest,
                size_limit=bridge.size_limit if outward else None,
            )
        )
    if (
        bridge.doubt
        or bridge.addresses[0].unknown
        or unknown_names(bridge.client_id.text if bridge.client_id else bridge.name)
    ):
        return  # A client id clash would not be certain.
    if bridge.client_id is not None:
        broker.client_ids.append(
            ClientId(bridge.client_id.text, explicit=True, address=bridge.addresses[0], at=bridge.client_id.at)
        )
    else:
        broker.client_ids.append(ClientId(bridge.name, explicit=False, address=bridge.addresses[0], at=bridge.at))


@dataclass(slots=True)
class TopicLine:
    """A topic line of a bridge."""

    pattern: str
    outward: bool
    inward: bool
    local_prefix: str
    remote_prefix: str
    at: At
    qos: str = ""
    is_shared: bool = False


class BridgeDoubt(Enum):
    """Why a bridge may not run with the settings that were read."""

    #: The broker refuses one of its settings.
    REFUSED_SETTING = auto()
    #: A topic line is invalid, or a placeholder hides its options.
    UNUSABLE_TOPIC = auto()
    #: Template text may expand to further settings.
    TEMPLATE = auto()
    #: The configuration is unread, or is changed when the container starts.
    UNCERTAIN_START = auto()
    #: momlint does not model one of its settings.
    UNMODELLED_SETTING = auto()


@dataclass(slots=True)
class BridgeSettings:
    """A bridge. `client_id` is None if the broker generates it.

    A `guarded` bridge prevents echoes. With `remote_echoes`, the remote broker still sends the bridge's own messages
    back, and with `local_echoes` the local broker does.
    """

    name: str
    at: At
    addresses: list[Address] = field(default_factory=list)
    topics: list[TopicLine] = field(default_factory=list)
    client_id: Token | None = None
    remote_echoes: bool = False
    local_echoes: bool = False
    #: The latest reason to doubt these settings, if there is one.
    doubt: BridgeDoubt | None = None
    guarded: bool = True
    #: The keys and values of the bridge's settings, and the location of the last one.
    settings: list[tuple[str, str]] = field(default_factory=list)
    end: At | None = None
    #: The first word of each setting's value.
    values: dict[str, Token] = field(default_factory=dict)
    #: Whether the bridge uses TLS without an explicit setting.
    tls: bool = False
    #: The largest message that it sends to the remote broker.
    size_limit: SizeLimit | None = None


def _with_return(remote: End, round_robin: Token | None) -> End:
    """Record whether a bridge goes back to its first address. It does so unless ``round_robin`` is set."""
    if round_robin is None:
        return remote._replace(returns=FORWARDING["mosquitto"].returns)
    if unknown_names(round_robin.text):
        return remote
    return remote._replace(returns=round_robin.text == "false", returns_at=round_robin.at)


def _unmodelled(bridge: BridgeSettings, filters: list[Filter], levels: list[str]) -> str:
    """Return why the traffic or the guarantees of a bridge are uncertain, or an empty string."""
    if bridge.doubt:
        return "has settings that momlint could not evaluate"
    if names := [name for key, value in bridge.settings if key in SWITCHES for name in unknown_names(value)]:
        return f"depends on the placeholder `{names[0]}`"
    if len({*levels}) == 1:
        return ""
    patterns: dict[str, list[str]] = {}
    for entry, level in zip(filters, levels, strict=True):
        patterns.setdefault(level or "0", []).append(entry.pattern)
    pairs = (pair for first, second in combinations(patterns.values(), 2) for pair in product(first, second))
    if any(number >= _MAX_PAIRS or overlap(*pair) for number, pair in enumerate(pairs)):
        return "has filters with different QoS levels that may overlap"
    return ""


def has_unknown_options(broker: BrokerBuilder, words: list[str], at: At) -> bool:
    """Report a topic line whose direction or number of words is unknown. A lone placeholder may hold the whole line."""
    if not MAY_BE_TEMPLATE("".join(words)):
        return False
    options = words if len(words) == 1 and not words[0].endswith(("#", "+")) else words[1:2]
    return broker.is_unknown(" ".join([*options, *filter(has_block, words[3:5])]), at, "topic line")


def _evaluated(broker: BrokerBuilder, bridge: BridgeSettings, topic: TopicLine, *, widen: bool) -> TopicLine | None:
    """Return a topic line without placeholders, or None if the line forwards nothing."""
    if not MAY_BE_TEMPLATE(topic.local_prefix + topic.remote_prefix + topic.pattern):
        return topic
    prefixes = topic.local_prefix, topic.remote_prefix
    if _renames(topic) and broker.is_unknown(" ".join(prefixes), topic.at, "topic line"):
        return _sampled(broker, topic)
    if not unknown_names(topic.pattern):
        return topic
    # A widened line with a prefix would take messages from the other lines, and could hide their loops.
    rivals = (other for other in bridge.topics if (other.outward and topic.outward) or (other.inward and topic.inward))
    shadows = _renames(topic) and any((other.local_prefix, other.remote_prefix) != prefixes for other in rivals)
    pattern = widest_filter(topic.pattern, "/", "#")
    covered = not shadows and all(is_filter(prefix + pattern) for prefix in prefixes)
    broker.is_unknown(topic.pattern, topic.at, "topic filter", effect=Effect.FILTER if covered else Effect.ROUTE)
    return replace(topic, pattern=pattern) if widen and covered else _sampled(broker, topic)


def _sampled(broker: BrokerBuilder, topic: TopicLine) -> TopicLine | None:
    """Return a topic line with samples for its placeholders, or None if that line is invalid."""
    prefixes, before_level = (topic.local_prefix, topic.remote_prefix), topic.pattern[:1] not in ("", "/")
    pattern = with_samples(broker, topic.pattern, topic.at)
    local, remote = (with_samples(broker, prefix, topic.at, before_level=before_level) for prefix in prefixes)
    if has_block(topic.pattern) or any("+" in prefix or not is_filter(prefix + pattern) for prefix in (local, remote)):
        return None
    record_topic(broker, topic.at, topic.pattern, prefixes)
    return replace(topic, pattern=pattern, local_prefix=local, remote_prefix=remote)


def _unshared(broker: BrokerBuilder, topic: TopicLine) -> TopicLine:
    """Remove the ``$share/group/`` prefix from a topic line, as Mosquitto 2.0.11 does."""
    match = _SHARED.match(topic.remote_prefix + topic.pattern)
    if match is None:
        return topic
    if _renames(topic):
        return replace(topic, is_shared=True)
    report_shared(broker, topic.at, match[1])
    return replace(topic, pattern=topic.pattern[match.end() :], is_shared=True)


def report_shared(broker: BrokerBuilder, at: At, group: str) -> None:
    """Report a shared subscription, whose other members are known only at run time."""
    broker.incomplete(
        at,
        phrase("shared-subscription", group=group),
        "use an ordinary subscription if the group has no other member",
        effect=Effect.FILTER,
    )


def _renames(topic: TopicLine) -> bool:
    return bool(topic.local_prefix or topic.remote_prefix)


def _filter(topic: TopicLine, *, outward: bool) -> Filter:
    source_prefix, target_prefix = topic.local_prefix, topic.remote_prefix
    if not outward:
        source_prefix, target_prefix = target_prefix, source_prefix
    return Filter(
        source_prefix + topic.pattern,
        source_prefix,
        target_prefix,
        topic.at,
        durability=WITH_QOS,
        is_shared=topic.is_shared,
    )


def _is_wrong(broker: BrokerBuilder, topic: TopicLine) -> bool:
    """Report an invalid pattern or prefix, and return whether there is one."""
    if not _renames(topic) and is_filter(topic.pattern):
        return False
    for prefix, side in ((topic.local_prefix, "local"), (topic.remote_prefix, "remote")):
        if "+" in prefix or "#" in prefix:
            broker.report(
                "MOM813",
                topic.at,
                phrase("wildcard-in-prefix", side=side, prefix=prefix),
                "remove `+` and `#` from the prefix",
                label="invalid prefix",
            )
            return True
    for prefix, side in ((topic.local_prefix, "local"), (topic.remote_prefix, "remote")):
        joined = prefix + topic.pattern
        if is_filter(joined):
            continue
        if is_filter(topic.pattern) or not topic.pattern:
            broker.report(
                "MOM813",
                topic.at,
                phrase("invalid-prefixed-filter", side=side, filter=joined),
                f"end the prefix with a slash: `{prefix}/`",
                label=f"`{joined}`",
            )
        else:
            broker.report(
                "MOM813",
                topic.at,
                phrase("invalid-filter", pattern=topic.pattern),
                FILTER_HELP,
                label="invalid filter",
            )
        return True
    return False


def bridge_guarantees(settings: Mapping[str, str], *, tls: bool) -> frozenset[str]:
    """Return the guarantees of a bridge. Both products keep the session by default."""

    def is_on(key: str, *, default: bool = False) -> bool:
        return settings[key].partition(" ")[0] in _ON if key in settings else default

    tls = tls or any(key in settings for key in _TLS_KEYS) or is_on("bridge_tls_use_os_certs")
    holds = {
        TLS: tls,
        "TLS host name verification": tls and not is_on("bridge_insecure") and not is_on("insecure"),
        PERSISTENCE: not is_on("cleansession"),
        "a persistent session at the local broker": not is_on("local_cleansession", default=is_on("cleansession")),
        ALWAYS_ON: settings.get("start_type", "automatic").startswith("automatic"),
        RETAIN: is_on("bridge_outgoing_retain", default=True),
    }
    return frozenset(name for name, value in holds.items() if value)


def settings_digest(settings: Iterable[tuple[str, str]]) -> str:
    """Return a digest of a bridge's settings, without its name, client ids and addresses."""
    lines = sorted([f"{key}\0{value}" for key, value in settings if key not in _IDENTIFIERS])
    return hashlib.blake2s("\0".join(lines).encode("utf-8", "surrogatepass")).hexdigest()
