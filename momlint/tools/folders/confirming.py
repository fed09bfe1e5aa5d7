"""Checks a folder as it will be, as a user would with ``deployment`` and ``design: true``.

The check runs on a temporary copy of the design and of the folder, so the readers see nothing but the files. The copy
has no ``secrets/``, like a fresh clone. Those two keys select one deployment. So a folder with overlays gets a short
list instead, which makes the check compare each of its environments.

If the check fails, `blamed_line` finds the owner's line that causes it.
"""

from __future__ import annotations

import os
import shutil
import tempfile
from bisect import bisect_left
from collections import defaultdict
from collections.abc import Callable, Collection, Iterator, Mapping
from typing import Final, NamedTuple

from momlint.findings import Report, Severity
from momlint.findings.settings import Setting
from momlint.findings.verdict import Status
from momlint.model.facts.stores import KAFKA_METADATA_LOG
from momlint.model.topology.load import LoadedTopology
from momlint.model.topology.named_files import digest_of_design
from momlint.model.written_files import COMPOSE, LIST_FILE, FileList
from momlint.run.checking import Run
from momlint.run.options import Arguments
from momlint.run.settings import Config
from momlint.source.yaml_nodes import MappingNode

#: A block takes effect at its last line. The search tries this many lines before it.
_LINES_OF_BLOCK: Final = 6

_FOLDER: Final = "written-files"
#: The note about single points of failure decides no verdict, and its search grows faster than the design.
_ADVICE: Final = ("MOM501",)


class Confirmation(NamedTuple):
    """The report about a copy. `originals` has the real path of each folder and file of the copy."""

    report: Report
    originals: Mapping[str, str]

    @property
    def is_proved(self) -> bool:
        """Return whether the files keep the promises of their design."""
        return self.report.verdict.status is Status.PROVED

    @property
    def has_failed(self) -> bool:
        """Return whether the files are wrong. Without a proof and an error, a reader could not analyse a part."""
        has_error = any(finding.severity is Severity.ERROR for finding in self.report.findings)
        return has_error or bool(self.report.failures) or self.report.verdict.status is Status.FAILED

    def has_lost_quorum(self, cluster: str) -> bool:
        """Return whether a finding says that a failure stops the quorum of a Kafka cluster's controllers."""
        stopped = (finding.data for finding in self.report.findings if finding.code == "MOM504")
        return any((data.get("cluster"), data.get("store")) == (cluster, KAFKA_METADATA_LOG) for data in stopped)

    def with_real_paths(self, text: str) -> str:
        """Return a text about the copy as one about the user's files."""
        for copy, original in self.originals.items():
            text = text.replace(copy, original)
        return text


def check_files(
    loaded: LoadedTopology,
    folder: str,
    files: Mapping[str, bytes],
    progress: Callable[[str], None],
    max_file_mb: int | None = None,
    target: str = COMPOSE,
    design_settings: Collection[Setting] | None = None,
) -> Confirmation:
    """Check a design with the `files` that its `folder` will have. Raises `OSError`.

    `design_settings` are those of the design's proof. Without them, the check proves the design alone again.
    """
    with tempfile.TemporaryDirectory(prefix="momlint-") as scratch:
        root = os.path.realpath(scratch)
        # A path that leaves the folder must stay in the copy.
        depth = max(path.split("/").count(os.pardir) for path in files)
        copies = _copy_design(loaded, os.path.join(root, *["outer"] * depth), names_folder=target == COMPOSE)
        design = copies[loaded.source.file]
        copied_folder = os.path.join(os.path.dirname(design), _FOLDER)
        originals = {copied_folder: os.path.normpath(folder)} | {copy: file for file, copy in copies.items()}
        for path, content in files.items():
            copy = os.path.normpath(os.path.join(copied_folder, path))
            if copy not in copies.values():
                _write(copy, content)
            if path.startswith(f"{os.pardir}/"):
                originals[copy] = os.path.normpath(os.path.join(folder, path))
        if target != COMPOSE:
            _write(os.path.join(copied_folder, LIST_FILE), _short_list(loaded, target).encoded())
        arguments = Arguments([design], ignore=_ADVICE, root=root, max_file_mb=max_file_mb, no_respect_gitignore=True)
        run = Run(arguments, settings=Config())
        with run.on_all_cores():
            report = run.check(progress=progress, finds_root_causes=False, design_settings=design_settings)
    return Confirmation(report, originals)


class OwnLine(NamedTuple):
    """A line that the unedited file lacks. `position` starts at 0."""

    path: str
    position: int


def blamed_line(
    unedited: Mapping[str, bytes],
    future: Mapping[str, bytes],
    failed: Confirmation,
    check: Callable[[Mapping[str, bytes]], Confirmation],
) -> OwnLine | None:
    """Return the line without which the first error of `failed` goes, unless that error is there already.

    There may be no such line, as when the owner has removed one.

    A finding is often elsewhere. If the owner moves a listener to another port, it is at each link that dials the old
    one. The search knows no format. It adds the owner's lines to the unedited files in order, and bisects for the line
    with which the failure appears.
    """
    error = next((finding for finding in failed.report.findings if finding.severity is Severity.ERROR), None)
    if error is None:
        return None
    lines = [*_own_lines(unedited, future)]
    if any(error.file.endswith(f"/{path}") and error.span.start.line == index + 1 for path, index in lines):
        return None

    def has_error(confirmation: Confirmation) -> bool:
        return any((each.code, each.label) == (error.code, error.label) for each in confirmation.report.findings)

    count = bisect_left(range(len(lines)), 1, key=lambda kept: has_error(check(_without(future, lines[kept:]))))
    for line in reversed(lines[max(count - _LINES_OF_BLOCK, 0) : count]):
        # Without the end of a block, the error goes too, but only because the file is no longer valid.
        if check(_without(future, [line, *lines[count:]])).is_proved:
            return line
    return None


def _own_lines(unedited: Mapping[str, bytes], future: Mapping[str, bytes]) -> Iterator[OwnLine]:
    for path, content in future.items():
        if content != unedited.get(path):
            written = set(unedited.get(path, b"").splitlines())
            for index, line in enumerate(content.splitlines()):
                if line not in written and line.strip()[:1] not in (b"", b"#"):
                    yield OwnLine(path, index)


def _without(files: Mapping[str, bytes], lines: Collection[OwnLine]) -> dict[str, bytes]:
    """Return the files with some lines blank. A file with nothing else is left out."""
    indices = defaultdict(set)
    for path, index in lines:
        indices[path].add(index)
    result = dict(files)
    for path, blank in indices.items():
        result[path] = b"\n".join(b"" if at in blank else line for at, line in enumerate(files[path].splitlines()))
        if not result[path].strip():
            del result[path]
    return result


def _short_list(loaded: LoadedTopology, target: str) -> FileList:
    """Return a list that only names the copy of a design. A valid list has some plan."""
    assert loaded.topology is not None
    design = f"{os.pardir}/{os.path.basename(loaded.source.file)}"
    digest = digest_of_design(loaded)
    return FileList(target, design, loaded.topology.name, design_digest=digest, plan={"cluster": {}})


def _copy_design(loaded: LoadedTopology, root: str, *, names_folder: bool) -> dict[str, str]:
    """Copy a design with its includes and tables, and return the path of each copy."""
    originals = {source.file: os.path.abspath(source.file) for source in loaded.sources}
    common = os.path.commonpath([os.path.dirname(path) for path in originals.values()])
    copies = {file: os.path.join(root, os.path.relpath(path, common)) for file, path in originals.items()}
    texts = {source.file: source.text for source, _ in loaded.documents}
    texts[loaded.source.file] = _own_document(loaded, names_folder=names_folder)
    for file, copy in copies.items():
        if file in texts:
            _write(copy, texts[file].encode())
        elif os.path.isdir(file):
            shutil.copytree(file, copy, dirs_exist_ok=True)
        else:
            os.makedirs(os.path.dirname(copy), exist_ok=True)
            shutil.copyfile(file, copy)
    return copies


def _own_document(loaded: LoadedTopology, *, names_folder: bool) -> str:
    """Return the design's own document. If it `names_folder`, two keys compare it with the files. No line moves."""
    source, document = loaded.documents[0]
    root = document.root
    assert isinstance(root, MappingNode)
    lines = source.lines[root.start_line : root.end_line + 1]
    margin, first = " " * root.start_column, lines[0][root.start_column :]
    if not names_folder:
        lines[0] = margin + first
    elif first.startswith("{"):
        lines[0] = f"{{deployment: {_FOLDER}, design: true, {first[1:]}"
    else:
        lines[0] = margin + first
        lines += (f"{margin}deployment: {_FOLDER}", f"{margin}design: true")
    return "\n" * root.start_line + "\n".join(lines) + "\n"


def _write(path: str, content: bytes) -> None:
    os.makedirs(os.path.dirname(path), exist_ok=True)
    with open(path, "wb") as stream:
        stream.write(content)
