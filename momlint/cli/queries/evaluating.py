"""Runs the checks of ``check`` on opened topologies, so that the queries report the same states of requirements."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import replace
from typing import TYPE_CHECKING

from momlint.checking import Options, report_on
from momlint.findings.baseline import Baseline
from momlint.source.garbage_collector import collector_paused
from momlint.tools.flow.topology import Evaluation, evaluation_of

if TYPE_CHECKING:
    from momlint.findings import Report
    from momlint.tools.flow.topology import OpenedTopology


def evaluate(topology: OpenedTopology, options: Options) -> Evaluation:
    """Return the evaluation of a topology's requirements."""
    return evaluation_of(topology, report_on(topology.opened, options))


def reports_on(
    topologies: Iterable[OpenedTopology], options: Options, *, confirms: bool
) -> dict[OpenedTopology, Report]:
    """Check each routed topology, and each bridged one that has requirements, for ``diff``.

    Unless it `confirms`, the solver checks a routed topology file only if the graph engine leaves it undecided.
    """
    of_deployments: dict[int, Report] = {}
    reports = {}
    for topology in topologies:
        opened = topology.opened
        has_subscriptions = any(not interest.local for interest in topology.topology.subscriptions or ())
        if topology.bridged and not (topology.topology.topics or has_subscriptions):
            continue
        if not opened.joined and opened.deployment is None:
            with collector_paused():
                reports[topology] = _report_on_document(topology, options, confirms=confirms)
            continue
        if id(opened) not in of_deployments:
            of_deployments[id(opened)] = report_on(opened, options)
        reports[topology] = of_deployments[id(opened)]
    return reports


def _report_on_document(topology: OpenedTopology, options: Options, *, confirms: bool) -> Report:
    opened = replace(topology.opened, topologies=[topology.loaded])
    options = replace(options, baseline=Baseline(), finds_corrections=False)
    if not (confirms or topology.bridged) and options.engine == "auto":
        report = report_on(opened, replace(options, engine="graph"))
        if not report.summary.undecided:
            return report
    return report_on(opened, options)
