"""Defines the objects that a deploying tool manages, and the changes between two revisions of them.

An object has two identities. Its *address* is what the tool tracks, such as ``kafka_topic.orders``. Its *name* is what
the broker knows, such as ``orders.v1``. The records hold only plain data, so the cache can store them.

`document_fields` converts a YAML document to the flat fields of an object, such as
``spec.template.spec.containers.kafka.image``. `file_field` converts a config file.
"""

from __future__ import annotations

import enum
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Final, NamedTuple

from momlint.findings import Span
from momlint.readers.formats.conditions import digest
from momlint.readers.formats.model import Project, real_place
from momlint.readers.products.managed import ManagedField, as_bytes, field_of
from momlint.source.decoding import Text, decode
from momlint.source.values import Invalid, PackagingFile, Scalar, Table, Value, folder_of, text_at
from momlint.source.yaml_values import parse_values

#: These form the address of a Kubernetes object.
_ADDRESS: Final = ("kind", "metadata.name", "metadata.namespace")
_QUANTITIES: Final = (".requests.storage", ".limits.storage")


def location_in(project: Project, at: Scalar) -> RevisionSpan:
    """Return the location of a value in the file that the user edits."""
    return RevisionSpan(*real_place(project, at.source.file, at.span))


def field_value(field: ManagedField, project: Project) -> FieldValue:
    """Convert a field that a product describes."""
    at = location_in(project, field.at) if field.at else None
    via = tuple(Supplier(location_in(project, item), item.value) for item in field.items)
    return FieldValue(field.value, at, expression=field.written, written=field.written, via=via)


def documents_in(file: str, data: bytes) -> Sequence[Value]:
    """Return the documents of a YAML or JSON file. A template or a malformed file has none."""
    if not file.endswith((".yaml", ".yml", ".json")):
        return []
    try:
        return parse_values(PackagingFile(file, decode(data)[0], folder_of(file)))
    except Invalid:
        return []


def document_fields(body: Value, project: Project, prefix: str = "") -> dict[str, FieldValue]:
    """Return a field for each scalar and each list of scalars, except those of the address."""
    fields = {}
    for path, leaf in _leaves(body, (prefix,) if prefix else ()):
        name = ".".join(path)
        if name not in _ADDRESS:
            fields[name] = field_value(field_of(leaf, '""', as_bytes if name.endswith(_QUANTITIES) else str), project)
    return fields


def _leaves(value: Value, path: tuple[str, ...]) -> Iterator[tuple[tuple[str, ...], Value]]:
    if isinstance(value, Table):
        for key, entry in value.items():
            yield from _leaves(entry, (*path, key))
    elif isinstance(value, list) and not all(isinstance(item, Scalar) for item in value):
        for key, item in zip(_item_keys(value), value, strict=True):
            yield from _leaves(item, (*path, key))
    elif value:
        yield path, value


def _item_keys(items: Sequence[Value]) -> list[str]:
    """Name the items of a list by a key that tells them apart, so that an added item moves no other."""
    for key in ("mountPath", "name", "id"):
        names = [text_at(item, key) for item in items]
        if all(names) and len({*names}) == len(names):
            return names
    return [*map(str, range(len(items)))]


def file_field(file: str, text: Text, comments: tuple[str, ...], project: Project) -> FieldValue:
    """Return a digest of a file without its comment lines. Each line is a supplier, so that an edit can be located."""
    lines = []
    for start, line in zip(text.starts, text.lines, strict=False):
        if line.strip() and not line.lstrip().startswith(comments):
            at = RevisionSpan(*real_place(project, file, text.span(start, start + len(line))))
            lines.append(Supplier(at, digest(line.rstrip())))
    content = digest("".join(line.digest for line in lines))
    return FieldValue(content, lines[0].at if lines else None, via=tuple(reversed(lines)))


class RevisionSpan(NamedTuple):
    """A range of text in a file of one revision."""

    file: str
    span: Span


def location_of(at: Scalar) -> RevisionSpan:
    """Return the location of a value in a packaging file."""
    return RevisionSpan(at.source.file, at.span)


class Supplier(NamedTuple):
    """An expression that contributes to a value, with a digest of its text."""

    at: RevisionSpan
    digest: str


@dataclass(frozen=True, slots=True)
class FieldValue:
    """An evaluated field, as text that equal values share. An empty string means that it is not set.

    `value` is None if it is unknown, and `expression` then changes whenever the value may. `at` is None for a default.
    Messages show `written` if it is set, such as ``10Gi`` for a number of bytes. `via` locates other text that supplies
    the value, such as a variable.
    """

    value: str | None
    at: RevisionSpan | None = None
    expression: str = ""
    written: str = ""
    via: tuple[Supplier, ...] = ()
    #: Whether `written` is literal text around placeholders, each of which has one value in both revisions.
    is_template: bool = False


class NamedObject(NamedTuple):
    """An object as a message names it."""

    noun: str
    name: str


class Protection(enum.Enum):
    """A setting that changes what the tool does to an object."""

    #: The tool neither edits nor deletes it, as with ``strimzi.io/managed: "false"``.
    UNMANAGED = enum.auto()
    #: It outlives its resource, as with ``deletionPolicy: retain``.
    RETAINED = enum.auto()
    #: It is a broker that refuses to delete its stores, as with ``delete.topic.enable: false``.
    GUARDS_STORES = enum.auto()


class Persistence(enum.Enum):
    """Whether the broker still has an object when the new files are applied."""

    KEPT = enum.auto()
    LOST = enum.auto()
    UNKNOWN = enum.auto()
    #: The members keep no data, but they are replaced one by one and copy it from each other.
    ROLLING = enum.auto()


def persistence_of(is_lasting: bool | None, has_peers: bool) -> Persistence:
    """Return whether a broker with such data still has an object when the next revision is applied."""
    if is_lasting is None:
        return Persistence.UNKNOWN
    if is_lasting:
        return Persistence.KEPT
    return Persistence.ROLLING if has_peers else Persistence.LOST


@dataclass(frozen=True, slots=True)
class ManagedObject:
    """One object in one revision. `kind` is a key of `table.kinds`.

    `scope` names what is applied together, such as a root module or an overlay, and is the same in both revisions.
    `name` is None if it is unknown. `broker` names the cluster and virtual host in which the name is unique.
    """

    kind: str
    scope: str
    address: str
    name: str | None
    at: RevisionSpan
    #: The table supplies the defaults. A map may have a field for each key, such as ``arguments.x-max-length``.
    fields: Mapping[str, FieldValue] = field(default_factory=dict, hash=False)
    broker: str = ""
    protections: frozenset[Protection] = frozenset()
    #: The fields whose edits the tool does not apply. ``*`` stands for all.
    ignored_fields: frozenset[str] = frozenset()
    persistence: Persistence = Persistence.KEPT
    #: The facts that rows of the table ask for, such as ``cruise-control``.
    traits: frozenset[str] = frozenset()
    #: The command that deletes the object from the broker, if the tool leaves it behind.
    delete_command: str = ""
    #: The call in the root module, if another module declares the object.
    called_at: RevisionSpan | None = None
    #: The variable file, root module or overlay that tells its deployment from others which share its file.
    deployed_by: str = ""
    #: The stores that a broker or its volume holds.
    contents: tuple[NamedObject, ...] = ()
    #: Its name in a placeholder, such as ``${aws_msk_cluster.main.arn}``, if Terraform manages it.
    reference: str = ""

    @property
    def shown_name(self) -> str:
        """Return the name, or the address if the name is unknown."""
        return self.name or self.address

    def may_run_with(self, other: ManagedObject) -> bool:
        """Return whether two objects are in one scope, or are both in plain manifests."""
        return self.scope == other.scope or (self.scope == self.at.file and other.scope == other.at.file)


class Unread(NamedTuple):
    """Input that may declare objects in a scope, at `address` or below it. An empty address covers the whole scope.

    `expression` changes whenever those objects may.
    """

    scope: str
    address: str = ""
    at: RevisionSpan | None = None
    expression: str = ""


class Move(NamedTuple):
    """A ``moved`` block in the module with the address `module`, which is empty for the root."""

    scope: str
    module: str
    source: str
    target: str


class ScopedAddress(NamedTuple):
    """An address in a scope."""

    scope: str
    address: str


@dataclass(slots=True)
class ManagedObjects:
    """The objects of a revision, or of a part of it."""

    objects: list[ManagedObject] = field(default_factory=list)
    unread: list[Unread] = field(default_factory=list)
    #: The scopes that were read, even if they have no objects, and those that the tool cannot apply.
    scopes: set[str] = field(default_factory=set)
    invalid_scopes: set[str] = field(default_factory=set)
    #: Where Terraform keeps the state of each scope, if the files say so.
    backends: dict[str, str] = field(default_factory=dict)
    moves: list[Move] = field(default_factory=list)
    #: The addresses in ``removed`` blocks that destroy nothing, in ``import`` blocks, and of the resource blocks with
    #: ``prevent_destroy``.
    forgotten: list[ScopedAddress] = field(default_factory=list)
    imported: list[ScopedAddress] = field(default_factory=list)
    indestructible: list[ScopedAddress] = field(default_factory=list)
    #: The folders of the root modules.
    root_modules: set[str] = field(default_factory=set)

    def extend(self, other: ManagedObjects) -> None:
        """Add another part of the same revision."""
        self.objects += other.objects
        self.unread += other.unread
        self.scopes |= other.scopes
        self.invalid_scopes |= other.invalid_scopes
        self.backends |= other.backends
        self.moves += other.moves
        self.forgotten += other.forgotten
        self.imported += other.imported
        self.indestructible += other.indestructible
        self.root_modules |= other.root_modules


class ChangeEffect(enum.StrEnum):
    """What applying an edit does."""

    #: A store is deleted, and created empty under its old name.
    RECREATED = "recreated"
    REFUSED = "refused"
    #: Nothing refuses the edit, but the running broker cannot follow it.
    UNSUPPORTED = "unsupported"
    #: A store is deleted, and created empty under another name. A broker starts on other storage.
    REPLACED = "replaced"
    #: A store that is still declared is deleted with its old resource.
    PRUNED = "pruned"
    REMOVED = "removed"
    #: The deletion of an object takes others with it, which are still declared.
    CASCADED = "cascaded"
    IGNORED = "ignored"
    LEFT_BEHIND = "left-behind"
    #: The edit applies, and deletes stored messages, as a shorter retention does.
    TRIMMED = "trimmed"
    #: The edit applies, and needs care, as further partitions do.
    APPLIED = "applied"
    UNCHECKED = "unchecked"
    #: The edit loses nothing, or another change of the same object decides the outcome. It is counted, not reported.
    HARMLESS = "harmless"

    @property
    def is_loss(self) -> bool:
        """Return whether the old object is deleted, or loses its data."""
        return self in (ChangeEffect.RECREATED, ChangeEffect.REPLACED, ChangeEffect.PRUNED, ChangeEffect.REMOVED)


class FieldEdit(NamedTuple):
    """The two values of a field. `remedy`, `actor` and `fails` come from the row that matched."""

    field: str
    old: FieldValue
    new: FieldValue
    remedy: str = ""
    actor: str = ""
    #: Whether a row could decide the edit if both values were known.
    needs_value: bool = False
    fails: bool = False


@dataclass(frozen=True, slots=True)
class Change:
    """One effect on one object, with all the edits that have it. `new` is None if the object is no longer declared."""

    effect: ChangeEffect
    old: ManagedObject
    new: ManagedObject | None = None
    edits: tuple[FieldEdit, ...] = ()
    #: Whether ``prevent_destroy`` has turned a deletion into this refusal.
    is_prevented: bool = False
    #: Whether the provider's own protection has.
    is_protected: bool = False
    #: Whether the broker refuses a deletion, which the operator then repeats until it succeeds.
    is_deletion_pending: bool = False
    #: Whether the object moves to another scope, and whether its old or new address belongs to another object too.
    #: A ``moved`` block helps in neither case.
    is_between_scopes: bool = False
    is_address_reused: bool = False
    #: The objects that go with it.
    dependants: tuple[NamedObject, ...] = ()
    #: All objects that have these edits at the same place, if one note stands for them.
    sharers: tuple[NamedObject, ...] = ()
    #: The message and the help, if the plan of a design words them.
    reason: str = ""
    advice: str = ""

    @property
    def persistence(self) -> Persistence:
        """Return the less certain persistence of the two revisions."""
        if self.new is None or self.new.persistence is Persistence.KEPT or self.old.persistence is Persistence.LOST:
            return self.old.persistence
        return self.new.persistence
