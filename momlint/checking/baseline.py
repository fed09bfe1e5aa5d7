"""Separates the findings that the baseline lists from the new ones.

A baseline is a file of accepted findings. Each entry has a *key*: the finding's file, its rule code, and its data as
JSON text or as a digest. A key has no line number, so a finding that only moves stays known. `apply_baseline` hands
out the entries in this order:

1. A finding takes the entry with its own key.
2. It takes an entry of an earlier release. Those named brokers differently, kept the credentials in addresses, saw one
   broker for all replicas, and chose other examples.
3. It takes an entry with ``faults`` that lists more than its own topics and routes, and so has another key.

An entry with ``faults`` hides a finding only if it lists all its topics and routes. The unused entries are *outdated*.
"""

from __future__ import annotations

import json
import re
from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence, Set
from dataclasses import replace
from functools import partial

from momlint.checking.results import FormerNames
from momlint.findings import Finding, Report
from momlint.findings.baseline import NEVER, Baseline, Key, is_digest
from momlint.findings.masking import mask_finding, unmasked
from momlint.findings.masking.reports import as_printed
from momlint.findings.stored_addresses import credentials_in


def apply_baseline(
    report: Report,
    findings: Sequence[Finding],
    baseline: Baseline,
    names: Mapping[str, FormerNames],
    unsearched: Set[str],
) -> None:
    """Add sorted `findings` to the report as known or new.

    `names` holds the former broker names of each file. No entry for one of the `unsearched` files counts as outdated.
    """
    matcher = _Matcher(report, baseline, names)
    new = list(findings)
    for keys in (matcher.own_keys, matcher.former_keys, matcher.keys_with_other_examples):
        new = [finding for finding in new if not matcher.take(finding, keys)]
    new = [finding for finding in new if not matcher.take_with_more_faults(finding)]
    report.findings += map(matcher.with_new_fault, matcher.without_replicas(new))
    checked = baseline.named(report.sources.keys() - unsearched)
    report.outdated = sum(count for (file, _, _), count in matcher.left.items() if file in checked)


class _Matcher:
    """Hands out the entries of a baseline. `left` counts those that no finding has taken.

    The methods use up entries, so `apply_baseline` runs each kind of match for all findings before a looser one.
    `key[:2]` is the file and the code of a key, and `key[2]` is its JSON text or digest.
    """

    def __init__(self, report: Report, baseline: Baseline, names: Mapping[str, FormerNames]) -> None:
        self.report, self.baseline, self.names = report, baseline, names
        self.left = dict(baseline.known)
        #: The entries that a finding with the same key has taken.
        self._taken: set[Key] = set()
        self._entries: dict[tuple[str, str], list[Key]] = defaultdict(list)
        for key in self.left:
            self._entries[key[:2]].append(key)
        self._credentials: dict[str, list[tuple[str, str]]] = {}

    def take(self, finding: Finding, keys: Callable[[Finding], Iterable[Key]]) -> bool:
        """Record a finding as known if an entry is left for one of its keys. Return whether there was one."""
        if finding.code in NEVER:
            return False
        for key in keys(finding):
            if self.left.get(key) and self._has_faults(key, finding):
                self.left[key] -= 1
                self._taken.add(key)
                self.report.known.append(finding)
                return True
        return False

    def _has_faults(self, key: Key, finding: Finding) -> bool:
        if self.baseline.new_fault(key, finding) is None:
            return True
        names = self.names.get(finding.file)
        return names is not None and self.baseline.has_renamed_faults(key, finding, names.renamed, names.replicas)

    def take_with_more_faults(self, finding: Finding) -> bool:
        """Like `take`, for an entry with all the faults of a finding. The parts of a former finding share its entry."""
        if finding.code in NEVER or not self.baseline.faults:
            return False
        key = self.baseline.key_with_more_faults(finding.file, finding)
        if key is None or key == self.baseline.key(finding.file, finding):
            return False
        if key in self._taken and self.baseline.former_leak(key, finding) is not None:
            return False  # Another filter of the link still leaks the recorded topic.
        self.left[key] = max(self.left[key] - 1, 0)
        self.report.known.append(finding)
        return True

    def with_new_fault(self, finding: Finding) -> Finding:
        """Say why a finding is reported although it has an entry. That entry is not outdated."""
        if not self.baseline.faults:
            return finding
        for key in self.own_keys(finding):
            if (fault := self.baseline.new_fault(key, finding)) is not None:
                self.left[key] = max(self.left[key] - 1, 0)
                advice = f"the baseline has this finding, but not for {fault}"
                return replace(finding, help=f"{advice}; {finding.help}" if finding.help else advice)
        return finding

    def own_keys(self, finding: Finding) -> Iterator[Key]:
        """Yield the keys of a finding as it is, with its secrets masked, and as a report prints it."""
        yield from self.baseline.keys(finding.file, finding)
        yield from self.baseline.keys(finding.file, mask_finding(finding, self.report.sources))
        yield from self.baseline.keys(finding.file, as_printed(finding, self.report.sources))

    def former_keys(self, finding: Finding) -> Iterator[Key]:
        """Yield the keys that match with the former names of the brokers and with the credentials of addresses."""
        renamed, replicas = self.names.get(finding.file, FormerNames({}, {}))
        former_names = {new: old for old, new in reversed([*renamed.items()])}
        for current in self.baseline.keys(finding.file, finding, partial(_rename, replicas)):
            unused = self._unused(current)
            yield from (key for key in unused if renamed and _is_same_key(_rename(renamed, key[2]), current[2]))
            if not any(map(is_digest, unused)):
                continue
            # A digest cannot be renamed, so compute the digests that the finding had.
            addresses = [pair for file in _files(finding) for pair in self._addresses(file)]
            for written in ({}, dict(reversed(addresses)), *({plain: full} for plain, full in addresses)):
                for steps in ((written,), (replicas, former_names, written)):
                    yield from self.baseline.keys(finding.file, finding, partial(_rename_in_turn, steps))

    def keys_with_other_examples(self, finding: Finding) -> Iterator[Key]:
        """Yield the keys that differ only in the examples that the analysis chose."""
        if finding.examples and not self.baseline.exact_examples:
            own_key = self.baseline.key(finding.file, finding)
            renamed = self.names.get(finding.file, FormerNames({}, {})).renamed
            yield from (
                key
                for key in self._unused(own_key)
                if _is_same_key(_rename(renamed, key[2]), own_key[2], finding.examples)
            )

    def without_replicas(self, findings: Sequence[Finding]) -> Iterator[Finding]:
        """Yield the findings that do not merely repeat a known one for another replica of the same broker."""
        known = set(map(self._for_any_replica, self.report.known)) - {None}
        for finding in findings:
            if known and self._for_any_replica(finding) in known:
                self.report.known.append(finding)
            else:
                yield finding

    def _for_any_replica(self, finding: Finding) -> object:
        names = self.names.get(finding.file)
        if names is None or not names.replicas:
            return None
        return finding.stable_location, next(
            self.baseline.keys(finding.file, finding, partial(_rename, names.replicas))
        )

    def _unused(self, like: Key) -> list[Key]:
        """Return the entries that are left for the file and code of a key."""
        entries = self._entries[like[:2]] = [*filter(self.left.get, self._entries[like[:2]])]
        return entries

    def _addresses(self, file: str) -> list[tuple[str, str]]:
        if file not in self._credentials:
            self._credentials[file] = credentials_in(unmasked(self.report.sources.get(file, ())))
        return self._credentials[file]


def _files(finding: Finding) -> Iterable[str]:
    return dict.fromkeys([finding.stable_location[0], finding.file, *(other.file for other in finding.related)])


def _rename_in_turn(steps: Iterable[Mapping[str, str]], about: str) -> str:
    for names in steps:
        about = _rename(names, about)
    return about


def _rename(names: Mapping[str, str], about: str) -> str:
    """Replace broker names in JSON text, where they start a value or a quoted name, or end a link id."""
    if not names:
        return about
    escaped = {
        json.dumps(old, ensure_ascii=False)[1:-1]: json.dumps(new, ensure_ascii=False)[1:-1]
        for old, new in names.items()
    }
    choices = "|".join(map(re.escape, sorted(escaped, key=len, reverse=True)))
    return re.sub(rf'(?:(?<=["`])|(?<=\.to\.))(?:{choices})(?=[`./]|"(?!:))', lambda match: escaped[match[0]], about)


def _is_same_key(stored: str, current: str, ignored: Sequence[str] = ()) -> bool:
    """Return whether two keys match, apart from the order of the names in their JSON and the `ignored` values."""

    def unordered(data: dict[str, object]) -> dict[str, object]:
        lists = {name: sorted(map(str, value)) for name, value in data.items() if isinstance(value, list)}
        return data | lists | dict.fromkeys(data.keys() & ignored)

    return bool(json.loads(stored, object_hook=unordered) == json.loads(current, object_hook=unordered))
