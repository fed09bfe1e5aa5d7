"""Keeps the results of single steps of a run, each with the file system queries that it depends on.

A *query* is a tuple of a name and its arguments, such as ``("content", "hub.conf")``. `StepTable` stores a step as the
JSON text of ``[facts, result]``, where each fact is a query followed by its answer. It reuses the result only if
`Answers` still gives the same answers. Each query runs once in a run.

`reused` stores a slow *evaluation*, such as that of a shell script. An evaluation is a function with its arguments
already bound, and its key is their fingerprint. A separate record names each slow evaluation, so the quick ones need no
fingerprint. Two side effects are stored with the result, and repeated when it is reused:

- Its *marks* say where it found a credential in the source, so that excerpts mask it.
- Its *queries* say what it read, so that the cache notices a change.
"""

from __future__ import annotations

import contextlib
import json
import math
import os
import time
from collections.abc import Callable, Collection, Iterable, Iterator, Sequence
from hashlib import sha256
from itertools import islice
from typing import TYPE_CHECKING, Any, TypeVar

from momlint.base.access import Access, read_regular
from momlint.base.fingerprints import Inventory, fingerprint, inventory_of, traced
from momlint.base.installed import PROGRAM_QUERY, identity_of
from momlint.base.read_cache import compared_results, kept_content
from momlint.base.recording import answer_to, listing_of, note_answer, paused
from momlint.base.tracing import Query, StepStore, note_queries, untraced
from momlint.readers import caching
from momlint.run.cache.evidence import (
    content_of,
)
from momlint.run.cache.store import MAX_BYTES, Unstorable, decode, digest_of, encode
from momlint.source.credentials import Mark, add_mark, collecting_marks
from momlint.source.decoding import decode as decode_text
from momlint.source.workspace import Workspace

if TYPE_CHECKING:
    from momlint.run.cache.snapshots import QuotedSources


T = TypeVar("T")

#: The total length of the records of a table. It must fit one cache entry.
MAX_CHARACTERS = 40_000_000

#: A quicker evaluation is not worth storing.
MIN_SECONDS = 0.05
#: Storing a result may take this share of the time of its evaluation.
MAX_SHARE = 0.3

#: The errors that a malformed record can cause.
MALFORMED = (ValueError, TypeError, LookupError, AttributeError, ImportError)

_STATUS_QUERIES = frozenset(("stat", "lstat", "readlink", "access", "getsize"))
_QUERIES = _STATUS_QUERIES | {"content", "listing", "search", "step", "parsed", PROGRAM_QUERY}


class StepTable:
    """Implements `momlint.base.tracing.StepStore`. A record stays JSON text until it is needed, which saves memory."""

    def __init__(self, records: dict[str, str], workspace: Workspace) -> None:
        self._earlier = records
        self._used: dict[str, str] = {}
        self._answers = Answers(workspace)
        self.has_changed = False

    def get(self, key: str) -> tuple[Any, set[Query]] | None:
        """Return a result with the queries behind it, or None if it is missing, outdated or malformed."""
        self._answers.steps.add(key)
        record = self._used.get(key) or self._earlier.get(key)
        if record is None:
            return None
        try:
            facts, encoded = json.loads(record)
            answers = {tuple(fact[:-1]): fact[-1] for fact in facts}
            if any(self._answers.current(query) != answer for query, answer in answers.items()):
                return None
            value = decode(encoded)
        except MALFORMED:
            return None
        self._used[key] = record
        return value, set(answers)

    def put(self, key: str, value: object, queries: Collection[Query], secrets: Iterable[str] = ()) -> None:
        """Store a result, if it is plain data without secrets and its queries can be repeated."""
        if not all(map(is_repeatable, queries)):
            return
        try:
            encoded = encode(value, secrets)
        except Unstorable:
            return  # The next run repeats the step.
        # The searches come last, because they are slow.
        ordered = sorted(queries, key=lambda query: (query[0] in ("parsed", "search"), query))
        facts = [[*query, self._answers.stored(query)] for query in ordered]
        if all(fact[-1] is not None for fact in facts):
            self._used[key] = json.dumps([facts, encoded], separators=(",", ":"))
            self.has_changed = True

    def reused(self, name: object, evaluate: Callable[[], T]) -> T:
        """Return the stored result of a slow function, or else call it."""
        return reused(self, name, evaluate)

    def records(self) -> dict[str, str]:
        """Return this run's records, and then earlier ones, which serve other options or another branch."""
        unused = {key: record for key, record in self._earlier.items() if key not in self._used}
        count = max(len(self._earlier), 2 * len(self._used))
        records, size = {}, 0
        for key, record in islice((self._used | unused).items(), count):
            size += len(record)
            if size > MAX_CHARACTERS:
                break
            records[key] = record
        return records


def reused(store: StepStore, name: object, evaluate: Callable[[], T]) -> T:
    """Return the stored result of `evaluate`, or else call it. See `momlint.base.tracing.reusable`."""
    label = digest_of(ascii(name).encode())
    arguments = inventory_of(evaluate) if store.get(label) else None
    if arguments and (stored := store.get(arguments.digest)):
        with contextlib.suppress(*MALFORMED, Unstorable):
            result: T = _restored(*stored, arguments)
            return result
    queries: set[Query] = set()
    start = time.process_time()
    try:
        with traced(queries), collecting_marks() as marks:
            result = evaluate()
    finally:
        note_queries(queries)
    seconds = time.process_time() - start
    if seconds < MIN_SECONDS:
        return result
    deadline = start + seconds * (1 + MAX_SHARE)
    # An argument may have changed, for example by loading a file on first use. A stored result would not repeat that.
    afterwards = inventory_of(evaluate)
    if afterwards and (arguments is None or arguments.digest == afterwards.digest):
        with contextlib.suppress(Unstorable):  # The next run repeats the evaluation.
            store.put(afterwards.digest, _snapshot(result, marks, queries, afterwards, deadline), queries)
            store.put(label, None, ())
    return result


def _snapshot(
    result: object, marks: Collection[Mark], queries: set[Query], arguments: Inventory, deadline: float
) -> object:
    from momlint.run.cache.snapshots import snapshot_of

    secrets = {credential for _, credential in marks if isinstance(credential, str)}
    return snapshot_of((result, marks), arguments.objects, _sources(queries, arguments, deadline), secrets)


def _restored(nodes: Sequence[Any], queries: set[Query], arguments: Inventory) -> Any:
    from momlint.run.cache.snapshots import restored

    result, marks = restored(nodes, arguments.objects, _sources(queries, arguments))
    for text, credential in marks:
        add_mark(text, credential)
    note_queries(queries)
    return result


def _sources(queries: set[Query], arguments: Inventory, deadline: float = math.inf) -> QuotedSources:
    """Return all text that an evaluation can have used. Raise `Unstorable` if a part of it is not at hand."""
    from momlint.run.cache.snapshots import QuotedSources

    if any(query[0] in ("search", "parsed", "step") for query in queries):
        raise Unstorable("the result of another step")
    files = sorted(query[1] for query in queries if query[0] == "content")
    return QuotedSources([*arguments.strings, *_texts(files)], deadline)


def _texts(files: Sequence[str]) -> Iterator[str]:
    for file in files:
        try:
            yield decode_text(kept_content(file) or read_regular(file, MAX_BYTES))[0].text
        except (FileNotFoundError, NotADirectoryError):
            continue
        except OSError as error:
            raise Unstorable(file) from error


def is_repeatable(query: Query) -> bool:
    """Return whether `Answers` knows a query."""
    return query[0] in _QUERIES


class Answers:
    """The current answer to each query. `steps` has the keys of the steps that the run has started."""

    def __init__(self, workspace: Workspace) -> None:
        self.steps: set[str] = set()
        self._workspace = workspace
        self._known: dict[Query, object] = {}
        self._parsed: dict[tuple[str, str | None], object] | None = None

    def stored(self, query: Query) -> object:
        """Return the answer to store for a query that a step has made."""
        # These queries ask whether something is true, and it was true when the step ran.
        return True if query[0] in ("step", "parsed") else self.current(query)

    def current(self, query: Query) -> object:
        """Return the answer in this run. Raise one of `MALFORMED` for a malformed query."""
        if query[0] == "step":
            return query[1] in self.steps
        if query[0] == "parsed":
            return self._has_fingerprint(*query[1:])
        if query not in self._known:
            with untraced():
                self._known[query] = self._ask(*query)
        return self._known[query]

    def _ask(self, name: str, *arguments: Any) -> object:
        if name == "content":
            return _content(*arguments)
        if name == "listing":
            return digest_of(ascii(sorted(listing_of(*arguments).items())).encode())
        if name == "search":
            return self._search(*arguments)
        if name == PROGRAM_QUERY:
            with paused():
                identity = identity_of(*arguments)
            note_answer((name, *arguments), identity)
            return identity
        if name not in _STATUS_QUERIES:
            raise ValueError(name)
        return answer_to(name, *arguments)

    def _search(self, name: str, top: str, *arguments: str) -> str | None:
        workspace = self._workspace
        search = caching.search_named(name)
        roots = [workspace.root_of(os.path.join(folder, os.curdir)) for folder in workspace.folders]
        access = Access(top, workspace.max_bytes).with_roots(roots)
        access.excludes = workspace.excludes
        return fingerprint(search(top, access, *arguments))

    def _has_fingerprint(self, name: str, key: str, digest: str) -> bool:
        """Return whether grouping has parsed a result with this fingerprint."""
        if self._parsed is None:
            self._parsed = {(kind, fingerprint(entry_key)): result for kind, entry_key, result in compared_results()}
        return (name, key) in self._parsed and fingerprint(self._parsed[name, key]) == digest


def _content(file: str) -> str:
    data = kept_content(file)
    return content_of(file) if data is None else sha256(data).hexdigest()[:32]
