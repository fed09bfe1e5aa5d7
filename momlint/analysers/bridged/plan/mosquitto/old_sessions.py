"""Plans the two steps in which the brokers of release 0.11 get their access lists.

Their saved sessions have no login. Under an access list, such a session receives nothing until its client has
reconnected. Only ``pattern`` lines apply to it, so the first step has one for each ``durable`` filter. They also let
every link read those topics, so the second step removes them.
"""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Iterable
from typing import Final, NamedTuple

from momlint.analysers.bridged.plan.design import Design
from momlint.analysers.bridged.plan.mosquitto.recorded import OLD_SESSIONS, Session, session_host
from momlint.analysers.bridged.plan.servers import servers_of
from momlint.model.recorded_plan import is_retired
from momlint.model.topology.digest import digest_of_design

#: A pattern would replace `%c` and `%u`, and its line would lose some spaces.
_UNWRITABLE: Final = re.compile(r"[%\s]")


class OldSessions(NamedTuple):
    """The filters that the sessions without a login may still read, by their host."""

    filters: dict[str, list[str]]
    #: The digest of the design, by which the next run sees whether it is unchanged.
    design: str = ""
    #: Whether this run replaces the files of 0.11, and whether it takes the second step.
    is_first_run: bool = False
    is_second_step: bool = False


def old_sessions(design: Design, sessions: Iterable[Session]) -> OldSessions:
    """Return the step of a run.

    ``--allow-loss`` takes the second step only for the unchanged design of the last run. Otherwise the owner may have
    passed it for another loss, or before the first step was even written.
    """
    recorded = {host: item for host, item in design.earlier.get(OLD_SESSIONS, {}).items() if not is_retired(item)}
    if not recorded:
        return OldSessions({})
    digest = digest_of_design(design.loaded)
    earlier_digests = {item["design"] for item in recorded.values()}
    if design.allows_loss and earlier_digests == {digest}:
        return OldSessions({}, is_second_step=True)
    filters: dict[str, set[str]] = defaultdict(set)
    for ends in design.routes:
        if ends.requirement.topic.durable:
            for broker in ends.subscribers:
                filters[session_host(servers_of(design, broker)[0])].add(ends.subscribed_filter)
    for session in sessions:
        if not session.is_local:
            filters[session.host].update(session.queued_filters)
    patterns = {host: sorted({*map(_pattern, filters[host])}) for host in recorded if filters[host]}
    return OldSessions(patterns, digest, is_first_run=earlier_digests == {""})


def _pattern(filter_: str) -> str:
    levels = filter_.split("/")
    return "/".join("+" if _UNWRITABLE.search(level) or not level.isprintable() else level for level in levels)
