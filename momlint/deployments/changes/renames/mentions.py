"""Finds the mentions in a file, and those that an edit replaces in place."""

from __future__ import annotations

import re
from collections import Counter, defaultdict
from collections.abc import Hashable, Iterator, Sequence
from typing import Final, NamedTuple

from momlint.base.credentials import FileCredentials, SourceLines, credentials_of
from momlint.deployments.changes.renames.cues import Cue, code_cue, may_be_secret, setting_cue
from momlint.deployments.changes.renames.files import is_settings, suffix_of, word_lists
from momlint.deployments.changes.renames.scanning import literals_in
from momlint.deployments.changes.renames.services import Service, with_workloads
from momlint.findings import Span
from momlint.source.decoding import Text
from momlint.source.revisions.hunks import line_blocks

#: A whole name or filter. One that ends with a separator is a prefix.
_NAME: Final = re.compile(r"(?=.*[^\W\d_]{2})(?![\d.-]|.*://|.*\*\*|.*:\d+$)[\w.:/+#*>-]{2,255}(?<![._:/-])")
WILDCARD: Final = re.compile(r"[+#*>]")
_DEFAULT: Final = re.compile(r"\\?\$\{(?P<key>[\w.-]+):-?(?P<name>[^{}]+)\}")
_QUOTED: Final = re.compile(r"""["'`]([^\s"'`]++)(?=["'`])""")
_VARIABLE: Final = re.compile(r"\b[A-Z][A-Z0-9_]{2,}\b")


class NameMention(NamedTuple):
    """A name that has a cue. Two mentions with the same `slot` have the same keys, or the same text before them."""

    name: str
    file: str
    span: Span
    cue: Cue
    service: Service = Service()
    slot: Hashable = ()
    #: The environment variable that it sets, and those that would override it, without case and separators.
    variable: str = ""
    overridden_by: frozenset[str] = frozenset()
    #: The brokers that its service is known to use, each after the name of its deployment.
    brokers: frozenset[tuple[str, str]] = frozenset()
    #: Whether it is a setting that a known client certainly uses.
    is_shown: bool = False
    #: Its key, if the value may be a credential. A report then prints this instead of the value.
    secret_key: str = ""


class Replacement(NamedTuple):
    """A mention, and the name that the base has in its place."""

    old_name: str
    mention: NameMention


def mentions_in(file: str, lines: Sequence[str]) -> Iterator[NameMention]:
    """Yield the mentions in the lines of a file."""
    text, suffix = Text("\n".join(lines)), suffix_of(file)
    literals, is_code = [*literals_in(text.text, suffix)], not is_settings(file)
    owned = ((literal, Service()) for literal in literals) if is_code else with_workloads(file, literals)
    for literal, service in owned:
        name, start, keys = literal.value, literal.start, literal.keys
        if default := _DEFAULT.fullmatch(name):
            name, start = default["name"], start + default.start("name")
        if not _NAME.fullmatch(name) or name.lower() in word_lists()["other_values"]:
            continue
        cue = code_cue(literal) if is_code else setting_cue(keys)
        variable, overriding = "", []
        if is_code:
            before = f"{' '.join(keys[-2:])} {literal.previous}"
            overriding = _VARIABLE.findall(before) if "env" in before.lower() else []
        elif service.platform or suffix == ".env":
            variable = keys[-1]
        else:
            overriding = ["".join(keys)]
        if default:
            cue = cue or setting_cue([default["key"]])
            overriding.append(default["key"])
        if cue is not None:
            yield NameMention(
                name=name,
                file=file,
                span=text.span(start, start + len(name)),
                cue=cue._replace(direction="reads") if WILDCARD.search(name) else cue,
                service=service,
                slot=(service.workloads, keys[-2:], literal.position),
                variable=_flat(variable),
                overridden_by=frozenset(map(_flat, overriding)),
                secret_key=keys[-1].strip(" :=") if may_be_secret(keys, name) else "",
            )


def replacements_in(file: str, old_lines: Sequence[str], new_lines: Sequence[str]) -> Iterator[Replacement]:
    """Yield the mentions that have another name than in the base. A name that only moves is not replaced."""
    if not _may_replace(file, old_lines, new_lines):
        return
    new = [*mentions_in(file, new_lines)]
    old = [*mentions_in(file, old_lines)] if new else []
    old_counts, new_counts = (Counter(mention.name for mention in mentions) for mentions in (old, new))
    lost, gained = old_counts - new_counts, new_counts - old_counts
    if not lost or not gained:
        return
    for block in line_blocks(old_lines, new_lines, first=0):
        if not block.is_equal and block.old and block.new:
            before = _by_slot(old, lost, block.old)
            for slot, after in _by_slot(new, gained, block.new).items():
                if len(before[slot]) == len(after):
                    yield from map(Replacement, (mention.name for mention in before[slot]), after)


def showing_only(spans: Sequence[Span], file: str, lines: Sequence[str]) -> SourceLines:
    """Return a file's lines with the other literals beside some spans marked as secret. No reader knows their role."""
    text, ranges = Text("\n".join(lines)), []
    by_line = defaultdict(list)
    for span in spans:
        by_line[span.start.line].append(span)
    for literal in literals_in(text.text, suffix_of(file)):
        offsets = literal.start, literal.start + len(literal.value)
        start, end = text.span(*offsets)
        beside = [span for line in range(start.line, end.line + 1) for span in by_line.get(line, ())]
        if literal.value and beside and not any(start < span.end and span.start < end for span in beside):
            ranges.append(offsets)
    return SourceLines(lines, credentials_of(lines) | FileCredentials(ranges))


def _may_replace(file: str, old_lines: Sequence[str], new_lines: Sequence[str]) -> bool:
    """Return whether an edit both removes and adds a line or, in code, a quoted word. This is faster than a scan."""
    is_code = not is_settings(file)
    old, new = (Counter(_QUOTED.findall("\n".join(lines)) if is_code else lines) for lines in (old_lines, new_lines))
    return bool(old - new and new - old)


def _by_slot(mentions: Sequence[NameMention], names: Counter[str], lines: range) -> dict[Hashable, list[NameMention]]:
    slots = defaultdict(list)
    for mention in mentions:
        if mention.name in names and mention.span.start.line - 1 in lines:
            slots[mention.slot].append(mention)
    return slots


def _flat(key: str) -> str:
    return re.sub(r"[\W_]", "", key).lower()
