"""Makes the edits that ``check`` has already advised, or says why only the author can.

- `fix_root_causes` makes the edit for the root cause of some findings.
- `apply_corrections` makes the small edit after which an undelivered message (MOM803) arrives, such as a respelt word
  or a reversed direction. It refuses one that is ambiguous, edits a requirement or a grant, or stops other messages.
- `clean_up` removes duplicate links and unused suppression comments.
"""

from __future__ import annotations

import re
from collections.abc import Mapping
from contextlib import suppress
from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING

import yaml

from momlint.base.rule_files import traits_of
from momlint.base.spelling import WORD
from momlint.checking import report_on
from momlint.checking.advice.corrections import CorrectionSearchResult, Corrector, NearMiss
from momlint.checking.advice.trials import UNDELIVERED, FindingKey, key_of
from momlint.checking.pipeline import has_root_causes
from momlint.findings import Finding, Position
from momlint.model.network.declared_facts import RECEIVE, Ability, NameRules, facts_of
from momlint.model.opened import Opened, gaps, real_location
from momlint.model.topology.rewriting import Rewriting
from momlint.source.decoding import Text
from momlint.source.patching import Patches, Unpatchable
from momlint.source.placeholders import PLACEHOLDER
from momlint.tools.fixing.trials import (
    MAX_PASSES,
    UNUSED_SUPPRESSIONS,
    FixTrials,
    Snapshot,
    input_loses,
    is_better,
    refuse_templated,
)
from momlint.tools.fixing.writers import kind_in

if TYPE_CHECKING:
    from momlint.findings.root_causes import RootCause


_CODES = re.compile(r"\[([^\]]*)\]")

#: The maximum number of corrections in one pass.
_MAX_CORRECTIONS = 20
#: A check may stop at the first edit that delivers. A fix must try all equally small edits, so its budget is larger.
_EFFORT = 8

_UNKNOWN_BROKER = "MOM104"


def fix_root_causes(trials: FixTrials, state: Snapshot, declined: dict[FindingKey, str]) -> Snapshot:
    """Make the advised edits, and return the new state. `declined` receives the reason for each that is not made.

    Another fix must not silence the findings of such an edit, so they go into `trials.left_to_author`.
    """
    if trials.safe or not is_searched(state):
        return state
    options = replace(trials.checker.options, engine="graph", finds_root_causes=True, finds_corrections=False)
    for _ in range(MAX_PASSES):
        trials.left_to_author.clear()
        if not any(traits_of(finding.code).symptoms or finding.code == _UNKNOWN_BROKER for finding in state.findings):
            break
        findings = report_on(state.opened, options).findings
        for cause in dict.fromkeys(finding.root_cause for finding in findings):
            if cause is None or not cause.instruction:
                continue
            try:
                state = _edited(trials, state, cause)
                break  # The other causes are out of date now.
            except Unpatchable as reason:
                explained = [finding for finding in findings if finding.root_cause == cause]
                first = explained[0]
                declined[*key_of(first), first.stable_location[1].start.line] = f"{reason}: {cause.instruction}"
                trials.left_to_author.update(key_of(finding) for finding in explained if _is_elsewhere(cause, finding))
        else:
            break
    return state


def apply_corrections(trials: FixTrials, state: Snapshot, why: dict[tuple[object, ...], str]) -> tuple[Snapshot, bool]:
    """Apply the corrections. Return the new state, and whether the user must choose the edit for another finding.

    `why` receives the reason for each correction that is not applied.
    """
    refused: dict[Finding, CorrectionSearchResult] = {}
    for _ in range(_MAX_CORRECTIONS):
        findings = [finding for finding in state.findings if finding.code == UNDELIVERED and finding not in refused]
        if not findings:
            break
        corrector = Corrector(state.opened, trials.checker.options, effort=_EFFORT)
        for finding in findings:
            answer = corrector.of_finding(finding)
            try:
                if answer.corrections and not _reverses_topology_link(state, answer.corrections[0].edit):
                    words = WORD.findall(corrector.near_misses.text_at(answer.corrections[0].edit.line))
                    names_topic = not set(words).isdisjoint(WORD.findall(str(finding.data.get("topic", ""))))
                    state = _corrected(trials, state, answer, names_topic=names_topic)
                    break  # The other findings are out of date now.
            except Unpatchable as reason:
                why[key_of(finding)] = str(reason)
                refused[finding] = answer
        else:
            break  # No correction was applied.
    choices = [answer.corrections for finding, answer in refused.items() if finding in state.findings]
    return state, any(len(corrections) > 1 or corrections[0].changes_requirement for corrections in choices)


def clean_up(trials: FixTrials, state: Snapshot) -> Snapshot:
    """Remove duplicate links, then unused suppressions."""
    for code, edit, ignored in (
        ("MOM105", _remove_link, UNUSED_SUPPRESSIONS),
        ("MOM109", partial(_without_comment, trials.codes), ()),
    ):
        for loaded in state.opened.topologies:
            # An edit moves the source locations, so stop after the first topology that changes.
            files = {source.file for source in loaded.sources}
            findings = [finding for finding in state.findings if finding.code == code and finding.file in files]
            _, after = trials.apply_improving(state, loaded, findings, edit, ignored)
            if after is not state:
                state = after
                break
    return state


def _remove_link(rewriting: Rewriting, finding: Finding) -> None:
    if kind_in(rewriting, finding.file) is not None or not rewriting.remove_double(finding.file, finding.span):
        raise Unpatchable("the two links have different settings")


def _without_comment(codes: Mapping[str, str], rewriting: Rewriting, finding: Finding) -> None:
    remove_comment(codes, rewriting.patches(finding.file), finding)


def remove_comment(codes: Mapping[str, str], patches: Patches, finding: Finding) -> None:
    """Remove the unused codes (MOM109) from an ignore comment, or the whole comment if none remain.

    `codes` maps rule names to codes. Raise `Unpatchable` if the comment cannot be edited.
    """
    unused = finding.data.get("codes")
    if not isinstance(unused, tuple):
        raise Unpatchable("the comment does not name a known rule")
    span = finding.span
    line = patches.text.line(span.start.line - 1)
    comment = line[span.start.column - 1 : span.end.column - 1]
    match = _CODES.search(comment)
    if span.start.line != span.end.line or match is None:
        raise Unpatchable("the comment is not on one line")
    written = [word.strip() for word in match[1].split(",") if word.strip()]
    kept = [
        word for word in written if codes.get(word, word.upper() if word[:3].upper() == "MOM" else word) not in unused
    ]
    if kept:
        patches.replace(span, f"{comment[: match.start()]}[{', '.join(kept)}]{comment[match.end() :]}")
    else:
        patches.remove_comment(span)


def _reverses_topology_link(state: Snapshot, edit: NearMiss) -> bool:
    """Return whether an edit reverses a link of a topology file. Another fix makes such a link two-way instead."""
    return edit.kind == "direction" and any(
        source.file == edit.file and edit.file not in loaded.kinds
        for loaded in state.opened.topologies
        for source, _ in loaded.documents
    )


def _corrected(trials: FixTrials, state: Snapshot, answer: CorrectionSearchResult, *, names_topic: bool) -> Snapshot:
    """Apply the only correction of an answer, or raise `Unpatchable`.

    A line that does not name the topic, such as the filter ``#``, carries other topics too. For such a line, prefer the
    variant of the edit that keeps the present direction.
    """
    correction, *others = answer.corrections
    edit = correction.edit
    choices = ", or ".join(
        f"{choice.edit.text} at {choice.edit.file}:{choice.edit.line[1]}" for choice in answer.corrections
    )
    if correction.causes:
        raise Unpatchable(f"the candidate fix would cause {correction.causes[0]}: {choices}")
    if others or not answer.is_exhaustive:
        raise Unpatchable(f"several edits may deliver the message: {choices}")
    if correction.changes_requirement:
        raise Unpatchable(f"`fix` never edits a requirement: {choices}")
    unread = (
        real_location(state.opened, gap.file or "", gap.span) for gap in gaps(state.opened, state.opened.topologies)
    )
    if any(file == edit.file for file, _ in unread):
        raise Unpatchable(f"the file has settings that momlint does not model: {choices}")
    # A misspelt setting carries nothing if no other setting has that word, or if MOM805 reports it as unused.
    is_unused = edit.kind == "spelling" and (
        not correction.replaces_name
        or any(
            (finding.code, finding.file, finding.span.start.line) == ("MOM805", *edit.line)
            for finding in state.findings
        )
    )
    variants = (edit, edit.wider) if names_topic else (edit.wider or edit,)
    for variant in filter(None, variants):
        contents = {**state.contents, edit.file: _patched(trials, state, variant)}
        opened = trials.checker.open(trials.unit, contents)
        if _rights(opened) != _rights(state.opened):
            raise Unpatchable(f"`fix` never edits a grant: {choices}")
        if is_unused or not input_loses(state.opened, opened):
            after = trials.checker.check(trials.unit, contents, opened=opened)
            if not is_better(state.findings, after.findings, UNUSED_SUPPRESSIONS):
                raise Unpatchable(f"the candidate fix would leave or add other findings: {choices}")
            return after._replace(changes=(*state.changes, (edit.file, f"{variant.text} on line {edit.line[1]}")))
    raise Unpatchable(f"the candidate fix would stop messages that are delivered now: {choices}")


def _rights(opened: Opened) -> set[tuple[Ability, str, bool]]:
    """Return each pattern that the files allow or deny to a user."""
    facts = (fact for part in opened.joined.values() for fact in facts_of(part.network))
    rights = (fact for fact in facts if isinstance(fact, NameRules) and fact.ability.action != RECEIVE)
    return {
        (right.ability, rule.pattern, rule.denies) for right in rights for rule in right.rules if not rule.is_default
    }


def _patched(trials: FixTrials, state: Snapshot, edit: NearMiss) -> bytes:
    try:
        patches = Patches(trials.checker.read(edit.file, trials.unit, state.contents))
    except OSError as error:
        raise Unpatchable(f"momlint cannot edit {edit.file}") from error
    for span, _, new in edit.replacements:
        # An XML tag looks like a placeholder, and `${topic}` is EMQX's own syntax.
        placeholders = PLACEHOLDER.finditer(_setting_at(edit.file, patches.text, span.start))
        if any(not match["angled"] and match["braced"] != "topic" for match in placeholders):
            raise Unpatchable(f"the setting has a placeholder: {edit.text} at {edit.file}:{edit.line[1]}")
        patches.replace(span, new)
    return patches.made()


def _setting_at(file: str, text: Text, position: Position) -> str:
    """Return the line at a position. In YAML or JSON, return only the value there, because a line can hold several."""
    line = text.line(position.line - 1)
    if not file.endswith((".yaml", ".yml", ".json")):
        return line
    line_start = text.starts[position.line - 1]
    with suppress(yaml.YAMLError):  # A template of a YAML file has no values yet.
        for token in yaml.scan(text.text):
            start, end = token.start_mark.index - line_start, token.end_mark.index - line_start
            if isinstance(token, yaml.ScalarToken) and start < position.column <= end:
                # The scanner takes an unquoted ``{{ name }}`` for two mappings around a value.
                is_in_template = line.count("{{", 0, max(start, 0)) > line.count("}}", 0, max(start, 0))
                return line if is_in_template else line[max(start, 0) : end]
    return line


def is_searched(state: Snapshot) -> bool:
    """Return whether the input is a topology file whose findings get root causes."""
    return has_root_causes(state.opened) and not state.opened.joined


def _is_elsewhere(cause: RootCause, finding: Finding) -> bool:
    """Return whether the mistake may be at another line than the one that a finding's own fix would edit."""
    if cause.line is not None:
        return True
    own = {(finding.file, finding.span.start.line)}
    if finding.repair is None:
        own.update((place.file, place.span.start.line) for place in finding.related)
    return any((suspect.file, suspect.span.start.line) not in own for suspect in cause.suspects)


def _edited(trials: FixTrials, state: Snapshot, cause: RootCause) -> Snapshot:
    """Make the edits of a cause, or raise `Unpatchable`."""
    if cause.decision:
        raise Unpatchable(cause.decision)
    file = cause.edits[0].file
    patches = Patches(trials.checker.read(file, trials.unit, state.contents))
    for edit in cause.edits:
        patches.replace(edit.span, edit.text)
    refuse_templated(patches.text.text, patches.made().decode("utf-8-sig"))
    contents = {**state.contents, file: patches.made()}
    opened = trials.checker.open(trials.unit, contents)
    # A file with an unknown broker has no deliveries to keep, and the correction may rename its brokers.
    has_unknown_broker = any(finding.code == _UNKNOWN_BROKER for finding in state.findings)
    if not has_unknown_broker and input_loses(state.opened, opened):
        raise Unpatchable("the edit would stop messages that are delivered now")
    after = trials.checker.check(trials.unit, contents, opened=opened)
    if not is_better(state.findings, after.findings, UNUSED_SUPPRESSIONS):
        raise Unpatchable("the edit would leave or add other findings")
    return after._replace(changes=(*state.changes, (file, cause.instruction)))
