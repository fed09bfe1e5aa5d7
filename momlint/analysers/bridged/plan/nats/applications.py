"""Finds the subjects to which the applications of a cluster must not publish, so that the planned streams stay.

A denial always wins in NATS, and a wildcard matches only a whole token. So each planned stream needs its own entries,
and the applications keep every right on streams of their own.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Final

from momlint.analysers.bridged.plan.nats.permissions import DELIVERIES, Grant
from momlint.analysers.bridged.plan.nats.plan import Supercluster
from momlint.analysers.bridged.storage.stream_layout import Stream

#: The requests that change a stream or remove its messages.
_CHANGES: Final = ("UPDATE", "DELETE", "PURGE", "MSG.DELETE")
#: A new stream at another broker could store what no link carries, and a snapshot holds a whole stream.
_FURTHER_REMOTE_REQUESTS: Final = ("CREATE", "RESTORE", "SNAPSHOT", "PEER", "LEADER")


def application_denials(supercluster: Supercluster, streams: Sequence[Stream]) -> Iterator[Grant]:
    """Yield the denied subjects at the servers of a supercluster, which has the planned `streams`."""
    for stream in streams:
        yield Grant(f"The stream {stream.name}", [f"$JS.API.STREAM.{request}.{stream.name}" for request in _CHANGES])
    if streams:
        yield Grant("The replicas of streams, and the deliveries to sources", ["$JS.API.STREAM.PEER.>", DELIVERIES])
    if supercluster.has_leaf_connection:
        # A server removes its own domain from a subject before it checks the permission.
        requests = (*_CHANGES, *_FURTHER_REMOTE_REQUESTS)
        yield Grant("The streams of other domains", [f"$JS.*.API.STREAM.{request}.>" for request in requests])
