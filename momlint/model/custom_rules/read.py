"""Parses custom rule files, and reports all errors together with their lines and columns.

`json_schema` describes the same files for editors.
"""

from __future__ import annotations

import os
import re
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from typing import TYPE_CHECKING, Any

from momlint.base.access import MEGABYTE, Access, reason
from momlint.base.drives import is_within, relative_path
from momlint.base.errors import UsageError
from momlint.findings import Severity
from momlint.findings.catalogue import Rule, rule_names
from momlint.model.custom_rules.records import FAMILY, Clause, CustomRule, RuleLabel, RuleSelector
from momlint.source import MappingNode, Node, ScalarNode, SequenceNode, Tree
from momlint.source.reader import read_source
from momlint.source.special_spaces import stray_character_advice

if TYPE_CHECKING:
    from momlint.findings import Span


#: A comma or a semicolon outside the brackets of a glob.
_LIST_SEPARATOR = re.compile(r"[,;](?![^\[]*\])")
_WORDS = {
    "oneOf": [
        {"type": ["string", "number", "boolean"]},
        {"type": "array", "items": {"type": ["string", "number", "boolean"]}, "minItems": 1},
    ]
}

#: Limits on the size of a rule file in bytes, and on the number of rules in a configuration.
MAX_BYTES = MEGABYTE
MAX_RULES = 1000
#: The largest count that a parameter accepts.
MOST = 1_000_000

CODE = re.compile("(?!MOM)[A-Z]{2,16}[0-9]{1,6}")
ID = re.compile("[a-z][a-z0-9]*(?:-[a-z0-9]+)*")
#: The maximum length of a rule id or code.
LONGEST_ID = 80
ENDINGS = (".yaml", ".yml")

#: The keys of a rule, required keys first.
REQUIRED = ("code", "id", "title", "check")
KEYS = (*REQUIRED, "with", "severity", "why", "remedy", "bad", "good")
#: The parameters of each check.
PARAMETERS: Mapping[str, tuple[str, ...]] = {
    "stays-within": ("topics", "brokers"),
    "survives": ("topics", "links", "brokers", "groups"),
    "hops-within": ("topics", "at_most", "between"),
    "topics-match": ("topics", "schema"),
}
#: The keys of topic selectors and broker selectors.
TOPIC_KEYS = ("tags", "names")
BROKER_KEYS = ("tags", "sites", "names")
_COUNT = {"type": "integer", "minimum": 0, "maximum": MOST}


def read_policies(paths: Sequence[str], base: str, where: str) -> tuple[CustomRule, ...]:
    """Read the custom rules in `paths` and return them sorted by code.

    `paths` are files or folders inside `base`, relative to it. `where` names the configuration in error messages.
    Raises `UsageError` with one line per error.
    """
    access = Access(base, MAX_BYTES)
    mistakes: list[str] = []
    policies: list[CustomRule] = []
    places: dict[str, str] = {}
    for file in _files(paths, base, where, access):
        try:
            data = access.read(file)
        except OSError as error:
            raise UsageError(f"{where}: rules: {_shown(file)}: {reason(error)}") from error
        for policy, place in _File(_shown(file), mistakes).read(data):
            for kind, name in (("code", policy.code), ("id", policy.rule.id)):
                if name in places:
                    mistakes.append(f"{place}: the {kind} `{name}` is already used by {places[name]}")
                places.setdefault(name, f"the rule at {place}")
            policies.append(policy)
    if len(policies) > MAX_RULES:
        mistakes.append(f"{where}: rules: found {len(policies):,} rules, but the limit is {MAX_RULES:,}")
    if mistakes:
        raise UsageError(*mistakes)
    return tuple(sorted(policies, key=lambda policy: policy.code))


def _selector(description_text: str, **keys: str) -> dict[str, Any]:
    return {
        "type": "object",
        "description": description_text,
        "additionalProperties": False,
        "minProperties": 1,
        "properties": {key: {**_WORDS, "description": description} for key, description in keys.items()},
    }


def _bound(check: str, required: list[str], properties: dict[str, Any]) -> dict[str, Any]:
    """Return the schema of the `with` parameters for one check."""
    with_ = {
        "type": "object",
        "additionalProperties": False,
        "required": required,
        "properties": {
            "topics": _selector(
                "The topics that the rule applies to. Defaults to all topics.",
                tags="Select topics that have any of these tags.",
                names="Select topics by name. * matches any characters and ? matches one.",
            ),
            **properties,
        },
    }
    return {"properties": {"check": {"const": check}, "with": with_}, "required": ["with"]}


def json_schema() -> dict[str, Any]:
    """Return the JSON Schema (draft 2020-12) of one document in a rule file."""
    text = {"type": ["string", "number", "boolean"]}
    brokers = _selector(
        "The brokers that messages on these topics may reach.",
        tags="Select brokers that have any of these tags.",
        sites="Select brokers at any of these sites.",
        names="Select brokers by name. * matches any characters and ? matches one.",
    )
    fails = {
        key: {**_COUNT, "description": f"How many {key} may fail, together with the other failures."}
        for key in ("links", "brokers", "groups")
    }
    survives = _bound("survives", [], fails)
    survives["properties"]["with"]["anyOf"] = [
        {"required": [key], "properties": {key: {"minimum": 1}}} for key in ("links", "brokers", "groups")
    ]
    between = {
        "enum": ["brokers", "sites"],
        "description": "With sites, the limit applies only if the publisher and subscriber are at different sites.",
    }
    return {
        "$schema": "https://json-schema.org/draft/2020-12/schema",
        "$id": "urn:momlint:rule:1",
        "title": "momlint custom rule",
        "type": "object",
        "additionalProperties": False,
        "required": ["code", "id", "title", "check"],
        "properties": {
            "code": {
                "type": "string",
                "pattern": "^(?!MOM)[A-Z]{2,16}[0-9]{1,6}$",
                "description": "The rule code: your own prefix and a number, such as ACME1.",
            },
            "id": {
                "type": "string",
                "pattern": "^[a-z][a-z0-9]*(-[a-z0-9]+)*$",
                "maxLength": LONGEST_ID,
                "description": "The rule name, such as pii-stays-in-the-eu.",
            },
            "title": {**text, "minLength": 1, "description": "One sentence that says what the rule reports."},
            "severity": {
                "enum": [severity.value for severity in Severity],
                "description": "The severity of findings. Defaults to error.",
            },
            "why": {**text, "description": "Why the rule matters. Shown by `momlint explain`."},
            "remedy": {**text, "description": "How to fix a violation. Shown in findings and by `momlint explain`."},
            "bad": {**text, "description": "An example topology that violates the rule."},
            "good": {**text, "description": "The corrected example topology."},
            "check": {
                "enum": [*PARAMETERS],
                "description": "The built-in check that the rule uses.",
            },
            "with": {"type": "object", "description": "The parameters of the check."},
        },
        "oneOf": [
            _bound("stays-within", ["brokers"], {"brokers": brokers}),
            survives,
            _bound(
                "hops-within",
                ["at_most"],
                {"at_most": {**_COUNT, "description": "The maximum number of hops."}, "between": between},
            ),
            _bound(
                "topics-match",
                ["schema"],
                {"schema": {"type": "object", "description": "The JSON Schema that each declared topic must match."}},
            ),
        ],
    }


def _files(paths: Sequence[str], base: str, where: str, access: Access) -> Iterator[str]:
    for named in paths:
        path = os.path.join(base, named)
        if not os.path.isdir(path):
            if not os.path.lexists(path):
                raise UsageError(f"{where}: rules: {named}: no such file or folder")
            yield path
            continue
        files = sorted(_in_folder(path))
        if not files:
            raise UsageError(f"{where}: rules: {named}: this folder contains no rule files (*.yaml)")
        yield from files


def _in_folder(folder: str) -> Iterator[str]:
    for path, folders, files in os.walk(folder):
        folders[:] = [name for name in folders if not name.startswith(".")]
        yield from (os.path.join(path, name) for name in files if name.endswith(ENDINGS) and not name.startswith("."))


def _shown(path: str) -> str:
    return relative_path(path) if is_within(path, os.curdir) else path.replace(os.sep, "/")


class _Wrong(Exception):
    """Stops parsing a rule after an error has been recorded."""


class _File:
    """Parses one rule file and collects its errors."""

    def __init__(self, file: str, mistakes: list[str]) -> None:
        self.file = file
        self.mistakes = mistakes

    def place(self, span: Span) -> str:
        return f"{self.file}:{span.start.line}:{span.start.column}"

    def wrong(self, node: Node, mistake: str) -> _Wrong:
        """Record an error. Return an exception that the caller may raise to skip the rest of the rule."""
        self.mistakes.append(f"{self.place(node.span)}: {mistake}")
        return _Wrong()

    def read(self, data: bytes) -> Iterator[tuple[CustomRule, str]]:
        """Yield each valid rule in the file with its location."""
        source = read_source(data, self.file)
        for problem in source.problems:
            self.mistakes.append(
                f"{self.place(problem.span)}: {'; '.join(filter(None, (problem.message, problem.help)))}"
            )
        count = 0
        for document in source.documents:
            root = document.root
            if root is None:
                continue
            count += 1
            before = len(self.mistakes)
            try:
                policy = replace(self.policy(root), labels=tuple(_labels(root)), lines=source.lines)
            except _Wrong:
                continue
            if len(self.mistakes) == before:
                yield policy, self.place(root.span)
        if not count and not source.problems:
            self.mistakes.append(f"{self.file}:1:1: this file contains no rule")

    def policy(self, root: Node) -> CustomRule:
        entries = self.mapping(root, "a rule", KEYS, REQUIRED)
        code = self.matching(
            entries["code"], "code", CODE, "an upper-case prefix other than MOM and a number (such as ACME1)"
        )
        identifier = self.matching(
            entries["id"], "id", ID, "lower-case letters, digits and hyphens (such as stays-in-the-eu)"
        )
        for name in rule_names():
            if name.id == identifier:
                raise self.wrong(entries["id"], f"the id `{identifier}` is already used by {name.code}")
        check = self.choice(entries["check"], "check", tuple(PARAMETERS))
        texts = {
            key: self.text(entries[key], key).strip() if key in entries else ""
            for key in ("title", "why", "remedy", "bad", "good")
        }
        if not texts["title"]:
            raise self.wrong(entries["title"], "`title` is empty; describe what the rule reports in one sentence")
        severity = self.choice(entries["severity"], "severity", tuple(Severity)) if "severity" in entries else "error"
        rule = Rule(
            code=code,
            id=identifier,
            family=FAMILY,
            title=texts["title"],
            severity=Severity(severity),
            since="",
            why=texts["why"] or texts["title"],
            remedy=texts["remedy"],
            bad=texts["bad"],
            good=texts["good"],
            url="",
            yields_to={},
        )
        return CustomRule(rule, check, self.file, **self.parameters(root, entries, check))

    def parameters(self, root: Node, entries: Mapping[str, Node], check: str) -> dict[str, Any]:
        """Parse a rule's ``with`` mapping into the parameters of its `check`. Raise if a needed key is absent."""
        written = self.mapping(entries["with"], f"`with` of {check}", PARAMETERS[check]) if "with" in entries else {}
        parameters: dict[str, Any] = {}
        if "topics" in written:
            parameters["topics"] = self.selector(written["topics"], "topics", TOPIC_KEYS)
        match check:
            case "stays-within":
                if "brokers" not in written:
                    raise self.wrong(entries.get("with", root), "stays-within needs `with: {brokers: {tags: […]}}`")
                parameters["brokers"] = self.selector(written["brokers"], "brokers", BROKER_KEYS)
            case "survives":
                for key in ("links", "brokers", "groups"):
                    if key in written:
                        parameters[f"{key}_fail"] = self.count(written[key], key)
                if not any(parameters.get(f"{key}_fail") for key in ("links", "brokers", "groups")):
                    raise self.wrong(
                        entries.get("with", root), "survives needs a number of failures, such as `with: {links: 2}`"
                    )
            case "hops-within":
                if "at_most" not in written:
                    raise self.wrong(entries.get("with", root), "hops-within needs `with: {at_most: 4}`")
                parameters["at_most"] = self.count(written["at_most"], "at_most")
                if "between" in written:
                    between = self.choice(written["between"], "between", ("brokers", "sites"))
                    parameters["between_sites"] = between == "sites"
            case "topics-match":
                if "schema" not in written:
                    advice = "topics-match needs `with: {schema: {required: [owner]}}`"
                    raise self.wrong(entries.get("with", root), advice)
                parameters["clauses"] = self.clauses(written["schema"])
        return parameters

    def clauses(self, schema: Node) -> tuple[Clause, ...]:
        # Imported late, because only this check needs a validator.
        from momlint.model.custom_rules.topic_schemas import SchemaMistake, clauses_of

        try:
            return clauses_of(schema)
        except SchemaMistake as mistake:
            located = Tree(schema, 0, schema.span).locate(mistake.path)
            self.mistakes.append(f"{self.place(located.span)}: {mistake}")
            raise _Wrong from mistake

    def selector(self, node: Node, what: str, keys: Sequence[str]) -> RuleSelector:
        written = self.mapping(node, f"`{what}`", keys)
        if not written:
            raise self.wrong(node, f"`{what}` selects nothing; write {{{keys[0]}: […]}}, or omit it to select all")
        return RuleSelector(**{key: self.words(value, key) for key, value in written.items()})

    # -- values -----------------------------------------------------------------------------------------------------

    def mapping(self, node: Node, what: str, known: Sequence[str], required: Iterable[str] = ()) -> dict[str, Node]:
        """Return the values of a mapping's known keys, and report every unknown or missing key."""
        if not isinstance(node, MappingNode):
            raise self.wrong(node, f"{what} must be a mapping of {_listed(known)}")
        values: dict[str, Node] = {}
        unknown = []
        for entry in node.entries:
            if entry.key.text in known:
                values[entry.key.text] = entry.value
                continue
            unknown.append(entry.key.text)
            hint = _did_you_mean(entry.key.text, known) or f"; valid keys: {', '.join(known)}"
            self.wrong(entry.key, f"unknown key `{entry.key.text}` in {what}{hint}")
        lacking = [key for key in required if key not in values]
        if lacking and not unknown:
            self.wrong(node, f"{what} lacks {_listed(lacking)}")
        if lacking:
            raise _Wrong
        return values

    def text(self, node: Node, key: str) -> str:
        if not isinstance(node, ScalarNode) or node.value is None:
            raise self.wrong(node, f"`{key}` takes a string")
        return node.text

    def matching(self, node: Node, key: str, pattern: re.Pattern[str], takes: str) -> str:
        text = self.text(node, key)
        if not pattern.fullmatch(text) or len(text) > LONGEST_ID:
            raise self.wrong(node, f"`{key}` takes {takes}, not `{text[:LONGEST_ID]}`")
        return text

    def choice(self, node: Node, key: str, choices: Collection[str]) -> Any:
        text = self.text(node, key)
        if text not in choices:
            raise self.wrong(
                node, f"`{key}` takes {_listed(choices, 'or')}, not `{text}`{_did_you_mean(text, choices)}"
            )
        return text

    def count(self, node: Node, key: str) -> int:
        value = node.value if isinstance(node, ScalarNode) else None
        if type(value) is not int or not 0 <= value <= MOST:
            raise self.wrong(node, f"`{key}` takes a whole number from 0 to {MOST:,}")
        return value

    def words(self, node: Node, key: str) -> tuple[str, ...]:
        """Read a string or a list of strings."""
        if isinstance(node, SequenceNode):
            if not node.items:
                raise self.wrong(node, f"`{key}` is an empty list, so it matches nothing")
            return tuple(self.word(item, key) for item in node.items)
        return (self.word(node, key),)

    def word(self, node: Node, key: str) -> str:
        """Read one string of a selector. Refuse an unquoted one that would select nothing by mistake."""
        text = self.text(node, key)
        if isinstance(node, ScalarNode) and node.plain:
            if advice := stray_character_advice(text):
                raise self.wrong(node, f"`{text}` in `{key}` matches only itself; {advice}")
            if key != "sites" and _LIST_SEPARATOR.search(text):
                raise self.wrong(node, f"`{text}` is one item of `{key}`; write a list such as `[a, b]`, or quote it")
        return text


def _labels(rule: Node) -> Iterator[RuleLabel]:
    """Yield the sites and tags in the selectors of a rule, and the tags that its schema names."""
    yield from (RuleLabel("topics", "tag", tag.text, tag.span) for tag in _tags_in_schema(rule))
    for section in ("topics", "brokers"):
        for kind in ("site", "tag"):
            node: Node | None = rule
            for key in ("with", section, f"{kind}s"):
                entry = node.get(key) if isinstance(node, MappingNode) else None
                node = None if entry is None else entry.value
            items = node.items if isinstance(node, SequenceNode) else [node]
            for item in items:
                if isinstance(item, ScalarNode):
                    yield RuleLabel(section, kind, item.text, item.span)


def _tags_in_schema(node: Node, keys: tuple[str, ...] = ()) -> Iterator[ScalarNode]:
    """Yield the values of ``const`` and ``enum`` about the field ``tags``. The `keys` lead to `node`."""
    if isinstance(node, MappingNode):
        for key, value in node.pairs():
            if keys or key.text == "with":
                yield from _tags_in_schema(value, (*keys, key.text))
    elif isinstance(node, SequenceNode):
        for item in node.items:
            yield from _tags_in_schema(item, keys)
    elif "tags" in keys and keys[-1] in ("const", "enum"):
        yield node


def _listed(words: Collection[str], conjunction: str = "and") -> str:
    from momlint.base.phrasing import joined

    return joined([f"`{word}`" for word in words], conjunction)


def _did_you_mean(word: str, words: Collection[str]) -> str:
    # Imported late, because only typing errors need it.
    from momlint.model.topology.validation.nearest import did_you_mean

    return did_you_mean(word, words)
