"""Separates the findings that a baseline lists from the new ones."""

from __future__ import annotations

import json
import re
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from typing import TYPE_CHECKING

from momlint.findings import (
    Finding,
    Report,
)
from momlint.report.baseline import NEVER, Baseline, Key
from momlint.report.masking import mask_finding

if TYPE_CHECKING:
    pass


def apply_baseline(
    report: Report, findings: Sequence[Finding], baseline: Baseline, renamed: Mapping[str, Mapping[str, str]]
) -> None:
    """Add sorted `findings` to the report as known or new. `renamed` maps former to current broker names, by file."""
    left = dict(baseline.known)

    def take(finding: Finding, keys: Iterable[Key]) -> bool:
        key = next((key for key in keys if left.get(key)), None) if left and finding.code not in NEVER else None
        if key is not None:
            left[key] -= 1
            report.known.append(finding)
        return key is not None

    def exact(finding: Finding) -> Iterator[Key]:
        yield baseline.key(finding.file, finding)
        yield baseline.key(finding.file, mask_finding(finding, report.sources))

    def former(finding: Finding) -> Iterator[Key]:
        names = renamed.get(finding.file)
        if not names:
            return
        file, code, about = baseline.key(finding.file, finding)
        yield from (key for key in left if key[:2] == (file, code) and _same(_rename(key[2], names), about))
        # A long key is stored as a digest, which cannot be renamed.
        back = {new: old for old, new in reversed([*names.items()])}
        yield baseline.key(
            finding.file, replace(finding, data=json.loads(_rename(json.dumps(dict(finding.data)), back)))
        )

    unmatched = [one for one in findings if not take(one, exact(one))]
    report.findings += [one for one in unmatched if not take(one, former(one))]
    if left:
        checked = baseline.named(report.sources)
        report.outdated = sum(count for (file, _, _), count in left.items() if file in checked)


def _rename(about: str, names: Mapping[str, str]) -> str:
    """Replace broker names in JSON text, where they start a value or a quoted name, or end a link id."""
    escaped = {
        json.dumps(old, ensure_ascii=False)[1:-1]: json.dumps(new, ensure_ascii=False)[1:-1]
        for old, new in names.items()
    }
    choices = "|".join(map(re.escape, sorted(escaped, key=len, reverse=True)))
    return re.sub(rf'(?:(?<=["`])|(?<=\.to\.))(?:{choices})(?=[`./]|"(?!:))', lambda match: escaped[match[0]], about)


def _same(one: str, other: str) -> bool:
    """Return whether two baseline entries match, ignoring the order of the names in their JSON."""

    def unordered(data: dict[str, object]) -> dict[str, object]:
        return {name: sorted(map(str, value)) if isinstance(value, list) else value for name, value in data.items()}

    return bool(json.loads(one, object_hook=unordered) == json.loads(other, object_hook=unordered))
