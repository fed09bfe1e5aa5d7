"""Defines the pydantic models for the `sites`, `delivery` and `clients` sections."""

# pydantic reads annotations at run time; `from __future__ import annotations` would add an `eval` pass.
from typing import Annotated, Literal

from pydantic import BeforeValidator, Field

from momlint.model.topology.sections.field_types import LARGEST_NUMBER, Flag, Id, Model, Takes, read_float

Milliseconds = Annotated[
    float,
    Field(ge=0, le=LARGEST_NUMBER, allow_inf_nan=False),
    BeforeValidator(read_float),
    Takes("milliseconds, 0 or more"),
]
Topics = Annotated[list[Id], Takes("a list of topics")]


class SiteEntry(Model):
    """A site in the site tree. One of its brokers is active and the others are standbys."""

    parent: Id = Field("", description="The parent site. Omit it for the root.")
    brokers: Annotated[list[Id], Field(min_length=1), Takes("a list of broker ids, at least one")] = Field(
        description="The site's brokers, in failover order."
    )
    latency_ms: Milliseconds | None = Field(None, description="Latency to the parent in milliseconds.")


class DeliveryEntry(Model):
    """How events travel over the tree of sites, and in which order they are delivered."""

    routing: Annotated[Literal["flooding", "filtering"], Takes("flooding or filtering")] = Field(
        description="flooding: every event goes to every site; filtering: only towards sites with a subscriber of its "
        "topic."
    )
    order: Annotated[Literal["none", "fifo", "total"], Takes("none, fifo or total")] = Field(
        description="none: no ordering; fifo: each publisher's events arrive in order; total: all subscribers see "
        "all events in the same order."
    )
    numbering: (
        Annotated[
            Literal["publisher", "link", "sequencer", "subscriber"], Takes("publisher, link, sequencer or subscriber")
        ]
        | None
    ) = Field(
        None,
        description="The sequence numbers that determine delivery order. With fifo: publisher (default) or link. "
        "With total: sequencer (one counter, default) or subscriber (one counter per subscriber).",
    )
    sequencer: Id = Field(
        "", description="With total order, the site that assigns sequence numbers. Defaults to the root."
    )
    channels: Annotated[Literal["unordered", "ordered"], Takes("ordered or unordered")] = Field(
        "unordered", description="Whether messages between two brokers arrive in the order they were sent."
    )
    replicate: Annotated[
        list[
            Annotated[
                Literal["subscriptions", "counters", "seen"],
                Takes("subscriptions, counters or seen"),
            ]
        ],
        Takes("a list of subscriptions, counters, seen"),
    ] = Field(
        ["subscriptions", "counters", "seen"],
        description="The state that the active broker replicates to its standbys before acting. Defaults to all three.",
    )
    acknowledge: Annotated[
        Literal["after-forwarding", "before-forwarding"], Takes("after-forwarding or before-forwarding")
    ] = Field("after-forwarding", description="When the receiver of an event acknowledges it.")
    retransmit: Flag = Field(
        True, description="Whether a sender retransmits unacknowledged events to the new active broker."
    )
    suspect_after_ms: Milliseconds = Field(
        500.0,
        description="The number of milliseconds without an acknowledgement before a sender suspects the active broker.",
    )
    dead_after_ms: Milliseconds = Field(
        2000.0, description="The number of milliseconds of silence before a suspected broker is declared dead."
    )


class ClientEntry(Model):
    """A client of a site: a publisher, a subscriber, or both."""

    site: Id = Field(description="The site that the client connects to.")
    publishes: Topics | None = Field(None, description="The topics that the client publishes to.")
    subscribes: Topics | None = Field(None, description="The topics that the client subscribes to.")
