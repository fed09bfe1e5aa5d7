"""Parses YAML that contains Go template actions, without evaluating them.

An action inside a value becomes ``${NAME}``: ``{{ .Release.Name }}`` gives ``${Release_Name}``. An action that has a
line of its own is a *directive*. It is dropped, so the result holds all branches.
"""

from __future__ import annotations

import re
from collections.abc import Mapping

from momlint.readers.formats.kubernetes.model.objects import ExpansionBudget, substituted
from momlint.source.decoding import Text
from momlint.source.values import PackagingFile, Scalar, Table, rewritten, walk
from momlint.source.yaml_values import parse

_ACTION = r"\{\{(?:`[^`]{0,2000}`|[^`]){0,2000}?\}\}"
_COMMENT = r"(?s:\{\{-? */\*.{0,5000}?\*/ *-?\}\})"
#: A line that has only actions and template comments, such as ``{{- if .Values.enabled }}``.
_DIRECTIVE = re.compile(rf"(?m)^[ \t]*+(?P<actions>(?:(?>{_COMMENT}|{_ACTION})[ \t]*+)++)\r?$")
#: Private characters stand for the actions while the text is parsed.
_FIRST, _COUNT = 0xF0000, 0xFFFE
_MASKED = r"([\U000f0000-\U000ffffd])\1*"


def parse_template(source: PackagingFile, start: int = 0, end: int | None = None) -> list[Table]:
    """Return the documents between two offsets. Raise `Invalid` for malformed YAML."""
    text = source.text.text
    if "{{" not in text[start:end]:
        return parse(source, start, end, unique_keys=False)
    names: dict[str, str] = {}

    def masked(action: re.Match[str]) -> str:
        sign = chr(_FIRST + len(names) % _COUNT)
        names[sign] = _name_of(action[0])
        return re.sub(r"[^\r\n]", sign, action[0])

    def restored(_key: str, value: Scalar) -> Scalar:
        value = value._replace(source=source, raw=None)
        return substituted(value, _MASKED, lambda match: f"${{{names.get(match[1], 'template')}}}")

    code = re.sub(_ACTION, masked, _DIRECTIVE.sub(lambda match: re.sub(r"[^\r\n]", " ", match[0]), text[start:end]))
    documents = parse(source._replace(text=Text(text[:start] + code)), start, unique_keys=False)
    return [rewritten(body, restored) for body in documents]


def _name_of(action: str) -> str:
    reference = re.fullmatch(r"[{`\s-]+\$?\.?([\w.]+)(?: *\| *quote)?[}`\s-]+", action)
    return reference[1].replace(".", "_") if reference else "template"


def directive_in(table: Table) -> Scalar | None:
    """Return a directive that may change a mapping of `parse_template`."""
    values = [value for _, value in walk(table)]
    if not values:
        return None
    source = values[0].source
    in_file = [value for value in (*values, *table.at.values()) if value.source.file == source.file]
    text, start, end = source.text.text, min(value.start for value in in_file), max(value.end for value in in_file)
    for match in _DIRECTIVE.finditer(text, start):
        if match.start() > end:
            # A condition after the last value belongs to what follows. Other directives may add entries.
            if re.search(r"(?m)^ *(?:- |---)|^\w+: *\n *- name", text[end : match.start()]):
                break
            if re.fullmatch(r"\{\{-? *(?:if|else|end)\b[^{]*", match["actions"]):
                continue
        if not re.fullmatch(_COMMENT, match["actions"].strip()):
            return Scalar("", source, *match.span("actions"))
    return None


def filled(table: Table, variables: Mapping[str, str]) -> Table:
    """Replace each ``${NAME}`` that has a value."""
    budget = ExpansionBudget()
    return rewritten(table, lambda _, value: budget.spend(filled_text(value, variables)))


def filled_text(text: Scalar, variables: Mapping[str, str]) -> Scalar:
    """Replace each ``${NAME}`` that has a value."""
    return substituted(text, r"\$\{(\w+)\}", lambda match: variables.get(match[1], match[0]))
