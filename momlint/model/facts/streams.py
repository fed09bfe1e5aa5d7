"""Describes the JetStream streams of a deployment or a design.

`StreamFacts` says what a deployed stream holds, who reads it, and where its deliveries can be seen. The NATS reader
gives these records to its stores. A *node* is the name of a stream, a consumer or a server's account as a broker of the
topology.

In a design, an *origin* is a stream that listens to a subject. A supercluster has at most one for each subject, and the
servers refuse a second. A *source* is a stream that copies another over a ``durable`` link, and listens to no subject.

The names of a design's streams, JetStream domains and users become tokens of subjects and names of files. They
therefore have only letters, digits, ``_`` and ``-`` (see `token_of`).
"""

from __future__ import annotations

import re
from collections.abc import Iterable
from dataclasses import dataclass
from typing import Final, NamedTuple, TypeAlias

from momlint.findings import Span

_Location: TypeAlias = tuple[str, Span]

#: The servers refuse a replicated stream whose subject overlaps one of these.
API_SUBJECTS: Final = ("$JS.>", "$JSC.>", "$NRG.>", "$SYS.>")

#: A stream's name has up to three parts, and must fit into a file name of 255 bytes.
_LONGEST_PART: Final = 60


class CopiedStream(NamedTuple):
    """One source or mirror of a stream. It selects `subjects` from the stream at `node`, even if a fault stops it."""

    node: str
    subjects: tuple[str, ...]
    #: Its filter, or else its name.
    location: _Location
    #: The subject on which the messages arrive.
    delivery: str
    #: Whether it reaches that stream only while a leaf node uses a standby hub.
    needs_failover: bool = False
    #: Where the reader has reported that it copies nothing, or stalls.
    fault: _Location | None = None
    #: The prefix of the JetStream API that it asks, if that belongs to an ``external`` broker.
    api: str = ""


class Exposure(NamedTuple):
    """A consumer of some `subjects`, whose messages travel on `delivery`. Any client at the `nodes` can see them.

    `nodes` has the permission that lets `delivery` cross the last leaf node connection to each node.
    """

    subjects: tuple[str, ...]
    delivery: str
    nodes: tuple[tuple[str, _Location], ...]
    #: Each node behind a link with unknown permissions, with the ids of that link's server and route.
    doubts: tuple[tuple[str, str, str], ...] = ()


class StreamFacts(NamedTuple):
    """The subjects to which a stream listens, and those that it copies. `exposures` are listed only for ``never``."""

    subjects: tuple[str, ...]
    subjects_location: _Location
    sources: tuple[CopiedStream, ...] = ()
    exposures: tuple[Exposure, ...] = ()
    domain: str = ""
    #: The names in those of its sources and mirrors that lead to no declared stream.
    unreached: tuple[str, ...] = ()
    #: Whether it certainly exists, with only these subjects and sources.
    is_certain: bool = True
    #: The filters of the `unreached` sources and mirrors.
    unreached_subjects: tuple[str, ...] = ()
    #: Those of them that copy from an ``external`` broker of the design. The `node` of each is the name in its source.
    external_sources: tuple[CopiedStream, ...] = ()


class StreamSubscriber(NamedTuple):
    """Subscribers of `filter` that read JetStream streams, but name none. They may use any of the nodes `servers`.

    `publishers` has the first server and the subject of each group of publishers whose messages they need.
    """

    servers: tuple[str, ...]
    filter: str
    publishers: tuple[tuple[str, str], ...]
    #: The servers of the cluster that has a stream for them, if they state one.
    placement: tuple[str, ...] = ()


class Consumer(NamedTuple):
    """The subscribers of `filter` at some `servers`. They get some `subjects` inside that filter from streams."""

    servers: tuple[str, ...]
    filter: str
    subjects: tuple[str, ...]
    #: The node and the name of each stream that they read.
    streams: tuple[tuple[str, str], ...]
    #: Whether all of these lie in their own cluster, and copy no stream.
    reads_own_origins: bool = False


class Origin(NamedTuple):
    """The origin in one supercluster. It may lie at any one of `brokers`, and a proof must hold for each."""

    brokers: tuple[str, ...]
    #: The key of the entry of ``topics`` that states its ``replicas``.
    entry: str
    #: The key of the entry whose ``placement`` decides its cluster, if there is one.
    placed_by: str = ""


@dataclass(frozen=True, eq=False)
class StoredSubject:
    """A subject with its origins. All entries whose subjects overlap share one record."""

    subject: str
    origins: tuple[Origin, ...]


def covering_subject(first: str, second: str) -> str:
    """Return the narrowest subject that contains two overlapping ones, such as ``q.*.*`` for ``q.*.eu``, ``q.a.*``."""
    tokens: list[str] = []
    for token, other in zip(first.split("."), second.split("."), strict=False):
        if ">" in (token, other):
            return ".".join([*tokens, ">"])
        tokens.append(token if token == other else "*")
    return ".".join(tokens)


def token_of(name: str) -> str:
    """Return a name without the characters that NATS refuses, such as ``depot_leeds`` for ``depot.leeds``."""
    return re.sub(r"[^A-Za-z0-9-]+", "_", name).strip("_-")[:_LONGEST_PART] or "unnamed"


class UniqueNames:
    """Gives out names that differ in more than their case, from each other and from the `reserved` ones."""

    def __init__(self, reserved: Iterable[str] = ()) -> None:
        self._taken = {name.lower() for name in reserved}

    def take(self, wanted: str) -> str:
        """Return a name, with a number after it if it was taken before."""
        name, number = wanted, 1
        while name.lower() in self._taken:
            number += 1
            name = f"{wanted}_{number}"
        self._taken.add(name.lower())
        return name
