"""Renames a broker or topic everywhere and preserves all other text, for the language server and the studio.

`uses` finds the names in keys, values, link names and formulas. Key paths list where names can occur, and a test
compares them with the resolver's look-ups. `rename` parses the changed files again, to verify that only the name has
changed.
"""

from __future__ import annotations

import json
import re
from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass, fields, is_dataclass
from itertools import product
from typing import TYPE_CHECKING, Any, Literal, TypeAlias

from pydantic import BaseModel

from momlint.base.errors import MomlintError
from momlint.findings import Place, Span
from momlint.model.formulas.reading import resolve
from momlint.model.formulas.syntax import (
    BROKER_VARIABLES,
    Atom,
    Binary,
    FormulaError,
    Logic,
    NameNode,
    SetNode,
    TopicMatches,
    Unary,
    VariableIn,
    fold,
    parse,
)
from momlint.model.formulas.syntax import Node as Formula
from momlint.model.formulas.vocabulary import names_of
from momlint.model.topology.load import LoadedTopology
from momlint.model.topology.resolution.links import endpoint_splits
from momlint.model.topology.resolved import Broker, Colour, Group, Link, Topic, Topology
from momlint.model.topology.spellings import WRITTEN_SCENARIO_PATHS
from momlint.model.topology.tolerated import FailureLimit
from momlint.source import MappingNode, Node, SequenceNode, inside
from momlint.source.patching import Patches, Unpatchable
from momlint.source.quoting import yaml_name
from momlint.source.yaml_nodes import ScalarNode

if TYPE_CHECKING:
    from momlint.model.opened import Opened


#: Text that needs no quotes in YAML's block or flow style, whether it is a whole scalar or a part of one.
_PLAIN = re.compile(r"[\w./][\w.+/@<>=~-]*")
_NULLS = frozenset(("", "~", "null", "Null", "NULL"))
#: The pattern of an unquoted name in a formula, and the reserved words.
_WORD = re.compile(r"\w(?:[\w.$#]|-(?!>))*")
_WORDS = frozenset(
    ("src", "dest", "loc", "colour", "topic", "TRUE", "FALSE", "xor", "xnor", "in", "union", "EX", "EF", "EG", "AX")
).union(("AF", "AG"), "AEXFGYZOHUVST")
_SECTIONS_WITH_NAMES = frozenset(("simulation", "clients"))
#: The fields that hold names or source locations.
_NAMING_FIELDS: dict[type, tuple[str, ...]] = {
    Topology: ("section_places", "takeover_places", "specs", "clusters", "entry_stores", "topic_numbers"),
    Group: ("members",),
    Colour: ("failed_members",),
    Broker: ("id",),
    Topic: ("name", "placement"),
    Link: ("id", "connection"),
}

Kind: TypeAlias = Literal["broker", "topic"]
#: A key path. ``*`` matches every mapping value or list item, ``-`` every list item, and ``@`` every mapping key.
Route: TypeAlias = tuple[str, ...]

#: The paths that declare a name. A topic that has no entry in ``topics`` is declared by the brokers that list it.
DECLARING_ROUTES: dict[Kind, tuple[Route, ...]] = {
    "broker": (("brokers", "@"), ("brokers", "-"), ("brokers", "*", "cluster")),
    "topic": (("topics", "@"), ("brokers", "*", "publishes", "-"), ("brokers", "*", "subscribes", "-")),
}
#: The paths whose values name a link, broker or group.
FAILING_ROUTES: tuple[Route, ...] = (
    *((*path, "*", "*") for path in WRITTEN_SCENARIO_PATHS),
    ("groups", "*", "*"),
)
_TAKEOVER_ROLES: tuple[Route, ...] = ((), ("publishers",), ("subscribers",))
_SELECTOR_KEYS: tuple[Route, ...] = (("name",), ("except", "-"), ("except", "-", "name"))
_TOLERATING: tuple[Route, ...] = (("failures",), ("topics", "*"))
#: A value itself, or each of its items.
_ITEMS: tuple[Route, ...] = ((), ("-",))
#: The paths that take a name or a selector.
_SELECTOR_ROUTES: tuple[Route, ...] = (
    ("brokers", "*", "except", "-"),
    ("brokers", "*", "neighbours", "-"),
    ("links", "*", "-"),
    ("links", "*", "between", "*"),
    ("links", "*", "-", "-"),
    ("links", "*", "between", "*", "-"),
    ("links", "*", "from"),
    ("links", "*", "from", "-"),
    ("links", "*", "to"),
    ("links", "*", "to", "-"),
    ("links", "*", "alternatives", "*", "*"),
    ("topics", "*", "publishers", "*"),
    ("topics", "*", "subscribers", "*"),
    ("topics", "*", "never", "*"),
    ("topics", "*", "never_others", "*"),
    ("topics", "*", "except", "*"),
    ("failures", "unprotected", "-"),
    *((*owner, "tolerate", *case, "among", *item) for owner, case, item in product(_TOLERATING, _ITEMS, _ITEMS)),
    *(("failures", "takeover", "*", *role, *item) for role, item in product(_TAKEOVER_ROLES, _ITEMS)),
)
_BETWEEN_ROUTES = tuple((*route, "between", *end) for route, end in product(FAILING_ROUTES, [("-",), ("-", "-")]))
#: The paths of the names inside a selector, such as ``{tag: hub, except: [a]}`` or ``{between: [a, b]}``.
INNER_ROUTES: tuple[Route, ...] = (
    *_BETWEEN_ROUTES,
    *(route + key for route, key in product(_SELECTOR_ROUTES + FAILING_ROUTES + _BETWEEN_ROUTES, _SELECTOR_KEYS)),
)
BROKER_ROUTES: tuple[Route, ...] = (
    *DECLARING_ROUTES["broker"],
    *_SELECTOR_ROUTES,
    *INNER_ROUTES,
    ("links", "*", "alternatives", "@"),
    ("topics", "*", "subscribers", "*", "broker"),
    ("topics", "*", "placement"),
    ("routing", "tables", "@"),
    ("routing", "tables", "*", "@"),
    ("routing", "tables", "*", "*", "*"),
    ("failures", "recovery", "@"),
    ("failures", "recovery", "*", "*", "to"),
    ("failures", "recovery", "*", "*", "via"),
    ("failures", "takeover", "@"),
    ("subscriptions", "*", "at"),
    ("publications", "*", "at"),
    ("queues", "*", "producers", "*"),
    ("queues", "*", "consumers", "*"),
)
TOPIC_ROUTES: tuple[Route, ...] = (
    *DECLARING_ROUTES["topic"],
    ("simulation", "traffic", "*", "topic"),
    ("clients", "*", "publishes", "*"),
    ("clients", "*", "subscribes", "*"),
)
#: The paths whose values name a failure scenario.
COLOUR_ROUTES: tuple[Route, ...] = (
    ("failures", "recovery", "*", "*", "colors", "*"),
    ("failures", "recovery", "*", "*", "scenarios", "*"),
    ("failures", "recovery", "*", "*", "colours", "*"),
    ("failures", "recovery", "*", "*", "except", "*"),
)
_DIRECTION_ROUTES: tuple[Route, ...] = tuple(("links", "*", key, "@") for key in ("cost", "latency_ms", "backlog"))
_FORMULA_ROUTES: tuple[tuple[Route, Logic], ...] = ((("specs", "*", "ctl"), "ctl"), (("specs", "*", "ltl"), "ltl"))

#: The formula variables that contain broker names: `publisher1.pub_bro2`, `publisher1.pub_topic` and `broker1.state`.
_ATTACHED = re.compile(r"(publisher|subscriber)(?P<label>.+)\.(?:pub|sub)_bro(?P<broker>.+)", re.DOTALL)
_OF_TOPIC = re.compile(r"(publisher|subscriber)(?P<label>.+)\.(?:pub|sub)_topic", re.DOTALL)
_STATE = re.compile(r"(?P<broker>.+)\.state", re.DOTALL)
#: The suffix that numbers further clients at the same broker.
_FURTHER = re.compile(r"_[0-9]+")


class RenameRefused(MomlintError):
    """The rename is not possible. The message gives the reason."""


@dataclass(frozen=True, slots=True)
class RenameEdit:
    """A replacement of `span` in `file` with `text`."""

    file: str
    span: Span
    text: str


def rename(
    opened: Opened,
    use: NameOccurrence,
    new: str,
    read: Callable[[str], bytes],
    again: Callable[[dict[str, bytes]], Opened],
) -> list[RenameEdit]:
    """Return the edits that rename the broker or topic of `use` to `new`, or raise `RenameRefused`.

    `read` returns the content of a file. `again` parses the topology with the given file contents.
    """
    if new == use.name:
        return []
    if not new or new != new.strip() or not new.isprintable():
        raise RenameRefused("a name must be printable, must not be empty, and must not start or end with a space")
    # Each topology in a file has its own names.
    loaded_topologies = [
        loaded
        for loaded in opened.topologies
        if any((other.file, other.span) == (use.file, use.span) for other in uses(loaded))
    ]
    all_uses = [other for loaded in loaded_topologies for other in uses(loaded)]
    if any(other.kind == use.kind and other.name == new for other in all_uses):
        raise RenameRefused(f"{use.kind} `{new}` already exists")
    if not any(other.declares and _same(use, other) for other in all_uses):
        raise RenameRefused(f"`{use.name}` is not declared as a {use.kind}")
    if opened.source.problems or any(loaded.problems for loaded in loaded_topologies):
        raise RenameRefused("this topology has errors; fix them first, so that the rename can be verified")
    for loaded in loaded_topologies:
        if loaded.topology is not None and loaded.topology.protocol == "relay" and use.kind == "topic":
            raise RenameRefused("link filters match topics by name; edit the topic and its filters manually")
        if loaded.topology is not None and loaded.topology.recovery_file is not None and use.kind == "broker":
            raise RenameRefused(
                f"{loaded.topology.recovery_file} also contains broker names, and renaming cannot edit that file"
            )
    changes = name_edits(
        {(occurrence.file, occurrence.span): occurrence for occurrence in all_uses if _same(use, occurrence)}.values(),
        new,
    )
    _verify(opened, use, new, changes, read, again)
    return changes


def applied(changes: Iterable[RenameEdit], read: Callable[[str], bytes]) -> dict[str, bytes]:
    """Return the new content of each changed file, or raise `Unpatchable`."""
    patched: dict[str, Patches] = {}
    for change in changes:
        if change.file not in patched:
            patched[change.file] = Patches(read(change.file))
        patched[change.file].replace(change.span, change.text)
    return {file: patches.made() for file, patches in patched.items()}


def _same(use: NameOccurrence, other: NameOccurrence) -> bool:
    return (use.kind, use.name) == (other.kind, other.name)


# Writing


def name_edits(occurrences: Iterable[NameOccurrence], new: str) -> list[RenameEdit]:
    """Return the edits that write `new` at some occurrences of a name, or raise `RenameRefused`."""
    by_node: defaultdict[tuple[str, Span], list[NameOccurrence]] = defaultdict(list)
    for use in occurrences:
        by_node[use.file, use.node.span].append(use)
    changes: list[RenameEdit] = []
    for (file, span), parts in by_node.items():
        node = parts[0].node
        if parts[0].within is None:
            if node.style not in ("", "'", '"') or node.start_line != node.end_line:
                raise RenameRefused(f"{file}:{span.start.line}: the name is not written on one line")
            changes.append(RenameEdit(file, span, written(new, node.style)))
        else:
            changes += _in_parts(file, node, parts, new)
    return changes


def _in_parts(file: str, node: ScalarNode, parts: Sequence[NameOccurrence], new: str) -> list[RenameEdit]:
    """Return the edits that replace the name at each of its occurrences, the `parts`, inside one scalar.

    If the new text may need YAML quotes, one edit rewrites the whole scalar. That is refused for multi-line text.
    """
    texts = [_in_formula(use, new) if use.in_formula else new for use in parts]
    is_block = node.style not in ("", "'", '"')
    if is_block or all(_PLAIN.fullmatch(text) for text in texts):
        return [RenameEdit(file, use.span, text) for use, text in zip(parts, texts, strict=True)]
    if node.start_line != node.end_line:
        raise RenameRefused(
            f"{file}:{node.start_line + 1}: `{new}` needs quotes, which cannot be added in multi-line text"
        )
    whole, end = node.text, len(node.text)
    for use, text in sorted(zip(parts, texts, strict=True), key=lambda pair: pair[0].within or (0, 0), reverse=True):
        assert use.within is not None
        start, end = use.within
        whole = whole[:start] + text + whole[end:]
    return [RenameEdit(file, node.span, written(whole, node.style))]


def _in_formula(use: NameOccurrence, new: str) -> str:
    """Return `new` as a formula must spell it at this occurrence, with double quotes added if necessary.

    Raise `RenameRefused` if the name cannot be written there.
    """
    assert use.within is not None
    start, end = use.within
    before, after = use.node.text[start - 1 : start], use.node.text[end : end + 1]
    if before == after and before in ("'", '"'):
        if before in new:
            raise RenameRefused(f"`{new}` contains the quote character that a specification uses around it")
        return new
    is_part = bool(re.match(r"[\w.$#]", before)) or after == "."
    if _WORD.fullmatch(new) and (is_part or new not in _WORDS):
        return new
    if is_part or '"' in new:
        raise RenameRefused(f"`{new}` is not a valid name in a specification")
    return f'"{new}"'


def written(name: str, style: str) -> str:
    """Format a name as YAML, keeping the quoting style where possible."""
    if style == "'":
        return "'" + name.replace("'", "''") + "'"
    if style == '"':
        return json.dumps(name, ensure_ascii=False)
    if _PLAIN.fullmatch(name) and name not in _NULLS and not name.endswith(":"):
        return name
    return yaml_name(name)


# Verification


def _verify(
    opened: Opened,
    use: NameOccurrence,
    new: str,
    changes: Sequence[RenameEdit],
    read: Callable[[str], bytes],
    again: Callable[[dict[str, bytes]], Opened],
) -> None:
    try:
        patched = applied(changes, read)
    except Unpatchable as why:
        raise RenameRefused(str(why)) from why
    after = again(patched)
    if after.source.problems or len(after.topologies) != len(opened.topologies):
        raise RenameRefused(f"`{new}` would make the file unreadable")
    for old, now in zip(opened.topologies, after.topologies, strict=True):
        problem = next((candidate for candidate in now.problems if candidate not in old.problems), None)
        if problem is not None and len(now.problems) > len(old.problems):
            raise RenameRefused(f"cannot rename to `{new}`: {problem.message}")
        if not _has_same_meaning(old, now, use, new):
            reason = f"renaming to `{new}` would change the meaning of the topology"
            if old.topology is not None and _has_derived_names(old.topology):
                reason += "; its links derive prefixes or connections from the name, so rename it manually"
            raise RenameRefused(reason)


def _has_derived_names(topology: Topology) -> bool:
    """Return whether the product names something after the brokers: a mirrored topic, or a wire of a cluster."""
    return topology.forwarding.prefixes_copies or any(link.wiring.noun for link in topology.links)


def _has_same_meaning(old: LoadedTopology, now: LoadedTopology, use: NameOccurrence, new: str) -> bool:
    """Return whether the topologies `old` and `now` differ only in that the name of `use` has become `new`."""
    before, after = old.topology, now.topology
    if before is None or after is None:
        return before is None and after is None

    def renamed(names: Iterable[str], kind: str) -> list[str]:
        return [new if kind == use.kind and name == use.name else name for name in names]

    if renamed((broker.id for broker in before.brokers), "broker") != [broker.id for broker in after.brokers]:
        return False
    if renamed((topic.name for topic in before.topics), "topic") != [topic.name for topic in after.topics]:
        return False
    members_before = [sorted(renamed(members, "broker")) for members in _member_lists(before)]
    if members_before != [sorted(members) for members in _member_lists(after)]:
        return False
    return (
        _plain(before) == _plain(after) and _formulas(before) == _formulas(after) and _has_same_sections(old, now, use)
    )


def _member_lists(topology: Topology) -> list[Sequence[str]]:
    """Return the names of the members in each cluster, group and scenario."""
    lists: list[Sequence[str]] = []
    for cluster in topology.clusters:
        lists.append([member.name for member in cluster.members])
    lists += (group.members for group in topology.groups)
    lists += (colour.failed_members for colour in topology.colours)
    return lists


def _plain(value: Any) -> Any:
    """Return a comparable form of a topology, without names and source locations."""
    match value:
        case Place():
            return None
        case FailureLimit():
            return value._replace(names=())
        case dict():
            return sorted((repr(_plain(key)), repr(_plain(member))) for key, member in value.items())
        case list() | tuple() | range():
            return [_plain(member) for member in value]
        case _ if is_dataclass(value):
            omitted = _NAMING_FIELDS.get(type(value), ())
            return [_plain(getattr(value, field.name)) for field in fields(value) if field.name not in omitted]
    return value


def _formulas(topology: Topology) -> list[Any]:
    """Return the specifications with names resolved to indices, and None for each invalid one."""
    names = names_of(topology)
    numbers = {topic.name: number for number, topic in enumerate(topology.topics)}

    def by_number(atom: Atom) -> Atom:
        if isinstance(atom, TopicMatches) and atom.filter in numbers:
            return VariableIn("topic", frozenset({numbers[atom.filter]}))
        return atom

    formulas: list[Any] = []
    for spec in topology.specs:
        try:
            formulas.append(fold(resolve(parse(spec.text, spec.logic), names).formula, by_number))
        except FormulaError:
            formulas.append(None)
    return formulas


def _has_same_sections(old: LoadedTopology, now: LoadedTopology, use: NameOccurrence) -> bool:
    """Return whether the client, site and simulation sections are unchanged, except those naming a renamed topic."""
    for before, after in zip(old.checked, now.checked, strict=True):
        if (before.model is None) != (after.model is None):
            return False
        if before.model is None or after.model is None:
            continue
        for section in ("pubsub", "sites", "delivery", *_SECTIONS_WITH_NAMES):
            old_section, new_section = getattr(before.model, section), getattr(after.model, section)
            if section in _SECTIONS_WITH_NAMES and use.kind == "topic":
                continue
            if _entries(old_section) != _entries(new_section):
                return False
    return True


def _entries(model: Any) -> Any:
    """Convert a section model to plain values, so that a stated default equals an omitted one."""
    if isinstance(model, dict):
        return {key: _entries(member) for key, member in model.items()}
    if isinstance(model, list | tuple):
        return [_entries(member) for member in model]
    if isinstance(model, BaseModel):
        return {key: _entries(member) for key, member in vars(model).items()}
    return model


@dataclass(frozen=True, slots=True)
class NameOccurrence:
    """One occurrence of a name.

    `node` is the scalar that contains the name. `within` is its range in the scalar's text, or None for the whole
    scalar. `declares` is true for the declaration.
    """

    kind: Kind
    name: str
    file: str
    span: Span
    node: ScalarNode
    within: tuple[int, int] | None = None
    declares: bool = False
    in_formula: bool = False


def uses(loaded: LoadedTopology) -> list[NameOccurrence]:
    """Return the occurrences of broker and topic names in a topology's YAML files, once per location."""
    by_location: dict[tuple[str, Span], NameOccurrence] = {}
    names = _Names(loaded)
    for source, document in loaded.documents:
        # Skip documents generated from broker configuration files.
        if document.root is None or source.file in loaded.kinds:
            continue
        for use in names.of(source.file, source.lines, document.root):
            known = by_location.get((use.file, use.span))
            if known is None or (use.declares and not known.declares):
                by_location[use.file, use.span] = use
    return sorted(by_location.values(), key=lambda use: (use.file, use.span))


def scalars(node: Node | None, route: Route) -> Iterator[ScalarNode]:
    """Yield the scalars that match a key path."""
    if node is None:
        return
    if not route:
        if isinstance(node, ScalarNode):
            yield node
        return
    step, rest = route[0], route[1:]
    if step == "@":
        if isinstance(node, MappingNode):
            yield from (entry.key for entry in node.entries)
    elif step == "-":
        if isinstance(node, SequenceNode):
            for item in node.items:
                yield from scalars(item, rest)
    elif step == "*":
        if isinstance(node, SequenceNode):
            below: Sequence[Node] = node.items
        else:
            below = [entry.value for entry in node.entries] if isinstance(node, MappingNode) else ()
        for child in below:
            yield from scalars(child, rest)
    elif isinstance(node, MappingNode):
        entry = node.get(step)
        if entry is not None:
            yield from scalars(entry.value, rest)


def _declarations(roots: Sequence[Node], kind: Kind) -> dict[str, ScalarNode]:
    """Return the scalar that first declares each name."""
    declarations: dict[str, ScalarNode] = {}
    for route in DECLARING_ROUTES[kind]:
        for root in roots:
            for node in scalars(root, route):
                declarations.setdefault(node.text, node)
    return declarations


class _Names:
    """Resolves the names of one topology."""

    def __init__(self, loaded: LoadedTopology) -> None:
        roots = [document.root for _, document in loaded.documents if document.root is not None]
        self._brokers = _declarations(roots, "broker")
        self._topics = _declarations(roots, "topic")
        self._link_ids = {node.text for root in roots for node in scalars(root, ("links", "*", "id"))}
        self._ends = set()
        if loaded.topology is not None:
            brokers = loaded.topology.brokers
            self._ends = {frozenset((brokers[link.tail].id, brokers[link.head].id)) for link in loaded.topology.links}

    def of(self, file: str, lines: Sequence[str], root: Node) -> Iterator[NameOccurrence]:
        """Yield the broker and topic names in one document: whole scalars first, then names inside longer text."""
        for kind, routes, declared in (("broker", BROKER_ROUTES, self._brokers), ("topic", TOPIC_ROUTES, self._topics)):
            for route in routes:
                if route[:2] == ("failures", "recovery") and _is_file(root):
                    continue
                for node in scalars(root, route):
                    yield NameOccurrence(
                        kind,  # type: ignore[arg-type]
                        name=node.text,
                        file=file,
                        span=node.span,
                        node=node,
                        within=None,
                        declares=declared.get(node.text) is node,
                    )
        for route in FAILING_ROUTES:
            for node in scalars(root, route):
                yield from self._failing(file, lines, node)
        for route in _DIRECTION_ROUTES:
            for node in scalars(root, route):
                yield from self._ends_of(file, lines, node, ("->",))
        for route, logic in _FORMULA_ROUTES:
            for node in scalars(root, route):
                yield from self._formula(file, lines, node, logic)

    def _failing(self, file: str, lines: Sequence[str], node: ScalarNode) -> Iterator[NameOccurrence]:
        """Yield the brokers in the name of a failed element. Link names take precedence, as in the resolver."""
        if node.text in self._link_ids:
            return
        ends = list(self._ends_of(file, lines, node, ("--", "->")))
        if ends:
            yield from ends
        elif node.text in self._brokers:
            yield NameOccurrence("broker", node.text, file, node.span, node)

    def _ends_of(
        self, file: str, lines: Sequence[str], node: ScalarNode, signs: Sequence[str]
    ) -> Iterator[NameOccurrence]:
        """Yield the two brokers in ``a--b`` or ``a->b``."""
        text = node.text
        for sign in signs:
            for left, right in endpoint_splits(text, sign):
                if frozenset((left, right)) in self._ends and {left, right} <= self._brokers.keys():
                    yield from self._part(file, lines, node, (0, len(left)), "broker")
                    yield from self._part(file, lines, node, (len(text) - len(right), len(text)), "broker")
                    return

    def _formula(self, file: str, lines: Sequence[str], node: ScalarNode, logic: Logic) -> Iterator[NameOccurrence]:
        try:
            tree = parse(node.text, logic)
        except FormulaError:
            return
        for kind, start, end in self._in_formula(tree):
            yield from self._part(file, lines, node, (start, end), kind, in_formula=True)

    def _part(
        self,
        file: str,
        lines: Sequence[str],
        node: ScalarNode,
        within: tuple[int, int],
        kind: Kind,
        *,
        in_formula: bool = False,
    ) -> Iterator[NameOccurrence]:
        span = inside(node, lines, *within)
        if span is not None:
            name = node.text[slice(*within)]
            yield NameOccurrence(kind, name, file, span, node, within, in_formula=in_formula)

    def _in_formula(self, node: Formula) -> Iterator[tuple[Kind, int, int]]:
        """Yield (kind, start, end) for each broker and topic in a formula, excluding quotes."""
        match node:
            case NameNode() if not node.quoted:
                yield from self._parts(node)
            case SetNode(items=items):
                for item in items:
                    yield from self._in_formula(item)
            case Unary(operand=operand):
                yield from self._in_formula(operand)
            case Binary(operator="=" | "!=" | "in", left=left, right=right):
                kinds = {kind for side in (left, right) if (kind := _variable(side)) is not None}
                for side in (left, right):
                    terms = side.items if isinstance(side, SetNode) else (side,)
                    for term in terms:
                        value = self._value(term, kinds)
                        if value is not None:
                            yield value
                        else:
                            yield from self._in_formula(term)
            case Binary(left=left, right=right):
                yield from self._in_formula(left)
                yield from self._in_formula(right)
            case _:
                pass

    def _value(self, node: Formula, kinds: set[Kind]) -> tuple[Kind, int, int] | None:
        """Return the kind and range of a term that names a broker or topic, if it is compared with that kind."""
        if not isinstance(node, NameNode) or _variable(node) is not None:
            return None
        quote = 1 if node.quoted else 0
        for kind, names in (("broker", self._brokers), ("topic", self._topics)):
            if kind in kinds and node.text in names:
                return kind, node.start + quote, node.end - quote
        return None

    def _parts(self, node: NameNode) -> Iterator[tuple[Kind, int, int]]:
        """Yield the brokers in ``publisher1.pub_bro2``, ``publisher1.pub_topic`` and ``broker1.state``."""
        if match := _ATTACHED.fullmatch(node.text) or _OF_TOPIC.fullmatch(node.text):
            label, start = match["label"], node.start + match.start("label")
            broker = label if label in self._brokers else _FURTHER.sub("", label)
            if broker in self._brokers and label.startswith(broker):
                yield "broker", start, start + len(broker)
            if "broker" in match.groupdict() and match["broker"] in self._brokers:
                yield "broker", node.start + match.start("broker"), node.start + match.end("broker")
        elif match := _STATE.fullmatch(node.text):
            text = match["broker"]
            skipped = 0 if text in self._brokers else len(text) - len(text.removeprefix("broker"))
            if text[skipped:] in self._brokers:
                yield "broker", node.start + skipped, node.start + len(text)


def _variable(node: Formula) -> Kind | None:
    """Return whether a formula variable holds a broker or a topic, or None for other nodes."""
    if not isinstance(node, NameNode) or node.quoted:
        return None
    if node.text in BROKER_VARIABLES:
        return "broker"
    return "topic" if node.text == "topic" or _OF_TOPIC.fullmatch(node.text) else None


def _is_file(root: Node) -> bool:
    """Return whether the recovery routes are in a separate file."""
    files = list(scalars(root, ("failures", "recovery", "file")))
    return bool(files)
