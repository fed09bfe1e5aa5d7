"""Read and write baselines: lists of existing findings that do not fail a check.

A finding's key is its file, its code and its ``data``. A finding without data uses the reason and fields of its
message, which `momlint.findings.wording` renders. A key therefore survives moved lines and reworded messages. A finding
that gets worse, such as a wrong route that gains a destination, has a new key and is reported.

One finding can stand for many topics and routes, of which its key names one. An entry lists them all under ``faults``
(see `shown_faults`), and hides only a finding without further ones. An entry without ``faults`` matches by key alone.

Undecided checks and internal errors cannot enter a baseline, because they may conceal any fault. Hiding a finding can
reveal one that it superseded, so ``baseline write`` repeats the check until nothing new appears.
"""

from __future__ import annotations

import os
from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from functools import cached_property
from typing import TYPE_CHECKING, Any, TypeAlias

from momlint.base.access import MAX_MEGABYTES, MEGABYTE, Access, read_regular, reason
from momlint.base.drives import relative_path
from momlint.base.errors import UsageError
from momlint.base.rule_files import codes_in
from momlint.findings import Draft, Finding, Witness
from momlint.findings.routes import shows_one_combination
from momlint.findings.wording import without_lines, without_suggestion, wordings

if TYPE_CHECKING:
    from momlint.findings.shown_faults import ShownFaults

#: The version of the file format. Format 1 lacks the subsets of topics, the scenarios and some routes.
VERSION = 2
_FIRST_VERSION = 1
#: The keys of ``data`` whose number shows how bad a fault is.
_AMOUNTS = frozenset({"copies", "hops", "needed_messages", "pairs", "takes_hops", "takes_ms"})
#: The keys of ``data`` that describe only the first of the listed routes.
_OF_FIRST_ROUTE = frozenset({"also", "hub", "shortest"})
#: The keys of ``data`` that say in which failure a fault appears.
_CONDITIONS = frozenset({"colour", "failed"})
#: A key with more characters than this is stored as a digest. One finding can list thousands of failures.
LONGEST = 400
#: A baseline never hides these codes: an undecided check or an internal error can conceal any fault.
NEVER = codes_in("verdict")
#: The file (relative to the baseline's folder), the code, and the data or message as JSON.
Key: TypeAlias = tuple[str, str, str]


@dataclass(frozen=True)
class Baseline:
    """Accepted findings. `known` counts them by key. File names are relative to `folder`.

    `exact_examples` says that the examples in the keys are those that today's analysis of a large topology chooses.
    `faults` holds the topics and routes of the entries that list them.
    """

    folder: str = os.curdir
    known: Mapping[Key, int] = field(default_factory=dict)
    exact_examples: bool = False
    faults: Mapping[Key, ShownFaults] = field(default_factory=dict)
    version: int = VERSION

    def key(self, file: str, finding: Draft | Finding) -> Key:
        """Return the key of a draft or finding located in `file`. A finding's anchor overrides `file`."""
        return next(self.keys(file, finding))

    def keys(self, file: str, finding: Draft | Finding, change: Callable[[str], str] = str) -> Iterator[Key]:
        """Yield a finding's key, and then its keys in other releases. `change` edits the JSON before it is hashed."""
        if isinstance(finding, Finding) and finding.anchor is not None:
            file = finding.anchor[0]
        for code, message in wordings(
            finding.code, finding.phrase if isinstance(finding, Finding) else finding.message
        ):
            about = change(_text(dict(finding.data) or without_lines(message)))
            yield relative_path(file, self.folder), code, _stored(about)

    def named(self, files: Iterable[str]) -> set[str]:
        """Return the paths of `files` relative to the baseline's folder."""
        return {relative_path(file, self.folder) for file in files}

    def knows(self, file: str, finding: Draft | Finding) -> bool:
        """Return whether the baseline lists a finding, with all its faults."""
        if not self.known or finding.code in NEVER:
            return False
        for key in self.keys(file, finding):
            if self.known.get(key) and self.new_fault(key, finding) is None:
                return True
        return self.key_with_more_faults(file, finding) is not None

    def with_consequences(self, known: Sequence[Finding]) -> Sequence[Finding]:
        """Return the `known` findings of which the baseline would list the consequences too.

        Only some releases with format 1 had them. Such a baseline must show that by listing a lost requirement.
        """
        if self.version == VERSION:
            return known
        return [cause for cause in known if (self.key(cause.file, cause)[0], "MOM803") in self._with_faults]

    def new_fault(self, key: Key, finding: Draft | Finding) -> str | None:
        """Describe the first fault of a finding that the entry with `key` lacks, or return None."""
        if key not in self.faults:
            return None
        shown = _faults_of(finding)
        return None if shown is None else shown.first_beyond(self.faults[key])

    def has_renamed_faults(
        self, key: Key, finding: Finding, renamed: Mapping[str, str], replicas: Mapping[str, str]
    ) -> bool:
        """Return whether an entry has all faults of a finding, once its brokers have their current names."""
        shown = _faults_of(finding)
        accepted = self.faults[key].renamed(renamed).renamed(replicas)
        return shown is None or shown.renamed(replicas).first_beyond(accepted) is None

    def key_with_more_faults(self, file: str, finding: Draft | Finding) -> Key | None:
        """Return the entry of a finding that has lost some faults, and so names another example. Or return None."""
        own_key = self.key(file, finding)
        candidates = self._with_faults.get(own_key[:2])
        shown = _faults_of(finding) if candidates and finding.data else None
        if not candidates or shown is None:
            return None
        for key in candidates:
            accepted = self.faults[key]
            if not _is_narrower(own_key, key, _examples(finding, shown, accepted)):
                continue
            if shown.first_beyond(accepted) is None and not self._has_wider_leak(key, finding, shown):
                return key
        return None

    def former_leak(self, key: Key, finding: Draft | Finding) -> str | None:
        """Return the example topic of an entry of format 1, if a finding leaks another topic on the same route."""
        import json

        former = json.loads(key[2])
        if self.faults[key].is_detailed or not isinstance(former, dict) or not {"topic", "filter"} <= former.keys():
            return None
        has_other_example = former != finding.data == former | {"topic": finding.data.get("topic")}
        return str(former["topic"]) if has_other_example else None

    def _has_wider_leak(self, key: Key, finding: Draft | Finding, shown: ShownFaults) -> bool:
        """Return whether the example of a leak has changed, although the former one still leaks.

        Format 1 records no more of the leaked topics. The example is the first of them, so they have gained one.
        """
        former = self.former_leak(key, finding)
        return former is not None and shown.has_topic(former)

    @cached_property
    def _with_faults(self) -> dict[tuple[str, str], list[Key]]:
        """Return the keys of the entries with ``faults``, by file and code."""
        keys: dict[tuple[str, str], list[Key]] = {}
        for key in self.faults:
            keys.setdefault(key[:2], []).append(key)
        return keys


def _faults_of(finding: Draft | Finding) -> ShownFaults | None:
    from momlint.findings.shown_faults import faults_of  # imported late to keep start-up fast

    return faults_of(finding)


def _examples(finding: Draft | Finding, shown: ShownFaults, accepted: ShownFaults) -> set[str]:
    """Return the keys of a finding's data that only give an example of its faults."""
    shown = shown.like(accepted)
    examples = {"topic", "filter"} if shown.topics or shown.has_subsets else set()
    if shown.has_scenarios:
        examples.add("colour")
    if shown.routes and accepted.routes:
        # A broker between the ends is no example. Another one on the same routes is a new fault.
        witness = finding.witness or Witness()
        # The line of a loop's last hop depends on the order of the links.
        ends = {witness.source, witness.destination} if witness.source or witness.destination else {*witness.walk}
        examples.update(key for key, value in finding.data.items() if value in ends)
        examples |= _OF_FIRST_ROUTE
        if accepted.is_detailed and shows_one_combination(finding.data):
            examples.add("elements")
    return examples


def _is_narrower(key: Key, stored: Key, examples: set[str]) -> bool:
    """Return whether two keys have the same data, except for some `examples`, shorter lists and lower amounts.

    A fault of normal operation is also narrower if it remains only in a failure.
    """
    import json

    current, former = json.loads(key[2]), json.loads(stored[2])
    if not (isinstance(current, dict) and isinstance(former, dict)):
        return False
    current_names, former_names = current.keys() - examples, former.keys() - examples
    if former_names not in (current_names, current_names - _CONDITIONS):
        return False
    for name in former_names:
        if isinstance(current[name], list) and isinstance(former[name], list):
            if any(item not in former[name] for item in current[name]):
                return False
        elif name in _AMOUNTS and all(isinstance(data[name], int | float) for data in (current, former)):
            if current[name] > former[name]:
                return False
        elif current[name] != former[name]:
            return False
    return True


def is_digest(key: Key) -> bool:
    """Return whether a key holds only the digest of a finding's data or message."""
    return key[2].startswith('{"sha256": ')


def read(path: str, access: Access | None = None, where: str = "--baseline") -> Baseline:
    """Read the baseline at `path`. Raise `UsageError` if it is unreadable or invalid.

    Pass `access` to restrict a path that comes from a config file. `where` names the option in error messages.
    """
    try:
        data = read_regular(path, MAX_MEGABYTES * MEGABYTE) if access is None else access.read(path)
    except OSError as error:
        raise UsageError(f"{where}: {path}: {reason(error)}") from error
    import json

    try:
        document = json.loads(data)
    except (ValueError, RecursionError) as error:
        raise UsageError(f"{where}: {path} is not JSON; create it with `momlint baseline write`") from error
    if not isinstance(document, dict) or not isinstance(document.get("findings"), list):
        raise UsageError(f"{where}: {path} is not a baseline; create it with `momlint baseline write`")
    if document.get("version") not in (_FIRST_VERSION, VERSION):
        raise UsageError(f"{where}: {path} has an unsupported version; recreate it with `momlint baseline write`")
    known: Counter[Key] = Counter()
    faults: dict[Key, ShownFaults] = {}
    for number, entry in enumerate(document["findings"], 1):
        try:
            key, count, shown = _read_entry(entry, is_detailed=document["version"] == VERSION)
        except ValueError as error:
            raise UsageError(
                f"{where}: {path}: entry {number} is invalid; run `momlint baseline write` again"
            ) from error
        known[key] += count
        _add_faults(faults, key, shown)
    folder = os.path.dirname(path) or os.curdir
    return Baseline(folder, known, document.get("exact_examples") is True, faults, document["version"])


def _read_entry(entry: object, *, is_detailed: bool) -> tuple[Key, int, ShownFaults | None]:
    """Return the key, the count and the faults of an entry. Raises `ValueError`."""
    from momlint.findings.shown_faults import from_json

    match entry:
        case {"file": str(file), "code": str(code), "about": dict() | str() as about, **rest}:
            count = rest.get("count", 1)
            if rest.keys() <= {"count", "faults"} and type(count) is int and count > 0:
                subject = without_lines(about) if isinstance(about, str) else about
                shown = from_json(rest["faults"], is_detailed=is_detailed) if "faults" in rest else None
                return (file, code, _key_text(subject)), count, shown
    raise ValueError(entry)


def _add_faults(faults: dict[Key, ShownFaults], key: Key, shown: ShownFaults | None) -> None:
    if shown is not None:
        faults[key] = faults[key].joined(shown) if key in faults else shown


def of_findings(findings: Sequence[Finding], folder: str) -> Baseline:
    """Build a baseline in `folder` that lists `findings`."""
    empty = Baseline(folder)
    known: Counter[Key] = Counter()
    faults: dict[Key, ShownFaults] = {}
    for finding in findings:
        if finding.code not in NEVER:
            key = empty.key(finding.file, finding)
            known[key] += 1
            shown = _faults_of(finding)
            _add_faults(faults, key, shown and shown.recorded())
    return Baseline(folder, known, any(finding.examples for finding in findings), faults)


def written(baseline: Baseline) -> str:
    """Return the baseline as JSON text, sorted and with one entry per line for readable diffs."""
    import json

    entries = []
    for key, count in sorted(baseline.known.items()):
        file, code, about = key
        entry: dict[str, Any] = {"file": file, "code": code, "about": json.loads(about)}
        if count > 1:
            entry["count"] = count
        if key in baseline.faults:
            entry["faults"] = baseline.faults[key].as_json()
        entries.append("    " + json.dumps(entry, ensure_ascii=False))
    listed = "\n" + ",\n".join(entries) + "\n  " if entries else ""
    exact = '  "exact_examples": true,\n' if baseline.exact_examples else ""
    return f'{{\n  "version": {VERSION},\n{exact}  "findings": [{listed}]\n}}\n'


def _stored(text: str) -> str:
    """Return the JSON of a finding's data or message as a key stores it."""
    import hashlib
    import json

    if len(text) <= LONGEST:
        return _key_text(json.loads(text))
    return _text({"sha256": hashlib.sha256(text.encode("utf-8", "surrogatepass")).hexdigest()})


def _key_text(about: str | Mapping[str, Any]) -> str:
    from momlint.findings.stored_addresses import normalise_addresses

    return _text(normalise_addresses(without_suggestion(about) if isinstance(about, str) else about))


def _text(about: Any) -> str:
    import json  # imported late to keep start-up fast

    return json.dumps(about, sort_keys=True, ensure_ascii=False)
