"""Defines the pydantic models for the `pubsub` section: client state machines and their safety properties."""

# pydantic reads annotations at run time; `from __future__ import annotations` would add an `eval` pass.
from typing import Annotated, Literal

from pydantic import BeforeValidator, Discriminator, Field, Tag, WithJsonSchema

from momlint.model.topology.sections.field_types import (
    LARGEST_COUNT,
    Flag,
    Formula,
    Id,
    Model,
    Takes,
    Text,
    one_or_list_form,
    read_clients,
    read_count,
)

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
