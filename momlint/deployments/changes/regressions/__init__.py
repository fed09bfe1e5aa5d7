"""Reports what worked in the base revision and no longer does. ``check --base`` assumes that the base works.

`revisions` reads the deployments that a change touches. Four checks compare them:

- `refused_files` reports a file that its own tool has begun to refuse.
- `lost_connections` reports a client or a link whose broker is gone, and each client that is no longer checked.
- `escalated_warnings` makes an error of a warning whose doubts are older than the change.
- `stalled_mirrors` makes an error of a mirror that cannot follow the partitions which the change adds.

MOM848 applies to any client that still runs and is no longer checked. A lost broker is only a warning if it depends on
a guess, or if another Compose file in the folder has the broker without the client. A new Compose profile does not
switch a broker off, unless ``COMPOSE_PROFILES`` omits it.
"""

from __future__ import annotations

from collections.abc import Sequence

from momlint.checking.options import Options
from momlint.checking.results import FileResult, add_problem
from momlint.checking.suppressions import CHANGE_RULES
from momlint.deployments.changes.regressions.escalated_warnings import raise_regressions
from momlint.deployments.changes.regressions.lost_connections import LostConnections
from momlint.deployments.changes.regressions.refused_files import (
    hide_gaps,
    invalid_documents,
    missing_resources,
    refusal_in,
    refused_projects,
)
from momlint.deployments.changes.regressions.revisions import Revisions, TouchedDeployments
from momlint.findings import Finding
from momlint.model.network.ignore_comments import suppressions_of
from momlint.readers.checks.certainty import confirmed

__all__ = ["Revisions", "TouchedDeployments", "find_regressions"]


def find_regressions(
    revisions: Revisions, results: Sequence[FileResult], reported: Sequence[Finding], options: Options
) -> FileResult:
    """Adjust the work tree's `results`, and return the faults that neither they nor the `reported` effects have."""
    raise_regressions(revisions, results)
    if any(finding.code == "MOM830" for result in results for finding in result.findings):
        from momlint.deployments.changes.regressions.stalled_mirrors import raise_stalled_mirrors

        raise_stalled_mirrors(revisions, results)
    findings = [*reported, *(finding for result in results for finding in result.findings)]
    lost = LostConnections(revisions, findings)
    problems = [*invalid_documents(revisions), *missing_resources(revisions)]
    # The projects must be read again, so look at them only if something has disappeared.
    if lost.has_candidates or revisions.has_lost_broker() or any(refusal_in(found.phrase) for found in findings):
        problems += refused_projects(revisions, {problem.file for problem in problems})
    hide_gaps(results, problems)
    if all(problem.doubts for problem in problems):  # Otherwise a refused file explains the losses.
        problems += lost.problems()
        for result in results:
            result.findings[:] = (
                confirmed(finding, "the base revision connects") if lost.proves(finding) else finding
                for finding in result.findings
            )
    own = FileResult()
    for problem in problems:
        assert problem.file is not None
        add_problem(own, problem, problem.file, options)
    _add_suppressions(own, revisions, results, options)
    return own


def _add_suppressions(own: FileResult, revisions: Revisions, results: Sequence[FileResult], options: Options) -> None:
    """Add the comments at the faults in the files that no deployment reads any more."""
    read = {file for result in results for file in result.suppressions}
    for finding in own.findings:
        text = None if finding.file in read or finding.code in CHANGE_RULES else revisions.new.text_of(finding.file)
        if text is None:
            continue
        for comment in suppressions_of(text, ("#",)):
            if comment.target == finding.span.start.line:
                codes = tuple(map(options.selector_named, comment.codes))
                own.suppressions.setdefault(finding.file, []).append((comment.target, codes, comment.span))
