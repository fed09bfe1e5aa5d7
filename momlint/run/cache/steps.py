"""Keeps the files that the searches of a run have ruled out, so that the next run need not open them.

Keeps the results of the steps of a run, each with the answers that it depends on.

The *record* of a cached step is the JSON text of ``[facts, result]``. Each fact is a file system query followed by its
answer (see `momlint.run.cache.steps`).

Stores the results of slow evaluations, such as that of a shell script.

An evaluation is a function with its arguments already bound. Its key is the fingerprint of those arguments. A separate
record names each slow evaluation, so the quick ones need no fingerprint.

Two side effects are stored with the result, and repeated when it is reused:

- Its *marks* say where it found a credential in the source, so that excerpts mask it.
- Its *queries* say what it read, such as a file's content, so that the cache notices a change.

The cache must hold none of the user's text. `QuotedSources` therefore stores a string as positions in that text.

Repeats the queries that a cached step depends on, to find out whether its result still holds.

A *query* is a tuple of a name and its arguments, such as ``("content", "hub.conf")``. The cache stores the answer to
each query with the step's result, and reuses the result only if all answers are still the same. Each query runs once in
a run.

Decides whether the stored result of a whole run is still valid.

A `Recording` lists the files, folders and file system queries that a run has consulted. `evidence_of` converts it to
plain data for the cache, and `is_current` compares that data with the file system in a later run. A file's *stamp* is
its inode, size and modification times.
"""

from __future__ import annotations

import contextlib
import json
import math
import os
import stat
import time
from collections.abc import Callable, Collection, Iterable, Iterator, Sequence
from functools import cache
from hashlib import file_digest, sha256
from itertools import islice
from typing import TYPE_CHECKING, Any, TypedDict, TypeVar

from momlint.base.access import Access, open_regular, read_regular
from momlint.base.fingerprints import Inventory, fingerprint, inventory_of, traced
from momlint.base.installed import PROGRAM_QUERY, identity_of
from momlint.base.literals import matches
from momlint.base.loading import load
from momlint.base.read_cache import compared_results, kept_content
from momlint.base.recording import Recording, answer_to, listing_of, note_answer, paused, stamp_of
from momlint.base.screening import NameTest
from momlint.base.tracing import Query, StepStore, note_queries, untraced
from momlint.readers import caching
from momlint.readers.inputs.discovery.discover import IS_INPUT, is_unrelated
from momlint.run.cache.store import MAX_BYTES, Unstorable, decode, digest_of, encode
from momlint.source.credentials import Mark, add_mark, collecting_marks
from momlint.source.decoding import decode as decode_text
from momlint.source.utf8 import as_utf8
from momlint.source.workspace import Workspace

if TYPE_CHECKING:
    from momlint.run.cache.store import QuotedSources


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

_CONTENT_TESTS = {
    "has_match": "momlint.base.literals:has_match",
    "is_config_of": "momlint.readers.products.registry:is_config_of",
}


def searches_of(recording: Recording) -> dict[str, Any]:
    """Return the files of each question, and their stamps. A file without a reliable stamp is left out.

    A stamp was taken before its file was read. If the file changed in between, it never has that stamp again.
    """
    questions = {
        question: [file for file in files if recording.files.get(file)]
        for question, files in recording.ruled_out.items()
    }
    stamps = {file: recording.files[file] for files in questions.values() for file in files}
    return {"questions": questions, "stamps": stamps}


def recall_searches(recording: Recording, stored: dict[str, Any]) -> None:
    """Give a new recording the result of `searches_of`."""
    recording.earlier_ruled_out = {question: set(files) for question, files in stored["questions"].items()}
    recording.earlier_stamps = {file: tuple(stamp) for file, stamp in stored["stamps"].items()}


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
    from momlint.run.cache.store import QuotedSources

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


class CacheEvidence(TypedDict):
    """What a result depends on. A file with an unchanged stamp is not read again."""

    #: The digest and then the stamp of each file whose content counts.
    files: dict[str, list[Any]]
    #: The stamp, or None, of each file that the search found unrelated. It may change as long as it stays unrelated.
    unrelated: dict[str, Any]
    #: The unrelated files that must also keep failing a test of `momlint.base.screening`, by its question.
    screened: dict[str, list[str]]
    #: The entries of each listed folder.
    folders: dict[str, dict[str, int]]
    #: The folders that were listed only by searches. They may gain and lose the files that no search finds.
    searched: list[str]
    #: See `Recording`.
    searches: list[tuple[str, str]]
    spare_names: int
    #: Each query with its arguments, and then its answer.
    answers: list[list[Any]]


def evidence_of(recording: Recording, max_bytes: int) -> CacheEvidence | None:
    """Return what a finished run depends on, or None if that is unknown or has changed during the run."""
    if not recording.is_complete or recording.has_conflict:
        return None
    evidence = CacheEvidence(
        files={},
        unrelated={},
        screened={},
        folders=recording.folders,
        searched=[],
        searches=sorted(recording.searches),
        spare_names=recording.spare_names,
        answers=[],
    )
    evidence["searched"] += (folder for folder in recording.folders if not recording.uses[folder])
    for file, stamp in recording.files.items():
        if not recording.uses[file]:
            evidence["unrelated"][file] = stamp
            continue
        # The file could change before its digest is taken, so the stamp is compared afterwards.
        evidence["files"][file] = [content_of(file), *(stamp or ())]
        if stamp_of(file) != stamp:
            return None
    for question, files in recording.ruled_out.items():
        if question != IS_INPUT:
            evidence["screened"][question] = [file for file in files if file in evidence["unrelated"]]
    for query, answer in recording.answers.items():
        if not (answer == stat.S_IFREG and query[0] in ("stat", "lstat") and _is_implied(query[1], evidence)):
            evidence["answers"].append([*query, answer])
    return evidence if _are_folders_current(evidence, max_bytes) else None


def has_held_still(recording: Recording) -> bool:
    """Return whether the file system was the same for all steps of a finished run."""
    if recording.has_conflict:
        return False
    if any(stamp_of(file) != stamp for file, stamp in recording.files.items() if stamp or recording.uses[file]):
        return False
    return all(listing_of(folder) == entries for folder, entries in recording.folders.items())


def _is_implied(file: str, evidence: CacheEvidence) -> bool:
    """Return whether the other evidence shows that a path is a regular file. That saves most queries."""
    folder, _, name = file.rpartition("/")
    return file in evidence["files"] and evidence["folders"].get(folder or ".", {}).get(name) == stat.S_IFREG


def is_current(evidence: CacheEvidence, max_bytes: int) -> bool:
    """Return whether a new run would find the same inputs and get the same answers from the file system."""
    for file, (digest, *stamp) in evidence["files"].items():
        if stamp_of(file) != tuple(stamp) and content_of(file) != digest:
            return False
    edited = {file for file, stamp in evidence["unrelated"].items() if list(stamp_of(file) or ()) != stamp}
    if not all(is_unrelated(file, max_bytes) for file in filter(os.path.exists, edited)):
        return False
    if any(_is_found_by_content(file, evidence, max_bytes) for file in edited):
        return False
    for question, files in evidence["screened"].items():
        if not all(_fails_test(file, question, max_bytes) for file in edited.intersection(files)):
            return False
    repositories = cache(_repository)
    for name, path, *arguments, answer in evidence["answers"]:
        if name == "tracked":
            if answer != repositories(path).may_track(*arguments):
                return False
        elif name == PROGRAM_QUERY:
            if answer != identity_of(path):
                return False
        elif answer != answer_to(name, path, *arguments):
            return False
    return _are_folders_current(evidence, max_bytes)


def _fails_test(file: str, question: str, max_bytes: int) -> bool:
    test, _, argument = question.partition(" ")
    try:
        return not load(_CONTENT_TESTS[test])(argument, read_regular(file, max_bytes))
    except OSError:
        return False  # The new run decides whether the error matters.


def _is_found_by_content(file: str, evidence: CacheEvidence, max_bytes: int) -> bool:
    """Return whether a search with a pattern may find a file that was edited, added or removed."""
    searches = [(test, pattern.encode("latin-1")) for test, pattern in evidence["searches"] if pattern]
    try:
        data = read_regular(file, max_bytes)
    except OSError:
        return any(_has_wanted_name(file, test) for test, _ in evidence["searches"])
    # The searches differ in how they decode a text.
    forms = {data, data.replace(b"\0", b""), as_utf8(data)}
    # The test comes last, because it imports its reader.
    return any(
        any(matches(pattern, form) for form in forms) and _has_wanted_name(file, test) for test, pattern in searches
    )


def _is_found_by_name(file: str, evidence: CacheEvidence) -> bool:
    """Return whether a search may find a file by its path alone."""
    paths = [os.fsencode(file), os.fsencode(os.path.abspath(file))]
    return any(
        any(matches(pattern.encode("latin-1"), path) for path in paths) and _has_wanted_name(file, test)
        for test, pattern in evidence["searches"]
    )


def _has_wanted_name(file: str, test_name: str) -> bool:
    test = load(test_name) if test_name.startswith(("momlint.readers.formats.", "momlint.readers.products.")) else None
    return not isinstance(test, NameTest) or test.accepts(os.path.basename(file))


def _are_folders_current(evidence: CacheEvidence, max_bytes: int) -> bool:
    """Return whether each folder lists the same entries as before.

    A searched folder may also have gained or lost regular files that are not hidden, and that no search finds.
    """
    searched, spare_names = set(evidence["searched"]), evidence["spare_names"]
    for folder, recorded in evidence["folders"].items():
        current = listing_of(folder)
        if current == recorded:
            continue
        for name, type_ in recorded.items() ^ current.items():
            # A hidden file, such as .gitignore, can change the search.
            if folder not in searched or type_ != stat.S_IFREG or name.startswith("."):
                return False
            file = os.path.join(folder, name).removeprefix("./")
            if not (is_unrelated(file, max_bytes) if name in current else _was_unrelated(file, evidence)):
                return False
            spare_names -= 1
            if spare_names <= 0 or _is_found_by_name(file, evidence) or _is_found_by_content(file, evidence, max_bytes):
                return False
    return True


def _was_unrelated(file: str, evidence: CacheEvidence) -> bool:
    """Return whether a removed file was unrelated. The search decides some kinds by the name alone."""
    return file in evidence["unrelated"] or is_unrelated(file, 0)


def _repository(folder: str) -> Any:
    from momlint.base.gitignore import GitWorkTree

    return GitWorkTree(folder)


def content_of(file: str) -> str:
    """Return the digest of a file, or the reason why it cannot be read."""
    try:
        with open_regular(file) as stream:
            return file_digest(stream, "sha256").hexdigest()[:32]
    except OSError as error:
        return f"error {error.errno}"
