"""Checks topology files and deployments and builds the report. A failure in one input never affects the others.

Start with `momlint.checking.pipeline`, which shows the stages of a check in order. `momlint.checking.analysing` calls the
analysers, `momlint.checking.verdict` decides the verdict, and `momlint.checking.merging` builds the report. Most other modules
hold a pass, which adjusts the result of one input.
"""

from momlint.checking.merging import merge, report_of_problems
from momlint.checking.options import STDIN, Options
from momlint.checking.pipeline import (
    analyse_and_adjust,
    lint_bytes,
    lint_stdin,
    lint_unit,
    lint_units,
    open_input,
    report_on,
)
from momlint.checking.results import FileResult, guarded, undecided_file
from momlint.model.units import Unit
from momlint.prove.interface import FleetServices, Tables

__all__ = [
    "STDIN",
    "FileResult",
    "FleetServices",
    "Options",
    "Tables",
    "Unit",
    "analyse_and_adjust",
    "guarded",
    "lint_bytes",
    "lint_stdin",
    "lint_unit",
    "lint_units",
    "merge",
    "open_input",
    "report_of_problems",
    "report_on",
    "undecided_file",
]
