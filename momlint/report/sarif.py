"""Renders a report as SARIF 2.1.0 for code scanning services and editors.

GitHub rejects a run with more than 25,000 results and shows 5,000. The log therefore holds the `CAP` most severe
results, and a notification counts the rest. It also limits the description of a rule, and the locations of a result.
Fingerprints do not depend on line numbers.

`line_hashes` computes ``primaryLocationLineHash``, GitHub's fingerprint for the line of a result.

That fingerprint is a hash of the 100 characters from the start of the line, so its reader could test guesses of a
password there. momlint therefore hashes masked lines, and its Action gives the upload an empty ``checkout_path``.
"""

from __future__ import annotations

import hashlib
import json
import os
import re
from collections.abc import Iterable, Sequence
from functools import cache
from typing import TYPE_CHECKING, Any
from urllib.parse import quote

from momlint.base.escaping import json_printable, printable
from momlint.findings import OWN_FAULT, Severity
from momlint.findings.masking import MASK, unmasked
from momlint.findings.masking.understood import excerpt_lines
from momlint.findings.wording import released
from momlint.report.json import finding_object, requirement_object, verdict_object
from momlint.report.placing import with_stated_columns
from momlint.report.requirements import worst_first
from momlint.report.wording import by_severity, details
from momlint.version import __version__

if TYPE_CHECKING:
    from momlint.findings import Finding, Related, Report, Span
    from momlint.findings.verdict import Verdict
    from momlint.report.options import RuleInfo


#: The maximum number of results in a log, and of requirements in its verdict.
CAP = 5000
#: GitHub's limits for the characters of a description, and for the locations and the steps of one result.
_MAX_DESCRIPTION, _MAX_LOCATIONS, _MAX_STEPS = 1024, 1000, 10_000
#: The base of relative paths. The tool that uploads the log resolves it.
ROOT = "%SRCROOT%"
SCHEMA = "https://docs.oasis-open.org/sarif/sarif/v2.1.0/errata01/os/schemas/sarif-schema-2.1.0.json"

_PROBLEM = {Severity.ERROR: "error", Severity.WARNING: "warning", Severity.NOTE: "recommendation"}

#: The hash covers this many characters, and so at most this many lines.
BLOCK = 100
_MODULUS = 37
_MASK = (1 << 64) - 1
#: Marks the end of the file.
_END = "\uffff"


def render(report: Report, rules: Sequence[RuleInfo] = ()) -> str:
    """Render `report` as a SARIF log with one run. `rules` is the whole catalogue, in order.

    A code that is missing from the catalogue gets a minimal descriptor, because every result needs one.
    """
    findings = by_severity(report)[:CAP]
    descriptors = [_descriptor(rule) for rule in rules]
    index = {rule.code: position for position, rule in enumerate(rules)}
    for finding in sorted(findings, key=lambda finding: finding.code):
        if finding.code not in index:
            index[finding.code] = len(descriptors)
            descriptors.append({"id": finding.code, "name": _pascal(finding.rule)})

    fingerprints = _fingerprints(report, findings)
    faulty = any(finding.code == OWN_FAULT for finding in findings)
    invocation: dict[str, Any] = {"executionSuccessful": not (faulty or report.failures)}
    notifications = [{"level": "error", "message": {"text": sentence}} for sentence in report.failures]
    if notice := omission_notice(report):
        notifications.append({"level": "warning", "message": {"text": notice}})
    if notifications:
        invocation["toolExecutionNotifications"] = notifications

    run = {
        "tool": {
            "driver": {
                "name": "momlint",
                "version": __version__,
                "semanticVersion": __version__,
                "rules": descriptors,
            }
        },
        "automationDetails": {"id": "momlint/"},
        "originalUriBaseIds": {ROOT: {"description": {"text": "The folder in which momlint was run."}}},
        "invocations": [invocation],
        "columnKind": "unicodeCodePoints",
        "results": [
            _result(with_stated_columns(finding, report), index[finding.code], fingerprints[id(finding)])
            for finding in findings
        ],
        "properties": {"verdict": _verdict(report.verdict)},
    }
    log = {"$schema": SCHEMA, "version": "2.1.0", "runs": [run]}
    return json_printable(json.dumps(log, ensure_ascii=False, indent=2) + "\n")


def omission_notice(report: Report) -> str | None:
    """Return a notice about the findings beyond `CAP`, or None if all findings fit."""
    total = len(report.findings)
    if total <= CAP:
        return None
    return (
        f"SARIF services show {CAP:,} results of a run: this report has the {CAP:,} most severe of {total:,} "
        f"findings and leaves out {total - CAP:,}. The JSON report has them all."
    )


def _verdict(verdict: Verdict) -> dict[str, Any]:
    """Return the verdict as in the JSON report. Of more than `CAP` requirements, list the worst but count them all."""
    result = verdict_object(verdict._replace(exemptions=verdict.exemptions[:CAP]))
    if len(verdict.requirements) > CAP:
        result["requirements"] = [*map(requirement_object, worst_first(verdict.requirements)[:CAP])]
    return result


def _descriptor(rule: RuleInfo) -> dict[str, Any]:
    descriptor: dict[str, Any] = {
        "id": rule.code,
        "name": _pascal(rule.id),
        "shortDescription": {"text": _description(rule.title)},
        "fullDescription": {"text": _description(rule.why.strip() or rule.title)},
        "help": {"text": rule.remedy.strip() or rule.title, "markdown": _markdown(rule)},
        "defaultConfiguration": {"level": rule.severity.value},
        "properties": {
            "tags": [rule.family],
            "problem.severity": _PROBLEM[rule.severity],
            "precision": "very-high",
        },
    }
    if rule.url:
        descriptor["helpUri"] = rule.url
    return descriptor


def _description(text: str) -> str:
    """Return the whole sentences of a text that GitHub accepts as a description. The rule's help has all of them."""
    if len(text) <= _MAX_DESCRIPTION:
        return text
    sentences, stop, _ = text[:_MAX_DESCRIPTION].rpartition(". ")
    return f"{sentences}." if stop else f"{text[: _MAX_DESCRIPTION - 1]}…"


def _markdown(rule: RuleInfo) -> str:
    """Render a short help page for `rule`, with the reason, the fix and both examples."""
    parts = [f"# {rule.code} {rule.id}", f"{rule.title}.", rule.why.strip(), f"**What to do.** {rule.remedy.strip()}"]
    for title, text in (("Incorrect", rule.bad), ("Correct", rule.good)):
        if text:
            language = "yaml" if rule.file.endswith(".yaml") and not text.startswith("==>") else "text"
            parts.append(f"{title}:\n\n```{language}\n{text.strip()}\n```")
    return "\n\n".join(parts) + "\n"


def _pascal(rule_id: str) -> str:
    return "".join(word.capitalize() for word in rule_id.split("-"))


def _result(finding: Finding, rule_index: int, fingerprints: dict[str, str]) -> dict[str, Any]:
    related = finding.related[: _MAX_LOCATIONS - 1]
    result: dict[str, Any] = {
        "ruleId": finding.code,
        "ruleIndex": rule_index,
        "level": finding.severity.value,
        "message": {"text": _message(finding, related)},
        "locations": [{"physicalLocation": _physical(finding.file, finding.span)}],
        "partialFingerprints": fingerprints,
    }
    if related:
        result["relatedLocations"] = [
            {"id": number, **_location(other)} for number, other in enumerate(related, start=1)
        ]
    if finding.steps:
        # One thread is enough, because a message is at one broker at a time.
        steps = [{"location": _location(step)} for step in finding.steps[:_MAX_STEPS]]
        result["codeFlows"] = [{"threadFlows": [{"locations": steps}]}]
    in_json = finding_object(finding)
    if properties := {key: in_json[key] for key in ("kind", "witness", "affected", "owners", "data") if key in in_json}:
        result["properties"] = properties
    return result


def _location(related: Related) -> dict[str, Any]:
    return {"physicalLocation": _physical(related.file, related.span), "message": {"text": _unlinked(related.message)}}


def _message(finding: Finding, related: Sequence[Related]) -> str:
    """Return the message of a result, with its details and a link to each related location."""
    lines = [_unlinked(line) for line in (printable(finding.message), *details(finding))]
    links = [f"[{_in_link(printable(other.message))}]({number})" for number, other in enumerate(related, start=1)]
    if links:
        lines.append(f"see: {', '.join(links)}")
    return "\n".join(lines)


def _unlinked(text: str) -> str:
    """Escape link syntax in `text`, which can contain untrusted names."""
    return re.sub(r"\[(?=[^\]]*\]\()", r"\\[", printable(text))


def _in_link(text: str) -> str:
    return re.sub(r"([\\\[\]])", r"\\\1", text)


def _physical(file: str, span: Span) -> dict[str, Any]:
    return {
        "artifactLocation": _artifact(file),
        "region": {
            "startLine": span.start.line,
            "startColumn": span.start.column,
            "endLine": span.end.line,
            "endColumn": span.end.column,
        },
    }


def _artifact(file: str) -> dict[str, Any]:
    uri = _uri(file)
    # A relative path needs a base.
    return {"uri": uri} if re.match(r"[A-Za-z][A-Za-z0-9+.-]*:", uri) else {"uri": uri, "uriBaseId": ROOT}


def _uri(file: str) -> str:
    """Convert a file name to an escaped URI. An absolute path gets the ``file:`` scheme."""
    if re.match(r"[A-Za-z][A-Za-z0-9+.-]*://", file) is not None:
        return quote(os.fsencode(file), safe="/:@")
    absolute = file.startswith("/") or re.match(r"[A-Za-z]:/", file) is not None
    if absolute:
        return "file://" + ("" if file.startswith("/") else "/") + quote(os.fsencode(file), safe="/:")
    return quote(os.fsencode(file), safe="/")


def _fingerprints(report: Report, findings: Sequence[Finding]) -> dict[int, dict[str, str]]:
    """Map ``id(finding)`` to fingerprints that stay the same when the finding moves to another line.

    ``momlint/v1`` hashes the file, the code, the source text and an occurrence number. The other fingerprint is
    that of its line. Both hash only what an excerpt may show, because a reader could test guesses of a secret.
    """
    wanted: dict[str, set[int]] = {}
    for finding in findings:
        wanted.setdefault(finding.file, set()).add(finding.span.start.line)
    shown = cache(lambda file: excerpt_lines(report.sources.get(file, ())))
    of_lines = {file: _line_fingerprints(shown(file), lines) for file, lines in wanted.items()}
    seen: dict[tuple[str, str, str], int] = {}
    result: dict[int, dict[str, str]] = {}
    for finding in report.findings:
        file, span = finding.stable_location
        code, message = released(finding.code, finding.phrase)
        key = (file, code, _without_lengths(_covered(shown(file), span)) or message)
        number = seen.get(key, 0)
        seen[key] = number + 1
        text = "\0".join((*key, str(number)))
        ours = hashlib.sha256(text.encode("utf-8", "surrogatepass")).hexdigest()[:32]
        result[id(finding)] = {"momlint/v1": ours} | of_lines.get(finding.file, {}).get(finding.span.start.line, {})
    return result


def _line_fingerprints(masked: Sequence[str], numbers: set[int]) -> dict[int, dict[str, str]]:
    """Return GitHub's hash of some masked lines, by line number and under its name.

    GitHub's upload action hashes the real file too, and logs its value if `primaryLocationLineHash` has another. So a
    hash that covers a mask gets its own name. ``action.yml`` renames it, and keeps the upload away from the files.
    """
    end = max(numbers) + BLOCK
    of_file = line_hashes(unmasked(masked)[:end], numbers)
    fingerprints = {}
    for number, value in line_hashes([*map(_without_lengths, masked[:end])], numbers).items():
        name = "primaryLocationLineHash" if value == of_file[number] else "momlint/maskedLineHash/v1"
        fingerprints[number] = {name: value}
    return fingerprints


def _without_lengths(masked: str) -> str:
    """Shorten each run of asterisks, whose length is that of a secret."""
    return re.sub(r"\*{4,}", MASK, masked)


def _covered(lines: Sequence[str], span: Span) -> str:
    """Return up to eight lines of the source text in `span`, with white space collapsed."""
    first, last = span.start.line - 1, min(span.end.line - 1, span.start.line + 6)
    taken = list(lines[first : last + 1])
    if not taken:
        return ""
    if last == span.end.line - 1:
        taken[-1] = taken[-1][: span.end.column - 1]
    taken[0] = taken[0][span.start.column - 1 :]
    return " ".join(" ".join(taken).split())


def line_hashes(lines: Sequence[str], wanted: Iterable[int]) -> dict[int, str]:
    """Return the hash of each existing line in `wanted` (1-based). `lines` have no line ends.

    The hash is a polynomial modulo 2^64 over 100 characters from the start of the line, without tabs and spaces. A
    number after a colon distinguishes lines with the same hash. GitHub's upload action computes the same value, except
    within the last 100 characters of a file that has no final line end.
    """
    numbers = {number for number in wanted if 1 <= number <= len(lines)}
    if not numbers:
        return {}
    bare = [line.replace(" ", "").replace("\t", "") for line in lines]
    blocks: dict[str, int] = {}
    result = {}
    for number in range(1, max(numbers) + 1):
        block = _block(bare, number - 1)
        blocks[block] = blocks.get(block, 0) + 1
        if number in numbers:
            result[number] = f"{_hash(block):x}:{blocks[block]}"
    return result


def _block(bare: Sequence[str], start: int) -> str:
    """Return up to 100 characters, starting at the line with index `start`."""
    block = ""
    for line in bare[start : start + BLOCK]:
        block += line + "\n"
        if len(block) >= BLOCK:
            return block[:BLOCK]
    return block + _END


def _hash(block: str) -> int:
    # GitHub's JavaScript code counts UTF-16 units and pads the block with zeros.
    data = block.encode("utf-16-le", "surrogatepass")[: 2 * BLOCK].ljust(2 * BLOCK, b"\0")
    value = 0
    for offset in range(0, len(data), 2):
        value = (value * _MODULUS + int.from_bytes(data[offset : offset + 2], "little")) & _MASK
    return value
