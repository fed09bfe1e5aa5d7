"""Runs the checks of ``check`` on opened topologies, so that the queries report the same states of requirements."""

from __future__ import annotations

from collections.abc import Iterable
from typing import TYPE_CHECKING

from momlint.lint import Options, report_on
from momlint.tools.flow.evaluation import Evaluation, evaluation_of

if TYPE_CHECKING:
    from momlint.findings import Report
    from momlint.tools.flow.topology import OpenedTopology


def evaluate(topologies: Iterable[OpenedTopology], options: Options) -> dict[OpenedTopology, Evaluation]:
    """Return the evaluation of each bridged topology that has requirements. Each deployment is checked once."""
    reports: dict[int, Report] = {}
    evaluations = {}
    for topology in topologies:
        if not (topology.bridged and topology.topology.topics):
            continue
        opened = topology.opened
        if id(opened) not in reports:
            reports[id(opened)] = report_on(opened, options)
        evaluations[topology] = evaluation_of(topology, reports[id(opened)])
    return evaluations
