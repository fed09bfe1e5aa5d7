"""Checks topology files and deployments and builds the report. A failure in one never affects the others."""

from momlint.analysers.interface import FleetServices, Tables
from momlint.inputs.model import Unit
from momlint.lint.failures import guarded, undecided_file
from momlint.lint.merging import merge, report_of_problems
from momlint.lint.options import STDIN, Options
from momlint.lint.results import FileResult
from momlint.lint.units import (
    lint_bytes,
    lint_file,
    lint_files,
    lint_opened,
    lint_stdin,
    lint_unit,
    lint_units,
    open_for,
)

__all__ = [
    "STDIN",
    "FileResult",
    "FleetServices",
    "Options",
    "Tables",
    "Unit",
    "guarded",
    "lint_bytes",
    "lint_file",
    "lint_files",
    "lint_opened",
    "lint_stdin",
    "lint_unit",
    "lint_units",
    "merge",
    "open_for",
    "report_of_problems",
    "undecided_file",
]
