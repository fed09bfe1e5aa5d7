"""Checks topology files and deployments, and builds the report. A failure in one input never affects the others.

Start with `pipeline`, which runs the stages in order. A *unit* is one topology file or one deployment.

| Stage | Modules |
|---|---|
| Read and validate | `units` groups the input files, and `reading` opens one unit |
| Analyse | `analysing` calls the analysers, and `precedence` drops the findings that others supersede |
| Adjust | `adjusting` runs the passes, `requirements` relates findings to ``topics``, and `advice` finds causes |
| Decide | `merging` builds the report, with `suppressions`, `baseline`, `verdict` and `one_cause` |

The stages share `options` and `results`. `large_tables` checks a file with very many topics in slices.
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
from momlint.rules.interface import FleetServices, Tables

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
