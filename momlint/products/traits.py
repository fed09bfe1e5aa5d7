"""Collects the guarantees of each link, and finds the links whose traffic momlint does not fully know."""

from __future__ import annotations

import re
from functools import lru_cache
from typing import Final

from momlint.network.locations import At
from momlint.products.form import Link, NativeFile
from momlint.products.wiring import Wiring
from momlint.source.link_traits import TLS, LinkTraits, standby
from momlint.source.template_variables import unknown_names

_TLS_SCHEME: Final = re.compile(r"[\w+-]*(?:ssl|tls|quic|amqps|mqtts|wss|https)[\w+-]*://", re.IGNORECASE)
_LOGIN: Final = re.compile(r"(?<=://)[^/@]+@")


def link_traits(wiring: Wiring) -> dict[str, LinkTraits]:
    """Return the traits of every link, by its id in the topology."""
    return {
        f"{wiring.name_of(native)}.{wire.link.id}": _traits(native, wiring.name_of(native), wire.link)
        for native in wiring.files.values()
        for wire in wiring.wires[native.id]
    }


def _traits(native: NativeFile, owner: str, link: Link) -> LinkTraits:
    shared = set(link.guarantees)
    if link.addresses and all(
        _TLS_SCHEME.match(one.text) or "sslEnabled=true" in _text_at(native, one.at) for one in link.addresses
    ):
        shared.add(TLS)
    if native.kind != "rabbitmq":  # The addresses of a shovel are its two ends.
        shared.update(standby(one.host) for one in link.addresses[1:])
    levels = [link.qos.get(one.at, 0) for one in link.passes] or [0]
    at = link.extent or link.at
    return LinkTraits(
        native.kind,
        link.id
        if native.kind == "mm2"
        else f"{owner}.{re.sub(r'[.](?:out|in)(?: static|[.]from[.][0-9]+)?$', '', link.id)}",
        (native.texts[at.text][0], at.span),
        link.outward,
        tuple(_with_qos(frozenset(shared), level) for level in levels),
        link.unmodelled or _unmodelled(native, link),
        link.settings and f"{owner} {at.text} {link.settings}",
        removable=not (native.kind == "nats" and link.global_connection and "leaf." not in link.id),
        assumption=link.assumption,
    )


@lru_cache(maxsize=1024)
def _with_qos(guarantees: frozenset[str], level: int) -> frozenset[str]:
    """Add each QoS up to `level`. The cache lets the filters of a large fleet share a few sets."""
    return guarantees | {f"QoS {n}" for n in range(1, level + 1)}


def _unmodelled(native: NativeFile, link: Link) -> str:
    """Return why the link may carry other traffic than momlint assumes, or an empty string."""
    for at in dict.fromkeys([*(one.at for one in link.passes), *(one.at for one in link.addresses)]):
        # `${topic}` is EMQX's own syntax.
        if names := [name for name in unknown_names(_LOGIN.sub("", _text_at(native, at))) if name != "topic"]:
            return f"depends on the placeholder `{names[0]}`"
    extent = link.extent
    for problem in native.problems:
        is_inside = extent is not None and (
            problem.file == native.texts[extent.text][0]
            and extent.line < problem.span.start.line <= extent.end_line + 1
        )
        # Only a Mosquitto bridge has all its settings in one block.
        if (problem.code == "MOM816" and native.kind != "mosquitto") or (
            is_inside and problem.code in ("MOM813", "MOM814", "MOM816") and problem not in native.unknown_counts
        ):
            return f"may carry traffic that momlint does not model, see {problem.code}"
    return ""


def _text_at(native: NativeFile, at: At) -> str:
    """Return the first line of the source text at a location, before placeholders are filled."""
    lines = native.texts[at.text][1].lines
    return lines[at.line][at.column : at.end_column if at.line == at.end_line else None] if at.line < len(lines) else ""
