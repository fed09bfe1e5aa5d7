"""Lists the settings of a Mosquitto plan for ``You must set``: QoS, sessions, persistence and access lists."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Final

from momlint.analysers.bridged.plan.design import Design
from momlint.analysers.bridged.plan.foreign_keys import foreign_keys
from momlint.analysers.bridged.plan.mosquitto.bridges import bridge_of, connections_of
from momlint.analysers.bridged.plan.mosquitto.sessions import sessions_of
from momlint.analysers.bridged.plan.mosquitto.topic_lines import Unbridgeable
from momlint.findings.settings import Setting, SettingScope
from momlint.model.facts import product_settings as facts
from momlint.model.topology.resolved import Link

_OTHER_PROGRAM: Final = "connector-runs-link"


def session_settings(design: Design) -> Iterator[Setting]:
    """Yield the settings of a design with a ``durable`` entry. Raises `TooLarge`."""
    sessions = sessions_of(design)
    if sessions.with_qos:
        yield from facts.MOSQUITTO_BRIDGE_QOS.needed(SettingScope("link", tuple(sessions.with_qos)), 1)
    if sessions.clean:
        yield from facts.MOSQUITTO_CLEAN_BRIDGE.needed(SettingScope("link", tuple(sessions.clean)), "true")
    if names := tuple(design.net.names[broker] for broker in sessions.persistent):
        yield from facts.MOSQUITTO_PERSISTENCE.needed(SettingScope("broker", names), "true")
        yield from facts.MOSQUITTO_SAVE_INTERVAL.needed(SettingScope("broker", names), facts.MOSQUITTO_SAVE_SECONDS)


def filter_needs(design: Design) -> tuple[list[Setting], set[str]]:
    """Return the lines of the access lists, and the assumptions about the links that no bridge implements."""
    settings: list[Setting] = []
    conditions = set()
    # ``deduplicated`` has an assumption of its own.
    if any(foreign_keys(design, link, implemented=("deduplicated", "syntax")) for link in design.topology.links):
        conditions.add(_OTHER_PROGRAM)
    if not any(map(_needs_planning, design.topology.links)):
        return settings, conditions
    for links in connections_of(design):
        if _is_foreign(design, links) or not any(map(_needs_planning, links)):
            continue
        try:
            bridge = bridge_of(design, links)
        except Unbridgeable as error:
            conditions.add(error.condition or _OTHER_PROGRAM)
            continue
        remotes = tuple(design.net.names[remote] for remote in bridge.remotes)
        for denial in bridge.denials:
            scope = SettingScope("link", (denial.link.shown_id,), remotes)
            settings += facts.MOSQUITTO_DENIAL.needed(scope, denial.remote_filter)
    return settings, conditions


def _needs_planning(link: Link) -> bool:
    """Return whether the bridge of a link may need an access list, or be impossible. A check plans only those."""
    if len(link.alternatives) > 1 or link.connection is not None:
        return True
    for entry in link.filters or ():
        if entry.deny or entry.to or entry.strip or (entry.add and not entry.add.endswith("/")):
            return True
    return False


def _is_foreign(design: Design, links: Sequence[Link]) -> bool:
    """Return whether a link has another syntax or no end in the design, and so is no bridge of it."""
    brokers = design.topology.brokers
    has_other_syntax = any(entry.syntax not in (None, "mqtt") for link in links for entry in link.filters or ())
    return has_other_syntax or (brokers[links[0].tail].external and brokers[links[0].head].external)
