"""Converts pydantic validation errors into findings with source locations, and words their help.

The help rewrites a value that has the wrong shape, such as a list of topics. It puts a single value in a list only if
that can be right. It also advises on a ``routing.product``, a link's ``kind`` or a ``tolerate`` that is a real word,
but not one of momlint.

A value such as ``latency_ms: "{ms}"`` is no mistake, but can be validated only with a row of its entry. `set_aside`
keeps it for later.

This module is imported only when validation fails.
"""

from __future__ import annotations

import json
import re
from collections.abc import Iterable, Sequence
from typing import TYPE_CHECKING, Any, Final, NamedTuple, TypeAlias, TypeGuard

from pydantic import ValidationError

from momlint.base.name_patterns import VARIABLE
from momlint.base.phrasing import Phrase, counted, fields_of, listed, phrase, reworded
from momlint.base.spelling import nearest
from momlint.findings import Draft, Place, RelatedDraft
from momlint.model.facts.forwarding import FORWARDING
from momlint.model.topology.model import TopologyFile
from momlint.model.topology.sections.field_types import LARGEST_COUNT, MAX_DIGITS, is_table
from momlint.model.topology.sections.protocol_keys import NOTE_KEYS
from momlint.model.topology.validation.examples import value_help
from momlint.model.topology.validation.guessed_keys import MeantKey
from momlint.model.topology.validation.nearest import did_you_mean
from momlint.model.topology.validation.quick import NULL_KEY, NULL_SEGMENT, is_null, shape
from momlint.model.topology.validation.unknown_keys import UnknownKey, home_of, known_fields, meant_key, slot
from momlint.source import MappingEntry, MappingNode, Node, ScalarNode, SequenceNode
from momlint.source.special_spaces import stray_character_advice

if TYPE_CHECKING:
    from pydantic_core import ErrorDetails


#: The errors of a text in the place of a number, a boolean, a keyword or an amount with a unit.
_NOT_TEXT = ("momlint_number", "momlint_flag", "momlint_amount", "literal_error")

Path: TypeAlias = tuple[str | int, ...]

#: An error that repeats more often than this becomes one finding with related locations.
_MAX_ALIKE = 10
_MAX_RELATED = 20
#: The types of error that may have a corrected line. Those that have one are merged from the first repeat.
_WRONG_SHAPES = ("dict_type", "list_type", "model_type", "string_type", "momlint_number", "momlint_flag")
_TYPED_VALUES = ("momlint_number", "momlint_flag", "momlint_amount")
#: A group of three digits, with any unit.
_THOUSANDS = re.compile(r"[0-9]{3}(?:/?[a-z]+)?")
_CORRECTED = "corrected"
#: The sections whose names and keys are common words, which a design uses in another sense.
_RARE_SECTIONS = ("pubsub", "delivery", "simulation", "changes", "name", "sites", "clients", "groups", "queues")

#: The reason and help text for each kind of number that cannot be represented.
_NUMBERS = {
    "momlint_digits": (
        phrase("too-many-digits", limit=MAX_DIGITS),
        f"round it to {MAX_DIGITS} digits, or use another unit",
    ),
    "momlint_huge": (phrase("number-too-large"), "the limit is 1e15 (for counts: 2,147,483,647)"),
    "momlint_tiny": (phrase("number-too-small"), "use another unit"),
    "finite_number": (phrase("number-not-finite"), ""),
}

#: The sections that map names to attributes.
_NAMED: Final = ("brokers", "topics", "sites", "clients")
#: The most entries, and the deepest nesting, that a correction shows.
_MAX_ENTRIES: Final = 5
_MAX_DEPTH: Final = 4
_SCALAR_ERRORS: Final = ("string_type", "momlint_number", "momlint_flag")
_PLAIN: Final = re.compile(r"\w[\w./+#-]*")
#: A two-way link as text: `a <-> b`, `a--b`, `a - b`, `a, b` or `a b`. The groups are the two brokers.
_TWO_WAY: Final = re.compile(r"(\S+?)(?:\s*(?:<->|--)\s*|\s+-\s+|\s*,\s*|\s+)([^\s>]\S*)")
#: A one-way link as text: `a -> b` or `a-->b`. The groups are the source and the target.
_ONE_WAY: Final = re.compile(r"(\S+?)\s*(?<!<)-?->\s*(\S+)")

#: The ``routing`` section to write for other products. The values are those of their configuration files' defaults.
ROUTING_OF_OTHERS: Final = {
    "{product: kafka}": "mirrormaker mirrormaker2 mm2 redpanda confluent msk strimzi",
    "{product: qpid}": "skupper qdrouterd",
    "{protocol: relay, syntax: jms, guard: {visited: broker, once: true, hops: 1}}": "activemq",
    "{protocol: relay, syntax: amqp, guard: {split_horizon: connection}}": "artemis",
    "{protocol: relay, syntax: mqtt}": "emqx hivemq nanomq rsmb vernemq mqtt",
}
#: What else to write for a product whose kinds of link differ in their loop prevention.
_LINK_ADVICE: Final = {
    "artemis": ", which describes AMQP federation; also give `unguarded: true` to each core bridge, AMQP sender and "
    "AMQP receiver, and `max_hops: 1` to each link of core federation",
}
_ANY_PRODUCT: Final = (
    "for another product, write `routing: {protocol: relay, syntax: mqtt}` with its own `syntax` and `guard` if its "
    "brokers bridge, or `routing: {protocol: shortest-path}` if they compute routes"
)
_DUPLICATES: Final = "write `allow` if the subscribers accept several copies; without the key, each must get one"
_KIND_ADVICE: Final = {
    "write `route`, which joins the servers of a NATS cluster": "cluster mesh",
    "write `gateway`, which joins the clusters of a NATS supercluster": "supercluster",
    "write `leaf`, and name the leaf node first": "leafnode leafnodes remote",
    "write `leaf` or `gateway`, and `durable: true`, which stands for a JetStream source; the key `placement` of a "
    "topic names the cluster of its stream": "source sources sourcing jetstream jetstreamsource streamsource stream",
    "remove `kind`: with `product: kafka`, a link is a flow that adds the name of its source": "default mirror mm2 "
    "mirrormaker prefix defaultreplicationpolicy",
    "remove `kind`: with `product: mosquitto`, a link is a bridge": "bridge mqtt",
    "write `identity`": "identityreplicationpolicy",
    "write `federation`, from the upstream to the downstream": "upstream downstream federated federate",
    "write `shovel`, from the source to the destination": "dynamicshovel staticshovel",
}
#: The advice for a word of ``tolerate``, without a leading ``single``, ``one`` or ``any`` and a final s.
_TOLERATE_ADVICE: Final = {
    "write `{zones: 1}`; in a design, also give the brokers a `zone`": "zone az availabilityzone rack",
    "write `{sites: 1}`, and give the brokers a `site`": "site region datacenter datacentre dc",
    "write `{clusters: 1}`": "cluster",
    "write `single-broker`, which also counts a broker of a cluster": "node member server broker",
}

#: The words that answer "which?" without naming anything.
_NOTHING: Final = frozenset({"false", "no", "off", "none"})
_NO_NAMES: Final = _NOTHING | {"true", "yes", "on", "all", "any", "everyone"}


class Mistakes:
    """Builds the findings for the validation errors of one document."""

    def __init__(self, root: MappingNode, document: int) -> None:
        self.root = root
        self.document = document
        self.drafts: list[Draft] = []
        #: See `ValidatedDocument.unknown_keys`.
        self.unknown_keys: dict[Place, UnknownKey] = {}
        #: The path of each key that a finding has suggested.
        self.suggested: set[Path] = set()
        self.indices: dict[int, dict[str, MappingEntry]] = {}

    def draft(self, place: Place, message: str, help_: str, related: Sequence[RelatedDraft] = ()) -> None:
        self.drafts.append(Draft("MOM102", place, message, help_, related=related))

    def report(self, plain: dict[Any, Any], details: Sequence[ErrorDetails]) -> list[Draft]:
        """Return the findings for the validation errors of `plain`, which must be the complete, unmodified tree."""
        extras: dict[Path, list[str]] = {}
        located = self.located(plain, details)
        for detail, path, _ in located:
            if detail["type"] == "extra_forbidden":
                extras.setdefault(path[:-1], []).append(str(path[-1]))
        # The location, message and help text of each error, grouped so that repeats can share one finding.
        groups: dict[tuple[object, ...], list[tuple[Place, str, str]]] = {}
        lacking: dict[Path, list[str]] = {}
        for detail, path, _ in located:
            if detail["type"] == "missing" and not self.is_misspelt(detail["loc"], extras.get(path, ())):
                lacking.setdefault(path, []).append(str(detail["loc"][-1]))
        for detail, path, at_key in located:
            if detail["type"] == "missing":
                # Report all missing fields of an entry in one finding.
                missing = lacking.pop(path, [])
                if not missing:
                    continue
                place, message, help_ = self.explain_missing(path, missing)
            else:
                place, message, help_ = self.explain(detail, path, at_key)
            # Group errors by type, section and field.
            pattern = tuple(
                segment if isinstance(segment, str) and (index == 0 or index == len(path) - 1) else "*"
                for index, segment in enumerate(path)
            )
            group: tuple[object, ...] = detail["type"], pattern, detail["loc"][-1:]
            if detail["type"] in _WRONG_SHAPES and not at_key:
                correction = corrected(plain, path, self.node_at(path), detail["type"])
                if correction is not None:
                    group, help_ = (_CORRECTED, pattern), f"write `{correction}`"
                elif detail["type"] == "list_type" and means_nothing(self.node_at(path)):
                    help_ = f"remove it, or {help_}"
            if len(path) > 3 and is_unquoted_variable(self.node_at(path[:-1])):
                help_ = f'write `"{{{path[-1]}}}"` for a variable, because YAML reads bare braces as a mapping'
            groups.setdefault(group, []).append((place, message, help_))
        for group, alike in groups.items():
            if len(alike) <= (1 if group[0] == _CORRECTED else _MAX_ALIKE):
                for place, message, help_ in alike:
                    self.draft(place, message, help_)
                continue
            place, message, help_ = alike[0]
            related = [RelatedDraft(other, "the same error occurs here") for other, _, _ in alike[1 : 1 + _MAX_RELATED]]
            if len(alike) == 2:
                self.draft(place, phrase("same-error-once", message=message), help_, related)
            else:
                self.draft(place, phrase("same-error", message=message, count=len(alike) - 1), help_, related)
        return self.drafts

    def located(self, plain: dict[Any, Any], details: Sequence[ErrorDetails]) -> list[tuple[ErrorDetails, Path, bool]]:
        """Return each error with the result of `route_of`. A cell that entries share through an anchor counts once."""
        located = []
        wrong_cells: set[int] = set()
        for detail in details:
            path, at_key = route_of(plain, detail["loc"])
            if path[2:3] == ("for_each",):
                if id(self.node_at(path)) in wrong_cells:
                    continue
                wrong_cells.add(id(self.node_at(path)))
            located.append((detail, path, at_key))
        return located

    def wrong_word(self, path: Path, words: Sequence[str], help_: str) -> Draft:
        """Return the finding for a scalar that is not one of `words`."""
        node = self.node_at(path)
        assert isinstance(node, ScalarNode)
        message = phrase(
            "wrong-type",
            label=self.label(path),
            takes=" or ".join(words),
            found=shape(node),
            hint=did_you_mean(node.text, words),
        )
        return Draft("MOM102", Place(self.document, self.as_written(path), "value"), message, help_)

    def is_misspelt(self, missing: tuple[str | int, ...], extras: Iterable[str]) -> bool:
        """Return whether one of the unknown fields is a misspelling of the missing field."""
        known = known_fields(missing[:-1])
        return any(meant_key((*missing[:-1], extra), known) == MeantKey(str(missing[-1])) for extra in extras)

    def explain_missing(self, path: Path, missing: Sequence[str]) -> tuple[Place, str, str]:
        place = Place(self.document, self.as_written(path), "key")
        names = listed(missing, len(missing))
        return place, phrase("missing-fields", label=self.label(path), names=names), f"add {names}"

    def explain(self, detail: ErrorDetails, path: Path, at_key: bool) -> tuple[Place, str, str]:
        """Return the location, message and help text for a validation error."""
        kind = detail["type"]
        place_path = self.as_written(path)
        if kind in ("extra_forbidden", "invalid_key"):
            return self.unknown_field(detail["loc"], path, place_path)
        node = self.node_at(path)
        if kind == "momlint_ends":
            return (
                Place(self.document, (*place_path, detail["msg"]), "key"),
                phrase("link-both-forms", label=self.label(path), key=detail["msg"]),
                "keep `between`, or keep `from` and `to`",
            )
        if kind == "momlint_no_ends":
            lacks = "endpoints" if detail["msg"] == "between" else f"`{detail['msg']}`"
            return (
                Place(self.document, place_path, "key"),
                phrase("missing-fields", label=self.label(path), names=lacks),
                "write `between: [a, b]` for a two-way link, or `from: a` and `to: b` for a one-way link",
            )
        if kind == "momlint_logic":
            if detail["msg"] == "ltl":
                return (
                    Place(self.document, (*place_path, "ltl"), "key"),
                    phrase("ctl-and-ltl", label=self.label(path)),
                    "write two specifications",
                )
            return Place(self.document, place_path, "key"), phrase("no-formula", label=self.label(path)), ""
        if kind == "momlint_set":
            return self.explain_scenario_lists(detail["msg"], path)
        if at_key:
            if path and path[-1] == NULL_SEGMENT:
                return (
                    Place(self.document, place_path, "key"),
                    phrase("null-key", label=self.label(path[:-1])),
                    "to use this word as an id, put it in quotes",
                )
            return (
                Place(self.document, place_path, "key"),
                phrase("empty-key", label=self.label(path[:-1])),
                "",
            )
        expected = slot(detail["loc"])
        found = shape(node)
        if kind in ("too_short", "too_long") and isinstance(node, SequenceNode):
            count = len(node.items)
            found = f"{count} item" + ("" if count == 1 else "s")
        elif isinstance(node, SequenceNode) and node.items and _takes_list_of_ids(path):
            found = reworded(_unlike_ids(node), found)
        hint = ""
        if kind == "literal_error" and isinstance(node, ScalarNode):
            words = [word.strip("'") for word in str(detail["ctx"]["expected"]).replace(" or ", ", ").split(", ")]
            hint = did_you_mean(node.text, words)
            if (advice := advice_for_word(path, node.text, is_misspelt=bool(hint))) is not None:
                message = phrase("wrong-type", label=self.label(path), takes=expected.takes, found=found, hint="")
                return Place(self.document, place_path, "value"), message, advice
        takes = expected.takes or phrase("another-kind")
        if kind in _NUMBERS:
            why, help_ = _NUMBERS[kind]
            return (
                Place(self.document, place_path, "value"),
                phrase("unusable-number", label=self.label(path), takes=takes, found=found, why=why),
                help_,
            )
        if kind == "less_than_equal" and detail["ctx"]["le"] > 1:  # a probability already states its range
            limit = detail["ctx"]["le"]
            most = f"{limit:,.0f}" if limit <= LARGEST_COUNT else f"{limit:g}".replace("e+", "e")
            takes = phrase("at-most", takes=takes, most=most)
        help_ = detail["msg"] if kind == "momlint_amount" else value_help(detail["loc"], path)
        if kind == "literal_error":
            help_ = f"write `{fields_of(hint)['near']}`" if hint else "write one of these words"
        elif is_null(node) and takes == "an id":
            help_ = "to use the word null as an id, put it in quotes"
        elif isinstance(node, ScalarNode):
            help_ = self.scalar_advice(kind, node, place_path) or help_
        return (
            Place(self.document, place_path, "value"),
            phrase("wrong-type", label=self.label(path), takes=takes, found=found, hint=hint),
            help_,
        )

    def scalar_advice(self, kind: str, node: ScalarNode, path: Path) -> str:
        """Return the advice for a scalar whose spelling causes an error of some `kind`, or else an empty string."""
        if kind in _TYPED_VALUES and "{" in node.text:
            return "a variable must be the whole value here, and needs a `for_each` with rows in the same entry"
        return self.comma_advice(path) or stray_character_advice(node.text)

    def explain_scenario_lists(self, fault: str, path: Path) -> tuple[Place, str, str]:
        """Explain the `fault` that `has_one_set` found in the recovery route at `path`."""
        written, label = self.as_written(path), self.label(path)
        if fault == "none":
            help_ = "list the failure scenarios in which the route applies"
            return Place(self.document, written, "key"), phrase("row-without-colours", label=label), help_
        if fault == "both":
            place = Place(self.document, (*written, "colours"), "key")
            return place, phrase("scenarios-and-colours", label=label), "merge the two lists under one key"
        if fault == "colours":
            message = phrase("row-both-forms", label=label)
        else:
            message = phrase("row-scenarios-and-except", label=label)
        help_ = f"keep either `{fault}` (where the route applies) or `except` (where it does not)"
        return Place(self.document, (*written, "except"), "key"), message, help_

    def unknown_field(self, location: Path, path: Path, place_path: Path) -> tuple[Place, str, str]:
        key = str(place_path[-1])
        known = known_fields(location[:-1])
        home = home_of(key)
        parent = f"in {self.label(path[:-1])}" if len(path) > 1 else phrase("at-top-level")
        meant = meant_key(place_path, known)
        message = phrase("unknown-field", key=key, parent=parent)
        if path[0] == "topics" and "availab" in key.lower():
            help_ = "a topic cannot require an availability; `momlint check --report availability` computes it"
            return Place(self.document, place_path, "key"), message, help_
        place = Place(self.document, place_path, "key")
        if advice := self.comma_advice(place_path):
            return place, message, advice
        if meant is None and home is not None and home != path[0] and self.may_mean_section(home, key):
            where = f"under `{home}`" if home else "at the top level"
            return place, message, f"`{key}` belongs {where}"
        if meant is not None and not meant.advice:
            if self.is_taken(path[:-1], meant.key):
                meant = meant._replace(advice=f"there can be only one `{meant.key}`, so merge the keys or remove this")
            else:
                message = phrase("with-suggestion", message=message, near=meant.key)
                self.suggested.add((*path[:-1], meant.key))
        self.unknown_keys[place] = UnknownKey(list(known), meant)
        return place, message, ""

    def comma_advice(self, path: Path) -> str:
        """Return the advice for a key that is the rest of an earlier value, or else an empty string."""
        if number := self.split_number(path):
            return f"write `{number}` without a thousands separator, because a comma ends a value in braces"
        mapping = self.node_at(path[:-1])
        if not isinstance(mapping, MappingNode):
            return ""
        earlier = None
        for key, value in mapping.pairs():
            if not isinstance(value, ScalarNode) or value.text:
                is_unquoted = isinstance(value, ScalarNode) and value.plain
                earlier = key if is_unquoted and (key.text in NOTE_KEYS or path[-2:-1] == ("config",)) else None
            elif key.text == path[-1] and earlier is not None and earlier.start_line == key.start_line:
                return f"put the whole value of `{earlier.text}` in quotes, because a comma ends a value in braces"
        return ""

    def split_number(self, path: Path) -> str | None:
        """Return the whole value, if the key at a path is a part of one such as ``120,000`` or ``1,200/min``."""
        mapping, values = self.node_at(path[:-1]), [""]
        if not isinstance(mapping, MappingNode):
            return None
        found = None
        for key, value in mapping.pairs():
            text = value.text if isinstance(value, ScalarNode) else ""
            if values[-1].isdecimal() and not text and _THOUSANDS.fullmatch(key.text):
                values[-1] += key.text
                found = len(values) - 1 if key.text == path[-1] else found
            else:
                values.append(text)
        return None if found is None else values[found]

    def may_mean_section(self, home: str, key: str) -> bool:
        """Return whether a key may be meant for its `home`. A rare section counts only if the document has it."""
        section = home or key
        return section not in _RARE_SECTIONS or (bool(home) and self.root.get(section) is not None)

    def is_taken(self, parent: Path, key: str) -> bool:
        """Return whether a mapping has a key, or will have it once an earlier unknown key is renamed."""
        return self.child(self.node_at(parent), key) is not None or (*parent, key) in self.suggested

    def label(self, path: Path) -> str:
        """Describe the node at `path` for a message, such as "`cost` of link 2"."""
        written = self.as_written(path)
        match path:
            case ():
                return "the topology"
            case ("brokers" | "topics" | "groups" | "sites" | "clients" as section, _):
                return f"{section[:-1]} `{written[1]}`"
            case ("links", int(index)):
                return f"link {index + 1}"
            case ("specs", int(index)):
                return f"specification {index + 1}"
            case ("failures", "colours" | "colors" | "scenarios", _):
                return reworded(f"scenario `{written[2]}`", f"colour `{written[2]}`")
            case ("failures", "recovery", _, int(index)):
                return f"row {index + 1} of broker `{written[2]}`"
            case ("pubsub", "messages" | "clients" as section, _):
                return f"{'role' if section == 'clients' else 'message'} `{written[2]}`"
            case ("pubsub", "clients", _, "steps", int(index)):
                return f"step {index + 1} of role `{written[2]}`"
            case ("pubsub", "properties", int(index)):
                return f"property {index + 1}"
            case (*_, str()) if path[1:] and path[0] in (
                "brokers",
                "topics",
                "links",
                "specs",
                "pubsub",
                "sites",
                "delivery",
                "clients",
                "simulation",
            ):
                return _part_of(f"`{written[-1]}`", self.label(path[:-1]))
            case (*_, str()):
                return f"`{written[-1]}`"
            case (*_, int(index)):
                return _part_of(f"item {index + 1}", self.label(path[:-1]))
        return "this"

    # -- nodes -----------------------------------------------------------------------------------------------

    def index(self, node: MappingNode) -> dict[str, MappingEntry]:
        """Return the entries of a mapping, keyed by path segment."""
        entries = self.indices.get(id(node))
        if entries is None:
            entries = {}
            for entry in node.entries:
                entries.setdefault(NULL_SEGMENT if is_null(entry.key) else entry.key.text, entry)
            self.indices[id(node)] = entries
        return entries

    def child(self, node: Node, segment: str | int) -> Node | None:
        if isinstance(node, MappingNode) and isinstance(segment, str):
            entry = self.index(node).get(segment)
            return entry.value if entry is not None else None
        if isinstance(node, SequenceNode) and isinstance(segment, int) and segment < len(node.items):
            return node.items[segment]
        return None

    def node_at(self, path: Path) -> Node:
        node: Node = self.root
        for segment in path:
            child = self.child(node, segment)
            if child is None:
                break
            node = child
        return node

    def as_written(self, path: Path) -> Path:
        """Return `path` with null keys replaced by their source text, as `Document.locate` expects."""
        if NULL_SEGMENT not in path:
            return path
        written: list[str | int] = []
        node: Node = self.root
        for segment in path:
            if segment == NULL_SEGMENT and isinstance(node, MappingNode):
                written.append(self.index(node)[NULL_SEGMENT].key.text)
            else:
                written.append(segment)
            node = self.child(node, segment) or node
        return tuple(written)


class TypedVariable(NamedTuple):
    """The variable `name` at `path`, and at pydantic's `location`.

    `entry` is the plain data of its broker, link or topic. `parent` is the mapping in it that had the value.
    """

    name: str
    path: Path
    location: Path
    entry: dict[Any, Any]
    parent: dict[Any, Any]


def set_aside(plain: dict[Any, Any], details: Sequence[ErrorDetails]) -> dict[Path, list[TypedVariable]]:
    """Remove the typed variables among the errors from `plain`, and return them by the path of their entry."""
    by_entry: dict[Path, list[TypedVariable]] = {}
    for detail in details:
        path, _ = route_of(plain, detail["loc"])
        if detail["type"] not in _NOT_TEXT or len(path) < 3 or path[0] not in ("brokers", "links", "topics"):
            continue
        values: list[Any] = [plain]
        for segment in path:
            # The path of a null key is not in the data.
            values.append(values[-1][segment] if isinstance(segment, int) else values[-1].get(segment, {}))
        entry, parent, value = values[2], values[-2], values[-1]
        variable = VARIABLE.fullmatch(value) if isinstance(value, str) else None
        # A misspelt `for_each` has its own finding.
        for_each = entry.get(nearest("for_each", list(map(str, entry))))
        if variable and for_each is not None and (path[0] != "topics" or is_table(for_each)):
            del parent[path[-1]]
            by_entry.setdefault(path[:2], []).append(TypedVariable(variable[1], path, detail["loc"], entry, parent))
    return by_entry


def route_of(plain: Any, location: tuple[str | int, ...]) -> tuple[Path, bool]:
    """Convert a pydantic error location to a node path, and return whether it refers to the key.

    Union tags in the location are skipped.
    """
    path: list[str | int] = []
    current = plain
    for segment in location:
        if isinstance(current, dict):
            if segment in current:
                current = current[segment]
                path.append(segment)
            elif segment == NULL_SEGMENT and NULL_KEY in current:
                current = current[NULL_KEY]
                path.append(NULL_SEGMENT)
        elif isinstance(current, list) and isinstance(segment, int) and segment < len(current):
            current = current[segment]
            path.append(segment)
    return tuple(path), bool(location) and location[-1] == "[key]"


def _takes_list_of_ids(path: Path) -> bool:
    return path == ("brokers",) or path[:-1] == ("links",)


def _unlike_ids(node: SequenceNode) -> str:
    """Describe a list of brokers or link ends by what makes it invalid."""
    for number, item in enumerate(node.items, 1):
        if not isinstance(item, ScalarNode) or is_null(item) or not item.text:
            return f"a list whose item {number} is {shape(item)}"
    return f"a list of {counted(len(node.items), 'item')}"


def _part_of(part: str, whole: str) -> str:
    """Name a part of an entry, and keep the entry's released wording."""
    text = f"{part} of {whole}"
    return reworded(text, f"{part} of {whole.recorded}") if isinstance(whole, Phrase) and whole.recorded else text


def corrected(plain: dict[Any, Any], path: Sequence[str | int], node: Node, error_type: str) -> str | None:
    """Return the YAML that the `node` at `path` of `plain` probably stands for, or None if that is not clear."""
    match path:
        case (str(section),) if section in _NAMED and isinstance(node, SequenceNode):
            return _mapping(section, node)
        case ("routing",) if isinstance(node, ScalarNode) and node.text in FORWARDING:
            return f"routing: {{product: {node.text}}}"
        case ("brokers", str(name)) if isinstance(node, SequenceNode):
            return f"{_quoted(name)}: {{neighbours: {_flow(node)}}}"
        case ("failures", "colours" | "colors" | "scenarios", _, int()) | ("groups", _, int()) if isinstance(
            node, SequenceNode
        ):
            ends = [item.text for item in node.items if isinstance(item, ScalarNode)]
            return _quoted("--".join(ends)) if len(ends) == len(node.items) == 2 else None
        case _ if error_type in _SCALAR_ERRORS and is_unquoted_variable(node):
            return f'"{{{node.entries[0].key.text}}}"'
        case ("links", int()):
            return _link(node)
        case (_, *_, str(key)) if error_type == "list_type" and isinstance(node, ScalarNode) and not is_null(node):
            items = items_of(plain, path, node)
            return None if items is None else f"{_quoted(key)}: [{', '.join(map(_quoted, items))}]"
    return None


def is_unquoted_variable(node: Node) -> TypeGuard[MappingNode]:
    """Return whether a mapping is written like a variable, as in ``site: {r}``."""
    if not isinstance(node, MappingNode) or len(node.entries) != 1:
        return False
    name = node.entries[0].key.text
    return name.isidentifier() and (node.end_line, node.end_column) == (
        node.start_line,
        node.start_column + len(name) + 2,
    )


def _mapping(section: str, node: SequenceNode) -> str | None:
    entries = []
    for item in node.items[:_MAX_ENTRIES]:
        entry = _entry(item)
        if entry is None:
            return None
        entries.append(entry)
    if len(node.items) > _MAX_ENTRIES:
        entries.append("…")
    return f"{section}: {{{', '.join(entries)}}}"


def _entry(item: Node) -> str | None:
    """Rewrite ``a``, ``{id: a, …}``, ``{name: a, …}`` or ``{a: {…}}`` as an entry of a mapping."""
    if isinstance(item, ScalarNode):
        return None if is_null(item) else f"{_flow(item)}: {{}}"
    if isinstance(item, SequenceNode):
        return None
    name = item.get("id") or item.get("name") or item.get("topic") or item.get("subject")
    if name is not None and isinstance(name.value, ScalarNode):
        others = (entry for entry in item.entries if entry.key.text != name.key.text)
        attributes = ", ".join(f"{_flow(entry.key)}: {_flow(entry.value)}" for entry in others)
        return f"{_flow(name.value)}: {{{attributes}}}"
    if len(item.entries) != 1:
        return None
    key, value = item.entries[0].key, item.entries[0].value
    if is_null(value):
        return f"{_flow(key)}: {{}}"
    return f"{_flow(key)}: {_flow(value)}" if isinstance(value, MappingNode) else None


def _link(node: Node) -> str | None:
    """Rewrite ``[a, b, {cost: 2}]``, ``[a b]``, ``a--b`` or ``a -> b`` as a link."""
    if isinstance(node, SequenceNode):
        match node.items:
            case [ScalarNode() as text]:
                return _link(text)
            case [ScalarNode() as tail, ScalarNode() as head, MappingNode() as attributes]:
                return f"{{between: [{_flow(tail)}, {_flow(head)}], {_flow(attributes).removeprefix('{')}"
    if not isinstance(node, ScalarNode):
        return None
    if ends := _ONE_WAY.fullmatch(node.text):
        return f"{{from: {_quoted(ends[1])}, to: {_quoted(ends[2])}}}"
    if ends := _TWO_WAY.fullmatch(node.text):
        return f"{{between: [{_quoted(ends[1])}, {_quoted(ends[2])}]}}"
    return None


def _flow(node: Node, depth: int = 0) -> str:
    """Format a node in flow style, with an ellipsis for what is too long or too deep."""
    if isinstance(node, ScalarNode):
        return "null" if is_null(node) else _quoted(node.text)
    if depth >= _MAX_DEPTH:
        return "…"
    if isinstance(node, SequenceNode):
        items = [_flow(item, depth + 1) for item in node.items[:_MAX_ENTRIES]]
        return f"[{_joined(items, len(node.items))}]"
    items = [f"{_flow(entry.key)}: {_flow(entry.value, depth + 1)}" for entry in node.entries[:_MAX_ENTRIES]]
    return f"{{{_joined(items, len(node.entries))}}}"


def _joined(items: Sequence[str], total: int) -> str:
    return ", ".join([*items, "…"] if total > len(items) else items)


def _quoted(text: str) -> str:
    text = text.strip()
    return text if _PLAIN.fullmatch(text) else json.dumps(text, ensure_ascii=False)


def advice_for_word(path: tuple[str | int, ...], word: str, *, is_misspelt: bool) -> str | None:
    """Return the help for an invalid keyword at `path`, or None if the usual one applies."""
    plain = "".join(letter for letter in word.lower() if letter.isalnum())
    if path == ("routing", "product"):
        for routing, products in ROUTING_OF_OTHERS.items():
            if plain in products.split():
                return f"write `routing: {routing}`{_LINK_ADVICE.get(plain, '')}"
        return None if is_misspelt else _ANY_PRODUCT
    if path[0] == "links" and path[2:] == ("kind",):
        return next((advice for advice, words in _KIND_ADVICE.items() if plain in words.split()), None)
    if path[0] == "topics" and path[2:] == ("duplicates",):
        return _DUPLICATES
    if "tolerate" in path[-2:]:
        if plain.isdigit():
            return f"say what may fail, as in `{{brokers: {plain}}}` or `{{links: {plain}}}`"
        noun = plain.removeprefix("single").removeprefix("one").removeprefix("any").removesuffix("s")
        return next((advice for advice, nouns in _TOLERATE_ADVICE.items() if noun in nouns.split()), None)
    return None


def means_nothing(node: Node) -> bool:
    """Return whether a value is meant to switch its key off."""
    return isinstance(node, ScalarNode) and node.text.lower() in _NOTHING


def items_of(plain: dict[Any, Any], path: Sequence[str | int], node: ScalarNode) -> list[str] | None:
    """Return the items that the scalar at `path` of a document stands for, or None if no such list can work."""
    brokers = plain.get("brokers")
    declared = {name for name in brokers if isinstance(name, str)} if isinstance(brokers, dict | list) else set()
    words = node.text.split()
    items = words if declared.issuperset(words) else [item.strip() for item in node.text.split(",")]
    is_count_or_flag = not isinstance(node.value, str) or node.text.lower() in _NO_NAMES
    if not items or (is_count_or_flag and node.text not in declared):
        return None
    return items if _is_valid(plain, path, items) else None


def _is_valid(plain: dict[Any, Any], path: Sequence[str | int], items: list[str]) -> bool:
    """Return whether the model accepts `items` at `path`. The trial has only the mapping that holds the key."""
    parent: Any = plain
    try:
        for segment in path[:-1]:
            parent = parent[segment]
    except KeyError:
        return False  # A null key has another segment in the path.
    trial: Any = {**parent, path[-1]: items}
    for segment in reversed(path[:-1]):
        trial = [trial] if isinstance(segment, int) else {segment: trial}
    try:
        TopologyFile.model_validate(trial)
    except ValidationError as error:
        return not any(path[-1] in detail["loc"][len(path) - 1 :] for detail in error.errors())
    return True
