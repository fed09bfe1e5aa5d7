"""Read and write baselines: lists of existing findings that do not fail a check.

A finding's key is its file, its code and its ``data``. A finding without data uses the reason and fields of its
message, which `momlint.compat.wording` renders. A key therefore survives moved lines and reworded messages. A finding
that gets worse, such as a wrong route that gains a destination, has a new key and is reported.

Undecided checks and internal errors cannot enter a baseline, because they may conceal any fault. Hiding a finding can
reveal one that it superseded, so ``baseline write`` repeats the check until nothing new appears.
"""

from __future__ import annotations

import os
from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, TypeAlias

from momlint.base.access import MAX_MEGABYTES, MEGABYTE, Access, read_regular, reason
from momlint.base.drives import relative_path
from momlint.base.errors import UsageError
from momlint.compat.wording import without_lines, without_suggestion, wordings
from momlint.findings import Draft, Finding

#: The version of the file format.
VERSION = 1
#: A key with more characters than this is stored as a digest. One finding can list thousands of failures.
LONGEST = 400
#: A baseline never hides these codes: an undecided check or an internal error can conceal any fault.
NEVER = frozenset({"MOM901", "MOM902"})
#: The file (relative to the baseline's folder), the code, and the data or message as JSON.
Key: TypeAlias = tuple[str, str, str]


@dataclass(frozen=True, slots=True)
class Baseline:
    """Accepted findings. `known` counts them by key. File names are relative to `folder`.

    `exact_examples` says that the examples in the keys are those that today's analysis of a large topology chooses.
    """

    folder: str = os.curdir
    known: Mapping[Key, int] = field(default_factory=dict)
    exact_examples: bool = False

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
        """Return whether the baseline lists a finding with the same key."""
        return bool(self.known) and finding.code not in NEVER and any(map(self.known.get, self.keys(file, finding)))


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
    if document.get("version") != VERSION:
        raise UsageError(f"{where}: {path} has an unsupported version; recreate it with `momlint baseline write`")
    known: Counter[Key] = Counter()
    for number, entry in enumerate(document["findings"], 1):
        match entry:
            case {"file": str(file), "code": str(code), "about": dict() | str() as about, **rest} if not rest or (
                set(rest) == {"count"} and type(rest["count"]) is int and rest["count"] > 0
            ):
                count = rest.get("count", 1)
                subject = without_lines(about) if isinstance(about, str) else about
                known[file, code, _key_text(subject)] += count if isinstance(count, int) else 1
            case _:
                raise UsageError(f"{where}: {path}: entry {number} is invalid; run `momlint baseline write` again")
    return Baseline(os.path.dirname(path) or os.curdir, known, document.get("exact_examples") is True)


def of_findings(findings: Sequence[Finding], folder: str) -> Baseline:
    """Build a baseline in `folder` that lists `findings`."""
    empty = Baseline(folder)
    known = Counter(empty.key(finding.file, finding) for finding in findings if finding.code not in NEVER)
    return Baseline(folder, known, any(finding.examples for finding in findings))


def written(baseline: Baseline) -> str:
    """Return the baseline as JSON text, sorted and with one entry per line for readable diffs."""
    import json

    entries = []
    for (file, code, about), count in sorted(baseline.known.items()):
        entry: dict[str, Any] = {"file": file, "code": code, "about": json.loads(about)}
        entries.append("    " + json.dumps(entry if count == 1 else {**entry, "count": count}, ensure_ascii=False))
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
    from momlint.compat.addresses import normalise_addresses

    return _text(normalise_addresses(without_suggestion(about) if isinstance(about, str) else about))


def _text(about: Any) -> str:
    import json  # imported late to keep start-up fast

    return json.dumps(about, sort_keys=True, ensure_ascii=False)
