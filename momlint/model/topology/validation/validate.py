"""Validates one topology document and returns a model of its valid parts.

In this document, the first link has an invalid cost:

    brokers: {a: {}, b: {}, c: {}}
    links:
      - {between: [a, b], cost: cheap}
      - {between: [b, c], cost: 2}

`check_document` reports that value, and keeps the link with its default cost. It also marks the section as incomplete:

>>> checked = check_document(root, 0, included=False)
>>> [(draft.code, draft.place.path) for draft in checked.drafts]
[('MOM102', ('links', 0, 'cost'))]
>>> [link.cost for link in checked.model.links]
[1.0, 2.0]
>>> checked.incomplete
{'links'}

pydantic validates the document against `TopologyFile`. Invalid values and entries are reported and removed, and the
rest is validated again, so an error in one topic does not hide the others. Only the first round reports errors, so each
mistake produces one finding.
"""

from __future__ import annotations

import copy
from collections.abc import Collection, Container, Iterable
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any, Final, NamedTuple, TypeAlias, TypeVar

from pydantic import ValidationError

from momlint.base.errors import InternalError
from momlint.base.phrasing import phrase
from momlint.base.spelling import nearest
from momlint.findings import Draft, Place
from momlint.model.topology.model import TopologyFile
from momlint.model.topology.sections.field_types import LANGUAGE_VERSION
from momlint.model.topology.spellings import SCENARIO_PATHS, SECTION_OF_BROKER_KEY, section_name
from momlint.model.topology.validation.guessed_keys import KIND_WITHOUT_CONFIG, MISPLACED_PRODUCT, MeantKey
from momlint.model.topology.validation.quick import NULL_KEY, NULL_SEGMENT, is_null, shape, to_plain
from momlint.source import MappingNode, Node, ScalarNode, SequenceNode
from momlint.source.yaml_nodes import GeneratedMapping

if TYPE_CHECKING:
    from momlint.model.topology.resolved import RequiredMessage
    from momlint.model.topology.rows import Row
    from momlint.model.topology.validation.mistakes import TypedVariable
    from momlint.model.topology.validation.unknown_keys import UnknownKey

T = TypeVar("T")
Path: TypeAlias = tuple[str | int, ...]

#: The full names of all sections. If a section is unreadable, so are its subsections.
SECTIONS = (
    "brokers",
    "links",
    "groups",
    "topics",
    "routing",
    "routing.protocol",
    "routing.tables",
    "subscriptions",
    "publications",
    "queues",
    "failures",
    "failures.tolerate",
    "failures.colours",
    "failures.recovery",
    "failures.takeover",
    "failures.unprotected",
    "specs",
    "pubsub",
    "pubsub.properties",
    "sites",
    "delivery",
    "clients",
    "simulation",
)
#: Sections that can be checked without a `brokers` section.
WITHOUT_BROKERS: Final[tuple[str, ...]] = ("pubsub", "sites", "delivery", "clients")
#: Settings of `delivery` that do not affect routing or numbering, so an invalid one can be dropped alone.
_ALONE_IN_DELIVERY: Final = (
    "channels",
    "replicate",
    "acknowledge",
    "retransmit",
    "suspect_after_ms",
    "dead_after_ms",
)
#: A link that has lost one of these keys would seem to cause loops.
_AGAINST_LOOPS: Final = ("between", "from", "to", "kind", "topics", "max_hops", "deduplicated")
_MAX_ROUNDS = 12
#: Large sections whose entries are validated independently and may be null. Their models are cached on the nodes.
_CACHED_SECTIONS: Final = (("failures", "recovery"), ("routing", "tables"))


#: Without one of these keys, an entry would stand for other rows.
_ROW_KEYS = ("for_each", "where", "group_by")


@dataclass(slots=True)
class ValidatedDocument:
    """The result of validating one document.

    - `model`: None if nothing could be read.
    - `kept`: for each list that lost items or had selectors, the source index of each item.
    - `expanded`: the lists in `kept` that lost no item.
    - `incomplete`: sections with dropped entries.
    - `lost`: sections whose names may be missing, so that references to unknown names are not reported.
    - `partial_topics`: topics that lost publishers or subscribers.
    - `partial_failures`: the paths of colours and groups that lost members, and of an entry's unreadable `tolerate`.
    - `messages`: the message of each topic that states one. The loader reads them.
    - `is_too_large`: whether the expansion exceeds a limit. The topology is then not checked.
    - `typed_variables`: the values that only a row can validate, by the path of their entry. The model lacks them.
    - `rows`: the rows of each entry whose ``for_each`` is a table. The loader reads them.
    - `missed_topic_cells`: the parts of topics in the rows that a ``where`` misses by a slip.
    - `unknown_keys`: what may stand in place of each unknown key. The loader words the help.
    - `order`: the position of each section in the source.
    """

    model: TopologyFile | None = None
    drafts: list[Draft] = field(default_factory=list)
    kept: dict[Path, list[int]] = field(default_factory=dict)
    incomplete: set[str] = field(default_factory=set)
    lost: set[str] = field(default_factory=set)
    partial_topics: set[str] = field(default_factory=set)
    partial_failures: set[Path] = field(default_factory=set)
    messages: dict[str, RequiredMessage] = field(default_factory=dict)
    order: dict[str, int] = field(default_factory=dict)
    expanded: set[Path] = field(default_factory=set)
    unknown_keys: dict[Place, UnknownKey] = field(default_factory=dict)
    is_too_large: bool = False
    typed_variables: dict[Path, list[TypedVariable]] = field(default_factory=dict)
    rows: dict[Path, list[Row]] = field(default_factory=dict)
    missed_topic_cells: set[str] = field(default_factory=set)

    @property
    def has_rows(self) -> bool:
        """Return whether an entry has rows from a CSV file or a list."""
        return any(rows and rows[0].entry.has_rows for rows in self.rows.values())

    def is_whole(self, path: Path) -> bool:
        """Return whether the list at `path` has lost no item."""
        return path not in self.kept or path in self.expanded


def only_accepts_losses(documents: Iterable[ValidatedDocument]) -> bool:
    """Return whether ``changes`` is the only section of a topology file, which then describes no brokers."""
    return {key.partition(".")[0] for checked in documents for key in checked.order} - {"momlint"} == {"changes"}


def check_document(root: Node, document: int, *, included: bool) -> ValidatedDocument:
    """Validate one document. An `included` document may omit the format version."""
    checked = ValidatedDocument()
    if not isinstance(root, MappingNode):
        takes = "`momlint: 1`, `brokers:` and so on"
        checked.drafts.append(
            Draft("MOM102", Place(document, ()), phrase("topology-not-mapping", takes=takes, shape=shape(root)))
        )
        checked.incomplete.update(SECTIONS)
        checked.lost.update(SECTIONS)
        return checked
    return _Check(root, document, included, checked).run()


class CachedModels(list[Any]):
    """A read-only list of models that is reused while its source text is unchanged.

    The resolver caches its result in `resolved`.
    """

    __slots__ = ("resolved",)

    resolved: Any

    def __init__(self, models: Iterable[Any]) -> None:
        super().__init__(models)
        self.resolved = None


def changed(model: T, **fields: object) -> T:
    """Return a copy of a validated model with other field values."""
    result = copy.copy(model)
    result.__dict__.update(fields)
    return result


def check_kinds(checked: ValidatedDocument, root: Node | None, document: int, kinds: Collection[str]) -> None:
    """Report and drop each broker's `kind` that is not one of `kinds`. The models do not know the products."""
    for name, broker in ((checked.model and checked.model.brokers) or {}).items():
        if broker is not None and broker.kind is not None and broker.kind not in kinds:
            from momlint.model.topology.validation.mistakes import Mistakes

            assert isinstance(root, MappingNode)
            help_ = "write one of these words"
            if not (broker.config or (checked.model and checked.model.deployment)):
                help_ = KIND_WITHOUT_CONFIG
            checked.drafts.append(Mistakes(root, document).wrong_word(("brokers", name, "kind"), sorted(kinds), help_))
            checked.incomplete.add("brokers")
            broker.kind = None


class _Check:
    """Validates one document, and records the outcome in `checked`."""

    def __init__(self, root: MappingNode, document: int, included: bool, checked: ValidatedDocument) -> None:
        self.root = root
        self.document = document
        self.included = included
        self.checked = checked
        #: Whether invalid entries were removed from the model.
        self.is_pruned = False

    def run(self) -> ValidatedDocument:
        """Validate the document and return the result. If `version` rejects the document, every section is lost."""
        if isinstance(self.root, GeneratedMapping):
            plain = self.root.plain() | {"momlint": LANGUAGE_VERSION}
            self.rank(plain)
            if (model := self.valid(plain)) is not None:
                self.checked.model = model
                return self.checked
        if not self.version():
            self.checked.incomplete.update(SECTIONS)
            self.checked.lost.update(SECTIONS)
            return self.checked
        cacheable = _cache_entries(self.root)
        known = {id(entry.node) for entry in cacheable if entry.node.made is not None}
        plain = self.plain(known)
        self.rank(plain)
        # The plain tree omits cached entries, but error reporting needs the whole tree.
        model = self.valid(plain) if known else None
        if model is None:
            model = self.validate(self.plain() if known else plain)
        if model is not None and not self.is_pruned:
            for entry in cacheable:
                entry.put_into(model)
        self.checked.model = model
        return self.checked

    def plain(self, known: Container[int] = ()) -> dict[Any, Any]:
        """Return the document as plain data, with None for the nodes whose `id` is in `known`."""
        plain = {key: value for key, value in to_plain(self.root, known).items() if not _is_extension(key)}
        plain["momlint"] = LANGUAGE_VERSION
        return plain

    def valid(self, plain: dict[Any, Any]) -> TopologyFile | None:
        """Return the validated model, or None if there is any error."""
        try:
            return TopologyFile.model_validate(plain)
        except ValidationError:
            return None

    def draft(self, place: Place, message: str, help_: str) -> None:
        self.checked.drafts.append(Draft("MOM102", place, message, help_))

    # -- the version -----------------------------------------------------------------------------------------

    def version(self) -> bool:
        """Check the `momlint` version key, and return whether the rest of the document can be checked."""
        keys = [entry.key.text for entry in self.root.entries]
        entry = self.root.get("momlint")
        if entry is None:
            if self.included:
                return True
            from momlint.model.topology.validation.unknown_keys import known_fields

            known = known_fields(())
            unknown = [key for key in keys if key not in known]
            if any(nearest(key, known) == "momlint" for key in unknown):
                return True  # a misspelt `momlint` is reported as an unknown field
            place = Place(self.document, (keys[0],), "key") if keys else Place(self.document, ())
            help_ = "begin the document with `momlint: 1`"
            if "deployment" in keys and "topics" in keys:
                self.checked.drafts.append(Draft("MOM102", place, phrase("unmarked-requirements"), help_, warned=True))
                return True
            if {"brokers", "links", "topics"}.issubset(keys):
                self.checked.drafts.append(Draft("MOM102", place, phrase("unmarked-topology"), help_, warned=True))
                return True
            if keys and not unknown and {"brokers", "deployment", "include", *WITHOUT_BROKERS}.isdisjoint(keys):
                help_ = "check the file that lists this one under `include`, or add `momlint: 1` and `brokers`"
                self.draft(place, phrase("no-format-version"), help_)
                return False
            self.draft(place, phrase("no-format-version"), help_)
            return any(key in known and key not in {"name", "include"} for key in keys)
        place = Place(self.document, ("momlint",), "value")
        written = shape(entry.value).strip("`")
        value = entry.value.value if isinstance(entry.value, ScalarNode) else None
        if isinstance(value, bool) or not isinstance(value, int | float) or value != value // 1:
            self.draft(place, phrase("invalid-format-version", shape=shape(entry.value)), "write `momlint: 1`")
            return True
        if value == LANGUAGE_VERSION:
            return True
        if value > LANGUAGE_VERSION:
            self.draft(
                place,
                phrase("newer-format-version", written=written, supported=LANGUAGE_VERSION),
                "upgrade momlint, or write the file in version 1",
            )
        else:
            self.draft(place, phrase("unknown-format-version", written=written), "write `momlint: 1`")
        return False

    # -- validation ------------------------------------------------------------------------------------------

    def validate(self, plain: dict[Any, Any]) -> TopologyFile | None:
        """Report the errors in `plain`, then remove invalid parts from it until the rest is valid. Return that model.

        If small removals do not succeed within half of the rounds, whole sections are removed.
        """
        for round_ in range(_MAX_ROUNDS):
            try:
                return TopologyFile.model_validate(plain)
            except ValidationError as error:
                details = error.errors(include_url=False, include_input=False)
            from momlint.model.topology.validation.mistakes import Mistakes, route_of, set_aside

            if round_ == 0 and (typed_variables := set_aside(plain, details)):
                self.checked.typed_variables = typed_variables
                return self.validate(plain)
            self.is_pruned = True
            if round_ == 0:
                mistakes = Mistakes(self.root, self.document)
                self.checked.drafts += mistakes.report(plain, details)
                self.checked.unknown_keys = mistakes.unknown_keys
            removals: set[Path] = set()
            for detail in details:
                path, _ = route_of(plain, detail["loc"])
                is_extra = detail["type"] in ("extra_forbidden", "invalid_key")
                if path[:1] == ("links",) and detail["type"] == "momlint_number" and "{" in str(_at(plain, path)):
                    path = path[:2]  # The link may lack its `for_each`, and would then join too many brokers.
                removals.add(self.removal(path, is_extra=is_extra) if round_ < _MAX_ROUNDS // 2 else path[:1])
            self.prune(plain, removals)
        raise InternalError("could not extract the valid part of this topology; please report this with the file")

    def removal(self, path: Path, *, is_extra: bool) -> Path:
        """Return the path to remove for a validation error at `path`, and record what is lost.

        `is_extra` means that the error is an unknown key. Remove as little as possible, but never leave a fragment that
        would be mistaken for a complete entry. For example:

        - An invalid link cost removes the cost and marks `links` incomplete.
        - An invalid endpoint removes the link and marks the link names as lost.
        - Invalid publishers are removed, and the topic is marked partial.
        - An invalid `links` section is removed, and references to links are not reported.
        """
        if is_extra:
            self.lose_misspelt(path)
            # Without its rows, the variables of an entry would act like `*`.
            if len(path) == 3 and path[0] in ("links", "topics") and _meant(path) in _ROW_KEYS:
                return self.removal((*path[:2], "for_each"), is_extra=False)
        match path:
            case (section, _, *_) if section in ("failures", "routing"):
                return self.removal_in_part(path, is_extra=is_extra)
            case ("links", int(), *_):
                return self.removal_in_link(path, is_extra=is_extra)
            case ("topics", str(name), *_):
                path = self.removal_in_topic(path, name, is_extra=is_extra)
            case ("brokers", _):
                self.incomplete("links")  # The invalid value may be meant as the broker's neighbours.
            case ("brokers", _, str(key), *_):
                path = self.removal_in_broker(path, key)
            case ("groups", str(), *_):
                self.checked.partial_failures.add(path[:2])
                path = path[:3]
            case ("pubsub", *_):
                return self.removal_in_pubsub(path)
            case ("sites" | "delivery" | "clients", *_):
                return self.removal_in_delivery(path, is_extra=is_extra)
            case ("deployment", *_):
                self.checked.lost.update(SECTIONS)
                return path[:1]
            case ("specs", int(), *_):
                self.incomplete("specs")
                return path[:2]
            case (str(section),):
                self.lose(section)
        if len(path) > 1:
            self.incomplete(str(path[0]))
        return path

    def lose_misspelt(self, path: Path) -> None:
        """Mark a section as unreadable if an unknown key is a misspelling of its name."""
        if path in (("product",), ("protocol",)) or _guess(path) in MISPLACED_PRODUCT:
            self.lose("routing.protocol")
        if len(path) > 2:
            return
        meant = _meant(path)
        if meant in ("product", "protocol"):
            self.lose("routing.protocol")
        elif meant in ("deployment", "include"):
            self.checked.lost.update(SECTIONS)
        elif meant is not None:
            self.lose(section_name(".".join([*map(str, path[:-1]), meant])))

    def removal_in_broker(self, path: Path, key: str) -> Path:
        """Mark the brokers, links or topics as unreadable if an invalid or misspelt key of a broker declares some."""
        meant = _meant(("brokers", "*", key))
        if meant is not None and meant in SECTION_OF_BROKER_KEY:
            self.lose(SECTION_OF_BROKER_KEY[meant])
            return path[:4]
        if meant in ("for_each", "where", "except"):
            self.lose("brokers")
            self.lose("links")
            return path[:3]
        return path

    def removal_in_topic(self, path: Path, name: str, *, is_extra: bool) -> Path:
        """Choose what to remove from an entry of `topics`."""
        key = path[2] if len(path) > 2 else None
        if key not in ("max_latency_ms", "max_hops"):
            self.checked.partial_topics.add(name)
        if key in ("publishers", "subscribers", "never", "never_others", "except"):
            return path if is_extra else path[:4]  # a queue, a client or a selector needs all its fields
        if key == "tolerate":
            self.checked.partial_failures.add(path[:3])
            return path[:3]  # a partial `tolerate` would be a different requirement
        return path[:2] if key in _ROW_KEYS else path

    def removal_in_link(self, path: Path, *, is_extra: bool) -> Path:
        """Choose what to remove from a link: only an invalid id, number or unknown key, otherwise the whole link."""
        self.incomplete("links")
        if len(path) > 2:
            if path[2] in ("id", "cost", "latency_ms", "availability"):
                return path[:3]
            if is_extra and _meant(path[:3]) not in _AGAINST_LOOPS:
                return path
        self.checked.lost.add("links")
        return path[:2]

    def removal_in_part(self, path: Path, *, is_extra: bool) -> Path:
        """Choose which invalid part of `failures` or `routing` to drop so that the rest can be checked."""
        part = section_name(f"{path[0]}.{path[1]}")
        if part in ("routing.product", "routing.uplinks"):
            self.incomplete("routing.protocol")
        if len(path) == 2 and not is_extra and part != "failures.tolerate":
            self.lose(part)
            return path
        self.incomplete(part)
        match path[1:]:
            case ("recovery", str(), int(), *_):
                return path[:4]  # the recovery route
            case ("recovery", "file") | ("tolerate" | "planned", *_):
                return path[:2]  # a partial `tolerate` would be a different requirement
            case ("takeover", str(), *_):
                return path[:3]  # the entry
            case ("colours" | "colors" | "scenarios", _, *_):
                self.checked.partial_failures.add(path[:3])
                return path[:4]
        return path

    def removal_in_pubsub(self, path: Path) -> Path:
        """Choose what to remove under `pubsub`: only the property if one is invalid, otherwise the whole section."""
        if path[1:2] == ("properties",):
            self.incomplete("pubsub.properties")
            return path[:3]
        self.lose("pubsub")
        return path[:1]

    def removal_in_delivery(self, path: Path, *, is_extra: bool) -> Path:
        """Choose which invalid delivery setting, client or section to drop so that the rest can be checked.

        Smaller removals would mislead. A site without its parent looks like a second root, and a dropped subscription
        makes a topic look unused.
        """
        section = str(path[0])
        # A site's invalid latency, or an invalid setting of `_ALONE_IN_DELIVERY`, is dropped alone.
        if not is_extra and section == "sites" and len(path) >= 3 and path[2] == "latency_ms":
            self.incomplete(section)
            return path[:3]
        if not is_extra and section == "delivery" and len(path) >= 2 and path[1] in _ALONE_IN_DELIVERY:
            self.incomplete(section)
            return path[:2]
        if section == "clients" and len(path) > 1:
            self.incomplete(section)
            return path[:2]
        self.lose(section)
        return path[:1]

    def incomplete(self, section: str) -> None:
        if section in SECTIONS:
            self.checked.incomplete.add(section)

    def lose(self, section: str) -> None:
        """Mark a section and its subsections as unreadable, so that references to their names are not reported."""
        names = [name for name in SECTIONS if name == section or name.startswith(section + ".")]
        self.checked.incomplete.update(names)
        self.checked.lost.update(names)

    def prune(self, plain: dict[Any, Any], removals: Iterable[Path]) -> None:
        """Remove the given paths from the tree. An id with an invalid value is kept, with a null value."""
        removals = {path for path in removals if path}
        from_lists: dict[Path, set[int]] = {}
        for path in removals:
            if any(path[:length] in removals for length in range(1, len(path))):
                continue  # an ancestor is removed anyway
            parent = _at(plain, path[:-1])
            last = path[-1]
            if isinstance(parent, list):
                from_lists.setdefault(path[:-1], set()).add(int(last))
            else:
                key = _key_in(parent, last)
                named = path[0] in ("brokers", "groups", "topics") and len(path) == 2
                named = named or (path[:2] in SCENARIO_PATHS and len(path) == 3)
                if named and key is not NULL_KEY and key != "" and parent.get(key) is not None:
                    parent[key] = None
                else:
                    parent.pop(key, None)
        # Handle the longest paths first, so that a nested list is changed before its parent's indices shift.
        for path in sorted(from_lists, key=len, reverse=True):
            items = _at(plain, path)
            gone = from_lists[path]
            before = self.checked.kept.get(path, range(len(items)))
            self.checked.kept[path] = [index for place, index in enumerate(before) if place not in gone]
            items[:] = [item for place, item in enumerate(items) if place not in gone]

    def rank(self, plain: dict[Any, Any]) -> None:
        """Record the position of each section in `ValidatedDocument.order`."""
        position = 0
        for section, value in plain.items():
            self.checked.order[section] = position
            position += 1
            if section in ("failures", "routing") and isinstance(value, dict):
                for key in value:
                    self.checked.order[f"{section}.{key}"] = position
                    position += 1


class _Cached(NamedTuple):
    """A validated value that is cached on its YAML node, with the subsection that it belongs to."""

    part: str
    value: Any


class _CacheEntry(NamedTuple):
    """A routing or recovery table whose validated model is cached on its node."""

    section: str
    part: str
    name: str
    node: SequenceNode | MappingNode

    def put_into(self, model: TopologyFile) -> None:
        """Reuse a cached, validated routing table, or cache it if this is its first validation."""
        entries = getattr(getattr(model, self.section), self.part)
        if self.node.made is None:
            value = entries[self.name]
            self.node.made = _Cached(self.part, CachedModels(value) if isinstance(value, list) else value)
        entries[self.name] = self.node.made.value


def _cache_entries(root: MappingNode) -> list[_CacheEntry]:
    """Return the entries of a document whose validated models can be cached."""
    entries = []
    for section, part in _CACHED_SECTIONS:
        node: Node | None = root
        for key in (section, part):
            entry = node.get(key) if isinstance(node, MappingNode) else None
            node = None if entry is None else entry.value
        if not isinstance(node, MappingNode):
            continue
        for name, value in node.pairs():
            # `file: …` is a file reference and `null` is not a broker name.
            if not isinstance(value, (SequenceNode, MappingNode)) or name.text == "file" or is_null(name):
                continue
            if value.made is None or value.made.part == part:
                entries.append(_CacheEntry(section, part, name.text, value))
    return entries


def _meant(path: Path) -> str | None:
    """Return the valid key that the key at `path` is or stands for."""
    guess = _guess(path)
    return guess.key if guess is not None and guess.key else None


def _guess(path: Path) -> MeantKey | None:
    from momlint.model.topology.validation.unknown_keys import known_fields, meant_key

    return meant_key(path, known_fields(path[:-1]))


def _is_extension(key: Any) -> bool:
    """Return whether a top-level key is an ``x-`` extension key, which users add to hold anchors."""
    return isinstance(key, str) and key.startswith("x-")


def _at(plain: Any, path: Path) -> Any:
    for segment in path:
        plain = plain[_key_in(plain, segment)]
    return plain


def _key_in(parent: Any, segment: str | int) -> Any:
    # A user could write a string key that equals the marker for a null key.
    is_null_key = segment == NULL_SEGMENT and not (isinstance(parent, dict) and segment in parent)
    return NULL_KEY if is_null_key else segment
