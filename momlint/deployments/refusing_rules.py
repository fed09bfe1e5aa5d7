"""Moves undelivered messages (MOM803) to the ACL line that blocks them, with the missing rights (MOM830).

The topology omits what an ACL refuses, so the analysis sees only that a message has no path. A line is the cause if
the message arrives once the line allows the access. `momlint fix` never makes that edit. Without such a message, a line
is the cause if it withholds several rights.
"""

from __future__ import annotations

from collections import defaultdict
from dataclasses import replace
from typing import TYPE_CHECKING

from momlint.base.phrasing import fields_of, phrase
from momlint.checking.advice.corrections import Corrector, NearMiss, Replacement
from momlint.checking.advice.trials import UNDELIVERED
from momlint.checking.results import at_cause
from momlint.model.opened import real_location

if TYPE_CHECKING:
    from momlint.checking.options import Options
    from momlint.checking.results import FileResult
    from momlint.findings import Finding
    from momlint.model.network.rights import RefusingRule
    from momlint.model.opened import Opened
    from momlint.rules.interface import FleetServices


def lead_to_refusing_rules(result: FileResult, opened: Opened, options: Options, services: FleetServices) -> FileResult:
    """Move the findings that one ACL line explains. Call this once they point into the user's files."""
    refusals = _refusals(result, opened)
    if not refusals:
        return result
    texts = {rule.word.file: rule.word.text.lines for rule in refusals if rule.word.file not in opened.origins}
    corrector = Corrector(opened, options, more_texts=texts)
    findings = result.findings
    for rule, refused in refusals.items():
        file, span = real_location(opened, rule.word.file, rule.word.span)
        edit = NearMiss("setting", file, (Replacement(span, rule.word.value, rule.allowing),))
        blocked = [
            index
            for index, finding in enumerate(findings)
            if finding.code == UNDELIVERED and not finding.is_at_cause and corrector.is_corrected_by(finding, edit)
        ]
        if not blocked and len(refused) == 1:
            continue
        if file in texts:
            result.sources.setdefault(file, texts[file])
        label = "blocks the required messages" if blocked else "withholds the right"
        for index in (*blocked, *refused):
            findings[index] = at_cause(_explained(findings[index], rule), (file, span), label)
    return result


def _refusals(result: FileResult, opened: Opened) -> dict[RefusingRule, list[int]]:
    """Return the positions of the missing rights among the findings, by the line that withholds them."""
    rules = {}
    by_location: dict[object, RefusingRule] = {}
    for part in opened.joined.values():
        for broker in part.network.brokers.values():
            for login in broker.logins:
                if (rule := login.refusing_rule) and login.missing:
                    location = real_location(opened, broker.file_of(login.at), login.at.span)
                    line = real_location(opened, rule.word.file, rule.word.span)
                    rules[location, login.peer] = by_location.setdefault(line, rule)
    refusals = defaultdict(list)
    for index, finding in enumerate(result.findings):
        if finding.code == "MOM830" and (rule := rules.get((finding.stable_location, str(finding.data.get("broker"))))):
            refusals[rule].append(index)
    return refusals


def _explained(finding: Finding, rule: RefusingRule) -> Finding:
    message = finding.phrase
    if finding.reason == "undelivered":
        message = phrase("undelivered", **{**fields_of(message), "why": phrase("acl-blocks-link")})
    return replace(finding, message=message, help=rule.advice)
