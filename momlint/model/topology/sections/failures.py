"""Defines the `failures` and `specs` sections of the topology file format as pydantic models."""

# pydantic reads annotations at run time; `from __future__ import annotations` would add an `eval` pass.
from itertools import combinations
from typing import Annotated, Any, Literal

from pydantic import (
    BeforeValidator,
    ConfigDict,
    Discriminator,
    Field,
    Tag,
    model_validator,
)

from momlint.base.phrasing import reworded
from momlint.model.topology.sections.field_types import (
    Count,
    Formula,
    Id,
    Model,
    Path,
    Takes,
    Text,
    has_one_logic,
    has_one_set,
    read_count,
    recovery_form,
    selector_or_list_form,
    takeover_form,
    tolerate_form,
    tolerated_case_form,
)
from momlint.model.topology.sections.selectors import ByAttributes, ByName, Failing, Selector

_SCENARIO_LIST = reworded("a list of failure scenarios", "a list of colours")
_SCENARIO_MAPPING = reworded("a mapping from scenarios to what has failed", "a mapping from colours to what has failed")
#: The most cases in `tolerate`. Counting their failures may take time that is exponential in their number.
_MOST_CASES = 16

_TargetList = Annotated[list[Selector], Field(min_length=1), Tag("\0list"), Takes("a list of broker ids, at least one")]
Adopters = Annotated[
    ByName | ByAttributes | _TargetList, Discriminator(selector_or_list_form), Takes("an id, or a list of ids")
]


class TolerateEntry(Model):
    """How many elements may fail at once."""

    links: Count = Field(0, description="How many links may fail at once.")
    brokers: Count = Field(0, description="How many brokers or members of clusters may fail at once.")
    among: Adopters | None = Field(
        None, description="Selects the brokers or clusters that `brokers` or `clusters` may fail. The default is all."
    )
    groups: Count = Field(0, description="How many shared-risk groups may fail at once.")
    sites: Count = Field(0, description="How many sites may fail at once, each with all brokers that have its `site`.")
    clusters: Count = Field(0, description="How many whole clusters may be lost at once. It needs an item of its own.")
    restarts: Annotated[int, Field(ge=0, le=1), BeforeValidator(read_count), Takes("0 or 1")] = Field(
        0, description="With 1, `durable` requirements must survive a restart of any one broker or its container."
    )
    machines: Count = Field(0, description="How many Kubernetes nodes may fail at once, with all their pods.")
    zones: Count = Field(
        0, description="How many zones may fail at once: values of `zone`, or else the zones of Kubernetes."
    )
    drains: Annotated[int, Field(ge=0, le=1), BeforeValidator(read_count), Takes("0 or 1")] = Field(
        0, description="With 1, the requirements must hold while Kubernetes nodes are drained one after another."
    )


_DomainCount = Annotated[int, Field(ge=1), BeforeValidator(read_count), Takes("a whole number, at least 1")]


class DomainsEntry(Model):
    """The size of the Kubernetes cluster, which manifests do not show."""

    machines: _DomainCount | None = Field(None, description="The fewest Kubernetes nodes that can take a member.")
    zones: _DomainCount | None = Field(None, description="The fewest zones that can take a member.")


def _one_set(schema: dict[str, Any]) -> None:
    schema["oneOf"] = [{"required": [key]} for key in ("scenarios", "colours", "colors", "except")]


class RecoveryRowEntry(Model):
    """A route in a recovery table. Give either `scenarios` (or `colours`) or `except`."""

    model_config = ConfigDict(json_schema_extra=_one_set)

    to: Id = Field(description="The destination broker, or a pattern. `*` is the default route.")
    via: Id = Field(description="The next hop. Repeat the pattern of `to` to reach each destination directly.")
    scenarios: Annotated[list[Id], Takes(_SCENARIO_LIST)] = Field(
        default_factory=list, description="The failure scenarios in which the route applies."
    )
    colours: Annotated[list[Id], Takes(_SCENARIO_LIST)] = Field(
        default_factory=list, description="Another name for `scenarios`."
    )
    colors: Annotated[list[Id], Takes(_SCENARIO_LIST)] = Field(
        default_factory=list, description="Another name for `scenarios`."
    )
    excepted: Annotated[list[Id], Takes(_SCENARIO_LIST)] = Field(
        default_factory=list, alias="except", description="The route applies in all failure scenarios except these."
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


class SplitTakeoverEntry(Model):
    """Separate failover targets for the publishers and the subscribers of a broker."""

    publishers: Adopters = Field(description="The failover target of the publishers, or a list of targets.")
    subscribers: Adopters = Field(description="The failover target of the subscribers, or a list of targets.")


TakeoverEntry = Annotated[
    ByName | ByAttributes | _TargetList | Annotated[SplitTakeoverEntry, Tag("\0split")],
    Discriminator(takeover_form),
    Takes(reworded("an id, a list of ids, or {publishers: …, subscribers: …}", "an id, or a list of ids")),
]
ToleratedWord = Literal["none", "single-link", "single-broker"]
_CASE_FORMS = "{links: …, brokers: …, groups: …}, or one of the words none, single-link, single-broker"
_TOLERATE_FORMS = reworded(f"{_CASE_FORMS}, or a list of 1 to {_MOST_CASES} of these", _CASE_FORMS)
_ToleratedCase = Annotated[ToleratedWord, Tag("\0word")] | Annotated[TolerateEntry, Tag("\0counts")]
_ToleratedCases = Annotated[
    list[Annotated[_ToleratedCase, Discriminator(tolerated_case_form), Takes(_CASE_FORMS)]],
    Field(min_length=1, max_length=_MOST_CASES),
    Tag("\0list"),
]
#: The value of ``tolerate``, in ``failures`` and in an entry of ``topics``.
Tolerated = Annotated[_ToleratedCase | _ToleratedCases, Discriminator(tolerate_form), Takes(_TOLERATE_FORMS)]
Scenarios = Annotated[
    dict[Id, Annotated[list[Failing], Takes("a list of links, brokers and groups")] | None], Takes(_SCENARIO_MAPPING)
]


def _one_spelling(schema: dict[str, Any]) -> None:
    schema["not"] = {"anyOf": [{"required": [*keys]} for keys in combinations(("scenarios", "colours", "colors"), 2)]}


class PlannedEntry(Model):
    """What `momlint plan` has written."""

    network: Text = Field(description="A digest of the brokers, links and failures for which the tables were planned.")
    added: Annotated[list[Id], Takes("a list of failure scenarios")] = Field(
        description="The scenarios that `momlint plan` has added. It removes them when they are no longer needed."
    )


class FailuresEntry(Model):
    """Failure scenarios, fault-tolerance requirements and recovery settings."""

    model_config = ConfigDict(json_schema_extra=_one_spelling)

    tolerate: Tolerated | None = Field(
        None,
        description="The failures that messages must survive at once. With a list, each item must hold by itself.",
    )
    unprotected: Annotated[list[Selector], Takes("a list of broker ids")] | None = Field(
        None,
        description="The brokers that a tolerated failure may cut off, such as sites with one uplink.",
    )
    domains: Annotated[DomainsEntry | None, Takes("a mapping with machines, zones")] = Field(
        None, description="The numbers of machines and zones over which Kubernetes can spread the members of a cluster."
    )
    scenarios: Scenarios | None = Field(
        None,
        description="Maps each failure scenario to its failed links, brokers, cluster members and groups.",
    )
    colours: Scenarios | None = Field(None, description="Another name for `scenarios`.")
    colors: Scenarios | None = Field(None, description="Another name for `scenarios`.")
    recovery: (
        Annotated[
            Annotated[RecoveryRows, Tag("\0rows")] | Annotated[RecoveryFileEntry, Tag("\0file")],
            Discriminator(recovery_form),
        ]
        | None
    ) = Field(
        None,
        description="Precomputed recovery tables: a list of routes per broker or pattern, or {file: …} for a file.",
    )
    planned: Annotated[PlannedEntry | None, Takes("a mapping with network, added")] = Field(
        None, description="Written by `momlint plan`, so that momlint can recognise outdated recovery tables."
    )
    takeover: Annotated[dict[Id, TakeoverEntry], Takes("a mapping from brokers to brokers")] | None = Field(
        None,
        description="Moves the clients of a failed broker to the first listed broker that is up.",
    )

    def tolerated_cases(self) -> list[tuple[tuple[str | int, ...], TolerateEntry]]:
        """Return the path and the counts of each case of `tolerate`."""
        return tolerated_cases(self.tolerate, ("failures", "tolerate"))


def tolerated_cases(
    tolerate: Tolerated | None, path: tuple[str | int, ...]
) -> list[tuple[tuple[str | int, ...], TolerateEntry]]:
    """Return the path and the counts of each case of the ``tolerate`` at `path`."""
    if tolerate is None:
        return []
    if not isinstance(tolerate, list):
        return [(path, _counts_of(tolerate))]
    return [((*path, position), _counts_of(case)) for position, case in enumerate(tolerate)]


def selects_among(tolerate: Tolerated | None) -> bool:
    """Return whether a ``tolerate`` has an ``among``."""
    return any(case.among is not None for _, case in tolerated_cases(tolerate, ()))


def _counts_of(case: ToleratedWord | TolerateEntry) -> TolerateEntry:
    if isinstance(case, TolerateEntry):
        return case
    return TolerateEntry.model_construct(links=int(case == "single-link"), brokers=int(case == "single-broker"))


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
