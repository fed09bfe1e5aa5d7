"""Defines the topology file format as pydantic models, with the meaning, unit and type of each field.

The models validate one value at a time. `momlint.topology.resolve` checks references and duplicates, because a pydantic
validator that spans entries cannot report a precise location.

The models receive scalars as source text (see `momlint.topology.quick`), so ids such as ``010``, ``no`` and ``1.0``
keep their spelling. Only the numeric types parse that text as a number.
"""

# pydantic reads annotations at run time; `from __future__ import annotations` would add an `eval` pass.
from collections.abc import Iterable
from typing import Annotated, Any, Literal

from pydantic import (
    BeforeValidator,
    ConfigDict,
    Discriminator,
    Field,
    Tag,
    WithJsonSchema,
    model_validator,
)

from momlint.topology.delivery_model import ClientEntry, DeliveryEntry, SiteEntry
from momlint.topology.forms import (
    LARGEST_NUMBER,
    by_direction_form,
    has_ends,
    has_one_logic,
    has_one_set,
    one_or_list_form,
    read_float,
    recovery_form,
    tolerate_form,
)
from momlint.topology.kinds import Count, Flag, Formula, Id, Model, Path, Takes, Text
from momlint.topology.pubsub_model import PubsubEntry
from momlint.topology.simulation_model import SimulationEntry
from momlint.topology.syntaxes import Syntax

BrokerIds = Annotated[list[Id], Takes("a list of broker ids")]
Ends = Annotated[list[Id], Field(min_length=2, max_length=2), Takes("a list of two broker ids")]
Texts = Annotated[list[Text], Takes("a list of strings")]

Cost = Annotated[
    float,
    Field(gt=0, le=LARGEST_NUMBER, allow_inf_nan=False),
    BeforeValidator(read_float),
    Takes("a number greater than 0"),
]
Milliseconds = Annotated[
    float,
    Field(ge=0, le=LARGEST_NUMBER, allow_inf_nan=False),
    BeforeValidator(read_float),
    Takes("a number of milliseconds, 0 or more"),
]
Probability = Annotated[
    float,
    Field(ge=0, le=1, allow_inf_nan=False),
    BeforeValidator(read_float),
    Takes("a probability from 0 to 1"),
]
Costs = Annotated[
    Annotated[Cost, Tag("\0one")]
    | Annotated[dict[Id, Cost], Tag("\0ways"), Takes("a mapping from directions to numbers")],
    Discriminator(by_direction_form),
    Takes("a number greater than 0"),
]
Latencies = Annotated[
    Annotated[Milliseconds, Tag("\0one")]
    | Annotated[dict[Id, Milliseconds], Tag("\0ways"), Takes("a mapping from directions to numbers")],
    Discriminator(by_direction_form),
    Takes("a number of milliseconds, 0 or more"),
]


class GuardEntry(Model):
    """Loop prevention settings for a bridged topology."""

    split_horizon: Annotated[Literal["none", "connection", "link"], Takes("none, connection or link")] | None = Field(
        None,
        description="Stops a broker from sending a message back over the connection or the link on which it arrived: "
        "connection, link or none.",
    )
    hops: Count | None = Field(
        None, description="The default `max_hops` for links. On a broker, it applies to that broker's outgoing links."
    )
    visited: Text | None = Field(
        None,
        description="How loop detection identifies the brokers that a message has visited: broker (by id), site, "
        "address, or none to disable it.",
    )
    once: Flag | None = Field(
        None,
        description="If true, and several links would forward a message to the same broker under the same topic, "
        "only the first link in the file is used.",
    )


class FilterEntry(Model):
    """A topic filter on a link in a bridged topology. The first matching filter applies."""

    filter: Annotated[str, Field(min_length=1), Takes("a filter of topics"), WithJsonSchema({"type": "string"})] = (
        Field(description="The topics to forward, using the wildcards of `routing.syntax`.")
    )
    strip: Text = Field("", description="A prefix to remove from the topic, if present. Applied before `add`.")
    add: Text = Field("", description="A prefix to add to the topic.")
    deny: Flag = Field(False, description="If true, matching topics are blocked.")
    to: Id | None = Field(
        None,
        description="The topic under which all matching messages are forwarded. It has no wildcards, and excludes "
        "`strip`, `add` and `deny`.",
    )
    to_syntax: Annotated[Syntax, Takes("mqtt, amqp, nats, jms or kafka")] | None = Field(
        None, description="The syntax in which `to` is written. Defaults to the syntax of the link."
    )


class BrokerEntry(Model):
    """The attributes of a broker. All are optional."""

    address: Text | None = Field(None, description="Network address, shown in messages; not resolved.")
    site: Text | None = Field(None, description="The site where the broker runs.")
    tags: Texts | None = Field(None, description="Labels to group brokers by.")
    processing_ms: Milliseconds | None = Field(
        None, description="Time the broker spends on a message, in milliseconds; 0 by default."
    )
    availability: Probability | None = Field(
        None, description="Probability from 0 to 1 that the broker is up. Unknown if omitted."
    )
    transit: Flag = Field(
        True,
        description="If false, the broker serves only its own clients and does not forward messages for other brokers.",
    )
    guard: GuardEntry | None = Field(None, description="Loop prevention for this broker. Overrides `routing.guard`.")
    config: Path | None = Field(
        None, description="The broker's config file, relative to this file. Its bridges become links."
    )
    kind: Annotated[str, Takes("the name of a product")] | None = Field(
        None, description="The broker product of `config`. Detected from the file name and content if omitted."
    )
    version: Text | None = Field(
        None, description="The release of the product that runs `config`, such as 3.13. The current one if omitted."
    )
    hosts: Texts | None = Field(
        None, description="The addresses (host or host:port) that other brokers' config files use for this broker."
    )
    prefix: Text | None = Field(
        None,
        description="Bridged topologies: the prefix that this broker adds internally to publications and "
        "subscriptions written in `routing.syntax`, such as amq/topic/ for MQTT on RabbitMQ.",
    )
    external: Flag = Field(
        False, description="If true, this is a third-party broker whose configuration is unknown and is not checked."
    )


def _one_way_or_both(schema: dict[str, Any]) -> None:
    schema["oneOf"] = [
        {"required": ["between"], "not": {"anyOf": [{"required": ["from"]}, {"required": ["to"]}]}},
        {"required": ["from", "to"], "not": {"required": ["between"]}},
    ]


class LinkEntry(Model):
    """A link between brokers. Use `between` for a two-way link, or `from` and `to` for a one-way link."""

    model_config = ConfigDict(json_schema_extra=_one_way_or_both)

    id: Id = Field(
        "",
        description="The link's name. Defaults to a--b, or a->b for a one-way link. Required for parallel links.",
    )
    between: Ends = Field(
        [],
        description="The two brokers of a link that carries messages both ways.",
    )
    source: Id = Field(
        "",
        alias="from",
        description="Broker where a one-way link begins.",
    )
    target: Id = Field(
        "",
        alias="to",
        description="Broker where a one-way link ends.",
    )
    cost: Costs = Field(
        1.0,
        description="The link's cost for shortest-path routing, greater than 0, in any unit. Give one number, or one "
        "per direction: {a->b: 1, b->a: 4}.",
    )
    latency_ms: Latencies = Field(
        0.0,
        description="The link's latency in milliseconds. Give one number, or one per direction.",
    )
    availability: Probability | None = Field(
        None,
        description="Probability from 0 to 1 that the link is up. Unknown if omitted.",
    )

    connection: Id | None = Field(
        None, description="Bridged topologies: the connection that the link belongs to, for split horizon."
    )
    topics: Annotated[list[FilterEntry], Takes("a list such as {filter: …, strip: …, add: …}")] | None = Field(
        None, description="Bridged topologies: the topics that the link forwards. Defaults to all topics."
    )
    max_hops: Count | None = Field(
        None, description="Bridged topologies: a message can cross this link only within its first `max_hops` hops."
    )
    counter: Id | None = Field(
        None,
        description="Bridged topologies: the name of a separate hop counter, such as one per protocol. `max_hops` "
        "counts only links with the same counter.",
    )
    demand_hops: Count | None = Field(
        None,
        description="Bridged topologies: forward a message only if a matching subscription is within this many "
        "demand-driven links, including this one.",
    )
    per_subscription: Flag = Field(
        False,
        description="Bridged topologies: if true, the link sends one copy for each subscription within `demand_hops`.",
    )

    echo: Flag = Field(
        False,
        description="Bridged topologies: if true, the receiving broker may send messages back over the same "
        "connection.",
    )
    alternatives: Annotated[dict[Id, BrokerIds], Takes("a mapping from an end to a list of brokers")] | None = Field(
        None,
        description="Bridged topologies: maps an endpoint of the link to its failover brokers, in order.",
    )
    unguarded: Flag = Field(
        False,
        description="Bridged topologies: if true, the link bypasses loop prevention, like a shovel. It does not "
        "count as a hop and can return a message to a visited broker.",
    )
    forgets: Flag = Field(
        False,
        description="Bridged topologies: if true, the link is unguarded and also resets a message's hop counts and "
        "visited brokers, like a protocol gateway. Split horizon still applies.",
    )
    syntax: Annotated[Syntax, Takes("mqtt, amqp, nats, jms or kafka")] | None = Field(
        None, description="Bridged topologies: the filter syntax of `topics`. Defaults to `routing.syntax`."
    )

    _ends = model_validator(mode="after")(has_ends)


class TopicEntry(Model):
    """A topic: the brokers of its publishers and subscribers, and its budgets."""

    publishers: BrokerIds | None = Field(None, description="Brokers with a publisher of the topic.")
    subscribers: BrokerIds | None = Field(None, description="Brokers with a subscriber of the topic.")
    max_latency_ms: Milliseconds | None = Field(
        None,
        description="The maximum latency from any publisher to any subscriber in any colour, in milliseconds.",
    )
    max_hops: Count | None = Field(
        None, description="The maximum number of links from any publisher to any subscriber."
    )
    tags: Texts | None = Field(None, description="Labels that custom rules use to select topics.")


class QueueEntry(Model):
    """A queue: the brokers of its producers and consumers."""

    producers: BrokerIds | None = Field(None, description="Brokers with a producer of the queue.")
    consumers: BrokerIds | None = Field(None, description="Brokers with a consumer of the queue.")


class RoutingEntry(Model):
    """How brokers route messages."""

    protocol: Annotated[Literal["shortest-path", "tables", "relay"], Takes("shortest-path, tables or relay")] = Field(
        "shortest-path",
        description="shortest-path: next hops follow the lowest cost, with ties broken by the order of `brokers`; "
        "tables: next hops are listed in `tables`; relay: brokers forward over every link whose filter "
        "matches.",
    )
    syntax: Annotated[Syntax, Takes("mqtt, amqp, nats, jms or kafka")] = Field(
        "mqtt", description="Bridged topologies: the wildcard syntax of topic filters."
    )
    guard: GuardEntry | None = Field(None, description="Bridged topologies: the loop prevention settings.")
    tables: (
        Annotated[
            dict[
                Id,
                Annotated[dict[Id, BrokerIds], Takes("a mapping from next hops to lists of destinations")] | None,
            ],
            Takes("a mapping from brokers to their tables"),
        ]
        | None
    ) = Field(
        None,
        description="Routing tables, as broker → next hop → destinations. With shortest-path, these are static "
        "overrides.",
    )
    after_failure: Annotated[Literal["heal", "keep"], Takes("heal or keep")] | None = Field(
        None,
        description="How routes react to a failure: heal (recompute them; the default for shortest-path) or keep "
        "(leave them unchanged; the default for tables).",
    )
    static_rows: Annotated[Literal["keep", "withdraw"], Takes("keep or withdraw")] = Field(
        "keep",
        description="How static routes react to a failure: keep (they always apply) or withdraw (a route is "
        "withdrawn while its link or next hop is down).",
    )


class TolerateEntry(Model):
    """How many elements may fail at once."""

    links: Count = Field(0, description="How many links may fail at once.")
    brokers: Count = Field(0, description="How many brokers may fail at once.")
    groups: Count = Field(0, description="How many shared-risk groups may fail at once.")


def _one_set(schema: dict[str, Any]) -> None:
    schema["oneOf"] = [{"required": ["colours"]}, {"required": ["except"]}]


class RecoveryRowEntry(Model):
    """A route in a recovery table. Give either `colours` or `except`."""

    model_config = ConfigDict(json_schema_extra=_one_set)

    to: Id = Field(description="The destination broker.")
    via: Id = Field(description="The next hop.")
    colours: Annotated[list[Id], Takes("a list of colours")] = Field(
        [], description="The colours in which the route applies."
    )
    excepted: Annotated[list[Id], Takes("a list of colours")] = Field(
        [], alias="except", description="The route applies in all colours except these."
    )

    _set = model_validator(mode="after")(has_one_set)


class RecoveryFileEntry(Model):
    """A separate file that holds the recovery routes of all brokers."""

    file: Path = Field(
        description="Parquet or CSV file with the columns broker, to, via, colours; relative to this file."
    )


RecoveryRows = Annotated[
    dict[Id, Annotated[list[RecoveryRowEntry], Takes("a list of rows {to, via, colours}")] | None],
    Takes("a mapping from brokers to lists of rows, or {file: …}"),
]
Adopters = Annotated[
    Annotated[Id, Tag("\0one")]
    | Annotated[list[Id], Field(min_length=1), Tag("\0list"), Takes("a list of broker ids, at least one")],
    Discriminator(one_or_list_form),
    Takes("an id, or a list of ids"),
]
ToleratedWord = Literal["none", "single-link", "single-broker"]


class FailuresEntry(Model):
    """Failure scenarios, fault-tolerance requirements and recovery settings."""

    tolerate: (
        Annotated[
            Annotated[ToleratedWord, Tag("\0word")] | Annotated[TolerateEntry, Tag("\0counts")],
            Discriminator(tolerate_form),
            Takes("{links: …, brokers: …, groups: …}, or one of the words none, single-link, single-broker"),
        ]
        | None
    ) = Field(
        None,
        description="The failures that the topology must survive: counts of links, brokers and groups, or none, "
        "single-link ({links: 1}) or single-broker ({brokers: 1}).",
    )
    colours: (
        Annotated[
            dict[Id, Annotated[list[Id], Takes("a list of links, brokers and groups")] | None],
            Takes("a mapping from colours to what has failed"),
        ]
        | None
    ) = Field(
        None,
        description="Maps each colour (failure scenario) to its failed links, brokers and groups. Name a link by its "
        "id, or as a--b or a->b. An empty list means normal operation.",
    )
    recovery: (
        Annotated[
            Annotated[RecoveryRows, Tag("\0rows")] | Annotated[RecoveryFileEntry, Tag("\0file")],
            Discriminator(recovery_form),
        ]
        | None
    ) = Field(
        None,
        description="Precomputed recovery tables: a list of routes per broker, or {file: …} to read them from a file.",
    )
    takeover: Annotated[dict[Id, Adopters], Takes("a mapping from brokers to brokers")] | None = Field(
        None,
        description="Maps a broker to the failover target for its clients. With a list, the first live broker is used.",
    )


def _one_logic(schema: dict[str, Any]) -> None:
    schema["oneOf"] = [{"required": ["ctl"]}, {"required": ["ltl"]}]


class SpecEntry(Model):
    """A temporal specification over src, dest, loc and colour; either `ctl` or `ltl`."""

    model_config = ConfigDict(json_schema_extra=_one_logic)

    name: Text | None = Field(None, description="Name of the specification, shown in messages.")
    ctl: Formula = Field(
        "",
        description="Formula in computation tree logic.",
    )
    ltl: Formula = Field(
        "",
        description="Formula in linear temporal logic.",
    )

    _logic = model_validator(mode="after")(has_one_logic)


class IgnoreEntry(Model):
    """Suppresses a finding in a broker config file that cannot contain comments."""

    code: Id = Field(description="A rule code or code prefix.")
    file: Path | None = Field(None, description="The broker config file, relative to this file. Defaults to any file.")
    about: Text | None = Field(
        None, description="A name that must occur in the finding's source line or message. Optional."
    )


class FindingEntry(Model):
    """A finding from imported broker config files that the topology itself cannot express."""

    code: Annotated[str, Field(pattern="^MOM[0-9]{3}$"), Takes("the code of a rule, such as MOM808")] = Field(
        description="The code of the rule."
    )
    at: Text = Field(description="The file, the line and the column: edge.conf:5:21.")
    message: Text = Field(description="The finding's message.")
    help: Text = Field("", description="How to fix the problem.")


def _own_keys(schema: dict[str, Any]) -> None:
    schema["patternProperties"] = {"^x-": {"description": "Ignored by momlint. Use it to define YAML anchors."}}


class InterestEntry(Model):
    """A subscription or publication at a broker in a bridged topology."""

    at: Id = Field(description="The broker that the client connects to.")
    local: Flag = Field(
        False,
        description="If true and no publications are declared, local publishers are enough to satisfy this "
        "subscription, as for a queue binding.",
    )
    filter: Annotated[str, Field(min_length=1), Takes("a filter of topics"), WithJsonSchema({"type": "string"})] = (
        Field(description="The topic filter, using the wildcards of `syntax` or `routing.syntax`.")
    )
    syntax: Annotated[Syntax, Takes("mqtt, amqp, nats, jms or kafka")] | None = Field(
        None,
        description="The syntax of the filter. Defaults to `routing.syntax`. If set, the broker's `prefix` is not "
        "added.",
    )


class TopologyFile(Model):
    """A topology of brokers, or a part of one that another file includes."""

    model_config = ConfigDict(json_schema_extra=_own_keys)

    momlint: Literal[1] = Field(description="The version of the file format.")
    name: Text | None = Field(None, description="The name of the topology, shown in messages.")
    brokers: (
        Annotated[
            dict[Id, Annotated[BrokerEntry | None, Takes("a mapping of attributes, or nothing")]],
            Takes("a mapping from ids to attributes"),
        ]
        | None
    ) = Field(None, description="Broker id → attributes. Ids are compared as text: 1 and '1' are one broker.")
    links: (
        Annotated[
            list[Annotated[LinkEntry, Takes("a link such as {between: [a, b]}")]],
            Takes("a list of links"),
        ]
        | None
    ) = Field(None, description="Links between brokers.")
    groups: (
        Annotated[
            dict[Id, Annotated[list[Id], Takes("a list of links and brokers")] | None],
            Takes("a mapping from groups to lists of links and brokers"),
        ]
        | None
    ) = Field(
        None,
        description="Maps each shared-risk group, such as a rack or power supply, to the links and brokers that fail "
        "together. Name a link by its id or as a--b. A group counts as one failure.",
    )
    include: Annotated[list[Path], Takes("a list of paths")] | None = Field(
        None,
        description="Other files with any of these sections: paths or glob patterns, relative to this file.",
    )
    topics: (
        Annotated[
            dict[Id, Annotated[TopicEntry | None, Takes("a mapping of publishers and subscribers")]],
            Takes("a mapping from names to topics"),
        ]
        | None
    ) = Field(None, description="Topic name → publishers, subscribers and budgets.")
    queues: (
        Annotated[
            dict[Id, Annotated[QueueEntry, Takes("a mapping of producers and consumers")]],
            Takes("a mapping from names to queues"),
        ]
        | None
    ) = Field(None, description="Manifests: queue name → the brokers of its producers and consumers.")
    subscriptions: Annotated[list[InterestEntry], Takes("a list such as {at: a, filter: b}")] | None = Field(
        None, description="Bridged topologies: the subscriptions at each broker."
    )
    publications: Annotated[list[InterestEntry], Takes("a list such as {at: a, filter: b}")] | None = Field(
        None, description="Bridged topologies: the topics that clients may publish at each broker."
    )
    routing: Annotated[RoutingEntry | None, Takes("a mapping with protocol and tables")] = Field(
        None, description="How brokers route messages. Defaults to shortest-path."
    )
    failures: Annotated[FailuresEntry | None, Takes("a mapping with tolerate, colours, recovery, takeover")] = Field(
        None, description="Failure scenarios, fault-tolerance requirements and recovery settings."
    )
    closed: Flag = Field(
        False,
        description="If true, `brokers` is complete, and a config file address that matches no broker is an error.",
    )
    ignore: Annotated[list[IgnoreEntry], Takes("a list such as {code: MOM801, file: hq.json}")] | None = Field(
        None, description="Findings to suppress in broker config files."
    )
    findings: Annotated[list[FindingEntry], Takes("a list such as {code: MOM808, at: …, message: …}")] | None = Field(
        None,
        description="Findings that `momlint import` recorded from broker config files. Each is reported until you "
        "remove its entry.",
    )
    specs: (
        Annotated[
            list[Annotated[SpecEntry, Takes("a specification such as {name: …, ctl: …}")]],
            Takes("a list of specifications"),
        ]
        | None
    ) = Field(None, description="Temporal specifications.")
    pubsub: Annotated[PubsubEntry | None, Takes("a mapping with messages, broker, clients and properties")] = Field(
        None, description="Client behaviour and safety properties for a single broker. Does not need `brokers`."
    )
    sites: (
        Annotated[
            dict[Id, Annotated[SiteEntry, Takes("a site {parent, brokers}")]], Takes("a mapping from ids to sites")
        ]
        | None
    ) = Field(None, description="The site tree. Maps each site to its parent and its brokers in failover order.")
    delivery: Annotated[DeliveryEntry | None, Takes("a mapping with routing, order and so on")] = Field(
        None, description="How events travel over the tree of sites, and in which order they are delivered."
    )
    clients: (
        Annotated[
            dict[Id, Annotated[ClientEntry, Takes("a client {site, publishes, subscribes}")]],
            Takes("a mapping from ids to clients"),
        ]
        | None
    ) = Field(None, description="Maps each client to its site, publications and subscriptions.")
    simulation: Annotated[SimulationEntry | None, Takes("a mapping with unit, links, traffic and protocols")] = Field(
        None, description="Settings for `momlint simulate --failures`."
    )


def json_schema(kinds: Iterable[str] = ()) -> dict[str, Any]:
    """Return the JSON Schema (draft 2020-12) of a topology document, for editors.

    The schema is slightly more permissive than the reader. An id may be a string, number or boolean, because JSON
    Schema cannot see how a YAML scalar was written. `kinds` lists the products that a broker's `kind` may name.
    """
    schema = TopologyFile.model_json_schema(by_alias=True, mode="validation")
    _drop_empty_defaults(schema)
    if choices := sorted(kinds):
        schema["$defs"]["BrokerEntry"]["properties"]["kind"]["anyOf"][0]["enum"] = choices
    return {
        "$schema": "https://json-schema.org/draft/2020-12/schema",
        "$id": "urn:momlint:estate:1",
        **schema,
        "title": "momlint topology",
    }


def _drop_empty_defaults(schema: Any) -> None:
    # An empty default means “not given”; an editor would offer it as a value to insert.
    if isinstance(schema, dict):
        if schema.get("default", 0) in (None, "", []) and "description" in schema:
            del schema["default"]
        for value in schema.values():
            _drop_empty_defaults(value)
    elif isinstance(schema, list):
        for value in schema:
            _drop_empty_defaults(value)


__all__ = [
    "FailuresEntry",
    "LinkEntry",
    "RecoveryFileEntry",
    "RecoveryRowEntry",
    "RoutingEntry",
    "SpecEntry",
    "Takes",
    "TolerateEntry",
    "TopicEntry",
    "TopologyFile",
    "json_schema",
]
