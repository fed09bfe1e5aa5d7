"""Defines the brokers and links of the topology file format as pydantic models.

The types of ``backlog``, ``max_outage`` and ``rate`` are here too.
"""

# pydantic reads annotations at run time; `from __future__ import annotations` would add an `eval` pass.
import re
from functools import lru_cache
from typing import TYPE_CHECKING, Annotated, Any, Literal, TypeAlias

from pydantic import (
    AfterValidator,
    BeforeValidator,
    ConfigDict,
    Discriminator,
    Field,
    PlainValidator,
    Tag,
    WithJsonSchema,
    model_validator,
)
from pydantic_core import PydanticCustomError

from momlint.base.phrasing import reworded
from momlint.model.facts.amounts import DURATION, RATE, UNLIMITED, seconds_of
from momlint.model.facts.forwarding import KindName
from momlint.model.facts.syntaxes import Syntax
from momlint.model.topology.sections.field_types import (
    LARGEST_NUMBER,
    Count,
    Flag,
    Id,
    Model,
    Path,
    Takes,
    Text,
    by_direction_form,
    filter_form,
    has_ends,
    read_count,
    read_float,
)
from momlint.model.topology.sections.selectors import (
    WHERE_DESCRIPTION,
    BrokerSelectors,
    Conditions,
    Ends,
    Rows,
    Selectors,
)

BrokerIds = Annotated[list[Id], Takes("a list of broker ids")]
Texts = Annotated[list[Text], Takes("a list of strings")]
# A row may fill an item, so `short_forms.members` checks the words.
_ROLE_SCHEMA = {"anyOf": [{"enum": ["broker", "controller"]}, {"type": "string", "pattern": "[{,A-Z]"}]}
Roles = Annotated[
    list[Text],
    BeforeValidator(lambda value: [value] if isinstance(value, str) else value),
    WithJsonSchema({"anyOf": [{"type": "array", "items": _ROLE_SCHEMA}, *_ROLE_SCHEMA["anyOf"]]}),
    Takes("broker, controller or a list of both"),
]
TopicNames = Annotated[list[Id], Takes("a list of topic names")]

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

#: Other spellings of each unit. `m` is minutes here, although Mosquitto's own setting takes it for months.
_SPELLINGS = {"s": "s|secs?|seconds?", "min": "m|mins?|minutes?", "h": "h|hrs?|hours?", "d": "d|days?"}
_NO_LIMIT = "for no limit, write `unlimited`, although the product's own setting may take 0 or -1"


class GuardEntry(Model):
    """Loop prevention settings for a bridged topology."""

    split_horizon: Annotated[Literal["none", "connection", "link"], Takes("none, connection or link")] | None = Field(
        None,
        description="A message never goes back over the connection, or the link, that brought it.",
    )
    hops: Count | None = Field(
        None, description="The default `max_hops` for links. On a broker, it applies to that broker's outgoing links."
    )
    visited: Text | None = Field(
        None,
        description="A message never revisits a broker. Brokers count as the same by broker, site or address. none "
        "turns this off.",
    )
    once: Flag | None = Field(
        None,
        description="If true, only the first of several links forwards a message to the same broker under the same "
        "topic.",
    )


class FilterEntry(Model):
    """A topic filter on a link in a bridged topology. The first matching filter applies.

    With `product: mosquitto`, a filter with a prefix applies before an earlier one without.
    """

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


@lru_cache(maxsize=100_000)
def _filter_entry(text: str) -> FilterEntry:
    """Return the entry of a plain filter. The links that list one topic share it, and nothing changes it."""
    return FilterEntry.model_construct(filter=text)


if TYPE_CHECKING:
    Filter: TypeAlias = FilterEntry
else:
    Filter = Annotated[
        Annotated[Id, AfterValidator(_filter_entry), Tag("\0text")] | Annotated[FilterEntry, Tag("\0mapping")],
        Discriminator(filter_form),
        Takes(reworded("a topic filter, or a mapping such as {filter: …, add: …}", "another kind of value")),
    ]


class ChoiceEntry(Model):
    """Makes a link one of several alternatives, of which the broker picks one for each message."""

    group: Id = Field(description="The name of the choice. It applies to the links that leave the same broker.")
    alternative: Id | None = Field(
        None, description="Links with the same alternative are picked together. Defaults to the link's id."
    )
    optional: Flag = Field(False, description="If true, the broker may also pick no link of the group.")
    fallback: Flag = Field(
        False,
        description="If true, the proof of delivery assumes that the broker picks this link only while the group's "
        "ordinary links are down. It can always cause a loop or a duplicate, or violate a specification.",
    )


class BrokerEntry(Model):
    """The attributes of a broker. All are optional."""

    for_each: Rows | None = Field(
        None,
        description="Declares a broker for each row of a table, or each combination of lists and ranges. Use a "
        "variable as {n}.",
    )
    where: Conditions | None = Field(None, description=WHERE_DESCRIPTION)
    excepted: BrokerSelectors | None = Field(
        None, alias="except", description="The brokers of `for_each` that do not exist."
    )
    neighbours: BrokerSelectors | None = Field(None, description="All brokers to which this broker has a two-way link.")
    publishes: TopicNames | None = Field(None, description="All topics that have a publisher at this broker.")
    subscribes: TopicNames | None = Field(None, description="All topics that have a subscriber at this broker.")
    address: Text | None = Field(None, description="Network address, shown in messages; not resolved.")
    site: Text | None = Field(None, description="The site where the broker runs, for selectors and `tolerate.sites`.")
    zone: Text | None = Field(
        None, description="The zone where the broker runs. Equal names fail together under `tolerate.zones`."
    )
    cluster: Id | None = Field(
        None,
        description="Kafka, RabbitMQ and NATS: the cluster of which this is a member. Links and topics name the "
        "cluster.",
    )
    rack: Text | None = Field(
        None,
        description="A member's broker.rack in Kafka, or its value of JetStream's unique_tag. Without it, copies lie "
        "on any members.",
    )
    roles: Roles | None = Field(None, description="A Kafka member's process.roles. Defaults to [broker, controller].")
    tags: Texts | None = Field(None, description="Labels to group brokers by.")
    processing_ms: Milliseconds | None = Field(
        None, description="Time the broker spends on a message, in milliseconds; 0 by default."
    )
    availability: Probability | None = Field(None, description="The probability that the broker is up, by default 1.")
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
        None,
        description="The release of the product, by default that of the image tag or the current one. Without broker "
        "files, it selects the image of written files, and only Mosquitto's affects a proof.",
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
    assumed: Flag = Field(
        False, description="If true, `transit` and `guard` apply although the broker's config files contradict them."
    )

    @property
    def sites(self) -> tuple[str, ...]:
        """Return the sites by which a selector finds the broker."""
        return (self.site,) if self.site else ()


def _one_way_or_both(schema: dict[str, Any]) -> None:
    schema["oneOf"] = [
        {"required": ["between"], "not": {"anyOf": [{"required": ["from"]}, {"required": ["to"]}]}},
        {"required": ["from", "to"], "not": {"required": ["between"]}},
    ]


def _read_max_age(value: Any) -> str:
    if value == UNLIMITED:
        return UNLIMITED
    if isinstance(value, str) and re.fullmatch(r"-1|[0.]+(s|min|h|d)?|never|none|infinite", value):
        raise _mistake(_NO_LIMIT)
    return _read_duration(value)


def _text_schema(pattern: str) -> WithJsonSchema:
    return WithJsonSchema({"type": "string", "pattern": rf"^({pattern}|\{{.+\}})$"})


_MaxAge = Annotated[
    str,
    PlainValidator(_read_max_age),
    Takes("a duration such as 4d, or unlimited"),
    _text_schema(f"{DURATION}|{UNLIMITED}"),
]


def _read_max_messages(value: Any) -> int | str:
    if value == UNLIMITED:
        return UNLIMITED
    try:
        count = read_count(value)
    except PydanticCustomError:
        raise _mistake("write a plain number such as `20000`, without a unit or separators, or `unlimited`") from None
    if not 0 < count <= LARGEST_NUMBER:
        raise _mistake(_NO_LIMIT)
    return count


_MaxMessages = Annotated[
    Any,
    PlainValidator(_read_max_messages),
    Takes("a whole number above 0, or unlimited"),
    WithJsonSchema({"anyOf": [{"type": "integer", "minimum": 1}, _text_schema(UNLIMITED).json_schema]}),
]


class BacklogEntry(Model):
    """The limits of the queue in which messages wait for one direction of a link."""

    max_messages: _MaxMessages | None = Field(
        None, description="The most messages of all topics together, such as Mosquitto's max_queued_messages."
    )
    max_age: _MaxAge | None = Field(
        None, description="The longest time for which a message is kept, such as Kafka's retention.ms."
    )


def _backlog_form(value: Any) -> str:
    """Return the union tag for `backlog`, which has either limits, or limits for each direction."""
    return "\0ways" if isinstance(value, dict) and any("->" in str(key) for key in value) else "\0one"


Backlogs = Annotated[
    Annotated[BacklogEntry, Tag("\0one")]
    | Annotated[dict[Id, BacklogEntry], Tag("\0ways"), Takes("a mapping from directions to limits")],
    Discriminator(_backlog_form),
    Takes("a mapping with max_messages, max_age or both"),
]


class LinkEntry(Model):
    """A link between brokers. Use `between` for a two-way link, or `from` and `to` for a one-way link."""

    model_config = ConfigDict(json_schema_extra=_one_way_or_both)

    id: Id = Field(
        "",
        description="The link's name. Defaults to a--b, or a->b for a one-way link. Required for parallel links.",
    )
    between: Ends = Field(
        default_factory=list,
        description="The two brokers of a link that carries messages both ways. Selectors make a link for each pair.",
    )
    source: Selectors = Field(
        "",
        alias="from",
        description="The broker that sends over a one-way link, or a selector.",
    )
    target: Selectors = Field(
        "",
        alias="to",
        description="The broker that receives over a one-way link, or a selector.",
    )
    for_each: Rows | None = Field(
        None,
        description="Repeats the link for each row of a table. Use a column as {hub}.",
    )
    where: Conditions | None = Field(None, description=WHERE_DESCRIPTION)
    group_by: Annotated[list[Id], Field(min_length=1), Takes("a list of columns")] | None = Field(
        None,
        description="The rows of `for_each` that agree in these columns make one link. The other columns fill its "
        "`topics`.",
    )
    cost: Costs = Field(
        1.0,
        description="Routed topologies: messages take the path with the lowest cost. Give one number above 0, or one "
        "per direction: {a->b: 1, b->a: 4}.",
    )
    latency_ms: Latencies = Field(
        0.0,
        description="The link's latency in milliseconds. Give one number, or one per direction.",
    )
    availability: Probability | None = Field(None, description="The probability that the link is up, by default 1.")
    assumed: Flag = Field(False, description="If true, the link is made at run time, so no config file needs it.")

    kind: Annotated[KindName, Takes("route, gateway, leaf, identity, shovel or federation")] | None = Field(
        None,
        description="Bridged topologies: the kind of connection. NATS has route (within a cluster), gateway (between "
        "clusters) and leaf (the first end dials). Kafka has identity (MirrorMaker keeps the topic names). "
        "RabbitMQ has shovel and federation.",
    )
    connection: Id | None = Field(
        None,
        description="Bridged topologies: a name that makes several links one connection. They fail together, and share "
        "split horizon and the sender's queue. With a `product`, each pair of brokers has its own connection.",
    )
    topics: Annotated[list[Filter], Takes("a list such as {filter: …, strip: …, add: …}")] | None = Field(
        None,
        description="Bridged topologies: the topics that the link forwards. Defaults to all topics. "
        '"a/#" is short for {filter: "a/#"}.',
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
        description="Bridged topologies: the link forwards a topic only if a subscriber is at most this many links "
        "away.",
    )
    per_subscription: Flag = Field(
        False,
        description="Bridged topologies: if true, the link sends one copy for each subscription within `demand_hops`.",
    )
    deduplicated: Flag = Field(
        False,
        description="Bridged topologies: if true, the receiver passes on only the first copy of the link's messages.",
    )

    echo: Flag = Field(
        False,
        description="Bridged topologies: if true, the receiving broker may send messages back over the same "
        "connection.",
    )
    alternatives: Annotated[dict[Id, BrokerSelectors], Takes("a mapping from an end to a list of brokers")] | None = (
        Field(
            None,
            description="Bridged topologies: maps an end of the link to its standby addresses, in order.",
        )
    )
    returns: Flag | None = Field(
        None,
        description="Bridged topologies: whether the link leaves its `alternatives` once its own end works again. "
        "`routing.product` supplies the default.",
    )
    choice: ChoiceEntry | None = Field(
        None,
        description="Bridged topologies: the broker picks one link of a group for each message.",
    )
    unguarded: Flag = Field(
        False,
        description="Bridged topologies: if true, the link bypasses loop prevention, like a shovel. It does not "
        "count as a hop and can return a message to a visited broker.",
    )
    forgets: Flag = Field(
        False,
        description="Bridged topologies: if true, the link republishes each message as a new one, like a protocol "
        "gateway. It resets the hop counts and visited brokers. Only split horizon still applies.",
    )
    durable: Flag | None = Field(
        None,
        description="Bridged topologies: whether the link delivers the messages of an outage once it is back. Unknown "
        "if omitted. With NATS, it stands for a JetStream source. For replicas and failover, see `durable` of a topic.",
    )
    backlog: Backlogs | None = Field(
        None,
        description="Bridged topologies: the limits of the messages that wait for the link, for `max_outage`. Give "
        "one mapping, or one per direction: {a->b: {max_messages: 5000}}.",
    )
    syntax: Annotated[Syntax, Takes("mqtt, amqp, nats, jms or kafka")] | None = Field(
        None, description="Bridged topologies: the filter syntax of `topics`. Defaults to `routing.syntax`."
    )

    _ends = model_validator(mode="after")(has_ends)


def _mistake(help_: str) -> PydanticCustomError:
    return PydanticCustomError("momlint_amount", "{help}", {"help": help_})


def _respelt(value: Any, joint: str, separator: str) -> str | None:
    """Return the valid spelling of a number with a unit, if it has one. `joint` matches what lies between the two."""
    if not isinstance(value, str):
        return None
    for unit, spellings in _SPELLINGS.items():
        if match := re.fullmatch(rf"([0-9]{{1,15}}(?:\.[0-9]{{1,9}})?){joint}(?:{spellings})", value, re.IGNORECASE):
            return f"{match[1]}{separator}{unit}"
    return None


def _read_duration(value: Any) -> str:
    if isinstance(value, str) and re.fullmatch(DURATION, value):
        if not seconds_of(value):
            raise _mistake("write a duration above 0")
        return value[:]
    if meant := _respelt(value, " *", ""):
        raise _mistake(f"write `{meant}`")
    raise _mistake("write a number and one of the units `s`, `min`, `h` and `d`, as in `8h`")


def _read_rate(value: Any) -> str:
    if isinstance(value, str) and re.fullmatch(RATE, value):
        return value[:]
    if meant := _respelt(value, " *(?:msgs?|messages?)? *(?:/|per) *", "/"):
        raise _mistake(f"write `{meant}`")
    raise _mistake("write the messages for one of the units `s`, `min`, `h` and `d`, as in `30/min`")


Duration = Annotated[str, PlainValidator(_read_duration), Takes("a duration such as 8h"), _text_schema(DURATION)]
Rate = Annotated[str, PlainValidator(_read_rate), Takes("a rate such as 30/min"), _text_schema(RATE)]
