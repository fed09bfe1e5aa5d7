"""Complete keys and values from the JSON Schema, and names from the topology.

Text is rarely valid YAML while the user types. This module parses the text before the cursor, with a marker appended
and open brackets closed. The marker's position in the tree determines the completions.
"""

from __future__ import annotations

import functools
import re
from collections.abc import Iterable, Iterator, Sequence
from itertools import chain
from typing import TYPE_CHECKING, Any, Literal, NamedTuple

from momlint.model.topology.spellings import WRITTEN_SCENARIO_PATHS
from momlint.source import Node, ScalarNode, SequenceNode, read_source
from momlint.tools.fixing.renaming import (
    BROKER_ROUTES,
    COLOUR_ROUTES,
    DECLARING_ROUTES,
    FAILING_ROUTES,
    TOPIC_ROUTES,
    Route,
    scalars,
    written,
)

if TYPE_CHECKING:
    from momlint.model.topology.load import LoadedTopology

#: A unique marker for the cursor position.
_MARK = "momlint-cursor-7f3a"
#: The partial word before the cursor.
_WORD = re.compile(r"[^\s,\[\]{}\"'#&*!|>%@`]*\Z")
#: The start of a comment, in which nothing is completed.
_COMMENT = re.compile(r"(?:^|\s)#")


#: The items that name a broker or a client.
_END_ROUTES: Sequence[Route] = [("topics", "*", role, "*") for role in ("publishers", "subscribers", "never")]
#: Where each field of `DeclaredNames` is declared. Only a deployment has clients.
_DECLARATIONS: Sequence[Sequence[Route]] = (
    DECLARING_ROUTES["broker"],
    DECLARING_ROUTES["topic"],
    [("links", "*", "id")],
    [(*path, "@") for path in WRITTEN_SCENARIO_PATHS],
    [("groups", "@")],
)


class CompletionOffer(NamedTuple):
    """A completion item. `insert` replaces the partial word, and `detail` is a short description."""

    label: str
    insert: str
    kind: Literal["key", "value", "broker", "topic", "link", "colour", "group", "client"]
    detail: str = ""
    documentation: str = ""


class DeclaredNames(NamedTuple):
    """The declared names of each kind, in file order."""

    brokers: Sequence[str] = ()
    topics: Sequence[str] = ()
    links: Sequence[str] = ()
    colours: Sequence[str] = ()
    groups: Sequence[str] = ()
    clients: Sequence[str] = ()
    #: The `brokers` that are members of clusters. Only scenarios and groups can name them.
    members: Sequence[str] = ()

    @classmethod
    def under(cls, root: Node) -> DeclaredNames:
        """Return the names declared under `root`. Only links with an explicit id count."""
        declared = ([node for route in routes for node in scalars(root, route)] for routes in _DECLARATIONS)
        return cls(*([node.text for node in nodes if node.text != _MARK] for nodes in declared))

    @classmethod
    def union(cls, several: Iterable[DeclaredNames]) -> DeclaredNames:
        """Return each name once, in order of first occurrence."""
        return cls(*([*dict.fromkeys(chain(*lists))] for lists in zip(*several, strict=True)))


class Cursor(NamedTuple):
    """The cursor's key path, whether it is on a key, and the sibling keys."""

    path: tuple[str | int, ...]
    is_key: bool
    beside: frozenset[str] = frozenset()


def word_before(before: str) -> str:
    """Return the partial word at the end of `before`."""
    match = _WORD.search(before)
    word = match[0] if match is not None else ""
    # The colon after a key ends the word.
    return word[word.rfind(":") + 1 :] if word.endswith(":") else word


def offers(before: str, names: DeclaredNames) -> list[CompletionOffer]:
    """Return the completions at the end of the text `before`."""
    word = word_before(before)
    by_label: dict[str, CompletionOffer] = {}
    for cursor, root in cursors(before[: len(before) - len(word)]):
        known = DeclaredNames.union([names, DeclaredNames.under(root)])
        for offer in (*_keys(cursor), *_values(cursor, known)):
            by_label.setdefault(offer.label, offer)
    return list(by_label.values())


def cursors(before: str) -> Iterator[tuple[Cursor, Node]]:
    """Yield the possible positions of the cursor in the YAML structure: on a key, on a value, or both.

    Each is (cursor, root node).
    """
    line = before[before.rfind("\n") + 1 :]
    if _COMMENT.search(_without_quoted(line)):
        return
    closing = _closing(before)
    seen = set()
    for text in (f"{before}{_MARK}: x{closing}", f"{before}{_MARK}{closing}"):
        source = read_source(text.encode("utf-8", "surrogatepass"))
        root = source.documents[-1].root if source.documents else None
        if root is None or any(problem.code == "MOM101" for problem in source.problems):
            continue  # The text is not valid YAML with the marker in this role.
        cursor = _find(root, ())
        if cursor is not None and cursor not in seen:
            seen.add(cursor)
            yield cursor, root


def names_in(loaded: LoadedTopology) -> DeclaredNames:
    """Return the names declared in the readable parts of a topology."""
    names = DeclaredNames.union(
        DeclaredNames.under(document.root) for _, document in loaded.documents if document.root is not None
    )
    if loaded.topology is None:
        return names._replace(links=[])
    brokers = [*map(loaded.topology.names.shown, names.brokers), *loaded.origins.broker_rows.declared]
    brokers += loaded.origins.members
    members = [member.name for cluster in loaded.origins.members.values() for member in cluster]
    clients = [hop.client for hop in loaded.topology.client_hops if not hop.is_observer]
    links = [link.id for link in loaded.topology.links]
    return names._replace(brokers=brokers, clients=clients, links=links, members=members)


# Cursor position


def _find(node: Node, path: tuple[str | int, ...]) -> Cursor | None:
    """Return the position of the cursor's marker below `node`, or None. `path` is the key path of `node`."""
    if isinstance(node, ScalarNode):
        return Cursor(path, is_key=False) if node.text == _MARK else None
    if isinstance(node, SequenceNode):
        for index, item in enumerate(node.items):
            if cursor := _find(item, (*path, index)):
                return cursor
        return None
    for entry in node.entries:
        if entry.key.text == _MARK:
            beside = frozenset(sibling.key.text for sibling in node.entries) - {_MARK}
            return Cursor(path, is_key=True, beside=beside)
        if cursor := _find(entry.value, (*path, entry.key.text)):
            return cursor
    return None


def _closing(text: str) -> str:
    """Return the closing brackets that the text lacks."""
    unclosed: list[str] = []
    for line in map(_without_quoted, text.splitlines()):
        comment = _COMMENT.search(line)
        code = line[: comment.start()] if comment else line
        for character in code:
            if character in "[{":
                # This also counts a bracket inside a plain scalar, which YAML treats as text.
                unclosed.append("]" if character == "[" else "}")
            elif unclosed and character == unclosed[-1]:
                unclosed.pop()
    return "".join(reversed(unclosed))


def _without_quoted(line: str) -> str:
    """Remove quoted strings from a line. An unclosed string extends to the end of the line."""
    return re.sub(r"""(?<![\w])"(?:[^"\\]|\\.)*(?:"|\Z)|(?<![\w])'(?:[^']|'')*(?:'|\Z)""", "", line)


# Completion items


def _keys(cursor: Cursor) -> Iterator[CompletionOffer]:
    """Yield the schema keys that are allowed at the cursor."""
    if not cursor.is_key:
        return
    for schema in _schemas(cursor.path):
        taken = cursor.beside | _instead(schema, cursor.beside)
        for key, subschema in schema.get("properties", {}).items():
            if key not in taken:
                yield CompletionOffer(key, f"{key}: ", "key", documentation=subschema.get("description", ""))


def _instead(schema: dict[str, Any], beside: frozenset[str]) -> frozenset[str]:
    """Return the keys that existing keys exclude. For example, `between` excludes `from` and `to`."""
    forms = [frozenset(form["required"]) for form in schema.get("oneOf", ()) if "required" in form]
    forms += [frozenset([key]) for key in schema.get("not", {}).get("required", ())]
    chosen = [form for form in forms if form & beside]
    return frozenset().union(*forms).difference(*chosen) if chosen else frozenset()


def _values(cursor: Cursor, names: DeclaredNames) -> Iterator[CompletionOffer]:
    """Yield the declared names and the schema's fixed values that are allowed at the cursor."""
    route = cursor.path if not cursor.is_key else (*cursor.path, "@")
    if _fits(route, BROKER_ROUTES) and not _fits(route, DECLARING_ROUTES["broker"]):
        omitted = cursor.beside.union(names.members)
        yield from (_name(name, "broker", cursor) for name in names.brokers if name not in omitted)
    if _fits(route, _END_ROUTES):
        yield from (_name(name, "client", cursor) for name in names.clients if name not in names.brokers)
    if _fits(route, [(*end, "client") for end in _END_ROUTES]):
        yield from (_name(name, "client", cursor) for name in names.clients)
    if _fits(route, TOPIC_ROUTES) and route != ("topics", "@"):
        yield from (_name(name, "topic", cursor) for name in names.topics)
    if _fits(route, FAILING_ROUTES):
        yield from (_name(name, "link", cursor) for name in names.links)
        yield from (_name(name, "broker", cursor) for name in names.brokers)
        if route[0] != "groups":
            yield from (_name(name, "group", cursor) for name in names.groups)
    if _fits(route, COLOUR_ROUTES):
        yield from (_name(name, "colour", cursor) for name in names.colours)
    if cursor.is_key:
        return
    for schema in _schemas(cursor.path):
        words = [*schema.get("enum", ()), *([schema["const"]] if "const" in schema else [])]
        if schema.get("type") == "boolean" and not words and "string" not in str(schema.get("anyOf", "")):
            words = ["true", "false"]
        for word in words:
            yield CompletionOffer(str(word), str(word), "value", documentation=schema.get("description", ""))


def _name(
    name: str, kind: Literal["broker", "topic", "link", "colour", "group", "client"], cursor: Cursor
) -> CompletionOffer:
    return CompletionOffer(name, written(name, "") + (": " if cursor.is_key else ""), kind, detail=kind)


def _fits(route: Sequence[str | int], routes: Sequence[Route]) -> bool:
    """Return whether a key path matches one of `routes`."""
    return any(len(pattern) == len(route) and all(map(_fits_step, pattern, route)) for pattern in routes)


def _fits_step(step: str, part: str | int) -> bool:
    if step == "-":
        return isinstance(part, int)
    return step == part or (step == "*" and part != "@")


@functools.cache
def _schema() -> dict[str, Any]:
    from momlint.model.topology import json_schema
    from momlint.readers.products.registry import PRODUCTS

    return json_schema(PRODUCTS)


def models_at(path: Sequence[str | int]) -> list[str]:
    """Return the names of the models that the mapping at a key path can have. The top level has the empty name."""
    return [schema["title"] for schema in _schemas(path) if "properties" in schema] if path else [""]


def _schemas(path: Sequence[str | int]) -> list[dict[str, Any]]:
    """Return the schemas for the value at a key path."""
    schemas = _unfolded(_schema())
    for step in path:
        below: list[dict[str, Any]] = []
        for schema in schemas:
            if isinstance(step, int):
                below += _unfolded(schema.get("items"))
            elif step in schema.get("properties", {}):
                below += _unfolded(schema["properties"][step])
            else:
                below += _unfolded(schema.get("additionalProperties"))
        schemas = below
    return schemas


def _unfolded(schema: Any) -> list[dict[str, Any]]:
    """Return a schema and its alternatives, with references resolved."""
    if not isinstance(schema, dict):
        return []
    if "$ref" in schema:
        return _unfolded(_schema()["$defs"][schema["$ref"].rpartition("/")[2]])
    schemas = [schema]
    for alternative in (*schema.get("anyOf", ()), *schema.get("oneOf", ()), *schema.get("allOf", ())):
        schemas += _unfolded(alternative)
    return schemas
