"""Reports a file that a deployment of the base has read, and that Compose, Helm or Kubernetes now refuses (MOM813).

Without a base, such a file is only a gap, because it may be a template or a draft.
"""

from __future__ import annotations

import os
import re
from collections import defaultdict
from collections.abc import Collection, Iterator, Sequence
from dataclasses import replace
from typing import Final

from momlint.base.access import Access
from momlint.base.faults import FaultTrait, fault_of
from momlint.base.gitignore import is_ignored
from momlint.base.phrasing import phrase, phrases_in, reason_of
from momlint.base.spelling import is_slip
from momlint.checking.results import FileResult
from momlint.deployments.changes.regressions.revisions import Revisions, TouchedDeployments
from momlint.findings import Problem, Span
from momlint.readers.checks.certainty import graded
from momlint.readers.formats.compose.variables import sample_for
from momlint.readers.formats.kubernetes import KUSTOMIZATIONS
from momlint.readers.formats.model import Project, real_place
from momlint.source.decoding import Text
from momlint.source.gaps import Gap
from momlint.source.values import Invalid, PackagingFile, Scalar, folder_of, join
from momlint.source.yaml_values import parse

#: The start of an expression that another tool replaces before the file is used.
_TEMPLATE: Final = re.compile(r"\{\{|\{%|<%|^\s*\$")
_ADVICE: Final = "correct it, because the deployment no longer starts"


def refusal_in(message: str, *, is_compose: bool = True) -> str:
    """Return the clause of a gap for which the tool of its file refuses that too, or an empty string."""
    traits = {FaultTrait.REFUSED_BY_TOOL, FaultTrait.REFUSED_BY_COMPOSE} if is_compose else {FaultTrait.REFUSED_BY_TOOL}
    return next((part for part in phrases_in(message) if traits & fault_of(part).traits), "")


def invalid_documents(revisions: Revisions) -> Iterator[Problem]:
    """Yield a problem for each Compose file or manifest that is no longer valid YAML."""
    old, new = revisions.old, revisions.new
    for file in sorted(old.files.intersection(revisions.edited)):
        kind, text = old.kinds.get(file), new.text_of(file)
        if kind not in ("compose", "kubernetes") or text is None or not file.endswith((".yaml", ".yml")):
            continue
        is_compose = kind == "compose"
        error = _syntax_error(file, text, has_unique_keys=is_compose)
        if error is None or not refusal_in(error.why, is_compose=is_compose) or _is_at_template(text, error.at.span):
            continue
        old_text = old.text_of(file)
        if old_text and _syntax_error(file, old_text, has_unique_keys=is_compose) is None:
            yield _refusal(file, error.at.span, error.why, "")


def missing_resources(revisions: Revisions) -> Iterator[Problem]:
    """Yield each entry of a kustomization whose file the change deletes, or whose name it misspells.

    Any other absent file may be generated.
    """
    for file in sorted(revisions.old.files):
        entries = _resources(file, revisions.new) if os.path.basename(file) in KUSTOMIZATIONS else []
        missing = [entry for entry in entries if not os.path.lexists(join(folder_of(file), entry.value))]
        if not missing:
            continue
        old_entries = [entry.value for entry in _resources(file, revisions.old)]
        with revisions.old.entered():
            present = {name for name in old_entries if os.path.lexists(join(folder_of(file), name))}
        for entry in missing:
            if _is_kept_outside_git(join(folder_of(file), entry.value), revisions):
                continue
            if entry.value in present or (
                entry.value not in old_entries and any(is_slip(entry.value, name) for name in present)
            ):
                yield _refusal(file, entry.span, phrase("file-missing", file=f"`{entry.value}`"), "")


def _is_kept_outside_git(path: str, revisions: Revisions) -> bool:
    """Return whether each user supplies an absent file, because Git ignores it or it has a sample."""
    return is_ignored(path) or sample_for(path, Access(None, revisions.new.workspace.max_bytes), {}) is not None


def _resources(file: str, revision: TouchedDeployments) -> list[Scalar]:
    """Return the resources, bases and components that a kustomization lists."""
    text = revision.text_of(file)
    try:
        bodies = parse(PackagingFile(file, text, folder_of(file)), unique_keys=False) if text else []
        return [entry for body in bodies for key in ("resources", "bases", "components") for entry in body.scalars(key)]
    except Invalid:
        return []  # `invalid_documents` reports the syntax.


def refused_projects(revisions: Revisions, reported: Collection[str | None]) -> Iterator[Problem]:
    """Yield a problem for each project that its tool now refuses, unless the file is already `reported`."""
    places = set()
    accepted: dict[str, set[str]] | None = None
    for project in revisions.new.projects.values():
        gap = _refused_part(project)
        if gap is None or project.file not in revisions.old.files:
            continue
        accepted = _accepted_variants(revisions) if accepted is None else accepted
        file, span = real_place(project, gap.file or project.file, gap.span)
        # The only release of a chart gains a variant's name if it fails, because guessed values then render beside it.
        is_only_release = accepted[project.file] == {""} and _was_values_file(file, project, revisions)
        if project.variant not in accepted[project.file] and not is_only_release:
            continue
        text = revisions.new.text_of(file)
        why = refusal_in(gap.message)
        is_template = reason_of(why) != "program-failed" and text is not None and _is_at_template(text, span)
        if not (file in reported or (file, span) in places or is_template):
            places.add((file, span))
            yield _refusal(file, span, why, gap.refusal_doubt if isinstance(gap, Gap) else "")


def _was_values_file(file: str, project: Project, revisions: Revisions) -> bool:
    return any(old.file == project.file and file in old.values for old in revisions.old.projects.values())


def hide_gaps(results: Sequence[FileResult], refusals: Sequence[Problem]) -> None:
    """Hide the notes that the `refusals` replace."""
    files = {problem.file for problem in refusals}
    for result in results:
        for position, finding in enumerate(result.findings):
            if finding.code == "MOM816" and finding.file in files and refusal_in(finding.phrase):
                result.findings[position] = replace(finding, is_hidden=True)


def _refusal(file: str, span: Span, why: str, doubt: str) -> Problem:
    return graded(Problem("MOM813", span, phrase("file-now-refused", why=why), _ADVICE, file=file), doubt)


def _refused_part(project: Project) -> Problem | None:
    is_compose = bool(project.compose_files)
    return next((gap for gap in project.problems if refusal_in(gap.message, is_compose=is_compose)), None)


def _accepted_variants(revisions: Revisions) -> dict[str, set[str]]:
    """Return the variants of each old project that its tool accepts.

    A project that cannot be read has only the default variant, which therefore stands for all.
    """
    accepted: dict[str, set[str]] = defaultdict(set)
    refused = set()
    for project in revisions.old.projects.values():
        if _refused_part(project):
            refused.add(project.file)
        else:
            accepted[project.file].add(project.variant)
    for file in accepted.keys() - refused:
        accepted[file].add("")
    return accepted


def _syntax_error(file: str, text: Text, *, has_unique_keys: bool) -> Invalid | None:
    try:
        parse(PackagingFile(file, text, folder_of(file)), unique_keys=has_unique_keys)
    except Invalid as error:
        return error
    return None


def _is_at_template(text: Text, span: Span) -> bool:
    """Return whether an expression may cause a syntax error. The parser may notice it only on the next line."""
    return any(map(_TEMPLATE.search, text.lines[max(span.start.line - 2, 0) : span.start.line]))
