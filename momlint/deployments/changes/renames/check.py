"""Runs `momlint.deployments.changes.renames` on the files of ``check --base``.

Unedited files are scanned only if a name is replaced.
"""

from __future__ import annotations

import os
from collections import defaultdict
from collections.abc import Callable, Collection, Iterator, Sequence
from dataclasses import replace
from functools import cached_property, partial

from momlint.base.old_files import old_name
from momlint.checking import FileResult, Options
from momlint.checking.base_revision import ComparisonArguments
from momlint.checking.results import add_problem
from momlint.deployments.changes.renames.files import is_scanned
from momlint.deployments.changes.renames.mentions import (
    NameMention,
    Replacement,
    mentions_in,
    replacements_in,
    showing_only,
)
from momlint.findings import CheckedRequirement, Span
from momlint.model.units import Unit
from momlint.source.decoding import Text
from momlint.source.revisions.git import EditedFiles, has_content
from momlint.source.revisions.hunks import files_at, moved_files, path_below


class RenameCheck:
    """The check of the files at a run's paths, and of those that its units have `used`.

    `read` takes the name of a file, or its `old_name`.
    """

    def __init__(
        self,
        edited: EditedFiles,
        arguments: ComparisonArguments,
        used: set[str],
        read: Callable[[str], Text | None],
        options: Options,
    ) -> None:
        self.edited, self._arguments, self.used, self._read, self._options = edited, arguments, used, read, options
        self._paths = [os.curdir] if arguments.changed else arguments.paths
        self._workspace = options.workspace()._replace(folders=tuple(self._paths))
        self._differs: dict[str, bool] = {}

    @cached_property
    def replacements(self) -> list[Replacement]:
        """Return the replaced mentions in the edited and moved files."""
        replacements: list[Replacement] = []
        for file, origin in sorted(self.origins(is_scanned).items()):
            replacements += replacements_in(file, self.lines(old_name(origin)), self.lines(file))
        return replacements

    def origins(self, is_wanted: Callable[[str], bool]) -> dict[str, str]:
        """Return the edited and moved files among those that are `scanned`, each with its name at the base."""
        edited, old_files = self.edited, self.edited.old_files
        differing, added = edited.modified | edited.unhashed, edited.present - old_files.keys()
        if self._arguments.changed:
            differing, added = files_at(self._arguments.paths, differing), files_at(self._arguments.paths, added)
        origins = moved_files(self.scanned(added, is_wanted), old_files.keys() - edited.present, self._read)
        for file in self.scanned(differing, is_wanted):
            if file not in self._differs:
                self._differs[file] = not has_content(file, old_files[file], self._options.max_bytes)
            if self._differs[file]:
                origins[file] = file
        return origins

    def check(self, units: Sequence[Unit], results: Sequence[FileResult]) -> FileResult:
        """Report the replacements that only one service makes. `results` have the requirements of the `units`."""
        return self._workspace.in_time(partial(self._check, units, results), len(self.edited.present))

    def _check(self, units: Sequence[Unit], results: Sequence[FileResult]) -> FileResult:
        if not (replacements := self.replacements):
            return FileResult()
        from momlint.deployments.changes.renames.rule import DeployedNames, may_mention, one_sided_renames

        names = frozenset(name for old, mention in replacements for name in (old, mention.name))
        mentions: list[NameMention] = []
        for file in self.scanned(self.edited.present, is_scanned):
            if (text := self._read(file)) and may_mention(file, text.text, names):
                mentions += mentions_in(file, text.lines)
        deployed = DeployedNames(units, self._options.workspace(), self.edited.present)
        own = FileResult()
        requirements: dict[str, list[CheckedRequirement]] = defaultdict(list)
        for result in results:
            requirements[result.name] += result.proof.requirements
        for rename in one_sided_renames(replacements, mentions, deployed):
            required = (requirements[name] for name in sorted(rename.deployments))
            broken = [entry for entries in required for entry in entries if rename.breaks(entry)]
            add_problem(own, rename.problem(broken), rename.edited.file, self._options)
            own.findings[-1] = replace(own.findings[-1], concerns=frozenset(entry.id for entry in broken))
        spans: dict[str, list[Span]] = defaultdict(list)
        for finding in own.findings:
            spans[finding.file].append(finding.span)
            spans[finding.related[0].file].append(finding.related[0].span)
        for file, own_spans in spans.items():
            own.sources[file] = showing_only(own_spans, file, self.lines(file))
        return own

    def scanned(self, files: Collection[str], is_wanted: Callable[[str], bool]) -> Iterator[str]:
        """Yield the files of the run whose path below a checked folder `is_wanted`."""
        for file in sorted(files):
            names = [name for path in self._paths if (name := path_below(file, path))]
            if not names and file in self.used:
                names = [os.path.basename(file)]
            if any(map(is_wanted, names)) and not self.is_left_out(file):
                yield file

    def checked_name(self, file: str) -> str:
        """Return the shortest path of a file below a checked folder, or else its name."""
        names = [name for path in self._paths if (name := path_below(file, path))]
        return min(names, key=len, default=os.path.basename(file))

    def is_left_out(self, file: str) -> bool:
        """Return whether a file is excluded, or lies in test data."""
        return self._workspace.excludes(file) or self._workspace.is_test_data(file)

    def lines(self, file: str) -> Sequence[str]:
        """Return the lines of a file, which may have an `old_name`. A missing file has none."""
        text = self._read(file)
        return text.lines if text else ()
