"""Defines the records that describe how delivery differs between two versions of a topology."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from fractions import Fraction
from typing import Literal, NamedTuple, TypeAlias, get_args

from momlint.base.nouns import Noun
from momlint.findings.verdict import State

#: broken: a required route is newly lost or over a budget. mended: it now holds. moved: it takes another path. added:
#: it is newly required and holds. dropped: it is no longer required.
Kind: TypeAlias = Literal["broken", "mended", "moved", "added", "dropped"]
KINDS: tuple[Kind, ...] = ("broken", "mended", "moved", "added", "dropped")


class Overrun(NamedTuple):
    """A budget that a route exceeds: the `key` of `topic`, whose value is `allowed`."""

    topic: str
    key: Literal["max_latency_ms", "max_hops"]
    allowed: Fraction


class ComparedPath(NamedTuple):
    """The path of a message, as broker names, and how it ends.

    ``failed`` means that the source or destination is down. ``absent`` means that the topology has no such broker.
    `latency_ms` and `hops` are set if the message arrives, and either version has such a budget for it.
    """

    brokers: tuple[str, ...]
    end: Literal["arrived", "stopped", "looped", "failed", "absent"]
    latency_ms: Fraction | None = None
    hops: int | None = None
    overruns: tuple[Overrun, ...] = ()
    #: The choice of uplinks that leads to this path, as a clause.
    condition: str = ""


class FailureScenario(NamedTuple):
    """A failure scenario: the names of the failed links and brokers in declaration order, and its colour if any."""

    failed: tuple[str, ...]
    colour: str | None = None


LossKind: TypeAlias = Literal["lost", "repeated", "leaked"]


class RouteLoss(NamedTuple):
    """A route that was served as required, and no longer is. Without a `failure`, it is some route of the requirement.

    `entry` is the key in ``topics``, if there is one. `label` is that key, a subscription's filter, or empty.
    """

    kind: LossKind
    entry: str | None
    label: str
    source: str = ""
    destination: str = ""
    failure: FailureScenario | None = None


class RoutedChange(NamedTuple):
    """A change in delivery from `source` to `destination` that occurs in each of `failures`.

    `old` and `new` are the paths in the first of those scenarios.
    """

    kind: Kind
    source: str
    destination: str
    topics: tuple[str, ...]
    failures: tuple[FailureScenario, ...]
    old: ComparedPath
    new: ComparedPath


PromiseKind: TypeAlias = Literal[
    "dropped-routes", "dropped-requirement", "changed-requirement", "looser-budget", "lower-tolerance", "new-exception"
]


class WeakerPromise(NamedTuple):
    """Something that only the old version requires. It is never breaking."""

    kind: PromiseKind
    message: str
    line: ChangedLine


class BacklogChange(NamedTuple):
    """A new value of ``max_outage``, ``rate``, ``max_messages`` or ``max_age`` for some topics or links.

    `names` is an ordered set. A value is None if the version does not state it.
    """

    key: str
    names: dict[str, None]
    old: str | None
    new: str | None
    line: ChangedLine


class EntryChange(NamedTuple):
    """The brokers or links of one written `entry` that only one version has."""

    change: Literal["added", "removed"]
    noun: Literal["broker", "link", "member"]
    entry: str
    names: tuple[str, ...]


@dataclass(frozen=True, slots=True)
class Comparison:
    """All delivery changes between two topologies, ordered by kind and then by broker.

    - `pairs`: the number of broker pairs that either version requires.
    - `failures`: the number of scenarios compared, including normal operation.
    - `left_out`: scenarios skipped because one version lacks the element, or lacks a recovery colour for it.
    - `too_many`: the number of tolerated scenarios, if there were too many to compare.
    - `incomplete`: the input that could not be read.
    - `colour`: the only colour that was compared, if one was selected.
    - `omitted_subscribers`: the number of subscribers whose paths were not compared, because there were too many.
    - `labels`: the key of the entry that declares each broker.

    The last four fields are as in `DeploymentChanges` and `Review`. They are empty in a part of a review.
    """

    old: str
    new: str
    pairs: int
    failures: int
    left_out: tuple[FailureScenario, ...] = ()
    too_many: int = 0
    changes: tuple[RoutedChange, ...] = ()
    incomplete: tuple[str, ...] = ()
    colour: str | None = None
    omitted_subscribers: int = 0
    labels: Mapping[str, str] = field(default_factory=dict)
    requirements: Sequence[RequirementChange] = ()
    promises: Sequence[WeakerPromise] = ()
    entries: Sequence[EntryChange] = ()
    undecided: Sequence[str] = ()

    def of(self, kind: Kind) -> list[RoutedChange]:
        """Return the changes of one kind."""
        return [change for change in self.changes if change.kind == kind]


FlowKind: TypeAlias = Literal[
    "looping", "lost", "renamed", "duplicated", "unsubscribed", "gained", "subscribed", "deduplicated", "loop-fixed"
]
FLOW_KINDS: tuple[FlowKind, ...] = get_args(FlowKind)


class TopicDescription(NamedTuple):
    """The topics that match one of `filters` and none of `excluded`. `filters` is empty if none can express the set."""

    filters: tuple[str, ...]
    excluded: tuple[str, ...]
    example: str


class FlowChange(NamedTuple):
    """A change in a bridged topology, for `topics` published at any of `sources`, at each of `destinations`.

    For a loop, `destinations` are the brokers on it. `old_names` and `new_names` are the affected topic names at the
    destination. A loss has no names if nothing arrives any more. `copies` is the new count, if that changed.
    `failure` is the scenario in which the change occurs, or None for normal operation.
    """

    kind: FlowKind
    breaking: bool
    topics: TopicDescription
    sources: tuple[str, ...]
    destinations: tuple[str, ...]
    old_names: tuple[str, ...]
    new_names: tuple[str, ...]
    copies: int | None
    failure: FailureScenario | None = None
    #: An example in JSON. It replaces `topics` if the links select messages by their content.
    message: str = ""


class StoreChange(NamedTuple):
    """Some `stores` of one kind survive other failures than before, because of the setting at `file` and `line`.

    `old_failures` and `new_failures` count the members that may fail, where -1 means that no write succeeds.
    Alternatively, `lost_in_restart` is the reason why a restart now loses the messages. With neither, a
    restart now keeps them.
    """

    cluster: str
    noun: str
    stores: tuple[str, ...]
    breaking: bool
    file: str
    line: int
    old_failures: int | None = None
    new_failures: int | None = None
    lost_in_restart: str | None = None


#: lost and gained: the client had or has the names. refused: it newly names them, but cannot use them. regranted: the
#: names are patterns that replace others in its user's grants.
ClientKind: TypeAlias = Literal["lost", "refused", "regranted", "gained"]
CLIENT_KINDS: tuple[ClientKind, ...] = get_args(ClientKind)
ClientCause: TypeAlias = Literal["connection", "name", "grant", "declaration", "binding", "link"]


class ChangedLine(NamedTuple):
    """A line of the user's files, in the new version or else in the old one."""

    file: str
    number: int
    is_old: bool = False


class ClientChange(NamedTuple):
    """A client at `broker` gains or loses `names` of the kind `noun`, because of `line`. `reason` is a clause.

    `names` is None if the noun is ``connection``. `direction` is ``reads``, ``writes`` or empty. If a link is the
    cause, the change concerns only the messages that are published at `sources`.
    """

    kind: ClientKind
    breaking: bool
    client: str
    broker: str
    noun: str
    names: TopicDescription | None
    direction: str
    cause: ClientCause
    reason: str
    line: ChangedLine
    sources: tuple[str, ...] = ()


class RequirementChange(NamedTuple):
    """The entry `topic` of ``topics``, at `file` and `line`, newly fails or is no longer proved.

    The states are those in the verdict of ``check``. `old_state` is None for a new entry. `reason` is a clause, which
    comes from the finding with `code` at `cause`. `failure` is None for normal operation. `topic` is empty for an error
    of the whole topology.
    """

    topic: str
    breaking: bool
    old_state: State | None
    new_state: State
    file: str
    line: int
    reason: str
    code: str | None
    cause: ChangedLine
    failure: FailureScenario | None


ValueKind: TypeAlias = Literal["lost", "gained"]


class ValueChange(NamedTuple):
    """Messages from `source` with a `value` in a `field` stop or start reaching `destination`, because of `line`.

    `value` is JSON. It `is_example` if the filter has an operator, such as a prefix, and does not name the value.
    """

    kind: ValueKind
    breaking: bool
    source: str
    destination: str
    #: The same brokers as ``KIND/NAME``, with their deployed names if those are known.
    shown_source: str
    shown_destination: str
    field: str
    value: str
    is_example: bool
    line: ChangedLine


FactKind: TypeAlias = Literal["lost", "changed", "gained"]
FactType: TypeAlias = Literal["store", "right", "binding", "policy"]


class FactChange(NamedTuple):
    """A change at `broker` to the `names` of the kind `noun`, because of `line`.

    A ``store`` is declared or not, or has another value of a `setting`. A ``right`` lets its `holder` apply an `action`
    to the names. A ``binding`` brings them to its `holder`. A ``policy`` applies the setting `holder` to them.
    See `momlint.model.network.declared_facts.Ability` for the other fields.
    """

    kind: FactKind
    fact: FactType
    broker: str
    noun: str
    names: TopicDescription
    line: ChangedLine
    breaking: bool = False
    #: False for a loss that unread input may make up for.
    certain: bool = True
    holder_noun: str = ""
    #: None if the name may be a secret.
    holder: str | None = ""
    action: str = ""
    scope_noun: str = ""
    scope: str = ""
    conditions: tuple[str, ...] = ()
    setting: str = ""
    #: None stands for the broker's default.
    old_value: str | None = None
    new_value: str | None = None


class AppliedEffect(NamedTuple):
    """What applying the new version does to one object of a running system.

    `momlint.deployments.changes.effects` defines the terms.
    """

    effect: str
    breaking: bool
    code: str
    name: str
    address: str
    message: str
    help: str
    line: ChangedLine


@dataclass(slots=True)
class DeploymentChanges:
    """The added and removed brokers and clients of a deployment, and the changes to its flows, stores and clients."""

    name: str
    added: list[str] = field(default_factory=list)
    removed: list[str] = field(default_factory=list)
    changes: list[FlowChange] = field(default_factory=list)
    requirements: list[RequirementChange] = field(default_factory=list)
    promises: list[WeakerPromise] = field(default_factory=list)
    entries: list[EntryChange] = field(default_factory=list)
    backlogs: list[BacklogChange] = field(default_factory=list)
    #: The flows that are too many to list. ``check`` has decided their requirements.
    unlisted: list[str] = field(default_factory=list)
    values: list[ValueChange] = field(default_factory=list)
    routed: list[Comparison] = field(default_factory=list)
    stores: list[StoreChange] = field(default_factory=list)
    stronger_stores: list[StoreChange] = field(default_factory=list)
    facts: list[FactChange] = field(default_factory=list)
    clients: list[ClientChange] = field(default_factory=list)
    added_clients: list[str] = field(default_factory=list)
    #: The clients that are gone, or whose address the input no longer shows.
    removed_clients: list[str] = field(default_factory=list)
    #: The clients with names or rights that only the old version shows.
    unchecked_clients: list[str] = field(default_factory=list)
    #: The noun and the name in text of each node that is not a broker, by its id.
    resources: dict[str, tuple[Noun, str]] = field(default_factory=dict)


class ComparedClasses(NamedTuple):
    """A topology `file` with large tables. `sizes` has the size of the class that each compared topic stands for."""

    file: str
    sizes: dict[str, int]


@dataclass(slots=True)
class Review:
    """The changes in all deployments. `incomplete` lists unread input, and `undecided` lists skipped comparisons."""

    deployments: list[DeploymentChanges] = field(default_factory=list)
    incomplete: list[str] = field(default_factory=list)
    undecided: list[str] = field(default_factory=list)
    #: The only colour that was compared, if one was selected.
    colour: str | None = None
    #: The only message that was compared, in JSON, if one was given.
    message: str | None = None
    effects: list[AppliedEffect] = field(default_factory=list)
    classes: list[ComparedClasses] = field(default_factory=list)

    @property
    def breaking(self) -> bool:
        """Return whether any change is breaking."""
        return any(effect.breaking for effect in self.effects) or any(
            any(change.breaking for change in deployment.changes)
            or any(change.breaking for change in deployment.requirements)
            or any(change.breaking for change in deployment.values)
            or any(change.breaking for change in deployment.stores)
            or any(change.breaking for change in deployment.clients)
            or any(change.breaking for change in deployment.facts)
            or any(routed.of("broken") for routed in deployment.routed)
            for deployment in self.deployments
        )
