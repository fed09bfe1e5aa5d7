"""The settings that decide whether AWS deploys a link, keeps it and passes its messages.

The readers fill them in, and `momlint.readers.products.aws.losses` checks them. None means that the input does not show
a setting.
"""

from __future__ import annotations

from collections.abc import Hashable
from dataclasses import dataclass, field
from typing import Literal, NamedTuple, TypeAlias

from momlint.readers.formats.verdicts import Verdict
from momlint.source.values import Scalar

#: The ways in which a text names a resource. ``invoke`` is the address by which API Gateway calls a function.
Form: TypeAlias = Literal["arn", "url", "name", "invoke"]
#: The kinds of declaration of which AWS keeps one for each key.
Slot: TypeAlias = Literal["notifications", "target", "rule", "subscription", "redrive"]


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
    #: The unknown value that decides whether the declaration exists (see `momlint.readers.products.aws.doubts`).
    doubt: str = ""
    #: Whether it stands for an unknown number of declarations that all have its `key`.
    is_repeated: bool = False


class ObjectFilter(NamedTuple):
    """The events and keys that one notification of a bucket selects."""

    #: The address of the resource that declares it.
    owner: str
    events: tuple[str, ...]
    prefix: str
    suffix: str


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
