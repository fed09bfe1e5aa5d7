"""Decides where the addresses of a client can take it after a failure."""

from __future__ import annotations

from collections.abc import Sequence
from typing import NamedTuple

from momlint.findings.verdict import Standing
from momlint.model.facts.stores import Cluster
from momlint.model.network.hop_facts import Connection
from momlint.model.network.outcomes import ConditionOutcome
from momlint.readers.checks.hops.remote import Remote


class Attempt(NamedTuple):
    """One address of a client, what it leads to, and the outcomes of connecting there."""

    connection: Connection
    remote: Remote
    outcomes: Sequence[ConditionOutcome]

    @property
    def may_work(self) -> bool:
        """Return whether nothing refuses the connection."""
        return all(outcome.standing is not Standing.BROKEN for outcome in self.outcomes)


def are_fixed(attempts: Sequence[Attempt]) -> bool:
    """Return whether each usable address always leads to the same broker. A proxy or a shared name may not."""
    remotes = [attempt.remote for attempt in attempts if attempt.may_work]
    for remote in remotes:
        if remote.broker is None or not remote.is_direct:
            return False
        if len(remote.resolution.targets) > 1 or remote.resolution.replicas:
            return False
    return bool(remotes)


def dialled_members(attempts: Sequence[Attempt], cluster: Cluster) -> tuple[str, ...]:
    """Return the members that the usable addresses lead to. Return none if they may lead to every member."""
    dialled: dict[str, None] = {}
    for connection, remote, _ in (attempt for attempt in attempts if attempt.may_work):
        if connection.address is None or remote.broker is None:
            return ()
        host, resolution = connection.address.host, remote.resolution
        names = {host, host.partition(".")[0]}
        members = [member.name for member in cluster.members if not names.isdisjoint(member.hosts or [member.name])]
        if not members and remote.is_direct:
            ids = resolution.replicas or resolution.targets
            members = [member.name for member in cluster.members if member.workload in ids]
        if not members:
            return ()
        dialled.update(dict.fromkeys(members))
    serving = (member for member in cluster.members if not member.holds_nothing or member.broker)
    return () if all(member.name in dialled for member in serving) else tuple(dialled)
