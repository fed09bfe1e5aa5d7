"""Describes rules and the keys of the topology file, for ``momlint explain`` and ``momlint rules``."""

from __future__ import annotations

import json
import textwrap
from collections.abc import Sequence
from typing import TYPE_CHECKING

from momlint.base.errors import UsageError
from momlint.base.phrasing import joined
from momlint.findings import RENAMED_RULES
from momlint.findings.meaning import FindingRole, LinkEffect, Meaning
from momlint.findings.verdict import REQUIRED, STATED, Property
from momlint.run import settings
from momlint.run.settings import did_you_mean

if TYPE_CHECKING:
    from momlint.findings.catalogue import Rule
    from momlint.model.topology.key_reference import TopologyKey

#: Lines longer than this are hard to read, however wide the terminal is.
_WIDEST = 100
#: The most keys of one name that are described in full.
_MOST_KEYS = 3

_ROLES = {
    FindingRole.UNREAD: "A part of the input is not read, so a property that depends on it is not proved.",
    FindingRole.GAP: "A property that depends on this input is not proved.",
    FindingRole.UNDECIDED: "A property that needs the answer is undecided.",
    FindingRole.BUG: "Nothing is proved.",
}
_LINK_EFFECTS = {
    None: "",
    LinkEffect.BROKEN: " A requirement that needs the link fails.",
    LinkEffect.DOUBTED: " If the affected links are known, a requirement that does not need them still holds.",
}


def own_rules() -> list[Rule]:
    """Load the custom rules configured for the current folder. Raise `UsageError` if one is invalid."""
    from momlint.run.options import policies_of

    return [policy.rule for policy in policies_of(settings.find("."))]


def explain(name: str, rules: Sequence[Rule], width: int) -> str:
    """Describe the rule, kind or key of the topology file called `name`. Raise `UsageError` if there is none."""
    wanted = RENAMED_RULES.get(name.casefold(), name).casefold()
    rule = _find(wanted, rules)
    if rule is not None:
        return page(rule, width)
    # Load the custom rules and the schema only if no built-in rule matches.
    others = [*own_rules(), *(kind for rule in rules for kind in rule.kinds)]
    rule = _find(wanted, others)
    if rule is not None:
        return page(rule, width)
    from momlint.model.topology.key_reference import all_keys, find_keys

    if keys := find_keys(wanted):
        return _keys_page(wanted, keys, width)
    words = [word for rule in (*rules, *others) for word in (rule.code, rule.id)]
    words += [key.path if "." in name else key.name for key in all_keys()]
    hint = did_you_mean(name, dict.fromkeys(words))
    advice = "; `momlint rules` lists the rules, and `momlint explain topics` the keys of a section"
    raise UsageError(f"there is no rule or key `{name}`{hint or advice}")


def _find(wanted: str, rules: Sequence[Rule]) -> Rule | None:
    return next((rule for rule in rules if wanted in (rule.code.casefold(), rule.id.casefold())), None)


def _keys_page(name: str, keys: Sequence[TopologyKey], width: int) -> str:
    """Describe the key whose whole path is `name`, or else the first few that it can mean. Name the others."""
    width = max(40, min(width, _WIDEST))
    shown = [key for key in keys if key.path == name] or keys[:_MOST_KEYS]
    parts = [_key_page(key, width) for key in shown]
    if others := dict.fromkeys(f"`{key.path}`" for key in keys if key not in shown):
        parts.append(_wrapped(f"See also {joined([*others])}.", width, ""))
    return "\n".join(parts)


def _key_page(key: TopologyKey, width: int) -> str:
    parts = [f"{key.path}\n{_wrapped(key.meaning, width, '')}", f"Value\n{_wrapped(key.values, width)}"]
    if children := dict.fromkeys(child.name for child in key.unlisted_children()):
        parts.append(f"Keys\n{_wrapped(', '.join(children), width)}")
    parts.append(f"Example\n{textwrap.indent(key.example(), '  ')}\n")
    return "\n".join(parts)


def page(rule: Rule, width: int) -> str:
    """Format a rule's full description as plain text of `width` columns. Examples are not wrapped."""
    width = max(40, min(width, _WIDEST))
    since = f"since {rule.since}" if rule.since else "custom rule"
    origin = f"a kind of {rule.group}" if rule.group else since
    parts = [f"{rule.code} {rule.id}\n{_wrapped(rule.title, width, '')}{rule.severity.value}, {origin}\n"]
    texts = {"Why": rule.why, "Kinds": _kinds(rule), "What to do": rule.remedy}
    if not rule.group:
        texts |= {
            "Effect on the verdict": effect(rule) if rule.since else "",
            "What `momlint fix` does": rule.mend,
            "Superseded by": yields(rule) if rule.yields_to else "",
        }
    parts += [f"{heading}\n{_wrapped(text, width)}" for heading, text in texts.items() if text]
    examples = {"Base": rule.base, "Wrong": rule.bad, "Corrected": rule.good}
    parts += [f"{heading}\n{_example(rule, text)}" for heading, text in examples.items() if text.strip()]
    if rule.group:
        parts.append(_wrapped(f"`momlint explain {rule.code}` gives the effect on the verdict.", width, ""))
    if rule.url:
        parts.append(f"See {rule.url}\n")
    return "\n".join(parts)


def _kinds(rule: Rule) -> str:
    if not rule.kinds:
        return ""
    items = "".join(f"- {kind.id}: {kind.title}\n" for kind in rule.kinds)
    return f"{items}\n`momlint explain KIND` describes one, with an example."


def effect(rule: Rule) -> str:
    """Describe what the findings of a built-in rule mean for a proof."""
    default = rule.meaning()
    usual = _effect_of(default)
    others = [meaning for meaning in rule.meanings.values() if _effect_of(meaning) != usual]
    exceptions = []
    if refuted := frozenset(name for meaning in others for name in meaning.refutes) - default.refutes:
        exceptions.append(f"refute {_names(refuted)}")
    if doubted := frozenset(name for meaning in others for name in meaning.doubts) - default.doubts:
        exceptions.append(f"put {_names(doubted)} in doubt")
    if default.affects_verdict and any(meaning.unaffected for meaning in others):
        exceptions.append("have no effect")
    if not exceptions and default.affects_verdict and others:
        exceptions.append("have a narrower effect")
    text = f"{usual} Some findings {joined(exceptions, 'or')}." if exceptions else usual
    may_break = any(not STATED.isdisjoint(meaning.refutes | meaning.doubts) for meaning in rule.meanings.values())
    if may_break and rule.severity == "warning":
        text += " A finding that breaks a stated requirement, or puts it in doubt, is an error."
    if any(meaning.shows_loss for meaning in rule.meanings.values()):
        text += " No verdict passes beside a warning that messages are lost, or that a link does not work."
    return text


def _effect_of(meaning: Meaning) -> str:
    if meaning.unaffected:
        return f"None. {meaning.unaffected}"
    if meaning.role is not FindingRole.FAULT:
        return _ROLES[meaning.role]
    clauses = []
    if meaning.refutes:
        clauses.append(f"refutes {_names(meaning.refutes)}")
    if meaning.fails_unless_accepted:
        clauses.append(f"refutes {_names(meaning.doubts)}")
    elif meaning.doubts:
        clauses.append(f"puts {_names(meaning.doubts)} in doubt")
    if meaning.is_acceptable:
        return f"It {' and '.join(clauses)}, unless it is hidden or its severity is lowered."
    return f"It {' and '.join(clauses)}, even if it is hidden.{_LINK_EFFECTS[meaning.link]}"


def _names(properties: frozenset[Property]) -> str:
    if properties >= REQUIRED:
        return "every property"
    return joined([f"`{name}`" for name in Property if name in properties])


def yields(rule: Rule) -> str:
    """Return a sentence that lists the rules that supersede `rule`."""
    by_kinds: dict[str, list[str]] = {}
    for code, kinds in rule.yields_to.items():
        by_kinds.setdefault(" or ".join(sorted(kind.replace("-", " ") for kind in kinds)), []).append(code)
    parts = [
        f"{joined(codes, 'or')} already {'reports' if len(codes) == 1 else 'report'} the same {kinds}"
        for kinds, codes in by_kinds.items()
    ]
    return f"Not reported where {', or '.join(parts)}."


def table(rules: Sequence[Rule], form: str) -> str:
    """Format the list of rules as ``text``, ``json`` or ``markdown``. Each rule's kinds follow it."""
    if form == "json":
        keys = ("code", "id", "title", "severity", "since", "family", "url", "mend")
        rows = [{key: getattr(rule, key) for key in keys} for rule in rules]
        for row, rule in zip(rows, rules, strict=True):
            if rule.kinds:
                row["kinds"] = [{"id": kind.id, "title": kind.title, "severity": kind.severity} for kind in rule.kinds]
        return json.dumps(rows, ensure_ascii=False, indent=2) + "\n"
    rules = [entry for rule in rules for entry in (rule, *rule.kinds)]
    if form == "markdown":
        lines = ["| code | rule | severity | what it finds |", "|---|---|---|---|"]
        for rule in rules:
            name = f"[{rule.id}]({rule.url})" if rule.url else rule.id
            lines.append(f"| {rule.code} | {name} | {rule.severity.value} | {rule.title.replace('|', chr(92) + '|')} |")
        return "\n".join(lines) + "\n"
    longest = max((len(rule.id) for rule in rules), default=0)
    width = max((len(rule.code) for rule in rules), default=0)
    return "".join(
        f"{'' if rule.group else rule.code:{width}}  {rule.severity.value:7}  {rule.id:{longest}}  {rule.title}\n"
        for rule in rules
    )


def _wrapped(text: str, width: int, indent: str = "  ") -> str:
    """Wrap the paragraphs and list items of `text`. Leave indented blocks unchanged."""
    result = []
    for paragraph in text.strip("\n").split("\n\n"):
        if paragraph.startswith("  "):
            result.append(textwrap.indent(paragraph.rstrip(), indent) + "\n")
            continue
        items: list[list[str]] = [[]]
        for line in paragraph.splitlines():
            if line.startswith("- ") and items[-1]:
                items.append([])
            items[-1].append(line.strip())
        for item in items:
            joined = " ".join(item)
            hang = indent + ("  " if joined.startswith("- ") else "")
            lines = textwrap.wrap(
                joined,
                width,
                initial_indent=indent,
                subsequent_indent=hang,
                break_long_words=False,
                break_on_hyphens=False,
            )
            result.append("\n".join(lines) + "\n")
        result.append("\n")
    return "".join(result).rstrip("\n") + "\n"


def _example(rule: Rule, example: str) -> str:
    files = rule.files(example.strip("\n") + "\n")
    return "".join(f"  {name}:\n{textwrap.indent(text, '    ')}" for name, text in files.items())
