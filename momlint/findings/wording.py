"""Renders a finding's reason and fields in the wording of earlier releases.

Baselines, fingerprints and ``ignore: about:`` entries store that wording. The tables in ``wordings/`` are frozen:

- ``0.2.0.json`` maps each reason of that release to its template. A later reason is rendered as its name and fields.
- ``0.1.0.json`` maps rule codes to the reasons that 0.1.0 reported, and those to templates. ``parts`` holds the phrases
  that occur inside messages. A template may be an object that maps conditions to templates. A condition joins terms
  with ``&``, and a term is ``field=value`` or the reason of a nested phrase. The first true condition applies.
- ``0.9.0.json`` has the templates of that release that have changed since. They identify nothing.

Imported and masked findings have no fields, so the frozen templates recover them. Field names and values are part of
the identity, including the text of a library's error. The ``about`` of an ``ignore`` entry searches the current message
and the frozen wordings, so a quotation of any other wording stops matching when that wording changes.
"""

from __future__ import annotations

import os
import re
from collections.abc import Callable, Iterable, Iterator, Mapping
from functools import cache, lru_cache
from string import Formatter
from typing import Any, NamedTuple

from momlint.base.phrasing import Phrase, reason_of, templates

#: Maps a rule to the rule under which 0.1.0 reported its findings.
_FORMER_CODES = {"MOM816": "MOM814"}
#: The templates that give the identity in 0.3.0 of the reasons that have replaced another since.
_REPLACED_REASONS = {
    "chart-values-invalid": "chart-release-changed()",
    "replicas-with-cluster-fault": "cluster-does-not-form(why: `{why}`)",
    "topic-not-allowed": "the link from `{tail}` to `{head}` denies the topic",
}
#: Maps a reason to the one from which it was split. They have the same fields, and the earlier one identifies both.
_SPLIT_REASONS = {
    "computed-routes-loop": "mixed-colour-loop",
    "fewer-default-copies-than-needed": "fewer-copies-than-needed",
    "more-default-copies-than-members": "more-copies-than-members",
    "unnamed-store-stops-with-a-member": "store-stops-with-a-member",
    "unnamed-stores-stop-with-a-member": "stores-stop-with-a-member",
}
#: Maps a reason to the rule under which 0.3.0 reported its fault.
_REPLACED_CODES = {"replicas-with-cluster-fault": "MOM835"}
#: A finding in an imported topology starts with its location in the original config file.
_LOCATION = re.compile(r"[^`\n]{1,1000}?:[0-9]{1,9}:[0-9]{1,9}: ")
#: The deepest nesting of phrases in a recorded text.
_MAX_DEPTH = 3


class ReleasedWording(NamedTuple):
    """The code and message of a finding in one release."""

    code: str
    message: str


def released(code: str, message: str) -> ReleasedWording:
    """Return the code and message that identify a finding. They do not change when its template does."""
    return wordings(code, message)[0]


def wordings(code: str, message: str) -> list[ReleasedWording]:
    """Return each form of a finding that a release may have stored, starting with the one that identifies it."""
    if isinstance(message, Phrase) and message.reason in _SPLIT_REASONS:
        message = Phrase(message, _SPLIT_REASONS[message.reason], message.fields, message.recorded)
    forms = _early_wordings(code, message)
    if isinstance(message, Phrase) and any(part.reason in _REPLACED_REASONS for part in _phrases(message)):
        forms.append(ReleasedWording(replaced_code(message) or code, _render(message, _REPLACED_REASONS)))
    return forms


def quotable(code: str, message: str) -> list[str]:
    """Return each earlier text of a finding that the ``about`` of an ``ignore`` entry may quote."""
    return [*(form.message for form in wordings(code, message)), _render(message, _latest_templates())]


@cache
def _latest_templates() -> Mapping[str, str]:
    return templates() | table("0.9.0")


def replaced_code(message: str) -> str | None:
    """Return the rule under which 0.3.0 reported the same fault, if that was another one."""
    return _REPLACED_CODES.get(reason_of(message))


def _early_wordings(code: str, message: str) -> list[ReleasedWording]:
    """Return the forms of a finding by the tables of 0.1.0 and 0.2.0."""
    latest = ReleasedWording(code, _render(message, {}))
    rule_templates, nested = _first_templates(code)
    location = ""
    parsed: Phrase | None
    if isinstance(message, Phrase) and message.recorded is None:
        parsed = message
    else:
        if match := _LOCATION.match(latest.message):
            location = match[0]
        parsed = _recognise(latest.message[len(location) :], rule_templates, nested, _MAX_DEPTH)
    if parsed is None:
        return [latest]
    first = ReleasedWording(_FORMER_CODES.get(code, code), location + _render(parsed, nested))
    if _select(parsed, rule_templates):
        return [first, latest]
    return [latest] if first.message == latest.message else [latest, first]


def rewritten(message: str, change: Callable[[str], str]) -> str:
    """Apply `change` to a message and to its released wording. Drop its fields if they may hold what `change` hides."""
    text = change(message)
    if not isinstance(message, Phrase):
        return text
    values = [value for part in _phrases(message) for value in part.fields.values() if isinstance(value, str)]
    if text == message and message.recorded is None and all(value in message for value in values):
        return message
    latest = _render(message, {})
    changed = change(latest)
    # Masking depends on the words around a value, so hide here too what it hid in the message.
    for value in values:
        if value in message and value not in text:
            changed = changed.replace(value, "***")
    return message if (text, changed) == (message, latest) else Phrase(text, message.reason, {}, changed)


def without_lines(message: str) -> str:
    """Remove the line numbers from a released wording, because they change when lines are inserted above."""
    return re.sub(r"\b(lines?) [0-9]+(?:(?:, | and )[0-9]+)*", r"\1", message)


def without_suggestion(message: str) -> str:
    """Remove the suggested name from a released wording, because another release may suggest another name or none."""
    return re.sub(r"; did you mean `[^`]*`\?", "", message)


@cache
def table(release: str) -> dict[str, Any]:
    """Return the frozen table of a release."""
    import json  # imported late to keep start-up fast

    with open(os.path.join(os.path.dirname(__file__), "wordings", f"{release}.json"), "rb") as stream:
        return dict(json.load(stream))


@lru_cache(maxsize=256)
def _first_templates(code: str) -> tuple[Mapping[str, Any], Mapping[str, Any]]:
    """Return the 0.1.0 templates of a rule's messages, and of the phrases that may occur in them."""
    rule_templates = table("0.1.0").get(code if code.startswith("MOM") else "custom", {})
    return rule_templates, table("0.1.0")["parts"] | rule_templates


class _Formatter(Formatter):
    def format_field(self, value: object, format_spec: str) -> str:
        """Format a value. A number from a recorded text is a string that is formatted already."""
        return value if isinstance(value, str) else format(value, format_spec)


def _render(message: str, earlier: Mapping[str, Any]) -> str:
    """Render a message with the templates of 0.2.0, except for those that `earlier` replaces."""
    if not isinstance(message, Phrase):
        return message
    if message.recorded is not None:
        return message.recorded
    template, fields = _select(message, earlier) or (table("0.2.0").get(message.reason), message.fields)
    values = {name: _render(value, earlier) if isinstance(value, str) else value for name, value in fields.items()}
    if template is None:
        named = ", ".join(f"{name}: `{values[name]}`" for name in sorted(values) if name != "line")
        return f"{message.reason}({named})"
    return _Formatter().vformat(template, (), values)


def _select(message: Phrase, templates: Mapping[str, Any]) -> tuple[str, Mapping[str, Any]] | None:
    """Return the template that applies and its fields, which include those of the phrases that its condition names."""
    entry = templates.get(message.reason, {})
    if isinstance(entry, str):
        return entry, message.fields
    facts: dict[str, Mapping[str, Any]] = {part.reason: part.fields for part in _phrases(message)}
    facts[""] = {}  # The empty condition is always true.
    facts |= {f"{name}={value}": {} for name, value in message.fields.items()}
    for condition, template in entry.items():
        terms = condition.split("&")
        if all(term in facts for term in terms):
            nested_fields = {name: value for term in terms for name, value in facts[term].items()}
            return template, {**nested_fields, **message.fields}
    return None


def _phrases(message: Phrase) -> Iterator[Phrase]:
    yield message
    for value in message.fields.values():
        if isinstance(value, Phrase):
            yield from _phrases(value)


def _recognise(text: str, rule_templates: Mapping[str, Any], nested: Mapping[str, Any], depth: int) -> Phrase | None:
    """Recover the reason and fields of a text in the wording of 0.2.0, if `rule_templates` has a template for them.

    Imported topologies store only the text of a finding, and a masked finding keeps only its text.
    """
    splits = ((reason, _split(text, _pieces(reason))) for reason in rule_templates)
    matches = [(reason, values) for reason, values in splits if values is not None]
    for reason, values in sorted(matches, key=lambda match: sum(map(len, match[1].values()))):
        if depth and text not in values.values():
            values.update({name: _recognise(part, nested, nested, depth - 1) or part for name, part in values.items()})
            parsed = Phrase(text, reason, values)
            if _select(parsed, rule_templates) or rule_templates is nested:
                return parsed
    return None


@cache
def _pieces(reason: str) -> list[tuple[str, str | None]]:
    """Return each literal text of a 0.2.0 template with the field that precedes it."""
    pieces: list[tuple[str, str | None]] = [("", None)]
    for literal, name, _, _ in Formatter().parse(table("0.2.0")[reason]):
        pieces[-1] = pieces[-1][0] + literal, pieces[-1][1]
        if name:
            pieces.append(("", name))
    return pieces


def _split(text: str, pieces: Iterable[tuple[str, str | None]]) -> dict[str, str] | None:
    """Return the field values in `text`, or None if it does not fit. Each field ends as early as it can."""
    (start, _), *rest = pieces
    if not text.startswith(start) or (not rest and text != start):
        return None
    values, position = {}, len(start)
    for number, (literal, name) in enumerate(rest, 1):
        # The last literal must end the text.
        earliest = max(position, len(text) - len(literal)) if number == len(rest) else position
        end = text.find(literal, earliest)
        if end < 0:
            return None
        values[name or ""], position = text[position:end], end + len(literal)
    return values
