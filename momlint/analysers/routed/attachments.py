"""Build what a routed check adds to its findings on request: report sections and a certificate."""

from __future__ import annotations

import importlib
from collections.abc import Callable, Iterator
from functools import partial
from typing import TYPE_CHECKING, Final

from momlint.analysers.interface import Outcome, Request
from momlint.analysers.routed.query_runner import QUESTION_SECONDS
from momlint.analysers.routed.rule_limits import (
    time_limit_reason,
)
from momlint.base.clock import limited
from momlint.base.errors import ReplayError
from momlint.base.phrasing import phrase
from momlint.base.progress import announce_step
from momlint.findings import ReportSection
from momlint.model.topology.load import LoadedTopology

if TYPE_CHECKING:
    from momlint.analysers.routed.diagnosis.context import CheckContext

#: Maps each report section to its module in `checks`, which provides ``TITLE`` and ``explain(context)``.
_MODULES: Final = {"transients": "explain_transients", "availability": "report_availability"}


def report_sections(loaded: LoadedTopology, context: CheckContext, request: Request) -> list[ReportSection]:
    """Build the requested report sections. A section that runs out of time is recorded as undecided."""
    ask = context.ask
    seconds = request.timeout or QUESTION_SECONDS
    sections = []
    for name in request.sections:
        if name not in _MODULES:
            continue
        built_section = limited(seconds, partial(_section, name, context, loaded.source.file))
        if built_section is None:
            ask.record_unanswered(phrase("section", name=name), [time_limit_reason(request)])
        else:
            sections.append(built_section)
    if "coverage" in request.sections:
        from momlint.analysers.routed.why.coverage import section as coverage

        coverage_section = limited(seconds, lambda: coverage(loaded))
        if coverage_section is None:
            ask.record_unanswered(phrase("proof-lines"), [time_limit_reason(request)])
        else:
            sections.append(coverage_section)
    return sections


def _section(name: str, context: CheckContext, file: str) -> ReportSection:
    """Build the report section `name` for the topology in `file`."""
    module = importlib.import_module(f"momlint.analysers.routed.checks.{_MODULES[name]}")
    explain: Callable[[CheckContext], Iterator[str]] = module.explain
    try:
        lines = tuple(explain(context))
    except ReplayError as error:
        context.ask.record_disagreement(phrase("section", name=name), str(error))
        lines = ("omitted: see MOM902",)
    return ReportSection(f"{module.TITLE} of {context.topology.name} ({file})", lines)


def add_certificate(
    outcome: Outcome, loaded: LoadedTopology, context: CheckContext, request: Request, folder: str
) -> None:
    """Add the topology's certificate record to `outcome`, or the reason why it has none."""
    from momlint.analysers.routed.certificate.make import certify

    announce_step("writing the certificate")
    seconds = request.timeout or QUESTION_SECONDS
    certified = limited(seconds, lambda: certify(loaded, context.declared_overlay, folder))
    if certified is None:
        file = loaded.source.file
        reason = time_limit_reason(request)
        outcome.uncertified.append(f"{file}: cannot create the certificate: {reason}; increase `--timeout`")
    elif certified.record is not None:
        outcome.certificates.append(certified.record)
    else:
        outcome.uncertified.append(certified.reason)
