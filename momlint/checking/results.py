"""Defines `FileResult`, the result of checking one topology file or deployment, and the functions that fill it.

A result holds the findings, what was proved, and the lines of the files. It can be pickled, so a worker or the cache
can supply it. `momlint.checking.merging` joins the results of a run into its report.

`make_finding` and `add_problem` create findings, and `moved` and `at_cause` move one to the line that needs the edit.

`guarded` turns a failed check into a result too, so that the other inputs are still checked. For example, a timeout
becomes MOM901, and an unexpected exception MOM902.
"""

from __future__ import annotations

import os
import re
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field, fields, replace
from typing import TYPE_CHECKING, NamedTuple, TypeAlias

from momlint.base.access import reason
from momlint.base.credentials import SourceLines
from momlint.base.errors import InternalError, UsageError
from momlint.base.memory import is_near_memory_limit
from momlint.base.phrasing import phrase, reason_of
from momlint.checking.options import Options
from momlint.findings import (
    OWN_FAULT,
    CheckedRequirement,
    Draft,
    Finding,
    Position,
    Problem,
    Proof,
    Related,
    ReportSection,
    Severity,
    Span,
    Summary,
)
from momlint.findings.catalogue import kind_of, rule_name, selector_of
from momlint.findings.census import CensusEntry
from momlint.findings.folded import concatenated
from momlint.findings.verdict import STATED, Property, add_engine_uses, total_coverage
from momlint.model.read_names import is_no_topology, with_private_words
from momlint.solvers.with_z3 import own_contexts
from momlint.source.workspace import ReadTimeout

if TYPE_CHECKING:
    from momlint.findings.catalogue import Rule
    from momlint.model.opened import Opened


_REPORT_IT = (
    "this is a bug in momlint: please report it with this file and this message; "
    "set `MOMLINT_DEBUG=1` to see the traceback"
)

#: The longest exception text that is shown. The text may quote the file.
_LONGEST_FAULT = 200

#: A memory address, which differs between processes.
_MEMORY_ADDRESS = re.compile(r"\b0x[0-9a-fA-F]{6,}")


#: A suppression comment: the line that it applies to, its codes or prefixes, and its own span.
Suppression: TypeAlias = tuple[int, tuple[str, ...], Span]

#: The suppression comments of each file.
Suppressions: TypeAlias = Mapping[str, Sequence[Suppression]]


class FormerNames(NamedTuple):
    """Relates the brokers of a deployment to those in older baselines.

    `renamed` maps former names to current ones. `replicas` maps each broker that shares its file to the first of them.
    """

    renamed: dict[str, str]
    replicas: dict[str, str]


@dataclass(slots=True)
class TopologyFindings:
    """The findings and the checked requirements of one topology, before any pass."""

    findings: list[Finding]
    requirements: Sequence[CheckedRequirement]
    is_only_delivery: bool
    #: The properties that each of its analysers has checked.
    checked: Sequence[frozenset[Property]]


@dataclass(slots=True)
class FileResult:
    """The picklable result of checking one deployment or topology. `failure` is set if it could not be read.

    `findings` includes the hidden ones, because they count for the verdict.
    """

    findings: list[Finding] = field(default_factory=list)
    summary: Summary = field(default_factory=Summary)
    proof: Proof = field(default_factory=Proof)
    sources: dict[str, SourceLines | Sequence[str]] = field(default_factory=dict)
    suppressions: dict[str, list[Suppression]] = field(default_factory=dict)
    failure: str | None = None
    faults: list[str] = field(default_factory=list)
    sections: list[ReportSection] = field(default_factory=list)
    certificates: list[str] = field(default_factory=list)
    uncertified: list[str] = field(default_factory=list)
    #: URLs of recovery tables to fetch. If there are any, the unit must be checked again.
    wanted: list[str] = field(default_factory=list)
    #: The topology file, or None for a deployment.
    file: str | None = None
    #: The files of a deployment. Deployments can share files, so the report counts them.
    inputs: tuple[str, ...] = ()
    former_names: FormerNames | None = None
    #: The codes of the custom rules that match a topic of the unit.
    matched_rules: list[str] = field(default_factory=list)
    #: One entry for each topology of the input. The first passes move them into `findings`.
    by_topology: list[TopologyFindings] = field(default_factory=list)
    #: See `momlint.model.units.Deployment.is_supplement`.
    is_supplement: bool = False
    census: Sequence[CensusEntry] = ()
    #: The name of a deployment.
    name: str = ""
    #: The paths by which the verdict can name a deployment, shortest first.
    labels: tuple[str, ...] = ()
    #: The files that make the search find a deployment.
    main_files: tuple[str, ...] = ()
    #: Whether the analysers found a loop or a duplicate, even if a pass has withdrawn it.
    had_extra_copies: bool = False
    #: Whether an input error has ended the check of a topology before its search.
    is_stopped: bool = False
    #: The rows of its largest table if it was checked by class, or else 0.
    rows_by_class: int = 0
    #: These are as in `momlint.findings.verdict.DeploymentState`.
    values: tuple[str, ...] = ()
    guesses: tuple[tuple[str, str], ...] = ()
    #: The fields of `momlint.model.read_names.Understanding`, which decide what excerpts show.
    topology_files: tuple[str, ...] = ()
    read_words: tuple[str, ...] = ()
    #: See `momlint.model.misplaced_secrets`.
    misplaced_secrets: tuple[str, ...] = ()


def add_problem(result: FileResult, problem: Problem, file: str, options: Options) -> None:
    """Add a problem as a finding. It is hidden if its rule is disabled."""
    problem_file = problem.file or file
    result.findings.append(
        make_finding(
            problem.code,
            problem_file,
            problem.span,
            problem.message,
            problem.help,
            related=problem.related,
            about=problem,
            is_hidden=not options.selects_in(problem_file, selector_of(problem)),
        )
    )


def make_finding(
    code: str,
    file: str,
    span: Span,
    message: str,
    help_text: str,
    *,
    about: Draft | Problem | None = None,
    related: Iterable[Related] = (),
    steps: Iterable[Related] = (),
    rule: Rule | None = None,
    anchor: tuple[str, Span] | None = None,
    is_hidden: bool = False,
) -> Finding:
    """Create a finding. Pass `rule` if the code may belong to a custom rule."""
    rule = rule_name(code).load() if rule is None else rule
    severity = about.severity if isinstance(about, Problem) else None
    if isinstance(about, Draft) and (about.noted or about.warned):
        severity = Severity.NOTE if about.noted else Severity.WARNING
    if isinstance(about, Problem) and about.blame:
        anchor, (file, span) = (file, span), about.blame
    meaning = rule.meaning(reason_of(message))
    kind = kind_of(about) if about else rule.kind_of(message)
    is_lowered = severity is Severity.WARNING and rule.kind(kind).severity is Severity.ERROR
    # A reader lowers an error if something outside the files may repair it. A mistake in a topology doubts every claim.
    if is_lowered and isinstance(about, Problem) and not meaning.doubts >= STATED:
        meaning = meaning._replace(is_uncertain=True)
    return Finding(
        code,
        rule=rule.id,
        kind=kind,
        severity=severity or rule.kind(kind).severity,
        file=file,
        span=span,
        message=message,
        help=help_text,
        url=rule.kind(kind).url,
        witness=about.witness if isinstance(about, Draft) else None,
        affected=about.affected if isinstance(about, Draft) else None,
        related=tuple(related),
        label=about.label if about else "",
        data=about.data if about else {},
        steps=tuple(steps),
        anchor=anchor,
        repair=about.repair if isinstance(about, Draft) else None,
        examples=about.examples if isinstance(about, Draft) else (),
        doubts=about.doubts if isinstance(about, Problem) else (),
        fix=about.fix if isinstance(about, Problem) else None,
        undelivered=about.undelivered if isinstance(about, Draft) else (),
        faults=about.faults if isinstance(about, Draft) else (),
        wrong_value=about.wrong_value if isinstance(about, Draft) else "",
        meaning=meaning.as_note() if severity is Severity.NOTE else meaning,
        is_hidden=is_hidden,
    )


def moved(finding: Finding, location: tuple[str, Span], old_label: str | None = None) -> Finding:
    """Return a finding at another location. The old one becomes its first related location.

    Unless the finding has moved before, the old location also becomes its *anchor*, which identifies it in baselines.
    """
    origin = Related(finding.file, finding.labelled_span, finding.label if old_label is None else old_label)
    file, span = location
    return replace(finding, file=file, span=span, anchor=finding.stable_location, related=(origin, *finding.related))


def at_cause(finding: Finding, setting: tuple[str, Span], label: str) -> Finding:
    """Return a finding at the setting that causes it. The report keeps one such finding for each setting."""
    return replace(moved(finding, setting), label=label, cause=None, is_at_cause=True)


def with_understanding(result: FileResult, opened: Opened) -> FileResult:
    """Record in `result` what excerpts may show of its input. Without that, they show only known words."""
    understanding = opened.understanding()
    foreign = [source for source in opened.topology_sources() if is_no_topology(source.lines)]
    result.sources |= {source.file: with_private_words(source.lines) for source in foreign}
    result.topology_files = tuple(sorted(understanding.topology_files - {source.file for source in foreign}))
    result.read_words = tuple(sorted(understanding.words))
    if opened.secrets is not None:
        # A report may quote any field of these records.
        quoted = opened.secrets.misplaced_in(map(repr, (*result.findings, result.proof, *result.census)))
        result.misplaced_secrets = tuple(sorted(quoted | opened.misplaced_secrets))
    return result


def add_counts(total: Summary | Proof, one: Summary | Proof) -> None:
    """Add the integer fields of `one` to `total`."""
    for counter in fields(total):
        number = getattr(one, counter.name)
        if type(number) is int:
            setattr(total, counter.name, getattr(total, counter.name) + number)


def add_proof(total: Proof, part: Proof) -> None:
    """Add one proof summary to the total."""
    add_counts(total, part)
    total.engines = tuple(sorted({*total.engines, *part.engines}))
    for claim, number in part.claims.items():
        total.claims[claim] = total.claims.get(claim, 0) + number
    for setting, number in part.inside.items():
        total.inside[setting] = total.inside.get(setting, 0) + number
    for product, number in part.servers.items():
        total.servers[product] = total.servers.get(product, 0) + number
    for outage, routes in part.domain_outages.items():
        total.domain_outages[outage] = total.domain_outages.get(outage, 0) + routes
    total.reaching += part.reaching
    total.of_declared_topics |= part.of_declared_topics
    total.allowing_duplicates |= part.allowing_duplicates
    total.assumed_details |= part.assumed_details
    total.limits |= part.limits
    total.settings |= part.settings
    total.acknowledgements |= part.acknowledgements
    total.tolerated |= part.tolerated
    total.slowest_ms = max(total.slowest_ms, part.slowest_ms)
    add_engine_uses(total.engine_uses, part.engine_uses)
    total.checked |= part.checked
    total.skipped |= part.skipped
    total.violated |= part.violated
    for noun, number in part.resources.items():
        total.resources[noun] = total.resources.get(noun, 0) + number
    total.coverage = total_coverage((total.coverage, part.coverage))
    total.external += part.external
    total.external_resources += part.external_resources
    total.assumed_objects += part.assumed_objects
    total.written_only += part.written_only
    total.gaps += part.gaps
    if part.requirements:
        total.requirements = concatenated([total.requirements, part.requirements])
    total.guarantees += part.guarantees
    total.topology_sizes += part.topology_sizes
    total.without_classes += part.without_classes
    total.exemptions += part.exemptions
    total.service_levels += part.service_levels
    total.unprotected += part.unprotected
    total.unconfirmed += part.unconfirmed
    total.bounds = tuple(dict.fromkeys((*total.bounds, *part.bounds)))
    for condition, links in part.assumed.items():
        total.assumed[condition] = total.assumed.get(condition, 0) + links


def suppresses_undelivered(result: FileResult) -> bool:
    """Return whether a comment may hide MOM803. It can stand at a line to which only a correction moves the finding."""
    comments = (comment for of_file in result.suppressions.values() for comment in of_file)
    return any(not codes or any("MOM803".startswith(code[:6]) for code in codes) for _, codes, _ in comments)


def refutes(findings: Iterable[Finding], name: Property) -> bool:
    """Return whether any of the findings refutes a property."""
    return any(name in finding.meaning.refutes for finding in findings)


class UnreadableInput(Exception):
    """The main file of a unit cannot be read. The argument is the message for the report."""


def undecided_file(path: str, reason: str, help_text: str, options: Options) -> FileResult:
    """Return a result with one MOM901, for a file whose check was abandoned."""
    result = FileResult(summary=Summary(files=1, undecided=1, complete=False), sources={path: ()})
    start, is_hidden = Position(1, 1), not options.selects_in(path, "MOM901")
    message = phrase("file-undecided", why=reason)
    result.findings.append(make_finding("MOM901", path, Span(start, start), message, help_text, is_hidden=is_hidden))
    return result


def guarded(check: Callable[[], FileResult], file: str, options: Options) -> FileResult:
    """Run `check`, and convert a timeout, a system error or an internal error to a result."""
    import gc

    # Most objects live until the end, and cycle collection would take a tenth of the time on a large file.
    was_enabled = gc.isenabled()
    gc.disable()
    try:
        with own_contexts():
            return check()
    except (MemoryError, UsageError):
        raise  # The caller handles these.
    except UnreadableInput as error:
        return FileResult(failure=error.args[0])
    except ReadTimeout as error:
        return undecided_file(file, str(error), "allow more time with `--timeout`", options)
    except OSError as error:  # A full disk or a process limit is not a bug.
        return FileResult(failure=phrase("system-error", file=file, why=reason(error)))
    except Exception as error:  # noqa: BLE001  reported as MOM902
        return internal_error(file, error)
    finally:
        if was_enabled:
            gc.enable()


def internal_error(file: str, error: Exception) -> FileResult:
    """Report an exception as MOM902. Raise `MemoryError` if a lack of memory may have caused it."""
    if os.environ.get("MOMLINT_DEBUG"):
        raise error
    if is_near_memory_limit():
        raise MemoryError from error
    start = Position(1, 1)
    result = FileResult(summary=Summary(files=1, complete=False), sources={file: ()})
    result.findings.append(make_finding(OWN_FAULT, file, Span(start, start), _describe_exception(error), _REPORT_IT))
    return result


def _describe_exception(error: Exception) -> str:
    """Describe an exception in the same words in every process."""
    lines = str(error).splitlines()
    text = _MEMORY_ADDRESS.sub("0x...", lines[0]) if lines else ""
    if len(text) > _LONGEST_FAULT and not isinstance(error, InternalError):
        text = text[:_LONGEST_FAULT] + "..."
    # An InternalError explains itself, so its type is omitted.
    parts = [text] if isinstance(error, InternalError) else [type(error).__name__, text]
    return ": ".join(["internal error in this file", *filter(None, parts)])
