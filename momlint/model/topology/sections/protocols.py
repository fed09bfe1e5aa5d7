"""Defines the sections that describe protocols as pydantic models.

- ``sites``, ``delivery`` and ``clients`` describe event ordering.
- ``pubsub`` has client state machines and their safety properties.
- ``simulation`` configures packet-level simulation.
"""

# pydantic reads annotations at run time; `from __future__ import annotations` would add an `eval` pass.
from typing import Annotated, Literal

from pydantic import BeforeValidator, Discriminator, Field, Tag, WithJsonSchema

from momlint.model.topology.sections.field_types import (
    LARGEST_COUNT,
    LARGEST_NUMBER,
    Count,
    Flag,
    Formula,
    Id,
    Model,
    Takes,
    Text,
    one_or_list_form,
    read_clients,
    read_count,
    read_float,
)

Milliseconds = Annotated[
    float,
    Field(ge=0, le=LARGEST_NUMBER, allow_inf_nan=False),
    BeforeValidator(read_float),
    Takes("milliseconds, 0 or more"),
]
Topics = Annotated[list[Id], Takes("a list of topics")]

States = Annotated[
    Annotated[Id, Tag("\0one")]
    | Annotated[list[Id], Field(min_length=1), Tag("\0list"), Takes("a list of states, at least one")],
    Discriminator(one_or_list_form),
    Takes("a state, or a list of states"),
]
Never = Annotated[
    Annotated[Formula, Tag("\0one")]
    | Annotated[list[Formula], Field(min_length=1), Tag("\0list"), Takes("a list of formulas, at least one")],
    Discriminator(one_or_list_form),
    Takes("a formula, or a list of formulas"),
]
Clients = Annotated[
    int | None,
    Field(ge=0, le=LARGEST_COUNT),
    BeforeValidator(read_clients),
    Takes("any, or a whole number, 0 or more"),
    WithJsonSchema({"anyOf": [{"const": "any"}, {"type": "integer", "minimum": 0}], "default": "any"}),
]
Workers = Annotated[int, Field(ge=1, le=LARGEST_COUNT), BeforeValidator(read_count), Takes("a whole number, 1 or more")]

Duration = Annotated[
    float,
    Field(ge=0, le=LARGEST_NUMBER, allow_inf_nan=False),
    BeforeValidator(read_float),
    Takes("a time, 0 or more"),
]
Positive = Annotated[
    float,
    Field(gt=0, le=LARGEST_NUMBER, allow_inf_nan=False),
    BeforeValidator(read_float),
    Takes("a number above 0"),
]
Share = Annotated[
    float, Field(ge=0, le=1, allow_inf_nan=False), BeforeValidator(read_float), Takes("a share from 0 to 1")
]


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


class MessageEntry(Model):
    """A message type. All fields are optional."""

    topic: Id = Field("main", description="The topic of the message. Defaults to main.")
    retained: Flag = Field(False, description="If true, the broker retains the message for later subscribers.")


class PubsubBrokerEntry(Model):
    """How the broker delivers messages."""

    workers: Workers = Field(1, description="How many messages the broker can deliver concurrently.")
    subscribers: Annotated[Literal["snapshot", "live"], Takes("snapshot or live")] = Field(
        "snapshot",
        alias="list",
        description="snapshot: deliver to the clients that were subscribed at publication; live: deliver to the "
        "clients that are subscribed at delivery.",
    )
    notify: Annotated[Literal["atomic", "each"], Takes("atomic or each")] = Field(
        "atomic",
        description="atomic: deliver to all subscribers in one step; each: deliver to one per step, in any order.",
    )
    on_error: Annotated[Literal["skip", "abort"], Takes("skip or abort")] = Field(
        "skip", description="With `notify: each`, abort lets a worker stop before all subscribers have the message."
    )
    qos: Annotated[Literal["0", "1"], Takes("0 or 1"), WithJsonSchema({"enum": [0, 1], "default": 0})] = Field(
        "0",
        description="With `notify: each`, QoS 1 redelivers a message if its acknowledgement is lost.",
    )
    session: Annotated[Literal["clean", "persistent"], Takes("clean or persistent")] = Field(
        "clean",
        description="persistent: queue messages for offline clients; clean: drop them.",
    )


class StepEntry(Model):
    """A client transition: in state `from`, when `if` holds, perform `do` and enter state `to`."""

    sources: States = Field(alias="from", description="State, or states, in which the client can take the step.")
    target: Id = Field("", alias="to", description="The next state. Defaults to the current state.")
    action: Text = Field(
        alias="do",
        description="local, subscribe TOPIC, unsubscribe TOPIC, publish MESSAGE, on MESSAGE, disconnect or connect.",
    )
    condition: Formula = Field(
        "", alias="if", description="An extra condition on the client, in the syntax of `never`."
    )


class ClientsEntry(Model):
    """A role: a set of clients that follow the same state machine."""

    start: Id = Field(description="State in which the clients begin.")
    count: Clients = Field(None, description="The exact number of clients, or any (the default).")
    offline: Flag = Field(False, description="If true, the clients start disconnected.")
    crash: Flag = Field(
        False,
        description="If true, a client may go offline at any time, unnoticed by the broker.",
    )
    steps: Annotated[list[Annotated[StepEntry, Takes("a step {from, to, do}")]], Takes("a list of steps")] | None = (
        Field(None, description="The transitions of the clients' state machine.")
    )


class PropertyEntry(Model):
    """A safety property: a condition that must never occur."""

    name: Text | None = Field(None, description="Name of the property, shown in messages.")
    never: Never = Field(
        description="A formula that no client may satisfy, or a list of formulas that distinct clients must not "
        "satisfy at the same time. Terms: states, roles, role.state, connected, subscribed(t), "
        "ever_subscribed(t), received(m), twice(m), late(m), missed(m), true, and, or, not."
    )


class PubsubEntry(Model):
    """Client behaviour and safety properties for a single broker with any number of clients."""

    messages: (
        Annotated[
            dict[Id, Annotated[MessageEntry | None, Takes("a mapping of topic and retained, or nothing")]],
            Takes("a mapping from messages to their topics"),
        ]
        | None
    ) = Field(None, description="Message → the topic it is published on, and whether the broker retains it.")
    broker: Annotated[PubsubBrokerEntry | None, Takes("a mapping with workers, list, notify and so on")] = Field(
        None, description="How the broker delivers messages."
    )
    clients: (
        Annotated[
            dict[Id, Annotated[ClientsEntry, Takes("a role {start, steps}")]], Takes("a mapping from roles to clients")
        ]
        | None
    ) = Field(None, description="Maps each role to the state machine that its clients follow.")
    properties: (
        Annotated[list[Annotated[PropertyEntry, Takes("a property {name, never}")]], Takes("a list of properties")]
        | None
    ) = Field(None, description="Safety properties that must hold for any number of clients.")


class CablesEntry(Model):
    """The capacity of every link, per direction."""

    rate_bits: Positive = Field(10_000.0, description="The bandwidth in bits per time unit.")
    buffer: Count = Field(10, description="The queue capacity in packets.")
    loss: Share = Field(0.0, description="The fraction of packets that a working link loses.")


class TrafficEntry(Model):
    """A packet stream from each publisher of a topic to each subscriber."""

    topic: Id = Field(description="The topic.")
    packet_bits: Positive = Field(1_000.0, description="The packet size in bits.")
    interval: Positive = Field(1.0, description="Time between two packets.")
    since: Duration = Field(0.0, alias="from", description="The time of the first packet.")


class PcrtEntry(Model):
    """Settings for recovery with precomputed routing tables (PCRT)."""

    heartbeat: Positive = Field(1.0, description="Time between heartbeats.")
    dead_after: Positive = Field(4.0, description="The number of missed heartbeats after which a link is dead.")
    test_packets: Count = Field(
        2, description="The number of test packets that must be answered before a link is up again."
    )
    ack_timeout: Positive = Field(2.0, description="The time before an unacknowledged notification is resent.")
    wrap: Annotated[Literal["serial", "naive"], Takes("serial or naive")] = Field(
        "serial",
        description="How sequence numbers are compared when they wrap around. `naive` treats the largest as the "
        "newest.",
    )
    adaptive: Flag = Field(
        False, description="If true, derive the dead interval from measured heartbeat gaps instead of `dead_after`."
    )


class OspfEntry(Model):
    """Settings for OSPF failure detection and convergence."""

    hello: Positive = Field(1.0, description="Time between hellos.")
    dead_after: Positive = Field(4.0, description="The number of missed hellos after which a link is dead.")
    spf_delay: Duration = Field(0.5, description="The delay between a link state change and route computation.")
    spf_hold: Duration = Field(1.0, description="The minimum time between two route computations.")
    lsa_delay: Duration = Field(0.0, description="The delay before a link state advertisement is forwarded.")


class RrlEntry(Model):
    """Settings for resilient routing layers (RRL)."""

    layers: Annotated[int, Field(ge=1, le=64), BeforeValidator(read_count), Takes("a whole number from 1 to 64")] = (
        Field(3, description="The number of routing layers.")
    )


class SimulationEntry(Model):
    """Settings for packet-level simulation."""

    unit: Annotated[Literal["ms", "s"], Takes("ms or s")] = Field(
        "ms", description="The unit of all times in this section. Link latencies are always in milliseconds."
    )
    links: Annotated[CablesEntry | None, Takes("a mapping with rate_bits, buffer and loss")] = Field(
        None, description="The capacity of every link."
    )
    traffic: Annotated[
        list[Annotated[TrafficEntry, Takes("a mapping with topic, packet_bits, interval and from")]] | None,
        Takes("a list of traffic"),
    ] = Field(None, description="The packet streams to send.")
    pcrt: Annotated[PcrtEntry | None, Takes("a mapping with heartbeat, dead_after and others")] = Field(
        None, description="Timers for recovery with precomputed routing tables."
    )
    ospf: Annotated[OspfEntry | None, Takes("a mapping with hello, dead_after and others")] = Field(
        None, description="Timers for OSPF."
    )
    rrl: Annotated[RrlEntry | None, Takes("a mapping with layers")] = Field(
        None, description="Resilient routing layers."
    )
