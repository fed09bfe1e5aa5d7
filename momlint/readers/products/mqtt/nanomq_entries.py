"""Finds the bridge settings that NanoMQ's HOCON parser ignores or cannot use. These depend on the version.

A file without a stated version may be for any release that understands it.
"""

from __future__ import annotations

from momlint.base.phrasing import phrase
from momlint.base.versions import Version
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.config_tree import ConfigScalar, Map, Value
from momlint.readers.products.mqtt.hocon_values import text_of
from momlint.readers.products.support import support_of
from momlint.source.template_variables import unknown_names

_KEYS = ("local_topic", "remote_topic")


def ignores_enable(version: Version) -> bool:
    """Return whether a release starts every bridge."""
    return version.at_least(0, 18) and not version.at_least(0, 23, 3)


def is_usable(broker: BrokerBuilder, entry: Value, version: Version, *, outward: bool) -> bool:
    """Return whether an entry of `forwards` or `subscription` passes messages. Report it if not."""
    # An entry with unread or unknown parts may be valid.
    if (isinstance(entry, Map) and entry.partial) or (isinstance(entry, ConfigScalar) and unknown_names(entry.text)):
        return True
    fields = entry if isinstance(entry, Map) else Map(entry.at)
    local, remote = (fields.get(key) for key in _KEYS)
    assumed = version.assumed("NanoMQ", support_of("nanomq").current)
    if local is None or remote is None:
        is_current = version.at_least(0, 20) and bool(version.numbers or local or remote)
        if is_current:
            help_ = 'write `{local_topic = "…", remote_topic = "…"}`; an empty target keeps the topic'
            message = phrase("entry-needs-both-topics", assumed=assumed)
            broker.report("MOM805", entry.at, message, help_, label="never used")
        return not is_current
    source = text_of(local if outward else remote)
    target = text_of(remote if outward else local)
    maps_wildcards = version.at_least(0, 24, 1) if outward else version.at_least(0, 23, 8)
    # From 0.20, a target with a wildcard is unusable until the release that maps wildcards in this direction.
    if target and not maps_wildcards and version.at_least(0, 20) and not {"+", "#"}.isdisjoint(target.text):
        help_ = "leave the target empty to keep the topic, or upgrade NanoMQ"
        broker.report("MOM812", target.at, phrase("wildcard-target-too-new", assumed=assumed), help_)
        return False
    # From 0.22.2, NanoMQ does not forward `$SYS` topics.
    if outward and source and source.text.startswith("$SYS") and version.at_least(0, 22, 2):
        message = phrase("system-topics-not-forwarded", assumed=assumed)
        broker.report("MOM805", source.at, message, "let the other broker subscribe to them", label="never used")
        return False
    return True
