"""Defines the pydantic models for the `simulation` section, which configures packet-level simulation."""

# pydantic reads annotations at run time; `from __future__ import annotations` would add an `eval` pass.
from typing import Annotated, Literal

from pydantic import BeforeValidator, Field

from momlint.model.topology.sections.field_types import (
    LARGEST_NUMBER,
    Count,
    Flag,
    Id,
    Model,
    Takes,
    read_count,
    read_float,
)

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
