"""Find the broker and topic names in topology files: in keys, values, link names and formulas.

Key paths list where names can occur. A test compares them with the resolver's look-ups.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from itertools import product
from typing import Literal, TypeAlias

from momlint.analysers.temporal.formula import BROKER_VARIABLES
from momlint.analysers.temporal.parse import Logic, parse
from momlint.analysers.temporal.syntax import Binary, FormulaError, NameNode, SetNode, Unary
from momlint.analysers.temporal.syntax import Node as Formula
from momlint.findings import Span
from momlint.model.topology.load import LoadedTopology
from momlint.model.topology.resolution.links import endpoint_splits
from momlint.model.topology.spellings import WRITTEN_SCENARIO_PATHS
from momlint.source import MappingNode, Node, ScalarNode, SequenceNode, inside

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
