"""The resources of one root module or template, in a form that does not depend on its language.

An `AwsStack` holds entities (resources) and the links that carry messages between them. An entity is *external* if the
stack refers to it but does not declare it.

`EntitySettings` and `LinkSettings` decide whether AWS deploys a link, keeps it and passes its messages. The readers
fill them in, and `momlint.readers.products.aws.losses` checks them. None means that the input does not show a setting.
"""

from __future__ import annotations

from collections.abc import Hashable
from dataclasses import dataclass, field
from typing import Any, Literal, NamedTuple, TypeAlias

from momlint.findings import Problem
from momlint.readers.formats.conditions import Verdict
from momlint.readers.products.aws.filters.model import MessagePattern
from momlint.source.values import Scalar

Kind: TypeAlias = Literal[
    "topic", "queue", "bus", "function", "rule", "alarm", "bucket", "logs", "service", "role", "key", "endpoint"
]
Language: TypeAlias = Literal["terraform", "yaml", "json"]
#: A policy statement as JSON. Any other value than a mapping stands for statements that are unknown.
Statement: TypeAlias = Any
UNKNOWN_STATEMENT: Statement = None
#: A statement that may allow anything, and denies nothing.
ANY_GRANT: Statement = {"Effect": "Allow", "Action": "${action}"}

#: The ways in which a text names a resource. ``invoke`` is the address by which API Gateway calls a function.
Form: TypeAlias = Literal["arn", "url", "name", "invoke"]
#: The kinds of declaration of which AWS keeps one for each key.
Slot: TypeAlias = Literal["notifications", "target", "rule", "subscription", "redrive"]


class IamPolicy(NamedTuple):
    """The statements of one policy resource. `doubt` names the unknown value that decides whether it exists."""

    at: Scalar
    statements: tuple[Statement, ...]
    doubt: str = ""
    #: Whether an ``aws_iam_policy_document`` holds the statements.
    is_document: bool = False


class BooleanSetting(NamedTuple):
    """A boolean setting that is not false. `value` is None if it is unknown."""

    value: Literal[True] | None
    at: Scalar


class AwsService(NamedTuple):
    """What AWS documents about a service that sends messages. None means that the documentation is silent."""

    principal: str
    #: Whether it supplies ``aws:SourceOwner``, so that a topic's default policy admits it.
    sets_owner: bool | None = None
    #: Whether it supplies ``aws:SourceArn`` and ``aws:SourceAccount``.
    sets_source: bool | None = True
    #: Other principals that it may use. A grant to one of them is unknown, and not a fault.
    synonyms: tuple[str, ...] = ()
    #: Whether it sends with a service-linked role, which may publish to every topic of the account.
    has_linked_role: bool = False


class TextSetting(NamedTuple):
    """A text, which may have placeholders. A default is located at its resource."""

    value: str
    at: Scalar


class Number(NamedTuple):
    """A whole number that is known. A default is located at its resource."""

    value: int
    at: Scalar


class Reference(NamedTuple):
    """A setting that names a resource of the `kind` in the form `given`, where AWS needs `wanted`."""

    at: Scalar
    kind: str
    given: Form
    wanted: Form


@dataclass(eq=False)
class SlotClaim:
    """A declaration that occupies a slot, such as a target id. AWS keeps only one declaration for each `key`.

    Two claims with equal `content` have the same effect, so they do not conflict.
    """

    slot: Slot
    key: Hashable
    content: Hashable
    at: Scalar
    #: The title of the bucket, rule, bus, topic or queue that has the slot.
    holder: str
    #: The unknown value that decides whether the declaration exists (see `momlint.readers.products.aws.existence`).
    doubt: str = ""
    #: Whether it stands for an unknown number of declarations that all have its `key`.
    is_repeated: bool = False


@dataclass(eq=False)
class EntitySettings:
    """The settings of a declared entity."""

    #: The name that a queue or topic states.
    name: TextSetting | None = None
    #: In seconds: how long a queue hides a received message, or how long a function may run.
    timeout: Number | None = None
    #: In seconds: how long a queue keeps a message, and how long it hides a new one.
    retention: Number | None = None
    delay: Number | None = None
    #: Whether a bucket sends its events to EventBridge.
    sends_events: Verdict = None
    #: The schedule of a rule, and the name of its bus.
    schedule: TextSetting | None = None
    bus: TextSetting | None = None
    #: A rule's claim to its name.
    claims: list[SlotClaim] = field(default_factory=list)
    #: The settings of each bucket that is declared beside a rule, by the text that names it in the pattern.
    buckets: dict[str, EntitySettings] = field(default_factory=dict)
    #: The references to a queue or topic in the resources that attach its policy.
    references: list[Reference] = field(default_factory=list)


@dataclass(eq=False)
class Entity:
    """A resource that sends, receives or protects messages."""

    kind: Kind
    #: Its name in the format, located at the declaration.
    label: Scalar
    #: The name by which other resources refer to it. An external entity has none.
    address: str = ""
    #: Its name in AWS and its ARN, with symbols for the unknown parts (see `momlint.readers.products.aws.arns`).
    name: str = ""
    arn: str = ""
    #: Entities with different providers may be in different accounts or regions. `region` overrides the provider's.
    provider: str = ""
    region: str = ""
    #: The region in which a declared entity is created. It may be a placeholder. A bucket's ARN does not show it.
    home_region: str = ""
    #: The resource policies. For a role, these are its permissions, and `trust` says who may assume it.
    policies: list[IamPolicy] = field(default_factory=list)
    trust: IamPolicy | None = None
    #: A role's permissions boundary, if the deployment declares it. Any other is assumed to block nothing.
    boundary: IamPolicy | None = None
    #: A function's execution role.
    role: Entity | None = None
    #: The service that sends for an entity of the kind ``service``.
    service: AwsService | None = None
    settings: EntitySettings = field(default_factory=EntitySettings)
    #: The key that encrypts a queue or topic, located at the setting.
    key: tuple[Entity, Scalar] | None = None
    #: The keys that an unknown condition may choose instead.
    other_keys: list[tuple[Entity, Scalar]] = field(default_factory=list)
    #: The unknown value that decides whether it uses a key or none.
    key_doubt: str = ""
    #: ``count`` or ``for_each`` if a reference to it needs a key that is unknown.
    repeated_by: str = ""
    #: A location that may add a grant or a publisher which momlint cannot see, and a phrase that describes it.
    opening: tuple[Scalar, str] | None = None
    #: The address of a remote module or stack that receives it, but shows no sign of giving a grant.
    receiver: str = ""
    #: What else could give a missing grant, such as a script, as a phrase. It is empty if nothing could, which makes a
    #: missing grant an error, and None if no search has run.
    unread_grant: str | None = None
    #: Whether an external entity exists in its provider's account: a lookup finds it, or a module returns it.
    is_found: bool = False
    #: Whether an external entity's label is only the unknown value that its name depends on.
    is_derived: bool = False
    #: What its reader has assumed, by the names that verdicts use, such as ``registry-modules``.
    assumptions: tuple[str, ...] = ()
    #: The function of an alias or version.
    function: Entity | None = None
    #: Whether a partner, a pipe or a schedule sends messages to it.
    has_unknown_publishers: bool = False
    #: The settings that make a queue or topic FIFO, and that make it derive deduplication ids from the body.
    fifo: BooleanSetting | None = None
    deduplicates: BooleanSetting | None = None
    #: The index of its stack in `AwsStack.parts`, and the titles that it has in the other stacks on their own.
    member: int = 0
    former_titles: list[str] = field(default_factory=list)

    @property
    def is_external(self) -> bool:
        """Return whether the deployment only refers to the entity."""
        return not self.address

    @property
    def title(self) -> str:
        """Return the name in reports, such as ``queue/orders``."""
        return f"{self.kind}/{self.label.value}"


class AwsFilter(NamedTuple):
    """A filter, and the part of a message that it reads. ``envelope`` is the wrapper that a function receives."""

    pattern: MessagePattern
    reads: Literal["body", "attributes", "envelope"]
    at: Scalar
    #: The keys whose values are written outside the filter, such as in a variable, each with its first value.
    outside_values: tuple[tuple[str, Scalar], ...] = ()


class ObjectFilter(NamedTuple):
    """The events and keys that one notification of a bucket selects."""

    #: The address of the resource that declares it.
    owner: str
    events: tuple[str, ...]
    prefix: str
    suffix: str


@dataclass
class LinkSettings:
    """The settings of a link. Most apply to one kind of link."""

    claims: list[SlotClaim] = field(default_factory=list)
    references: list[Reference] = field(default_factory=list)
    #: The key of the claim to its rule's name, for a Terraform target whose rule is not one declared resource.
    rule_key: Hashable = None
    #: The name of the bus on which a Terraform target looks for its rule.
    bus: TextSetting | None = None
    #: The region in which a Terraform subscription or target looks for its topic or rule. It may be a placeholder.
    region: str = ""
    #: A subscription's protocol in lower case, and the kind of resource that its endpoint names.
    protocol: TextSetting | None = None
    endpoint: TextSetting | None = None
    #: Whether a subscription names a role.
    has_role: bool = False
    #: Whether a subscription delivers the message without SNS's wrapper, and the location of that setting.
    is_raw: Verdict = None
    raw_at: Scalar | None = None
    objects: ObjectFilter | None = None
    #: How many messages a poller collects, and for how many seconds. A poller in provisioned mode states neither.
    batch_size: Number | None = None
    batch_window: Number | None = None
    #: The ``maxReceiveCount`` that a redrive policy states.
    attempts: Number | None = None


@dataclass(eq=False)
class AwsLink:
    """A declared path for messages from `source` to `target`, such as a subscription or a rule's target.

    `sender` is the resource for which a service writes to the target. A link without a sender needs no grant that
    momlint checks: AWS moves or polls the messages.
    """

    at: Scalar
    source: Entity
    target: Entity
    sender: Entity | None
    #: None passes every message.
    selector: AwsFilter | None = None
    role: Entity | None = None
    #: Whether the target gets the body unchanged.
    keeps_body: bool = True
    is_dead_letter: bool = False
    #: The unknown value that decides whether the link exists.
    doubt: str = ""
    #: Whether `role` comes from the rule, where it may not apply to this target.
    is_rule_role: bool = False
    #: Whether a rule's target sets a message group id. It is None if that is unknown, or if the target is not FIFO.
    sets_group: bool | None = None
    #: Why the link cannot be checked, as a phrase.
    unknown: str = ""
    settings: LinkSettings = field(default_factory=LinkSettings)
    #: The index of its stack in `AwsStack.parts`, and the titles of its source and target in that stack on its own.
    member: int = 0
    former_ends: tuple[str, str] | None = None


@dataclass(eq=False)
class AwsStack:
    """One deployment."""

    language: Language
    entities: list[Entity] = field(default_factory=list)
    links: list[AwsLink] = field(default_factory=list)
    claims: list[SlotClaim] = field(default_factory=list)
    problems: list[Problem] = field(default_factory=list)
    #: The account's number, if the input states it.
    account: str = ""
    #: The root modules and templates that a join has merged, each with its own language and account.
    parts: list[AwsStack] = field(default_factory=list)

    def part(self, owned: Entity | AwsLink) -> AwsStack:
        """Return the root module or template that declares an entity or a link."""
        return self.parts[owned.member] if self.parts else self


def is_unknown(value: object) -> bool:
    """Return whether a value is nothing but placeholders."""
    return isinstance(value, str) and value.startswith("${") and value.endswith("}")
