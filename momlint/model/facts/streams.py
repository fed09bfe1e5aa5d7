"""Describes what a deployed JetStream stream holds, who reads it, and where its deliveries can be seen.

The NATS reader gives these records to its stores. A *node* is the name of a stream, a consumer or a server's account as
a broker of the topology.
"""

from __future__ import annotations

from typing import NamedTuple, TypeAlias

from momlint.findings import Span

_Location: TypeAlias = tuple[str, Span]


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
