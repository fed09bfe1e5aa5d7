"""Decides whether the stored result of a whole run is still valid.

A `Recording` lists the files, folders and file system queries that a run has consulted. `evidence_of` converts it to
plain data for the cache, and `is_current` compares that data with the file system in a later run. A file's *stamp* is
its inode, size and modification times.

`searches_of` also keeps the files that the run's searches have ruled out, so that the next run need not open them.
"""

from __future__ import annotations

import os
import stat
from functools import cache
from hashlib import file_digest
from typing import Any, TypedDict

from momlint.base.access import open_regular, read_regular
from momlint.base.installed import PROGRAM_QUERY, identity_of
from momlint.base.literals import matches
from momlint.base.loading import load
from momlint.base.recording import Recording, answer_to, listing_of, stamp_of
from momlint.base.screening import NameTest
from momlint.readers.inputs.discovery.discover import IS_INPUT, is_unrelated
from momlint.source.decoding import as_utf8

_CONTENT_TESTS = {
    "has_match": "momlint.base.literals:has_match",
    "is_config_of": "momlint.readers.products.registry:is_config_of",
}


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
